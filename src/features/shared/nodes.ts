import type { AnyNode, PostgresConfig, SetNode } from '../../config/nodes.ts';
import { type ConfiguredComponent, componentsOf, isChainNode, named, refusal } from '../../config/order.ts';
import { ConfigInvalid } from '../../config/parse.ts';
import { readPlaces } from '../../config/places.ts';
import { problemAt } from '../../config/problems.ts';
import { readSecret, withoutSecrets } from '../../config/secrets.ts';
import { oneMomentOf } from '../../config/topology.ts';
import { Slot } from '../../core/names.ts';
import { slotAt } from '../../core/schedule.ts';
import type { Reason } from '../../core/sets/manifest.ts';
import { lawsAmong } from '../../core/sets/positions.ts';
import { Run } from '../../core/sets/run.ts';
import { type SourceIdentity, type WavePlan, waves } from '../../core/sets/waves.ts';
import { typedTime } from '../../core/typed-time.ts';
import { connectionOf, encodedUrl, type PostgresSource } from '../../io/postgres/connection.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { protocolNamed } from '../../protocols/registry.ts';
import { type Loaded, NotSupportedYet } from './context.ts';
import { effectiveDatabase } from './effective-database.ts';
import { UsageError } from './usage-error.ts';

/** A node with known addresses and a checked order. */
export interface PreparedNode {
  readonly node: SetNode;
  /** With the laws for this node's components. */
  readonly protocol: Protocol;
  readonly components: readonly ConfiguredComponent[];
  readonly plan: WavePlan;
  /** By component. Contains passwords: never print it, or put it into a handle. */
  readonly databases: ReadonlyMap<string, PostgresSource>;
}

/** Databases' names by component. */
export type DatabaseNames = ReadonlyMap<string, string>;

/**
 * Resolves secret addresses and sorts the components. Asks the deployment for databases that are missing in `names`. Rejects
 * with `ConfigInvalid`, `SecretMissing` or `DeploymentSilent`.
 */
export async function prepareNode(
  loaded: Loaded,
  node: AnyNode,
  names: DatabaseNames = new Map(),
): Promise<PreparedNode> {
  if (isChainNode(node)) {
    const remedy = 'Set enabled: false for this node, or name another one with --node.';
    throw new NotSupportedYet(`node ${node.name} is of protocol ${node.protocol}, which is not captured yet`, remedy);
  }
  const known = protocolNamed(node.protocol);
  const databases = await databasesOf(loaded, node, names);
  const path = ['nodes', loaded.config.nodes.indexOf(node.chain ?? node)];
  const identities = new Map([...databases].map(([component, source]) => [component, identityOf(source)]));
  const components = componentsOf(node, path, (component) => identities.get(component));
  const protocol = { ...known, laws: lawsAmong(components, known.laws) };
  const refused = refusal(components, protocol, oneMomentOf(node));
  if (refused !== undefined) {
    const message = `${refused.error.message}. ${refused.error.remedy}`;
    const problem = problemAt(refused.path, message, readPlaces(loaded.file, loaded.text), { atKey: true });
    throw new ConfigInvalid(loaded.file, [problem], { cause: refused.error });
  }
  const plan = waves(components, protocol, oneMomentOf(node));
  if (node.chain === undefined) return { node, protocol, components, databases, plan };
  const reason = `after the history of ${node.chain.name} is sealed: ${protocol.orderReason}`;
  const reasons = Object.fromEntries(components.map(({ component }) => [component, reason]));
  return { node, protocol, components, databases, plan: { ...plan, reasons } };
}

async function databasesOf(loaded: Loaded, node: SetNode, names: DatabaseNames): Promise<Map<string, PostgresSource>> {
  const databases = new Map<string, PostgresSource>();
  for (const [component, { postgres }] of Object.entries(node.components)) {
    // In RDS: uses snapshots.
    if (postgres === undefined) continue;
    databases.set(component, await sourceOf(loaded, postgres, names.get(component)));
  }
  return databases;
}

/** `name`: the database's name. If it is missing, the deployment is asked. */
export async function sourceOf(
  { config, path, secrets }: Loaded,
  postgres: PostgresConfig,
  name?: string,
): Promise<PostgresSource> {
  const { url, database, sslRootCert, via, tools } = postgres;
  const given = typeof url === 'string' ? url : await readSecret(url, secrets);
  return {
    url:
      database === undefined
        ? given
        : withDatabase(given, name ?? (await effectiveDatabase(database.command, withoutSecrets(secrets.env, config)))),
    ...(sslRootCert === undefined ? {} : { sslRootCert: path(sslRootCert) }),
    ...(via === undefined ? {} : { via }),
    ...(tools === undefined ? {} : { tools: path(tools) }),
  };
}

const LOOPBACK = new Set(['localhost', '127.0.0.1', '::1']);

function withDatabase(url: string, name: string): string {
  const address = new URL(encodedUrl(url));
  address.pathname = `/${encodeURIComponent(name)}`;
  return address.href;
}

/** Identifies a database by host, port and name, without user and password. */
function identityOf(source: PostgresSource): SourceIdentity {
  const { host, port, database, via } = connectionOf(source);
  const server = `${LOOPBACK.has(host) ? 'localhost' : host}:${port}`;
  return { kind: 'database', server: via.length === 0 ? server : `${server} behind ${via.join(' ')}`, database };
}

/** The input of the backup workflow. Contains only names. */
export function runOf({ config }: Loaded, { node, components }: PreparedNode, slot: Slot, reason: Reason): Run {
  return Run.parse({
    ...{ network: config.network, node: node.name, protocol: node.protocol, slot, reason },
    components: components.map(named),
    // On one machine a poll waits itself.
    pollSeconds: 0,
    maxSpreadSeconds: node.maxSpread,
  });
}

/** Reads a slot: a time becomes whole seconds in UTC; anything else is an id. */
export function slotOf(text: string, timeZone: string): Slot {
  const remedy = 'Give a time such as 2026-11-21T09:00:00Z, or an id of at most 64 letters, digits, dots and hyphens.';
  if (/^\d{4}-\d\d-\d\dT/.test(text)) {
    const time = typedTime(text, timeZone);
    if ('instant' in time) return slotAt(time.instant);
    throw new UsageError(`"${text}" is not a slot: ${time.wrong}`, time.write ?? remedy);
  }
  const slot = Slot.safeParse(text);
  if (slot.success) return slot.data;
  throw new UsageError(`"${text}" is not a slot`, remedy);
}
