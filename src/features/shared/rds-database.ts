import type { SetNode } from '../../config/nodes.ts';
import type { ComponentName } from '../../core/names.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { buildRestoreTags, getNextRdsRestoreStep, type RdsEndpoint } from '../../core/restore/rds.ts';
import type { PostgresSource } from '../../io/postgres/connection.ts';
import type { LoadedConfig } from './config.ts';
import { resolvePostgresSource } from './nodes.ts';

/** A component whose database is in RDS. */
export interface RdsComponent {
  /** Names the component in messages. */
  readonly id: string;
  readonly component: ComponentName;
  readonly config: SetNode;
}

/** An RDS database that has an endpoint. */
export interface RdsDatabase {
  readonly source: PostgresSource;
  /** When RDS created the instance or cluster. */
  readonly createdAt: Date | undefined;
}

/**
 * Looks up a component's database in RDS: the copy that `plan` restored, or without a plan the one in the config.
 * Resolves to the reason if the database cannot be read yet.
 */
export async function resolveRdsDatabaseOrReason(
  ctx: LoadedConfig,
  { id, component, config }: RdsComponent,
  plan: RestorePlan | undefined,
): Promise<RdsDatabase | string> {
  const { positions, rds, rdsCluster } = config.components[component] ?? {};
  if (positions === undefined) return `${id} is in RDS, and the config has no \`positions\` with which to read it`;
  const target = plan && findRdsTarget(plan, component);
  const kind = target?.snapshot.kind ?? (rds === undefined && rdsCluster !== undefined ? 'cluster' : 'instance');
  const name = target?.beside ?? rds ?? rdsCluster ?? '';
  const { openSnapshotRestorer } = await import('../../aws/snapshots/open.ts');
  const region = target?.snapshot.arn.split(':')[3] ?? ctx.config.aws?.region;
  const found = await openSnapshotRestorer(region).find({ beside: name, snapshot: { kind } });
  if (target !== undefined && plan !== undefined) {
    const step = getNextRdsRestoreStep(target, buildRestoreTags(plan, target), found);
    if (step.next !== 'done')
      return `${id} is not restored yet: ${name} ${'status' in step ? `is ${step.status}` : 'is missing'}`;
  }
  if (found?.endpoint === undefined) return `${id}: ${name} has no address in RDS`;
  const source = await resolvePostgresSource(ctx, positions);
  return { source: { ...source, url: withEndpoint(source.url, found.endpoint) }, createdAt: found.createdAt };
}

/** Components that are restored to the same instance share the target of the first of them. */
function findRdsTarget({ components }: RestorePlan, component: string) {
  const target = components.find((each) => each.component === component)?.target;
  if (target?.kind !== 'rds') return undefined;
  const targets = components.map((each) => each.target).filter((each) => each.kind === 'rds');
  return targets.find(({ beside }) => beside === target.beside);
}

/** Replaces the host and port of a database URL. */
export function withEndpoint(url: string, { host, port }: RdsEndpoint): string {
  const moved = new URL(url);
  moved.hostname = host;
  moved.port = String(port);
  return moved.href;
}
