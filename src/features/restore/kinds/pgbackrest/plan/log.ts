import { defineError, readOrElse, tryRead } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { ClockSteppedBack, LAST_STOP } from '#core/restore/clock-step.ts';
import { listLiveTimelines } from '#core/restore/live-timeline.ts';
import type { ClockRange } from '#core/restore/points.ts';
import { listComponentRestores } from '#core/restore/restore-log.ts';
import { describeUnreadLog } from '#core/restore/server-steps.ts';
import type { TransactionLog } from '#features/restore/contracts/logs.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { resolvePostgresSource } from '#features/shared/nodes.ts';
import { memoize } from '#io/async/memoize.ts';
import { ignoreGoneDatabase } from '#io/postgres/failures.ts';
import type { Archive, RivalTimeline, Span } from '#io/postgres/wal/archive.ts';
import { ArchiveLost, createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import { measureClockOffset } from '#io/postgres/wal/clock.ts';
import type { LaterCommitInBackup } from '#io/postgres/wal/recovery-target.ts';
import { countServers } from '#io/postgres/wal/stanza-servers.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { explainOtherServer } from './other-server.ts';
import { type ArchivedServer, getServerKey } from './servers.ts';
import { readSoundArchive } from './sound-archive.ts';

/**
 * Reads a server's archive along the chosen timeline, or else the one that was live at `time`. Resolves to the reason if
 * the stanza has only logs of other servers. Whoever chooses a timeline vouches for its present server too.
 */
export async function readArchivedLog(
  ctx: Context,
  part: ConfiguredPart,
  server: ArchivedServer,
  time: number | 'latest',
  chosenTimeline: number | undefined,
): Promise<TransactionLog | string> {
  const warn = memoize((message: string) => ctx.report({ type: 'warning', message }));
  const [archive, clock] = await Promise.all([
    chosenTimeline === undefined
      ? findOwnArchive(ctx, part, server, time, warn)
      : readSoundArchive(ctx, part.node, server, { timeline: chosenTimeline, findsVanished: true, warn }),
    readOrElse(
      () => measureServerClockOffset(ctx, part).catch(ignoreGoneDatabase),
      ({ message }): undefined => {
        warn(`${part.id}: the clock of its server is not checked: ${message}`);
      },
    ),
  ]);
  if (typeof archive === 'string') return archive;

  for (const repo of archive.unusable) warn(`${part.id}: pgBackRest cannot restore from ${repo}, so it is left out`);
  for (const name of archive.spans.flatMap(({ unread = [] }) => unread))
    warn(`${part.id}: the end of its archived log is not known, because ${name} cannot be read`);
  const isClosed = 'isClosed' in archive && archive.isClosed === true;

  const hasPassedTime = time !== 'latest' && time > archive.to && (await archive.hasSteppedBackOver(time));
  const findEnd = ({ to, unreadUntil = to }: Span): number => {
    if (time === 'latest') return to;
    // PostgreSQL may read what we cannot, and fails if it does not reach a given time.
    return hasPassedTime && to === archive.to ? time : unreadUntil;
  };
  return {
    // An archive's span includes its end.
    spans: archive.spans.map((span) => ({ from: span.from, to: findEnd(span) + 1 })),
    isClosed,
    clock,
    completeUntil: archive.completeUntil,
    planPoint: async (at, isLogEnd, stop) => {
      const isLatest = isLogEnd && time === 'latest';
      const takesLastStop = time !== 'latest' && stop === LAST_STOP;
      const recovery = await (takesLastStop ? archive.planLastStop(at) : archive.planRecovery(at, isLatest));
      // With `latest`, only a reader stops at a time, and it gets the rest from its source again.
      if (recovery.clockStepAt !== undefined && time !== 'latest' && stop === undefined)
        throw new ClockSteppedBack(server.stanza, at, recovery.clockStepAt);
      if (recovery.unread !== undefined) warn(`${part.id}: ${describeUnreadLog(recovery)}`);

      const later = time === 'latest' ? undefined : await archive.findLaterCommitInBackup(recovery, at);
      if (later !== undefined) warn(`${part.id}: ${describeLaterCommit(recovery.backup, later)}`);

      const { stanza, data } = server;
      const missing = archive.spans.findLast(({ from }) => from <= at)?.missing;
      const planned = { stanza, data, recovery, missing, ...(isLatest && { logEnd: archive.to }) };
      return { source: getServerKey(server), at, server: planned };
    },
  };
}

/**
 * The log of the stanza's present server, unless that lacks the node's data or begins after `time`. The repository may
 * then still have the log of an earlier server, such as one that was lost and set up again empty.
 */
async function findOwnArchive(
  ctx: Context,
  part: ConfiguredPart,
  server: ArchivedServer,
  time: number | 'latest',
  warn: (message: string) => void,
): Promise<LiveArchive | string> {
  const readServer = async (of: number): Promise<LiveArchive | string> => {
    const read = (timeline?: number) =>
      readSoundArchive(ctx, part.node, server, { timeline, of, findsVanished: true, warn });
    const archive = await followLiveTimeline(ctx, part, time, read);
    return (await explainOtherServer(ctx, server, archive, time)) ?? archive;
  };
  const isUsable = (found: LiveArchive | string | undefined): found is LiveArchive =>
    typeof found === 'object' && (time === 'latest' || found.spans.some(({ from }) => from <= time));

  const present = await tryRead(() => readServer(0));
  if (present.failure !== undefined && !(present.failure instanceof ArchiveLost)) throw present.failure;
  if (present.failure === undefined && isUsable(present.value)) return present.value;

  const count = countServers(await createPgBackRestClient(server, ctx.childEnv).readInfo());
  for (let of = 1; of < count; of += 1) {
    // `--timeline` chooses among the present server's timelines, so it cannot settle a branch in an earlier log.
    const earlier = await readServer(of).catch((error: unknown) => {
      if (!(error instanceof ArchiveLost || error instanceof TimelinesDiverged)) throw error;
      return error.message;
    });
    if (!isUsable(earlier)) continue;

    const why = present.failure === undefined ? present.value : present.failure.message;
    if (typeof why === 'string') warn(`${part.id} comes from the log of an earlier server of ${server.stanza}: ${why}`);
    return earlier;
  }

  if (present.failure !== undefined) throw present.failure;
  return present.value;
}

function describeLaterCommit(backup: string, { committedAt, safeUntil }: LaterCommitInBackup): string {
  const cause = `the base backup ${backup} contains a commit of ${formatIsoSeconds(committedAt)}, because the server’s clock stepped back before that backup`;
  return `${cause}. Every commit before the backup is restored, whatever its time. To undo one of them, restore to ${formatIsoSeconds(safeUntil)} or earlier`;
}

/** Measures the clock offset of a self-hosted server. */
async function measureServerClockOffset(ctx: Context, part: ConfiguredPart): Promise<ClockRange | undefined> {
  const postgres = part.config.components[part.component]?.postgres;
  if (postgres === undefined) return undefined;
  return measureClockOffset(await resolvePostgresSource(ctx, postgres), () => ctx.clock.now().getTime(), ctx.childEnv);
}

export const TimelinesDiverged = defineError(
  'TimelinesDiverged',
  'refused',
  (id: string, timelines: readonly RivalTimeline[]) => {
    const ends = timelines.map(
      ({ timeline, lastCommit }) => `timeline ${timeline} goes on until ${formatIsoSeconds(lastCommit)}`,
    );
    return [
      `the archived log of ${id} has branched, and no restore is recorded: ${[...new Set(ends)].join(', ')}`,
      `Add \`--timeline ${id}=NUMBER\` with the timeline that the node ran on. A copy that was promoted for a test has a higher number than its original.`,
    ];
  },
);

/**
 * PostgreSQL follows the newest timeline, even that of a test copy which archives into the same stanza. So every commit
 * that it leaves behind must have been given up by a recorded restore. Rejects with `TimelinesDiverged`.
 */
async function assertNoRivalTimeline(ctx: Context, part: ConfiguredPart, archive: Archive): Promise<void> {
  const rivals = await archive.listRivals();
  if (rivals.length === 0) return;
  const restores = await readRestores(ctx, part);
  const unexplained = rivals.filter(
    ({ lastCommit }) => !restores.some(({ at, undone }) => undone === undefined && at >= lastCommit),
  );
  if (unexplained.length > 0)
    throw new TimelinesDiverged(part.id, [...unexplained, { timeline: archive.timeline, lastCommit: archive.to }]);
}

const readRestores = async (ctx: Context, { node, component }: ConfiguredPart) =>
  listComponentRestores(component, await readRestoreLog(await ctx.openVault(), node));

/** Without the recorded restores, a timeline that was given up could pass for the live one. */
const readRestoresOrAdvise = (ctx: Context, part: ConfiguredPart) =>
  readOrElse(
    () => readRestores(ctx, part),
    (failure) => {
      const message = `to plan without the vault’s record of earlier restores, add \`--timeline ${part.id}=NUMBER\` with the timeline that the node ran on`;
      ctx.report({ type: 'warning', message });
      throw failure;
    },
  );

type LiveArchive = Archive & { readonly isClosed?: boolean };

/** Reads the archive along the timeline that the server ran on at `time`. Rejects with `TimelinesDiverged`. */
async function followLiveTimeline(
  ctx: Context,
  part: ConfiguredPart,
  time: number | 'latest',
  readArchive: (timeline?: number) => Promise<Archive>,
): Promise<LiveArchive> {
  const present = await readArchive();
  const all = time === 'latest' ? [] : await present.listTimelines(time);
  const restores = all.length === 0 ? [] : await readRestoresOrAdvise(ctx, part);
  const [live, ...others] = time === 'latest' ? [] : listLiveTimelines(all, restores, time);
  if (live === undefined || live.timeline === present.timeline) {
    await assertNoRivalTimeline(ctx, part, present);
    return present;
  }
  // After a failover, the old timeline's last commits are only in the first file of the new one. If the clock has
  // stepped back, several timelines of that one history can have the time.
  if ([live, ...others].every(({ isContinued }) => isContinued)) return present;
  if (others.length > 0) throw new TimelinesDiverged(part.id, [live, ...others]);
  try {
    const archive = await readArchive(live.timeline);
    return { ...archive, isClosed: Number(time) > archive.to && archive.spans.at(-1)?.missing === undefined };
  } catch (error) {
    if (!(error instanceof ArchiveLost)) throw error;
    // That timeline's backups have expired, so only times of the present one can be had.
    const since = all.at(-1)?.since ?? 0;
    return { ...present, spans: present.spans.map((span) => ({ ...span, from: Math.max(span.from, since) })) };
  }
}
