import type { SetNode } from '#config/nodes.ts';
import { assertClockMatchesRds, type LogWindow } from '#core/restore/points.ts';
import { explainUnacceptedSource, getSourceIds } from '#core/restore/source-ids.ts';
import { findAcceptance } from '#core/sets/rollback.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { listSnapshotSources, type SnapshotSource } from '#features/backup/snapshot-sources.ts';
import type { Context } from '#features/shared/context.ts';
import { buildBackupGuardFromRestoreLog, readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readOpenReplacements } from '#vault/sets/rollbacks.ts';
import type { LogSource, TransactionLog } from '../../contracts/logs.ts';
import type { ConfiguredPart } from '../../survey/parts.ts';
import { checkSourceInUseAt, findReplacementSince } from '../../survey/replaced-sources.ts';
import { readRdsWindow } from './plan.ts';

export function findRdsLog(node: SetNode, component: string): LogSource | undefined {
  const source = listSnapshotSources(node).find((each) => each.component === component);
  if (source === undefined) return undefined;
  return {
    key: `${node.name} ${source.kind} ${source.id}`,
    isOfServer: false,
    read: (ctx, part, time) => readRdsLog(ctx, part, source, time),
    readEnd: (ctx) => readRdsLogWindowOrReason(source, ctx.config.aws?.region),
  };
}

/** Reads the log of the database that was in use at `time`, or returns why there is none. */
async function readRdsLog(
  ctx: Context,
  part: ConfiguredPart,
  source: SnapshotSource,
  time: number | 'latest',
): Promise<TransactionLog | string> {
  const earlier = time === 'latest' ? undefined : await findEarlierDatabase(ctx, part, time);
  const read = (id: string) => readLog(ctx, part, { ...source, id }, time);
  const log = earlier === undefined || earlier === source.id ? undefined : await read(earlier);
  if (typeof log === 'object') return log;
  return (await explainReplacedLog(ctx, part, source)) ?? read(source.id);
}

async function readLog(
  ctx: Context,
  { node }: ConfiguredPart,
  source: SnapshotSource,
  time: number | 'latest',
): Promise<TransactionLog | string> {
  const asked = ctx.clock.now().getTime();
  const window = await readRdsLogWindowOrReason(source, ctx.config.aws?.region);
  if (typeof window === 'string') return window;
  const answered = ctx.clock.now().getTime();
  assertClockMatchesRds(answered, window);
  return {
    spans: [window],
    clock: { least: window.now - answered, most: window.now - asked },
    planPoint: async (at) => {
      if (time !== 'latest') await checkSourceInUseAt(ctx, node, source, at);
      return { source: source.id, at, deleted: window.deleted };
    },
  };
}

/** The database that the first restore after `time` has replaced. The log of a restored one begins with its restore. */
async function findEarlierDatabase(
  ctx: Context,
  { node, component }: ConfiguredPart,
  time: number,
): Promise<string | undefined> {
  const log = await readRestoreLog(await ctx.openVault(), node);
  const isOwn = (each: { readonly component: string }) => each.component === component;
  const restore = log.find(
    ({ act, at, plan, n, databases = [] }) =>
      act === 'restored' &&
      Date.parse(at) > time &&
      databases.some(isOwn) &&
      !log.some((each) => each.act === 'undone' && each.plan === plan && each.n > n),
  );
  const move = log.findLast(({ act, plan }) => act === 'moved' && plan === restore?.plan)?.sources?.find(isOwn);
  return /^rds:\w+:(.+)$/.exec(move?.replaces[0] ?? '')?.[1] ?? restore?.databases?.find(isOwn)?.keptAs ?? undefined;
}

/** The config's name leads to the log of a replacement, which has nothing from before. */
async function explainReplacedLog(
  ctx: Context,
  { node, component }: ConfiguredPart,
  source: SnapshotSource,
): Promise<string | undefined> {
  const vault = await ctx.openVault();
  if ((await buildBackupGuardFromRestoreLog(vault, node)).awaitsRestore === true)
    return `the log of ${component} was lost with its account or Region`;
  const newest = await findNewestManifest(vault, node);
  const captured = newest && getSourceIds(newest).get(component);
  if (newest === undefined || captured === undefined) return undefined;
  const components = newest.components.filter((each) => each.component === component);
  const open = await readOpenReplacements(vault, node);
  const unaccepted = explainUnacceptedSource({ ...newest, components }, open);
  if (unaccepted !== undefined) return unaccepted;

  // No backup may have seen the replacement yet.
  const replacement = await findReplacementSince(ctx, newest, source);
  if (replacement === undefined || findAcceptance(open, replacement) !== undefined) return undefined;

  const accept = ctx.formatCommand(['accept-rollback', '--node', node]);
  return `${source.id} may be empty, because it is not the database that was last backed up. If it has all the data, as after a blue/green switchover, run \`${accept}\` first`;
}

/** Reads the time range of an RDS database's log, or returns why it has none. */
async function readRdsLogWindowOrReason(
  { kind, id }: Pick<SnapshotSource, 'kind' | 'id'>,
  region: string | undefined,
): Promise<LogWindow | string> {
  try {
    return (await readRdsWindow({ kind, id, region })) ?? `RDS keeps no log of ${id}`;
  } catch (error) {
    if (error instanceof SourceUnusable) return error.message;
    throw error;
  }
}
