import { defineError } from '../errors.ts';
import { formatSuggestion } from '../text/nearest.ts';

/** Where a component's state is stored, as far as the order of captures needs it. */
export type SourceIdentity =
  /** A dumped database. Databases of one server can be dumped one after the other. */
  | { readonly kind: 'database'; readonly server: string; readonly database: string }
  /** An RDS instance or cluster. A snapshot captures everything on it at the same moment. */
  | { readonly kind: 'instance'; readonly instance: string; readonly replica?: boolean }
  | { readonly kind: 'other'; readonly at: string };

/** A component to capture. A run has only names and roles; the config also has the sources. */
export interface CaptureComponent<Name extends string = string> {
  readonly component: Name;
  readonly role: string;
  readonly source?: SourceIdentity;
  /** Further components that it follows, besides those of the protocol's order. */
  readonly after?: readonly string[] | undefined;
}

/** Whether writers are stopped, so that all captures show one moment. `possible`: `quiesce` could be configured. */
export type OneMoment = 'yes' | 'possible' | 'no';

/** A protocol's rules for the order. `roles` has every role as a key; `order` has pairs [before, after] of roles. */
export interface Ordering {
  readonly roles: Readonly<Record<string, unknown>>;
  readonly order: readonly (readonly [before: string, after: string])[];
  readonly orderReason?: string;
}

export interface WavePlan<Name extends string = string> {
  /** All captures of a wave end before the next wave starts. Within a wave, components keep the order of the config. */
  readonly waves: readonly (readonly Name[])[];
  /** For each component, all that must end before it starts, directly or indirectly. */
  readonly predecessors: Readonly<Record<Name, readonly Name[]>>;
  /** The `predecessors` as pairs [before, after]. */
  readonly order: readonly (readonly [before: Name, after: Name])[];
  /** For each component, why it is in its wave, in one line. */
  readonly reasons: Readonly<Record<Name, string>>;
}

/**
 * Sorts components into as few waves as the protocol's order allows. Throws `UnknownComponent`, `CyclicOrder`,
 * `SharedSource` or `ReplicaSource`. Makes no network call, so a wrong order is refused before anything happens.
 */
export function sortIntoWaves<Name extends string>(
  components: readonly CaptureComponent<Name>[],
  protocol: Ordering,
  oneMoment: OneMoment = 'no',
): WavePlan<Name> {
  assertKnownRoles(components, protocol);
  const earlierRoles = computeRolePredecessors(protocol);
  const listPredecessors = ({ role, after = [] }: CaptureComponent): Name[] =>
    components
      .filter((other) => earlierRoles.get(role)?.has(other.role) === true || after.includes(other.component))
      .map(({ component }) => component);
  const predecessors = new Map(components.map((each) => [each.component, listPredecessors(each)]));
  assertSourcesUsable(components);
  const plan = {
    waves: sortTopologicallyIntoLayers(predecessors),
    predecessors: mapToRecord(predecessors, (earlier) => earlier),
    order: [...predecessors].flatMap(([component, earlier]) => earlier.map((each) => [each, component] as const)),
    reasons: mapToRecord(predecessors, (earlier) => explainWave(earlier, protocol)),
  };
  if (oneMoment !== 'yes') assertSharedSnapshotsKeepOrder(components, plan, oneMoment);
  return plan;
}

/** The snapshot that a component shares with others on its instance. */
export interface SharedSnapshot<Name extends string> {
  /** The first component on the instance. Its capture takes the snapshot, which is named after it. */
  readonly owner: Name;
  /** Components on other instances that must be captured first, but are not yet done when the snapshot is taken. */
  readonly missed: readonly Name[];
}

/**
 * Finds the snapshot that a component shares with others on its RDS instance. A snapshot has all its databases at one
 * moment, at which no reader is ahead of its source, so order matters only between instances.
 * `instances` maps each component in RDS to its instance.
 */
export function findSharedSnapshot<Name extends string>(
  component: Name,
  { waves, predecessors }: Pick<WavePlan<Name>, 'waves' | 'predecessors'>,
  instances: ReadonlyMap<Name, string>,
): SharedSnapshot<Name> {
  const isOnSameRdsInstance = (otherComponent: Name) =>
    instances.has(otherComponent) && instances.get(otherComponent) === instances.get(component);
  const owner = waves.flat().find(isOnSameRdsInstance) ?? component;
  const missed = predecessors[component].filter(
    (each) => !isOnSameRdsInstance(each) && !predecessors[owner].includes(each),
  );
  return { owner, missed };
}

const mapToRecord = <Name extends string, T, U>(map: ReadonlyMap<Name, T>, transformValue: (value: T) => U) =>
  Object.fromEntries([...map].map(([name, value]) => [name, transformValue(value)])) as Record<Name, U>;

/** Kahn's algorithm, layer by layer: components whose predecessors are all done come next. */
function sortTopologicallyIntoLayers<T>(predecessors: ReadonlyMap<T, readonly T[]>): T[][] {
  const done: T[][] = [];
  for (let waiting = [...predecessors.keys()]; waiting.length > 0;) {
    const still = new Set(waiting);
    const ready = waiting.filter((each) => !predecessors.get(each)?.some((earlier) => still.has(earlier)));
    // Only a wrong `after` can cause this.
    if (ready.length === 0) throw new CyclicOrder([...waiting, ...waiting.slice(0, 1)].map(String));
    done.push(ready);
    waiting = waiting.filter((each) => !ready.includes(each));
  }
  return done;
}

/** For each role, all roles before it, directly or indirectly. Throws `CyclicOrder` if a role comes before itself. */
function computeRolePredecessors({ order }: Ordering): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, Set<string>>();
  const collectEarlierRoles = (role: string, visitedRoles: readonly string[]): ReadonlySet<string> => {
    const again = visitedRoles.indexOf(role);
    if (again !== -1) throw new CyclicOrder([role, ...visitedRoles.slice(again).reverse()]);
    const known = found.get(role);
    if (known !== undefined) return known;
    const direct = order.filter(([, after]) => after === role).map(([before]) => before);
    const all = new Set(
      direct.flatMap((earlier) => [earlier, ...collectEarlierRoles(earlier, [...visitedRoles, role])]),
    );
    found.set(role, all);
    return all;
  };
  for (const role of new Set(order.flat())) collectEarlierRoles(role, []);
  return found;
}

function explainWave(predecessorNames: readonly string[], { orderReason }: Ordering): string {
  if (predecessorNames.length === 0) return 'nothing has to be backed up before it';
  return `after ${predecessorNames.join(', ')}${orderReason === undefined ? '' : `: ${orderReason}`}`;
}

function assertKnownRoles(components: readonly CaptureComponent[], { roles, order }: Ordering): void {
  const known = Object.keys(roles);
  for (const { component, role } of components) {
    if (!known.includes(role)) throw new UnknownComponent(component, role, known);
  }
  for (const role of order.flat()) if (!known.includes(role)) throw new UnknownComponent('the order', role, known);
}

function assertSourcesUsable(components: readonly CaptureComponent[]): void {
  for (const [i, one] of components.entries()) {
    if (one.source?.kind === 'instance' && one.source.replica) throw new ReplicaSource(one.component, one.source);
    for (const other of components.slice(0, i)) assertDistinctSources(other, one);
  }
}

function assertDistinctSources(one: CaptureComponent, other: CaptureComponent): void {
  const both = `${one.component} and ${other.component}`;
  if (one.component === other.component) {
    throw new SharedSource(`component ${one.component} is listed twice`, 'Give each component a name of its own.');
  }
  const a = one.source;
  const b = other.source;
  if (a?.kind === 'database' && b?.kind === 'database' && a.server === b.server && a.database === b.database) {
    throw new SharedSource(
      `${both} are the same database: ${a.database} on ${a.server}`,
      'Give each component the database that it really uses.',
    );
  }
}

function assertSharedSnapshotsKeepOrder<Name extends string>(
  components: readonly CaptureComponent<Name>[],
  plan: WavePlan<Name>,
  oneMoment: OneMoment,
): void {
  const instances = new Map(
    components.flatMap(({ component, source }) => (source?.kind === 'instance' ? [[component, source.instance]] : [])),
  );
  for (const [component, instance] of instances) {
    const { owner, missed } = findSharedSnapshot(component, plan, instances);
    if (missed.length === 0) continue;
    throw new SharedSource(
      `${owner} and ${component} are on the same instance, ${instance}: its one snapshot is taken for ${owner}, but ${component} must come after ${missed.join(', ')}`,
      oneMoment === 'possible'
        ? 'Put all of them on one instance or each on its own, back them up with dumps, or stop what writes to them with `quiesce`, in a config without `aws`.'
        : 'Put all of them on one instance or each on its own, or back them up with dumps.',
    );
  }
}

/** Throws `SharedSource` if a server's one backup would come too early for one of its components. */
export function assertSharedBackupsKeepOrder(plan: WavePlan, serverByComponent: ReadonlyMap<string, string>): void {
  for (const component of serverByComponent.keys()) {
    const { owner, missed } = findSharedSnapshot(component, plan, serverByComponent);
    if (missed.length === 0) continue;
    throw new SharedSource(
      `${owner} and ${component} are on one server, whose backup is taken for ${owner}, but ${component} must come after ${missed.join(', ')}`,
      'Put all of them on one server or each on its own, or dump them.',
    );
  }
}

/** The protocol's capture order has a cycle. `cycle` lists its roles, starting and ending with the same one. */
export const CyclicOrder = defineError('CyclicOrder', 'usage', (cycle: readonly string[]) => [
  `the order has a cycle: ${cycle.join(' → ')}`,
  'Remove one of these pairs from the order.',
]);

export const UnknownComponent = defineError(
  'UnknownComponent',
  'usage',
  (where: string, role: string, known: readonly string[]) => [
    `${where} names the role "${role}", which this protocol does not have`,
    formatSuggestion(role, known),
  ],
);

/** Two components share a source, and cannot be captured in their order. */
export const SharedSource = defineError('SharedSource', 'usage');

export const ReplicaSource = defineError(
  'ReplicaSource',
  'usage',
  (component: string, { instance }: { readonly instance: string }) => [
    `the source of ${component} is ${instance}, a read replica, which may be behind the other databases`,
    'Name the primary instance.',
  ],
);
