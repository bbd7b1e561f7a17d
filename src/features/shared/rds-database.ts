import * as z from 'zod';
import type { ComponentConfig, SetNode } from '../../config/nodes.ts';
import { readSecret } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { tryParseJson } from '../../core/json.ts';
import type { ComponentName } from '../../core/names.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { buildRestoreTags, getNextRdsRestoreStep, type RdsEndpoint } from '../../core/restore/rds.ts';
import { encodeUrlPassword, type PostgresSource } from '../../io/postgres/connection.ts';
import { findDatabaseName, isJsonSecret } from '../../io/postgres/database-name.ts';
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
  const { rds, rdsCluster } = config.components[component] ?? {};
  const target = plan && findRdsTarget(plan, component);
  const positions = selectLogin(config.components[component], target);
  if (positions === undefined) return `${id} is in RDS, and the config has no \`positions\` with which to read it`;
  const kind = target?.snapshot.kind ?? (rds === undefined && rdsCluster !== undefined ? 'cluster' : 'instance');
  const name = target?.beside ?? rds ?? rdsCluster ?? '';
  const { openSnapshotRestorer } = await import('../../aws/snapshots/open.ts');
  const region = target?.snapshot.arn.split(':')[3] ?? ctx.config.aws?.region;
  const found = await openSnapshotRestorer(region).find(target ?? { beside: name, snapshot: { kind } });
  if (target !== undefined && plan !== undefined) {
    const step = getNextRdsRestoreStep(target, buildRestoreTags(plan, target), found);
    if (step.next !== 'done')
      return `${id} is not restored yet: ${name} ${'status' in step ? `is ${step.status}` : 'is missing'}`;
  }
  if (found?.endpoint === undefined) return `${id}: ${name} has no address in RDS`;
  const source = await resolveLoginOrReason(ctx, positions);
  if (typeof source === 'string') return `${id}: ${source}`;
  return { source: { ...source, url: withEndpoint(source.url, found.endpoint) }, createdAt: found.createdAt };
}

/** A secret that RDS itself manages has only the first two. */
const RdsSecret = z.object({
  username: z.string(),
  password: z.string(),
  host: z.hostname().default('unknown.invalid'),
  port: z.coerce.number().int().max(65_535).default(5432),
});

/** The login of `positions`. If that is the master user's, it follows the secret that the restore has chosen. */
export function selectLogin(
  { positions, masterSecret }: Pick<ComponentConfig, 'positions' | 'masterSecret'> = {},
  { secret }: { readonly secret?: string | undefined } = {},
): ComponentConfig['positions'] {
  if (secret === undefined || masterSecret === undefined || typeof positions?.url !== 'object') return positions;
  return positions.url.secretsManager === masterSecret ? { ...positions, url: { secretsManager: secret } } : positions;
}

/** Resolves to the reason if the secret has no login. */
export async function readMasterLogin(ctx: LoadedConfig, secret: string): Promise<z.infer<typeof RdsSecret> | string> {
  try {
    return (
      RdsSecret.safeParse(tryParseJson(await ctx.secrets.secretsManager(secret))).data ??
      'it is not JSON with `username` and `password`'
    );
  } catch (error) {
    if (error instanceof LedgerholdError) return error.message;
    throw error;
  }
}

/** The construct adds a database's secret unasked, so one that is gone or incomplete gives a reason, and stops no restore. */
export async function resolveLoginOrReason(
  ctx: LoadedConfig,
  { databaseName, ...login }: NonNullable<ComponentConfig['positions']>,
): Promise<PostgresSource | string> {
  let url: string;
  try {
    url = typeof login.url === 'string' ? login.url : await readSecret(login.url, ctx.secrets);
  } catch (error) {
    if (error instanceof LedgerholdError && error.name === 'SecretUnavailable') return error.message;
    throw error;
  }
  const name = findDatabaseName({ url, databaseName });
  if (isJsonSecret(url)) {
    const secret = RdsSecret.safeParse(tryParseJson(url)).data;
    if (secret === undefined) return 'the secret of `positions` is not the login of a database';
    const [user, password] = [secret.username, secret.password].map(encodeURIComponent);
    url = `postgres://${user}:${password}@${secret.host}:${secret.port}`;
  }
  if (name === undefined) return 'its secret names no database: give `positions` a `databaseName`';
  url = encodeUrlPassword(url).replace(/^(\w+:\/\/[^/?]*)[^?]*/, `$1/${encodeURIComponent(name)}`);
  return resolvePostgresSource(ctx, { ...login, url });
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
