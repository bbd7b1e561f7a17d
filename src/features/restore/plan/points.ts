import type { CliContext } from '../../../cli/command.ts';
import type { SetNode } from '../../../config/nodes.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { parseUserTime } from '../../../core/parse-time.ts';
import { computeServerDelays } from '../../../core/restore/logged-servers.ts';
import { listReaderSourcePairs } from '../../../core/restore/network-plan.ts';
import {
  APART_SECONDS,
  assertClockMatchesRds,
  assertClockSkewWithinMargin,
  type ClockRange,
  chooseRestorePoints,
  createRoleDelayLookup,
  type Logged,
  LogMissing,
  type LogWindow,
  type Point,
} from '../../../core/restore/points.ts';
import type { SelfHostedServer } from '../../../core/restore/server-steps.ts';
import type { Invariant } from '../../../core/sets/positions.ts';
import { SourceUnusable } from '../../../core/snapshots/rds.ts';
import { measureClockOffset } from '../../../io/postgres/wal/clock.ts';
import { askedOr } from '../../backup/in-progress.ts';
import { type SnapshotSource, snapshotSources } from '../../backup/snapshot-sources.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { resolvePostgresSource } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { ConfiguredPart } from './parts.ts';
import { lookAtLog } from './rds.ts';
import { archivedServer, archiveOf, serverKey } from './wal/servers.ts';

export interface PointFlags {
  /** A time, or `latest`. */
  readonly at?: string;
  readonly apart?: number;
}

export interface Points {
  /** By the id of their component. */
  readonly points: ReadonlyMap<string, Point>;
  /** The time that a person gave; undefined for `latest`. */
  readonly at?: number;
  /** Components without a log, and why. */
  readonly unlogged: ReadonlyMap<string, string>;
}

/** A transaction log, and the components that it restores: all whose databases are on that server, or the one in RDS. */
interface Log extends Omit<Logged, 'role'> {
  readonly parts: readonly ConfiguredPart[];
  /** For an own server: how it comes back to a time. */
  readonly planServer?: (at: number) => Promise<SelfHostedServer>;
  /** Undefined if it does not answer. */
  readonly clock?: ClockRange | undefined;
}

/**
 * Asks RDS and pgBackRest how far the logs of these components reach, and chooses their points in time. Rejects before
 * anything else.
 */
export async function pointsMeant(
  shell: CliContext,
  loaded: LoadedConfig,
  { at = 'latest', apart = APART_SECONDS }: PointFlags,
  parts: readonly ConfiguredPart[],
  laws: readonly Invariant[],
): Promise<Points> {
  const time = at === 'latest' ? at : timeOf(at, loaded.config.timeZone).getTime();
  const servers = serversIn(parts);
  const instances = mapSharedInstances(parts);
  const logAt = (id: string): string => servers.get(id) ?? instances.get(id) ?? id;
  const asked = await Promise.all(
    [...Map.groupBy(parts, ({ id }) => logAt(id)).values()].map((same) => logOf(shell, loaded, same)),
  );
  const logs = asked.filter((each) => 'window' in each);
  const unlogged = new Map(
    asked.flatMap((each) => ('why' in each ? each.id.split(' and ').map((id) => [id, each.why] as const) : [])),
  );
  const [first] = unlogged;
  if (logs.length === 0 && first !== undefined) throw new LogMissing(...first);
  const pairs = listReaderSourcePairs(parts, laws);
  // Databases of one server have one clock, and one log.
  const between = pairs.filter(([reader, source]) => logAt(reader) !== logAt(source));
  const clocks = logs.flatMap(({ clock, parts: same }) => (clock ? same.map(({ id }) => [id, clock] as const) : []));
  assertClockSkewWithinMargin(new Map(clocks), between, apart);
  const delays = computeServerDelays(new Map(parts.map(({ id }) => [id, logAt(id)])), pairs, apart);
  // The time that a person gives is that of applications, even if none of them goes back.
  const least = Math.min(...parts.map(({ role }) => createRoleDelayLookup(laws, apart)(role)));
  const found = chooseRestorePoints(
    time,
    logs,
    ({ parts: [part] }) => least + (delays.get(logAt(part?.id ?? '')) ?? 0),
  );
  const points = new Map<string, Point>();
  for (const { id, planServer, parts: same } of logs) {
    const point = found.get(id);
    if (point === undefined) continue;
    const server = await planServer?.(point.at);
    for (const part of same) points.set(part.id, { ...point, ...(server && { server }) });
  }
  return { points, unlogged, ...(time !== 'latest' && { at: time }) };
}

/** The RDS instance or cluster of each component, by its id. The databases of a node on one instance have one log. */
function mapSharedInstances(parts: readonly ConfiguredPart[]): ReadonlyMap<string, string> {
  return new Map(
    parts.flatMap(({ id, node, component, config }) => {
      const source = snapshotSources(config).find((each) => each.component === component);
      return source === undefined ? [] : [[id, `${node} ${source.kind} ${source.id}`] as const];
    }),
  );
}

/** The log of components that have the same one, or why they have none. */
async function logOf(
  shell: CliContext,
  loaded: LoadedConfig,
  parts: readonly ConfiguredPart[],
): Promise<Log | { readonly id: string; readonly why: string }> {
  const id = parts.map((part) => part.id).join(' and ');
  const [part] = parts;
  const now = shell.clock.now().getTime();
  const archived = part && archivedServer(part.config.components, part.component);
  if (part !== undefined && archived !== undefined) {
    const [archive, clock] = await Promise.all([archiveOf(shell, loaded, archived), clockOf(shell, loaded, part)]);
    for (const repo of archive.unusable) shell.warn(`${id}: pgBackRest cannot restore from ${repo}, so it is left out`);
    const planServer = async (at: number): Promise<SelfHostedServer> => ({
      stanza: archived.stanza,
      data: archived.data,
      recovery: await archive.planRecovery(at),
      missing: archive.spans.findLast(({ from }) => from <= at)?.missing,
    });
    // A window ends before its `to`, and a span with it.
    const spans = archive.spans.map(({ from, to }) => ({ from, to: to + 1 }));
    const window = { from: Math.min(...spans.map(({ from }) => from)), to: archive.to + 1, now, spans };
    return { id, parts, source: serverKey(archived), planServer, window, clock };
  }
  const source = part && snapshotSources(part.config).find(({ component }) => component === part.component);
  if (source === undefined) return { id, why: 'neither RDS nor pgBackRest has its log' };
  const window = await windowOf(source, loaded.config.aws?.region);
  if (typeof window === 'string') return { id, why: window };
  const answered = shell.clock.now().getTime();
  assertClockMatchesRds(answered, window);
  const clock = { least: window.now - answered, most: window.now - now };
  return { id, parts, source: source.id, window, clock };
}

/** The clock of a component's own server. Undefined if it does not answer, as when it is lost. */
async function clockOf(shell: CliContext, loaded: LoadedConfig, part: ConfiguredPart): Promise<ClockRange | undefined> {
  const postgres = part.config.components[part.component]?.postgres;
  if (postgres === undefined) return undefined;
  try {
    const source = await resolvePostgresSource(loaded, postgres);
    return await measureClockOffset(
      source,
      () => shell.clock.now().getTime(),
      omitSecretVariables(shell.env, loaded.config),
    );
  } catch (error) {
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  }
}

/** The own server of each component whose log is archived, by the component's id. */
export const serversIn = (parts: readonly ConfiguredPart[]): ReadonlyMap<string, string> =>
  new Map(
    parts.flatMap(({ id, config, component }) => {
      const server = archivedServer(config.components, component);
      return server === undefined ? [] : [[id, serverKey(server)] as const];
    }),
  );

/** How far a database's log reaches, or why it has none. */
export async function windowOf(
  { kind, id }: Pick<SnapshotSource, 'kind' | 'id'>,
  region: string | undefined,
): Promise<LogWindow | string> {
  try {
    return (await lookAtLog({ kind, id, region })) ?? `RDS keeps no log of ${id}`;
  } catch (error) {
    if (error instanceof SourceUnusable) return error.message;
    throw error;
  }
}

/** A time that a person typed. */
export function timeOf(text: string, timeZone: string): Date {
  const time = parseUserTime(text, timeZone);
  if ('instant' in time) return time.instant;
  const remedy = `Write it as 2026-11-21, 2026-11-21T08:00 (${timeZone}) or 2026-11-21T08:00:00Z.`;
  throw new UsageError(time.wrong, time.write ?? remedy);
}

/** By component: seconds that its log is behind. Only for databases that have one, in RDS or in an archive. */
export async function behindByLog(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
): Promise<{ answer: Readonly<Record<string, number>>; unasked?: string }> {
  return askedOr(async () => {
    const behind: Record<string, number> = {};
    for (const source of snapshotSources(node)) {
      const found = await windowOf(source, loaded.config.aws?.region);
      if (typeof found !== 'string') behind[source.component] = Math.round((found.now - found.to) / 1000);
    }
    for (const component of Object.keys(node.components)) {
      const server = archivedServer(node.components, component);
      if (server === undefined) continue;
      const { to } = await archiveOf(shell, loaded, server);
      behind[component] = Math.max(0, Math.round((shell.clock.now().getTime() - to) / 1000));
    }
    return behind;
  }, {});
}
