import type { AnyNode, PostgresConfig, SetNode } from '#config/nodes.ts';
import { findFirstCaptureOrderConflict, getComponents, isChainNode, toRunComponent } from '#config/order.ts';
import { ConfigInvalid } from '#config/parse.ts';
import { omitSecretVariables } from '#config/secrets.ts';
import { type ConfiguredComponent, getQuiesceStatus } from '#config/sections/topology.ts';
import { getConfiguredSchedule } from '#config/sets/every.ts';
import { createProblem } from '#config/yaml/problems.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { Slot } from '#core/names.ts';
import type { Reason } from '#core/sets/manifest.ts';
import { restrictInvariantsToDeclaredSources } from '#core/sets/positions.ts';
import { Run } from '#core/sets/run.ts';
import { type SourceIdentity, sortIntoWaves, type WavePlan } from '#core/sets/waves.ts';
import { parseUserTime } from '#core/time/parse-time.ts';
import { toSlot } from '#core/time/schedule.ts';
import { formatHosts, type PostgresSource, parseConnection, setUrlDatabase } from '#io/postgres/connection.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { describeConfig, type LoadedConfig, NotSupportedYet } from './config.ts';
import { type LoginPorts, resolveLogin } from './logins/database-login.ts';
import { queryDatabaseName } from './logins/effective-database.ts';
import { UsageError } from './usage-error.ts';

/** A node with resolved database addresses and a validated capture order. */
export interface PreparedNode {
  readonly node: SetNode;
  /** The node's protocol, with its invariants scoped to this node's components. */
  readonly protocol: Protocol;
  readonly components: readonly ConfiguredComponent[];
  readonly plan: WavePlan;
  /** Each component's database connection. Contains passwords: never print it, or put it into a capture's handle. */
  readonly databases: ReadonlyMap<string, PostgresSource>;
  /** Components of the config that were left out, because they belong to a successor that has not started. */
  readonly notStarted?: readonly string[];
}

/** Databases' names by component. */
export type DatabaseNames = ReadonlyMap<string, string>;

/**
 * Resolves secret addresses and sorts the components. Asks the deployment for databases that are missing in `names`. Rejects
 * with `ConfigInvalid`, `SecretMissing` or `DeploymentSilent`.
 */
export async function prepareSetNode(
  ctx: LoadedConfig,
  node: AnyNode,
  names: DatabaseNames = new Map(),
): Promise<PreparedNode> {
  if (isChainNode(node)) {
    const remedy = 'Set enabled: false for this node, or name another one with --node.';
    throw new NotSupportedYet(
      `node ${node.name} is of protocol ${node.protocol}, which cannot be backed up yet`,
      remedy,
    );
  }
  const known = getProtocol(node.protocol);
  // Only dump tasks and restores connect to the databases of an archive.
  const databases =
    node.archiveOf === undefined ? await resolveDatabases(ctx, node, names) : new Map<string, PostgresSource>();
  const path = ['nodes', ctx.config.nodes.indexOf(node.chain ?? node)];
  const identities = new Map([...databases].map(([component, source]) => [component, getSourceIdentity(source)]));
  const components = getComponents(node, path, (component) => identities.get(component));
  const protocol = { ...known, laws: restrictInvariantsToDeclaredSources(components, known.laws) };
  const refused = findFirstCaptureOrderConflict(components, protocol, getQuiesceStatus(node));
  if (refused !== undefined) {
    const message = `${refused.error.message}. ${refused.error.remedy}`;
    const problem = createProblem(refused.path, message, parseWithSourceMap(describeConfig(ctx), ctx.configText), {
      atKey: true,
    });
    throw new ConfigInvalid(describeConfig(ctx), [problem], { cause: refused.error });
  }
  const plan = sortIntoWaves(components, protocol, getQuiesceStatus(node));
  if (node.chain === undefined) return { node, protocol, components, databases, plan };
  const reason = `after the blocks of ${node.chain.name} were backed up: ${protocol.orderReason}`;
  const reasons = Object.fromEntries(components.map(({ component }) => [component, reason]));
  return { node, protocol, components, databases, plan: { ...plan, reasons } };
}

async function resolveDatabases(
  ctx: LoadedConfig,
  node: SetNode,
  names: DatabaseNames,
): Promise<Map<string, PostgresSource>> {
  const databases = new Map<string, PostgresSource>();
  for (const [component, { postgres }] of Object.entries(node.components)) {
    // A component without `postgres` is in RDS, and is backed up by snapshots.
    if (postgres === undefined) continue;
    databases.set(component, await resolvePostgresSource(ctx, postgres, names.get(component)));
  }
  return databases;
}

/** Resolves a database's URL. Without `databaseName`, runs the config's `database` command to get the name. */
export async function resolvePostgresSource(
  ctx: LoadedConfig,
  postgres: PostgresConfig,
  databaseName?: string,
): Promise<PostgresSource> {
  const { config, path, secrets } = ctx;
  const { database, sslRootCert, sslCert, sslKey = sslCert, via, tools } = postgres;
  const login = await resolveLogin(postgres, toLoginPorts(ctx));
  const name =
    database && (databaseName ?? (await queryDatabaseName(database.command, omitSecretVariables(secrets.env, config))));
  return {
    ...login,
    ...(name === undefined ? {} : { url: setUrlDatabase(login.url, name) }),
    ...(sslRootCert === undefined ? {} : { sslRootCert: path(sslRootCert) }),
    ...(sslKey === undefined ? {} : { clientCertificate: { cert: path(sslCert ?? sslKey), key: path(sslKey) } }),
    ...(via === undefined ? {} : { via }),
    ...(tools === undefined ? {} : { tools: path(tools) }),
  };
}

export const toLoginPorts = (ctx: LoadedConfig): LoginPorts => ({
  secrets: ctx.secrets,
  getCommandContext: () => ({ cwd: ctx.path('.'), env: omitSecretVariables(ctx.secrets.env, ctx.config) }),
  getRegion: () => ctx.config.aws?.region,
});

const LOOPBACK = new Set(['localhost', '127.0.0.1', '::1']);

/** Identifies a database by host, port and name, without user and password. */
function getSourceIdentity(source: PostgresSource): SourceIdentity {
  const connection = parseConnection(source);
  const { database, via } = connection;
  const server = formatHosts(connection, (host) => (LOOPBACK.has(host) ? 'localhost' : host));
  return { kind: 'database', server: via.length === 0 ? server : `${server} behind ${via.join(' ')}`, database };
}

/** The input of the backup workflow. Contains only names. */
export function buildBackupRunInput(
  { config }: LoadedConfig,
  { node, components, notStarted }: PreparedNode,
  slot: Slot,
  reason: Reason,
): Run {
  return Run.parse({
    network: config.network,
    node: node.name,
    protocol: node.protocol,
    slot,
    reason,
    components: components.map(toRunComponent),
    // The self-hosted runner needs no pause between polls, because each poll does its own waiting.
    pollSeconds: 0,
    maxSpreadSeconds: node.maxSpread,
    ...(notStarted && { notStarted }),
    ...(node.retention && { hasOwnRetention: true }),
    schedule: getConfiguredSchedule(config, node),
  });
}

/** Reads a slot: a time becomes whole seconds in UTC; anything else is an id. */
export function parseSlot(text: string, timeZone: string): Slot {
  const remedy = 'Give a time such as 2026-11-21T09:00:00Z, or an id of at most 64 letters, digits, dots and hyphens.';
  if (/^\d{4}-\d\d-\d\d[T ]/.test(text)) {
    const time = parseUserTime(text, timeZone);
    if ('instant' in time) return toSlot(time.instant);
    throw new UsageError(`--slot "${text}" is not a valid time: ${time.wrong}`, time.write ?? remedy);
  }
  const slot = Slot.safeParse(text);
  if (slot.success) return slot.data;
  throw new UsageError(`--slot "${text}" is neither a time nor a valid id`, remedy);
}
