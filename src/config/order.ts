import { LedgerholdError } from '#core/errors.ts';
import { ComponentName } from '#core/names.ts';
import type { Run } from '#core/sets/run.ts';
import { type OneMoment, SharedSource, type SourceIdentity, sortIntoWaves } from '#core/sets/waves.ts';
import { delaySharedOrderers, findSharedOrderersRemedy } from '#protocols/canton/orderer/layout.ts';
import { findResumesProblem } from '#protocols/canton/own-records.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getLedger, getProtocol, getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import { getChainCompanionNode, listChainCompanionNodes } from './chain/payloads.ts';
import type { AnyNode, ComponentConfig, EthereumNode, PostgresConfig, SetNode } from './nodes.ts';
import { getLayout } from './sections/layout.ts';
import { findStandbyProblems } from './sections/standbys.ts';
import {
  type ConfiguredComponent,
  findQuiescedDatabasesWithoutPositions,
  findTopologyProblems,
  getQuiesceStatus,
} from './sections/topology.ts';
import type { Path, PathProblem } from './yaml/source-map.ts';

/** Converts a configured component to the form used in a run's input. */
export const toRunComponent = ({ component, role, reads, after }: ConfiguredComponent): Run['components'][number] => ({
  component: ComponentName.parse(component),
  role,
  ...(reads !== undefined && { reads: ComponentName.parse(reads) }),
  ...(after !== undefined && { after: after.map((name) => ComponentName.parse(name)) }),
});

/** Lists a node's components. The optional callback returns the database that a component's address leads to. */
export function getComponents(
  node: SetNode,
  nodeConfigPath: Path,
  resolveDatabaseIdentity?: (component: string) => SourceIdentity | undefined,
): ConfiguredComponent[] {
  // With `quiesce`, all databases are captured at one moment.
  const isOrdered = getQuiesceStatus(node) !== 'yes';
  const delays = isOrdered ? delaySharedOrderers(getLayout(node), getProtocol(node.protocol)) : undefined;

  const databases = Object.entries(node.components).map(([component, { role = component, reads, ...source }]) => ({
    component,
    role,
    ...(reads !== undefined && { reads }),
    ...(delays?.has(component) === true && { after: delays.get(component) }),
    path: [...nodeConfigPath, 'components', component],
    source:
      source.postgres === undefined
        ? toRdsSourceIdentity(source)
        : (resolveDatabaseIdentity?.(component) ?? toIdentityFromAddressText(source.postgres)),
  }));
  const fetched = listNonDatabaseComponents(node);
  return [
    ...fetched.map(({ component, source: { at } }) => ({
      component,
      role: component,
      path: [...nodeConfigPath, component],
      source: { kind: 'other', at } as const,
    })),
    ...databases,
  ];
}

/** Whether the node is backed up by exporting its blockchain's blocks, rather than as sets of components. */
export const isChainNode = (node: AnyNode): node is EthereumNode => getLedger(node.protocol).keeps === 'chain';

/** Whether a node's backups are sets. */
export const isSetNode = (node: AnyNode): node is SetNode => !isChainNode(node);

/** Problems with names, order and roles of all nodes. Secret addresses are compared by the names of their secrets. */
export function* findNodeListProblems({ nodes }: { readonly nodes: readonly AnyNode[] }): Generator<PathProblem> {
  const names = nodes.map(({ name }) => name);
  const reservedNames = listChainCompanionNodes({ nodes }).map(({ name }) => name);
  for (const [index, node] of nodes.entries()) {
    const path = ['nodes', index];
    if (names.indexOf(node.name) < index) yield [[...path, 'name'], 'another node has this name'];
    if (reservedNames.includes(node.name))
      yield [[...path, 'name'], 'this name is used for the backups of a chain’s private payloads'];
    const withDatabases = isSetNode(node) ? node : getChainCompanionNode(node);
    if (withDatabases !== undefined) yield* findStandbyProblems(withDatabases, path);
    if (!isSetNode(node)) continue;
    yield* findPgBackRestProblems(node, nodes.slice(0, index), path);
    yield* findComponentProblems(node, path);
  }
}

const getStanzaKey = ({ postgres }: Pick<ComponentConfig, 'postgres'>): string | undefined =>
  postgres?.pgbackrest?.backup === true ? `${postgres.via} ${postgres.pgbackrest.stanza}` : undefined;

function* findPgBackRestProblems(node: SetNode, earlier: readonly AnyNode[], path: Path): Generator<PathProblem> {
  const taken = earlier.filter(isSetNode).flatMap(({ components }) => Object.values(components).map(getStanzaKey));
  const stops = getSetLedger(node.protocol).writers?.(node) !== undefined;
  for (const [component, each] of Object.entries(node.components)) {
    const key = getStanzaKey(each);
    if (key === undefined) continue;
    // Labels are times, so the backups of two servers differ only by their stanza's name.
    const isAmbiguous = Object.values(node.components).some(
      (other) =>
        other.postgres?.pgbackrest?.stanza === each.postgres?.pgbackrest?.stanza &&
        (getStanzaKey(other) ?? key) !== key,
    );
    const message =
      (taken.includes(key) &&
        'another node is backed up with this stanza, and a restore would roll both back. Give each its own server') ||
      (isAmbiguous &&
        'another component has this stanza behind another `via`. Give each server its own stanza name, or one server one `via`') ||
      ((stops || each.postgres?.volume !== undefined || node.fargate !== undefined) &&
        'pgBackRest backs up a running server from this machine. Remove `quiesce`, `volume` and `fargate`, or `backup`');
    if (message) yield [[...path, 'components', component, 'postgres', 'pgbackrest'], message];
  }
}

function* findComponentProblems(node: SetNode, path: Path): Generator<PathProblem> {
  const components = getComponents(node, path);
  const protocol = getProtocol(node.protocol);
  const conflict = findFirstCaptureOrderConflict(components, protocol, getQuiesceStatus(node));
  if (conflict !== undefined) {
    const { error } = conflict;
    const isOfRds = error instanceof SharedSource && components.some(({ source }) => source?.kind === 'instance');
    const remedy = (isOfRds ? findSharedOrderersRemedy(getLayout(node)) : undefined) ?? error.remedy;
    yield [conflict.path, `${error.message}. ${remedy}`, { atKey: true }];
  }
  for (const [role, { required, holds }] of Object.entries(protocol.roles)) {
    const isMissing = required && !components.some((component) => component.role === role);
    if (isMissing) yield [[...path, 'components'], `no component is the ${role} (${holds})`];
  }
  yield* findTopologyProblems(components, protocol);
  yield* findQuiescedDatabasesWithoutPositions(node, path);
  for (const [name, component] of Object.entries(node.components)) {
    const message = findResumesProblem(node, name, component);
    if (message !== undefined) yield [[...path, 'components', name, 'resumes'], message];
  }
}

/** The first component that conflicts with the ones before it. */
export function findFirstCaptureOrderConflict(
  components: readonly ConfiguredComponent[],
  protocol: Protocol,
  quiesceStatus: OneMoment,
): { readonly path: Path; readonly error: LedgerholdError } | undefined {
  for (const [index, { path }] of components.entries()) {
    try {
      sortIntoWaves(components.slice(0, index + 1), protocol, quiesceStatus);
    } catch (error) {
      if (error instanceof LedgerholdError) return { path, error };
      throw error;
    }
  }
  return undefined;
}

const toRdsSourceIdentity = ({ rds, rdsCluster }: Pick<ComponentConfig, 'rds' | 'rdsCluster'>): SourceIdentity => ({
  kind: 'instance',
  instance: rds ?? rdsCluster ?? '',
});

/** Compares addresses by their text in the config: the same text means the same database. */
function toIdentityFromAddressText({ url, via = '' }: PostgresConfig): SourceIdentity {
  const address = typeof url === 'string' ? url : Object.entries(url).flat().join(' ');
  return { kind: 'database', server: via === '' ? 'its server' : `the server of ${via}`, database: address };
}
