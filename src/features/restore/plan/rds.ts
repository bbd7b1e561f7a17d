import { ComponentName } from '../../../core/names.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { ReadLogWindow } from '../../../core/restore/points.ts';
import { buildRestoreTags, type Endpoint, getNextCopyStep, type SnapshotCopies } from '../../../core/restore/rds.ts';
import type { Facts } from '../../../core/sets/facts.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { queryDatabaseFacts } from '../../../io/postgres/restore.ts';
import { pause } from '../../../local/timers.ts';
import { snapshotSources } from '../../backup/snapshot-sources.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { type PreparedNode, resolvePostgresSource } from '../../shared/nodes.ts';
import { rdsTargets, type SnapshotRestoreOptions } from '../apply/snapshots.ts';
import type { ConfiguredPart } from './parts.ts';

/** Opens RDS in the Region of the plan's snapshots. */
export async function copiesFor(plan: RestorePlan): Promise<SnapshotCopies> {
  const [arn = ''] = rdsTargets(plan).map(([, { snapshot }]) => snapshot.arn);
  const { openSnapshotCopies } = await import('../../../aws/snapshots/open.ts');
  return openSnapshotCopies(arn.split(':')[3]);
}

/** Loads the AWS SDK only for databases in RDS. */
export const lookAtLog: ReadLogWindow = async (source) =>
  (await import('../../../aws/snapshots/open.ts')).readRdsLogWindow(source);

/** The ports for a restore of snapshots. */
export function snapshotPorts(
  ctx: Context,
  { node }: PreparedNode,
): Pick<SnapshotRestoreOptions, 'pause' | 'ask' | 'lookAtLog'> {
  return {
    lookAtLog,
    pause: (seconds, signal = ctx.signal) => pause(seconds, signal),
    ask: async (component, at, queries): Promise<Facts | undefined> => {
      const positions = node.components[ComponentName.parse(component)]?.positions;
      if (positions === undefined) return undefined;
      const source = await resolvePostgresSource(ctx, positions);
      const moved = { ...source, url: movedTo(source.url, at) };
      return queryDatabaseFacts(moved, parseConnection(moved).database, queries, { environment: ctx.childEnv });
    },
  };
}

/** A database in RDS that answers now. */
export interface Reached {
  readonly source: PostgresSource;
  /** When RDS made it. */
  readonly createdAt: Date | undefined;
}

/**
 * The database of a component: the restored one of this plan, or without a plan the one in the config. Resolves to a sentence
 * if it cannot be read yet.
 */
export async function reachInRds(
  loaded: LoadedConfig,
  { id, component, config }: ConfiguredPart,
  restore: RestorePlan | undefined,
): Promise<Reached | string> {
  const positions = config.components[component]?.positions;
  if (positions === undefined) return `${id} is in RDS, and the config has no \`positions\` with which to read it`;
  const [, target] = restore === undefined ? [] : (rdsTargets(restore).find(([name]) => name === component) ?? []);
  const [own] = snapshotSources(config).filter((each) => each.component === component);
  const kind = target?.snapshot.kind ?? own?.kind ?? 'instance';
  const name = target?.beside ?? own?.id ?? '';
  const { openSnapshotCopies } = await import('../../../aws/snapshots/open.ts');
  const region = target?.snapshot.arn.split(':')[3] ?? loaded.config.aws?.region;
  const found = await openSnapshotCopies(region).find({ beside: name, snapshot: { kind } });
  if (target !== undefined && restore !== undefined) {
    const step = getNextCopyStep(target, buildRestoreTags(restore, target), found);
    if (step.next !== 'done')
      return `${id} is not restored yet: ${name} ${'status' in step ? `is ${step.status}` : 'is missing'}`;
  }
  if (found?.endpoint === undefined) return `${id}: ${name} has no address in RDS`;
  const source = await resolvePostgresSource(loaded, positions);
  return { source: { ...source, url: movedTo(source.url, found.endpoint) }, createdAt: found.createdAt };
}

/** The source with the host of the restored copy. */
function movedTo(url: string, { host, port }: Endpoint): string {
  const moved = new URL(url);
  moved.hostname = host;
  moved.port = String(port);
  return moved.href;
}
