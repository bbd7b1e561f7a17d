import * as z from 'zod';
import { findSearchedRole } from '#config/aws/probes.ts';
import type { ComponentConfig, SetNode } from '#config/nodes.ts';
import { readSecret } from '#config/secrets.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import { ComponentName } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import {
  buildRestoreTags,
  getNextRdsRestoreStep,
  listRdsTargets,
  type RdsEndpoint,
  type RdsTarget,
} from '#core/restore/rds.ts';
import { DOWN_STATUSES } from '#core/snapshots/rds.ts';
import { type PostgresSource, setUrlDatabase } from '#io/postgres/connection.ts';
import { findDatabaseName, isJsonSecret } from '#io/postgres/database-name.ts';
import { FIRST_DATABASE, searchServer } from '#protocols/readers/search-server.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { LoadedConfig } from '../config.ts';
import { resolvePostgresSource } from '../nodes.ts';

/** A component whose database is in RDS. */
export interface RdsComponent {
  /** Names the component in messages. */
  readonly id: string;
  readonly component: ComponentName;
  readonly config: SetNode;
}

export const toRdsComponent = (node: SetNode, component: string): RdsComponent => ({
  id: `${node.name}/${component}`,
  component: ComponentName.parse(component),
  config: node,
});

/** One of a component's databases. Default: the one that the config names. */
export interface RdsSelector {
  /** The copy that this plan has restored, under its present name. */
  readonly plan?: RestorePlan | undefined;
  readonly identifier?: string | undefined;
}

/** An RDS database that has an endpoint. */
export interface RdsDatabase {
  readonly identifier: string;
  readonly region: string | undefined;
  readonly endpoint: RdsEndpoint;
  readonly login: NonNullable<ComponentConfig['positions']>;
}

/** Asks RDS about a database. `found` is undefined if it does not exist. */
export async function findInRds(
  ctx: LoadedConfig,
  { component, config }: RdsComponent,
  { plan, identifier }: RdsSelector = {},
) {
  const { rds, rdsCluster } = config.components[component] ?? {};
  const target = findRdsTarget(plan, component);
  const kind = rds === undefined && rdsCluster !== undefined ? 'cluster' : 'instance';
  const name = target?.beside ?? identifier ?? rds ?? rdsCluster ?? '';
  const region = target?.snapshot.arn.split(':')[3] ?? ctx.config.aws?.region;
  const { openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  return {
    name,
    region,
    found: await openSnapshotRestorer(region).find(target ?? { beside: name, snapshot: { kind } }),
  };
}

/** Only RDS can say that a database is gone or stopped. A failed connection may be the fault of this machine. */
export async function isRunningInRds(ctx: LoadedConfig, part: RdsComponent): Promise<boolean> {
  const { found } = await findInRds(ctx, part);
  return found !== undefined && !DOWN_STATUSES.includes(found.status);
}

/** Resolves to the reason if the database cannot be read yet. */
export async function locateRdsDatabaseOrReason(
  ctx: LoadedConfig,
  part: RdsComponent,
  selector: RdsSelector,
): Promise<RdsDatabase | string> {
  const { id, component, config } = part;
  const target = findRdsTarget(selector.plan, component);
  const login = selectLogin(config.components[component], target);
  if (login === undefined) return `${id} is in RDS, and the config has no \`positions\` with which to read it`;
  const { name, region, found } = await findInRds(ctx, part, selector);
  if (target !== undefined && selector.plan !== undefined) {
    const step = getNextRdsRestoreStep(target, buildRestoreTags(selector.plan, target), found);
    // A database answers while RDS backs it up or modifies it.
    const isOnlyBusy = step.next === 'wait' && found?.status !== 'creating';
    if (step.next !== 'done' && !isOnlyBusy)
      return `${id} is not restored yet: ${name} ${'status' in step ? `is ${step.status}` : 'is missing'}`;
  }
  if (found?.endpoint === undefined) return `${id}: ${name} has no address in RDS`;
  return { identifier: found.id ?? name, region, endpoint: found.endpoint, login };
}

/** For a direct connection. Default: to the database that the config names. */
export async function resolveRdsSourceOrReason(
  ctx: LoadedConfig,
  part: RdsComponent,
  located?: RdsDatabase,
): Promise<PostgresSource | string> {
  const database = located ?? (await locateRdsDatabaseOrReason(ctx, part, {}));
  if (typeof database === 'string') return database;

  const resolve = async (databaseName: string | undefined) => {
    const source = await resolveLoginOrReason(ctx, { ...database.login, databaseName });
    return typeof source === 'string' ? source : { ...source, url: withEndpoint(source.url, database.endpoint) };
  };
  const named = await resolve(database.login.databaseName);
  const role = part.config.probe && findSearchedRole(part.config, part.component);
  const source = named === UNNAMED && role !== undefined ? await searchOrReason(part, role, resolve) : named;
  return typeof source === 'string' ? `${part.id}: ${source}` : source;
}

const UNNAMED = 'its secret names no database: give `positions` a `databaseName`';

/** Finds the database as the node's probe does, for which a direct connection stands in. */
async function searchOrReason(
  { component, config }: RdsComponent,
  role: string,
  resolve: (databaseName: string) => Promise<PostgresSource | string>,
): Promise<PostgresSource | string> {
  const server = await resolve(FIRST_DATABASE);
  if (typeof server === 'string') return server;

  const protocol = getProtocol(config.protocol);
  const found = await tryRead(() => searchServer(server, { component, role }, protocol, { environment: {} }));
  return found.failure === undefined ? resolve(found.value) : found.failure.message;
}

/** Stands for the host in a secret that has none. */
export const UNKNOWN_HOST = 'unknown.invalid';

/** A secret that RDS itself manages has only the first two. */
const RdsSecret = z.object({
  username: z.string(),
  password: z.string(),
  host: z.hostname().default(UNKNOWN_HOST),
  port: z.coerce.number().int().max(65_535).default(5432),
});

/** The login of `positions`. If that is the master user's, it follows the secret that the restore has chosen. */
export function selectLogin(
  { positions, masterSecret }: Pick<ComponentConfig, 'positions' | 'masterSecret'> = {},
  { secret }: { readonly secret?: string | undefined } = {},
): ComponentConfig['positions'] {
  if (
    secret === undefined ||
    masterSecret === undefined ||
    secret === masterSecret ||
    typeof positions?.url !== 'object'
  )
    return positions;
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
  { databaseName, findDatabase, ...login }: NonNullable<ComponentConfig['positions']>,
): Promise<PostgresSource | string> {
  let url: string;
  try {
    url = typeof login.url === 'string' ? login.url : await readSecret(login.url, ctx.secrets);
  } catch (error) {
    if (error instanceof LedgerholdError && error.name === 'SecretUnavailable') return error.message;
    throw error;
  }
  const name = findDatabaseName({ url, databaseName, findDatabase });
  if (isJsonSecret(url)) {
    const secret = RdsSecret.safeParse(tryParseJson(url)).data;
    if (secret === undefined) return 'the secret of `positions` is not the login of a database';
    const [user, password] = [secret.username, secret.password].map(encodeURIComponent);
    url = `postgres://${user}:${password}@${secret.host}:${secret.port}`;
  }
  if (name === undefined) return UNNAMED;
  return resolvePostgresSource(ctx, { ...login, url: setUrlDatabase(url, name) });
}

export const findRdsTarget = (plan: RestorePlan | undefined, component: string): RdsTarget | undefined =>
  plan && new Map(listRdsTargets(plan)).get(component);

/** Replaces the host and port of a database URL. */
export function withEndpoint(url: string, { host, port }: RdsEndpoint): string {
  const moved = new URL(url);
  moved.hostname = host;
  moved.port = String(port);
  return moved.href;
}
