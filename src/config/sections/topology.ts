import type { CaptureComponent, OneMoment } from '#core/sets/waves.ts';
import { formatSuggestion } from '#core/text/nearest.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { SetNode } from '../nodes.ts';
import type { Path, PathProblem } from '../yaml/source-map.ts';

export interface ConfiguredComponent extends CaptureComponent {
  readonly path: Path;
  /** Name of the component that this component reads from. */
  readonly reads?: string;
}

/** What is wrong with how the components of a node depend on each other. */
export function* findTopologyProblems(
  components: readonly ConfiguredComponent[],
  protocol: Protocol,
): Generator<PathProblem> {
  for (const each of components) {
    const message = describeInvalidReadsReference(each, components, protocol);
    if (message !== undefined) yield [[...each.path, 'reads'], message];
  }
  yield* findRedundantComponentsOnSameInstance(components, protocol);
}

function describeInvalidReadsReference(
  { component, role, reads }: ConfiguredComponent,
  components: readonly ConfiguredComponent[],
  { laws }: Protocol,
): string | undefined {
  if (reads === undefined) return undefined;
  const source = components.find((each) => each.component === reads);
  if (source === undefined) {
    const others = components.map((each) => each.component).filter((name) => name !== component);
    return `this node has no component "${reads}". ${formatSuggestion(reads, others)}`;
  }
  const cycle = findCycle(component, components);
  if (cycle !== undefined) return `the components read from each other: ${cycle.join(' → ')}. Remove one \`reads\``;
  const readable = laws.flatMap(({ withinNode, lower, upper }) =>
    withinNode === true && lower.role === role ? [upper.role] : [],
  );
  if (readable.includes(source.role)) return undefined;
  const hint = readable.length === 0 ? 'Remove `reads`' : `Name a component with the role ${readable.join(' or ')}`;
  return `${reads} has the role ${source.role}, and is not what this ${role} reads from. ${hint}`;
}

/** Returns the path of `reads` references from a component back to itself, or undefined if there is no cycle. */
function findCycle(startComponent: string, components: readonly ConfiguredComponent[]): string[] | undefined {
  const path = [startComponent];
  for (let next = startComponent; path.length <= components.length + 1;) {
    const source = components.find(({ component }) => component === next)?.reads;
    if (source === undefined) return undefined;
    path.push(source);
    if (source === startComponent) return path;
    next = source;
  }
  return undefined;
}

/** Finds redundant components that share a database instance, and would therefore be lost together. */
function* findRedundantComponentsOnSameInstance(
  components: readonly ConfiguredComponent[],
  { roles }: Protocol,
): Generator<PathProblem> {
  for (const [index, { component, role, source, path }] of components.entries()) {
    if (roles[role]?.ownInstance !== true || source?.kind !== 'instance') continue;
    const peers = components.slice(0, index).filter((earlier) => earlier.role === role);
    const other = peers.find((peer) => peer.source?.kind === 'instance' && peer.source.instance === source.instance);
    if (other === undefined) continue;
    const both = `${other.component} and ${component} are on the same instance, ${source.instance}`;
    yield [path, `${both}: both would be lost together. Give each ${role} an instance of its own`];
  }
}

/** Warns of components without `reads` whose node has no source to compare them with, or several possible sources. */
export function getTopologyWarnings(
  components: readonly Pick<ConfiguredComponent, 'component' | 'role' | 'reads'>[],
  { laws }: Pick<Protocol, 'laws'>,
): string[] {
  const filterByRole = (role: string) => components.filter((each) => each.role === role);
  const joinComponentNames = (parts: readonly { readonly component: string }[]) =>
    parts.map(({ component }) => component).join(', ');
  return laws.flatMap(({ withinNode, lower, upper }) => {
    const readers = filterByRole(lower.role).filter(({ reads }) => reads === undefined);
    const sources = filterByRole(upper.role);
    if (withinNode !== true || readers.length === 0 || sources.length === 1) return [];
    return sources.length === 0
      ? `${joinComponentNames(readers)}: no ${upper.role} is in this node, so no backup can verify that they are consistent.`
      : `${joinComponentNames(readers)}: compared with every ${upper.role} (${joinComponentNames(sources)}), which can refuse good backups. Write \`reads: NAME\`.`;
  });
}

/** Whether a run stops the node's writers, and so captures all of its databases at the same moment. */
export function getQuiesceStatus(node: SetNode): OneMoment {
  const { writers } = getSetLedger(node.protocol);
  if (writers === undefined) return 'no';
  return writers(node) === undefined ? 'possible' : 'yes';
}

/** Finds RDS databases without `positions`, for which a quiesced run could not check that writes have stopped. */
export function* findQuiescedDatabasesWithoutPositions(node: SetNode, path: Path): Generator<PathProblem> {
  if (getQuiesceStatus(node) !== 'yes') return;
  for (const [component, { postgres, positions }] of Object.entries(node.components)) {
    if (postgres !== undefined || positions !== undefined) continue;
    const message =
      'with `quiesce`, a run checks that nothing writes to this database. Give its user and name: positions: { url: … }';
    yield [[...path, 'components', component], message];
  }
}
