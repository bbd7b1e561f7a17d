import { parseLsn } from '#core/restore/lsn.ts';
import type { Context } from '#features/shared/context.ts';
import { listReplayedLog, type ReplayedLog } from '#io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import type { Commit } from '#io/postgres/wal/segment.ts';
import { parseSegmentStart } from '#io/postgres/wal/timelines.ts';
import type { PlannedServer } from './log-stop.ts';

/** What a planned replay meets. A plan does not know this, because it reads only the log around its time. */
export interface Replay {
  /** Undefined if the archive does not have it. */
  readonly log?: ReplayedLog | undefined;
  /** The locations of the tablespaces that it creates. */
  readonly tablespaces: readonly string[];
  /** The commit before which it stops, unless it reaches the end of the log, and the commit before that one. */
  readonly firstLater?: Commit | undefined;
  readonly lastKept?: Commit | undefined;
  /** Why parts of the log are not known. */
  readonly unread: readonly string[];
  /** Those of `unread` that PostgreSQL replays, if it can read them. */
  readonly unreadBeforeStop: readonly string[];
}

/** A week of log has 10,000 files. */
const FILES_PER_REPORT = 100;

/** Only replays that end within the log, because the rest of it can still grow. */
const known = new WeakMap<PlannedServer, Replay>();

/** Reads the whole log from the start of the base backup to the stop. Rejects with `ArchiveUnusable`. */
export async function readReplay(ctx: Context, server: PlannedServer): Promise<Replay> {
  const replay = known.get(server) ?? (await scanReplay(ctx, server));
  if (replay.firstLater !== undefined) known.set(server, replay);
  return replay;
}

async function scanReplay(ctx: Context, server: PlannedServer): Promise<Replay> {
  const { stanza, recovery, at, logEnd } = server;
  const client = createPgBackRestClient(server, ctx.childEnv);
  const log = await listReplayedLog(client, recovery, 'start');
  if (typeof log === 'string') return { tablespaces: [], unread: [log], unreadBeforeStop: [log] };

  const { stop, keepsLaterCommits } = recovery;
  const earliestStop = keepsLaterCommits === true && typeof stop === 'object' ? parseLsn(stop.lsn) : log.stopLsn;
  const endsReplay = ({ lsn, time }: Commit) => logEnd === undefined && lsn >= earliestStop && time > at;

  // The record at a position was read, so the rest of its file, and every later one, does not matter.
  const lastLsn = typeof stop === 'object' ? parseLsn(stop.lsn) : Number.POSITIVE_INFINITY;
  const isBeforeStop = (name: string) => parseSegmentStart(name, log.segmentBytes) + log.segmentBytes <= lastLsn;

  const tablespaces: string[] = [];
  const unread: string[] = [];
  const unreadBeforeStop: string[] = [];
  let lastKept: Commit | undefined;

  for (const [index, name] of log.names.entries()) {
    ctx.signal.throwIfAborted();
    const message = `reading the log of ${stanza}: file ${index + 1} of ${log.names.length}`;
    if (index % FILES_PER_REPORT === 0) ctx.report({ type: 'progress', message });

    const segment = await log.stored.scan(index);
    const firstLater = segment.commits.find(endsReplay);
    const isReplayed = ({ lsn }: { readonly lsn: number }) => firstLater === undefined || lsn < firstLater.lsn;
    tablespaces.push(...segment.tablespaces.filter(isReplayed).map(({ location }) => location));
    lastKept = segment.commits.findLast(isReplayed) ?? lastKept;

    if (firstLater !== undefined) return { log, tablespaces, firstLater, lastKept, unread, unreadBeforeStop };
    if (segment.unread === undefined) continue;

    unread.push(`${segment.unread} cannot be read`);
    if (isBeforeStop(name)) unreadBeforeStop.push(`${segment.unread} cannot be read`);
  }
  return { log, tablespaces, lastKept, unread, unreadBeforeStop };
}
