import { getChainCompanionNode } from '#config/chain/payloads.ts';
import { isChainNode } from '#config/order.ts';
import type { DatabaseReader } from '#core/aws/probe.ts';
import type { ComponentName, NodeName } from '#core/names.ts';
import { buildNodeControl, type Deployment, type NodeControl } from '#core/restore/deployments.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '#core/restore/plan.ts';
import type { Vault } from '#core/vault.ts';
import { repeatIfDropped } from '#io/postgres/absence.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import type { ClientScope, DatabaseClient } from '#io/postgres/servers/clients.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { readSetRecoveryPoint } from '#vault/sets/recovery-point.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { type Context, findConfiguredContext } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import { type LedgerHooks, loadHooks } from '../../shared/ledger-table.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { PlannedSet, StepSource } from '../contracts/recovery.ts';
import { prepareRestoredNode } from '../shared/archive.ts';
import { PlanOutdated } from '../shared/errors.ts';
import { prepareNodeWithNewestSetFallback } from '../survey/parts.ts';
import { resolveDeployment } from './open.ts';
import { readComposeSettings } from './query-deployment.ts';

/** A node that a recovery stops, restores and starts. */
export interface RecoveredNode {
  readonly name: NodeName;
  readonly protocol: Protocol;
  /** What its ledger adds to a recovery. Nodes of one ledger have the same object. */
  readonly ledger: LedgerHooks['restore'];
  /** The databases and files that go back. */
  readonly parts: readonly { readonly component: string; readonly role: string }[];
  /** Empty if all of it is restored from archived WAL. */
  readonly sets: readonly PlannedSet[];
  readonly config?: SetNode | undefined;
  /** Undefined without a config, and in a restore test. */
  readonly prepared: PreparedNode | undefined;
  readonly deployment: Deployment;
  /** Undefined without a `deployment`. */
  readonly control: NodeControl | undefined;
  /** Set if only `parts` may stop. The deployment would stop the whole node, so it is neither used nor asked. */
  readonly keepsOthersRunning?: boolean | undefined;
  /** The variables that a call of Compose needs without the node's start script. */
  readonly composeEnvironment?: Readonly<Record<string, string>> | undefined;
}

export const findSetNode = (ctx: LoadedConfig | undefined, network: string, name: string): SetNode | undefined => {
  const nodes = ctx?.config.network === network ? ctx.config.nodes : [];
  return nodes
    .flatMap((node) => (isChainNode(node) ? (getChainCompanionNode(node) ?? []) : node))
    .find((node) => node.name === name);
};

export async function readPlannedSet(vault: Vault, plan: RestorePlan, file: string): Promise<PlannedSet> {
  const manifest = await readManifest(vault, plan.node, plan.seq);
  if (manifest?.sha256 !== plan.manifest) throw new PlanOutdated(`${plan.set} has changed`);

  const components = plan.components.map(({ component }) => component);
  const recoveryPoint = await readSetRecoveryPoint(vault, manifest.value, components);
  return { plan, file, manifest: manifest.value, recoveryPoint };
}

/** Looks the node up in the config. It may be stopped. */
export async function resolveRecoveredNode(
  source: StepSource,
  network: string,
  node: Pick<RecoveredNode, 'name' | 'parts' | 'sets'>,
): Promise<RecoveredNode> {
  const ctx = findConfiguredContext(source.ctx);
  const loaded = ctx ?? source.testConfig;
  const config = findSetNode(loaded, network, node.name);
  const deployment = loaded === undefined ? {} : resolveDeployment(loaded, config?.deployment);
  const loadLedger = async ({ name }: Protocol) => (await loadHooks(source.ctx.ledgers, 'restore', name)) ?? {};
  if (ctx === undefined || config === undefined) {
    const protocol = getProtocol(node.sets[0]?.plan.protocol ?? 'canton');
    const ledger = await loadLedger(protocol);
    return {
      ...node,
      protocol,
      ledger,
      config,
      prepared: undefined,
      deployment,
      control: buildNodeControl(deployment),
    };
  }
  const names = new Map(node.sets.flatMap(({ plan }) => [...getDatabaseNamesByComponent(plan)]));
  const prepared = Object.keys(config.components).every((each) => names.has(each))
    ? await prepareRestoredNode(ctx, config, names)
    : await prepareNodeWithNewestSetFallback(ctx, config, source.vault);
  const composeEnvironment = await readComposeEnvironment(ctx, prepared, deployment);
  const control = buildNodeControl(deployment, composeEnvironment);
  const { protocol } = prepared;
  const ledger = await loadLedger(protocol);
  return { ...node, protocol, ledger, config, prepared, deployment, control, composeEnvironment };
}

/** Each ledger of the nodes, once. */
export const listLedgers = (nodes: readonly RecoveredNode[]): RecoveredNode['ledger'][] => [
  ...new Set(nodes.map(({ ledger }) => ledger)),
];

async function readComposeEnvironment(
  ctx: Context,
  { protocol, components, databases }: PreparedNode,
  { compose }: Deployment,
) {
  if (compose === undefined || databases.size === 0) return undefined;
  const byRole = components.flatMap(({ component, role }) => {
    const source = databases.get(component);
    return source === undefined ? [] : [[role, parseConnection(source).database] as const];
  });
  return (
    protocol.restore.composeEnvironment?.({
      ...(await readComposeSettings(compose.dir, ctx.childEnv)),
      databases: new Map(byRole),
    }) ?? {}
  );
}

export interface RestoredDatabaseReader extends DatabaseReader {
  readonly component: string;
  readonly role: string;
}

/** The parts that the config has a login for. */
export const listReadableParts = ({ parts, prepared }: RecoveredNode): RecoveredNode['parts'] =>
  parts.filter(({ component }) => {
    const config = prepared?.node.components[component as ComponentName];
    return (config?.postgres ?? config?.positions) !== undefined;
  });

/** The restored databases that the config has a login for. For RDS, those are in the new instances. */
export function openRestoredDatabases(ctx: Context, node: RecoveredNode): RestoredDatabaseReader[] {
  const { prepared } = node;
  if (prepared === undefined) return [];
  return listReadableParts(node).map(({ component, role }) => ({
    component,
    role,
    ...openDatabase(ctx, prepared, component, findSetOf(node, component)?.plan),
  }));
}

export const findSetOf = ({ sets }: RecoveredNode, name: string): PlannedSet | undefined =>
  sets.find(({ plan }) => plan.components.some(({ component }) => component === name));

export const listClients = (
  { childEnv }: Pick<Context, 'childEnv'>,
  source: PostgresSource,
  scope?: ClientScope,
): Promise<DatabaseClient[]> =>
  repeatIfDropped(() =>
    withDatabaseServer(source, { environment: childEnv }, (server) =>
      server.listClients(parseConnection(source).database, scope),
    ),
  );
