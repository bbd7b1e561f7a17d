import * as z from 'zod';
import { toCanonicalBytes } from '../canonical.ts';
import { defineError } from '../errors.ts';
import { formatCounter, formatCounterValue } from '../text/format-counter.ts';

/** A counter of a ledger. The value is a decimal string, because it can exceed 2^53. */
export const Counter = z.strictObject({
  /** Our name for the counter, such as `ledger-end`. */
  name: z.string(),
  /** The counter's scope, such as the id of a physical synchronizer. Absent if there is only one. */
  scope: z.string().optional(),
  value: z.string().regex(/^-?\d+$/),
  /** `microseconds`: UTC since 1970. */
  unit: z.enum(['offset', 'microseconds', 'block']),
  /** The table and column that the counter was read from. */
  source: z.string(),
});
export type Counter = z.infer<typeof Counter>;

/** A component's ledger position, read from its own database. `unknown` if it cannot be read with certainty. */
export const Reading = z.discriminatedUnion('status', [
  z.strictObject({
    status: z.literal('known'),
    /** The component's role, derived from the database's rows. */
    role: z.string(),
    /** The node's identity in the database, such as `PAR::name::1220…`; null if it has none. */
    identity: z.string().nullable(),
    counters: z.array(Counter),
    /** The identities that the database names as its source, such as an app's participant. Absent if it names none. */
    readsFrom: z.array(z.string()).optional(),
    /** For each counter of a source that has pruned: the lowest position from which a reader can still continue. */
    servesFrom: z.array(Counter).optional(),
    /** The identities that may read from this source. Absent if they could not be read, or are too many. */
    members: z.array(z.string()).optional(),
    /** Other sources that serve the same members, such as the other sequencers of a synchronizer. */
    peers: z.array(z.string()).optional(),
    /** The time of the newest event in microseconds since 1970, for a database without such a counter. */
    eventTime: z
      .string()
      .regex(/^-?\d+$/)
      .optional(),
    /** The number of the network's migration. The node's offsets start again with each. */
    migration: z.int().optional(),
    /** An app without a position that we can read. Only the order of capture keeps it behind its source. */
    orderOnly: z.literal(true).optional(),
  }),
  z.strictObject({ status: z.literal('unknown'), reason: z.string() }),
]);
export type Reading = z.infer<typeof Reading>;

/**
 * A backup of a running server's files. It holds some moment between two readings: the receipt's own, and `after`.
 * Components with the same `id` are in one backup, and so show the same moment.
 */
export const PhysicalBackup = z.strictObject({ id: z.string(), after: Reading });
export type PhysicalBackup = z.infer<typeof PhysicalBackup>;

export type KnownReading = Extract<Reading, { status: 'known' }>;

export const getReadingIfKnown = (reading: Reading | undefined): KnownReading | undefined =>
  reading?.status === 'known' ? reading : undefined;

export const isOrderOnly = (reading: Reading | undefined): boolean => getReadingIfKnown(reading)?.orderOnly === true;

export const describeOrderOnly = (component: string): string =>
  `${component} has no ledger offset that can be read: only the order of capture shows that it is not ahead of its participant`;

/** Whether a reader's database names its source, and the given source is another one. */
export function readsAnotherSource(reader: Reading | undefined, source: Reading | undefined): boolean {
  const named = getReadingIfKnown(reader)?.readsFrom;
  const identity = getReadingIfKnown(source)?.identity ?? undefined;
  return named !== undefined && identity !== undefined && !named.includes(identity);
}

/** The lowest position in a scope from which a reader of this source can continue. Undefined if no pruning is known. */
export function findLowestUnprunedPosition(
  source: Reading | undefined,
  counter: string,
  scope = '',
): bigint | undefined {
  const bound = getReadingIfKnown(source)?.servesFrom?.find(
    (each) => each.name === counter && (each.scope ?? '') === scope,
  );
  return bound && BigInt(bound.value);
}

const OPTIONAL_FIELDS = ['readsFrom', 'servesFrom', 'members', 'peers', 'eventTime', 'migration'] as const;

const isSameJson = (a: unknown, b: unknown): boolean => serializeCanonical(a) === serializeCanonical(b);
const serializeCanonical = (value: unknown): string => new TextDecoder().decode(toCanonicalBytes(value));

/**
 * Whether a new reading matches the recorded one. It still matches if another version of this software reads a counter
 * from another table, or reads an optional field that the recorded reading does not have, or knows an app that the
 * recording one did not.
 */
export function matchesRecordedReading(recorded: Reading, current: Reading): boolean {
  if (recorded.status === 'unknown' && getReadingIfKnown(current)?.role === 'app') return true;
  if (recorded.status !== 'known' || current.status !== 'known') return isSameJson(recorded, current);
  return (
    recorded.role === current.role &&
    recorded.identity === current.identity &&
    OPTIONAL_FIELDS.every(
      (field) => recorded[field] === undefined || isSameJson(recorded[field], current[field] ?? null),
    ) &&
    recorded.counters.length === current.counters.length &&
    recorded.counters.every((one, at) => {
      const other = current.counters[at];
      const isReadElsewhere = one.name === other?.name && one.scope === other.scope && one.source !== other.source;
      return isReadElsewhere || isSameJson(one, other);
    })
  );
}

/** Whether a restored database has the recorded positions or, with `after`, positions between the two. */
export function matchesCapturedPositions(recorded: Reading, after: Reading | undefined, current: Reading): boolean {
  if (after?.status !== 'known' || recorded.status !== 'known' || current.status !== 'known')
    return matchesRecordedReading(recorded, current);
  const findValue = ({ counters }: KnownReading, { name, scope }: Counter) =>
    counters.find((each) => each.name === name && each.scope === scope)?.value;
  // A counter that has begun or ended during the backup has only one limit, and may be absent.
  const isInRange = (counter: Counter): boolean => {
    const [from, value, to] = [recorded, current, after].map((reading) => findValue(reading, counter));
    if (value === undefined) return from === undefined || to === undefined;
    return BigInt(from ?? value) <= BigInt(value) && BigInt(value) <= BigInt(to ?? value);
  };
  return (
    recorded.role === current.role &&
    [recorded.identity, after.identity].includes(current.identity) &&
    [...recorded.counters, ...after.counters].every(isInRange)
  );
}

/** A consistency rule: in each scope, the `lower` counter must never be ahead of the `upper`. They may be equal. */
export interface Invariant {
  readonly id: string;
  readonly lower: { readonly role: string; readonly counter: string };
  readonly upper: { readonly role: string; readonly counter: string };
  /** The counters are local to each node, so components of different nodes cannot be compared. */
  readonly withinNode?: true;
  /** At least one reader is the ledger's own, so they cannot all be `orderOnly`. */
  readonly needsPosition?: true;
  /** A restored source fetches its later events from its peers, so other operators' readers need not go back. */
  readonly catchesUpFromPeers?: true;
  /**
   * How far `lower` is ahead in a running node, and so in one snapshot of both, without harm. A backup's verdict
   * allows no lead.
   */
  readonly runningLead?: number;
  /** Maps a scope to an id that stays the same across upgrades. Default: scopes are never upgraded. */
  readonly lineage?: (scope: string) => string;
  /** The pairs of components to compare. Default: all pairs with the two roles. */
  readonly between?: readonly (readonly [lower: string, upper: string])[];
  /** What happens to the node if the invariant is violated, in one sentence. */
  readonly broken: string;
}

/** A component that may name its source: the one component that it reads from. */
export interface Reader {
  readonly component: string;
  readonly role: string;
  readonly reads?: string | undefined;
}

/** Restricts invariants so that a component that names its source is compared with that source only. */
export function restrictInvariantsToDeclaredSources(
  components: readonly Reader[],
  invariants: readonly Invariant[],
): readonly Invariant[] {
  if (components.every(({ reads }) => reads === undefined)) return invariants;
  const listByRole = (role: string) => components.filter((each) => each.role === role);
  return invariants.map((invariant) => {
    if (invariant.withinNode !== true) return invariant;
    const between = listByRole(invariant.lower.role).flatMap(({ component, reads }) =>
      listByRole(invariant.upper.role)
        .filter((upper) => reads === undefined || reads === upper.component)
        .map((upper) => [component, upper.component] as const),
    );
    return { ...invariant, between };
  });
}

export const Comparison = z.strictObject({
  law: z.string(),
  scope: z.string().optional(),
  lower: z.strictObject({ component: z.string(), counter: z.string(), value: z.string() }),
  upper: z.strictObject({ component: z.string(), counter: z.string(), value: z.string() }),
  unit: z.string(),
  /** The reader's position (`lower`) minus the source's (`upper`). Above 0 the reader is ahead, which is a fork. */
  difference: z.string(),
});
export type Comparison = z.infer<typeof Comparison>;

/** The result of checking a set's positions. `violated` takes precedence over `unknown`, and that over `proven`. */
export const Verdict = z.discriminatedUnion('status', [
  z.strictObject({ status: z.literal('proven'), comparisons: z.array(Comparison) }),
  z.strictObject({
    status: z.literal('violated'),
    comparisons: z.array(Comparison),
    violations: z.array(z.string()).min(1),
  }),
  z.strictObject({
    status: z.literal('unknown'),
    comparisons: z.array(Comparison),
    reasons: z.array(z.string()).min(1),
  }),
]);
export type Verdict = z.infer<typeof Verdict>;

/** A component of a set with its reading. Without `reading`, it was never read. */
export interface ComponentReading {
  readonly component: string;
  readonly role: string;
  readonly reading?: Reading | undefined;
  readonly physical?: PhysicalBackup | undefined;
  /** The state is in a snapshot, and nobody has read it: that is possible only after a restore. */
  readonly inSnapshot?: boolean;
  /** Set for an identities component that is missing from the set. The databases' order is verified without it. */
  readonly absent?: boolean;
}

export interface InvariantInput {
  readonly laws: readonly Invariant[];
  /** Pairs of roles that must have the same identity. */
  readonly sameIdentity: readonly (readonly [string, string])[];
  readonly readings: readonly ComponentReading[];
  /** Pairs [before, after] of components whose order is verified by receipts. Absent if only readings count. */
  readonly order?: readonly (readonly [string, string])[];
  /**
   * Accepts components that no invariant relates, such as a participant and a mediator. Their snapshots are proven
   * without a comparison, so the restored databases must pass without one too.
   */
  readonly allowsUnrelated?: boolean;
  /** The readings are of running or restored databases, so each invariant's `runningLead` is allowed. */
  readonly allowsLead?: boolean;
}

/**
 * Evaluates a set's readings: for each invariant, compares every pair of components in every scope that both have. If
 * an invariant or an identity check applies but cannot be evaluated, the verdict is `unknown`. Snapshots have no
 * reading: there, an invariant holds if the capture of its lower side ended before that of its upper side started.
 * The same holds for a reading that is `orderOnly`.
 * A physical backup counts with its highest possible position as a reader, and with its lowest as a source.
 *
 * A reader behind its source's pruning makes the verdict `unknown`, not `violated`: the source's capture is still needed.
 */
export function evaluateInvariants(fullEvidence: InvariantInput): Verdict {
  const readings = fullEvidence.readings.filter(({ absent, reading }) => absent !== true && !isOrderOnly(reading));
  const invariants = fullEvidence.laws.map((invariant) => omitPairsWithWrongSource(invariant, readings));
  const evidence = { ...fullEvidence, laws: invariants, readings };
  const comparisons = invariants.flatMap((invariant) =>
    listComparedPairs(invariant, readings).flatMap(createCounterComparator(invariant)),
  );
  const forks = invariants.flatMap((invariant) => {
    const allowed = BigInt(fullEvidence.allowsLead === true ? (invariant.runningLead ?? 0) : 0);
    return comparisons
      .filter(({ law: id, difference }) => id === invariant.id && BigInt(difference) > allowed)
      .map(createForkMessageFormatter(invariant));
  });
  const violations = [
    ...forks,
    ...describeIdentityMismatches(evidence),
    ...describeReadersOfWrongSource(fullEvidence.laws, readings),
  ];
  if (violations.length > 0) return { status: 'violated', comparisons, violations };
  const pruned = describeReadersBehindPruning(comparisons, readings);
  const reasons = [
    ...new Set([
      ...describeUnreadComponents(evidence),
      ...describeUnorderedReaders(fullEvidence),
      ...describeUncomparedComponents(evidence, comparisons),
      ...pruned,
    ]),
  ];
  return reasons.length > 0 ? { status: 'unknown', comparisons, reasons } : { status: 'proven', comparisons };
}

const filterByRole = (readings: readonly ComponentReading[], role: string) =>
  readings.filter((each) => each.role === role);

const pairByRoles = (readings: readonly ComponentReading[], role: string, otherRole: string) =>
  filterByRole(readings, role).flatMap((one) =>
    filterByRole(readings, otherRole).map((other) => [one, other] as const),
  );

/** Lists the pairs [lower, upper] that an invariant compares. */
const listComparedPairs = ({ lower, upper, between }: Invariant, readings: readonly ComponentReading[]) =>
  pairByRoles(readings, lower.role, upper.role).filter(([below, above]) => {
    return between?.some(([one, other]) => one === below.component && other === above.component) ?? true;
  });

const isReaderOfAnotherSource = ([reader, source]: readonly [ComponentReading, ComponentReading]): boolean =>
  readsAnotherSource(reader.reading, source.reading);

/** Excludes pairs whose reader reads from a different source, because their positions are not comparable. */
function omitPairsWithWrongSource(invariant: Invariant, readings: readonly ComponentReading[]): Invariant {
  const all = listComparedPairs(invariant, readings);
  if (!all.some(isReaderOfAnotherSource)) return invariant;
  const comparable = all.filter((pair) => !isReaderOfAnotherSource(pair));
  return { ...invariant, between: comparable.map(([reader, source]) => [reader.component, source.component] as const) };
}

/** Reports each reader whose database names a source that is none of the components it is compared with. */
function describeReadersOfWrongSource(
  invariants: readonly Invariant[],
  readings: readonly ComponentReading[],
): string[] {
  return invariants.flatMap((invariant) =>
    [...Map.groupBy(listComparedPairs(invariant, readings), ([reader]) => reader)].flatMap(([reader, paired]) => {
      if (!paired.every(isReaderOfAnotherSource)) return [];
      const named = getReadingIfKnown(reader.reading)?.readsFrom?.join(' or ');
      const sources = paired.map(([, source]) => `${source.component} is ${getIdentity(source)}`);
      return [`${reader.component} belongs to ${named}, but ${sources.join(' and ')}`];
    }),
  );
}

/** Readers that cannot continue, because every source that they were compared with has pruned past them. */
export function describeReadersBehindPruning(
  comparisons: readonly Comparison[],
  readings: readonly ComponentReading[],
): string[] {
  const describeIfBehindPruning = ({ lower, upper, scope, unit }: Comparison): string[] => {
    const source = readings.find(({ component }) => component === upper.component);
    const bound = findLowestUnprunedPosition(source?.reading, upper.counter, scope);
    if (bound === undefined || BigInt(lower.value) >= bound) return [];
    const reader = `${lower.component} (${formatCounter({ name: lower.counter, value: lower.value, unit })})`;
    const needed = formatCounterValue(String(bound), unit);
    return [`${reader} cannot catch up: ${upper.component} has pruned what follows, and needs at least ${needed}`];
  };
  const byReader = Map.groupBy(
    comparisons,
    ({ law: invariant, scope, lower }) => `${invariant} ${scope} ${lower.component}`,
  );
  return [...byReader.values()].flatMap((compared) => {
    const pruned = compared.flatMap(describeIfBehindPruning);
    return pruned.length === compared.length ? pruned : [];
  });
}

/** A reader in the same backup as its source cannot be ahead of it: their commits share one log. */
const getHighestReading = ({ reading, physical }: ComponentReading, source: ComponentReading): Reading | undefined =>
  physical === undefined || physical.id === source.physical?.id ? reading : physical.after;

const getCounters = ({ reading }: Pick<ComponentReading, 'reading'>, name: string): readonly Counter[] =>
  reading?.status === 'known' ? reading.counters.filter((counter) => counter.name === name) : [];

const createCounterComparator =
  (invariant: Invariant) =>
  ([lower, upper]: readonly [ComponentReading, ComponentReading]): Comparison[] =>
    getCounters({ reading: getHighestReading(lower, upper) }, invariant.lower.counter).flatMap((below) =>
      getCounters(upper, invariant.upper.counter)
        .filter(({ scope, unit }) => scope === below.scope && unit === below.unit)
        .map((above) => ({
          law: invariant.id,
          ...(below.scope === undefined ? {} : { scope: below.scope }),
          lower: { component: lower.component, counter: below.name, value: below.value },
          upper: { component: upper.component, counter: above.name, value: above.value },
          unit: below.unit,
          difference: String(BigInt(below.value) - BigInt(above.value)),
        })),
    );

const createForkMessageFormatter =
  (invariant: Invariant) =>
  ({ lower, upper, unit, scope, difference }: Comparison): string => {
    const formatComponentCounter = (comparedSide: typeof lower) =>
      `${comparedSide.component} (${formatCounter({ name: comparedSide.counter, value: comparedSide.value, unit })})`;
    const by = unit === 'microseconds' ? formatMicrosAsSeconds(BigInt(difference)) : difference;
    const where = scope === undefined ? '' : ` on ${scope}`;
    return `${formatComponentCounter(lower)} is ${by} ahead of ${formatComponentCounter(upper)}${where}: ${invariant.broken}`;
  };

/** Components that must belong to one node, but name different ones. */
const describeIdentityMismatches = ({ sameIdentity, readings }: InvariantInput): string[] =>
  sameIdentity.flatMap(([role, otherRole]) =>
    pairByRoles(readings, role, otherRole).flatMap(([one, other]) => {
      const a = getIdentity(one);
      const b = getIdentity(other);
      if (a === undefined || b === undefined || a === b) return [];
      return [`${one.component} belongs to ${a}, but ${other.component} to ${b}`];
    }),
  );

const getIdentity = ({ reading }: ComponentReading): string | undefined =>
  reading?.status === 'known' && reading.identity !== null ? reading.identity : undefined;

/** Components without a reading, although an invariant or an identity needs one. */
function describeUnreadComponents(evidence: InvariantInput): string[] {
  const { laws: invariants, sameIdentity, readings } = evidence;
  const bound = [...invariants.map(({ lower, upper }) => [lower.role, upper.role] as const), ...sameIdentity];
  return readings.flatMap((each) => {
    const { component, role, reading, inSnapshot } = each;
    if (inSnapshot === true) return describeUnorderedSnapshots(each, evidence);
    if (reading?.status === 'unknown') return [`${component}: ${reading.reason}`];
    if (reading === undefined) {
      return bound.flat().includes(role) ? [`the position of ${component} was never read`] : [];
    }
    const named = sameIdentity.some((pair) => pair.includes(role)) && getIdentity(each) === undefined;
    return named ? [`${component} does not say which node it belongs to`] : [];
  });
}

/** Reports the `orderOnly` readers for which the order is not enough. Without `order`, the caller has verified it. */
const describeUnorderedReaders = ({ laws: invariants, readings, order }: InvariantInput): string[] =>
  invariants.flatMap((invariant) => {
    const all = listComparedPairs(invariant, readings);
    const unread = all.filter(([reader]) => isOrderOnly(reader.reading));
    return unread.flatMap(([{ component: reader }, { component: source }]) => {
      if (invariant.needsPosition && unread.length === all.length)
        return `${reader} has no ${invariant.lower.counter}, which ${invariant.id} compares`;
      const isOrdered = order?.some(([before, after]) => before === reader && after === source) ?? true;
      return isOrdered ? [] : `${reader} has no position, and was not backed up before ${source}`;
    });
  });

/** Reports each invariant on a snapshot that the capture order does not guarantee. */
const describeUnorderedSnapshots = (
  snapshot: ComponentReading,
  { laws: invariants, readings, order = [] }: InvariantInput,
): string[] =>
  invariants.flatMap((invariant) =>
    listComparedPairs(invariant, readings)
      .filter((pair) => pair.includes(snapshot))
      .filter(([{ component: lower }, { component: upper }]) => {
        return !order.some(([before, after]) => before === lower && after === upper);
      })
      .map(() => `${snapshot.component} is in a snapshot, and the backup order does not guarantee ${invariant.id}`),
  );

/** Components that an invariant applies to, but that were not compared: they could hide a fork. */
function describeUncomparedComponents(
  { laws: invariants, readings, allowsUnrelated = false }: InvariantInput,
  comparisons: readonly Comparison[],
): string[] {
  // Components without a reading are reported by `describeUnreadComponents`.
  const known = readings.filter(({ reading }) => reading?.status === 'known');
  // A component may share a scope with a snapshot instead of a dump. The capture order then guarantees the invariant.
  const isPairedWithSnapshot = (componentReading: ComponentReading, pairingInvariants: readonly Invariant[]) =>
    pairingInvariants.some((invariant) =>
      listComparedPairs(invariant, readings).some(
        (pair) => pair.includes(componentReading) && pair.some(({ inSnapshot }) => inSnapshot === true),
      ),
    );
  const active = invariants.filter((invariant) => listComparedPairs(invariant, known).length > 0);
  const describeUncomparedOnSide = (invariant: Invariant, side: 'lower' | 'upper', compared: readonly Comparison[]) =>
    filterByRole(known, invariant[side].role)
      .filter(
        (each) =>
          invariant.between === undefined || listComparedPairs(invariant, known).some((pair) => pair.includes(each)),
      )
      .filter((each) => !compared.some((comparison) => comparison[side].component === each.component))
      .filter(
        (each) => getCounters(each, invariant[side].counter).length === 0 || !isPairedWithSnapshot(each, [invariant]),
      )
      .map((each) => explainNoComparison(each, invariant, side));
  const warnings = active.flatMap((invariant) => [
    ...describeUncomparedOnSide(
      invariant,
      'lower',
      comparisons.filter(({ law: id }) => id === invariant.id),
    ),
    // A source need only be compared under any one invariant: not every participant uses every synchronizer.
    ...describeUncomparedOnSide(invariant, 'upper', comparisons),
  ]);
  const bound = known.filter(
    (each) =>
      invariants.some(({ lower, upper }) => [lower.role, upper.role].includes(each.role)) &&
      !isPairedWithSnapshot(each, invariants),
  );
  if (allowsUnrelated || comparisons.length > 0 || bound.length < 2 || warnings.length > 0) return warnings;
  return [`no consistency rule compares ${bound.map(({ component }) => component).join(' with ')}`];
}

function explainNoComparison(
  componentReading: ComponentReading,
  invariant: Invariant,
  side: 'lower' | 'upper',
): string {
  const { counter } = invariant[side];
  const scopes = getCounters(componentReading, counter).map(({ scope, value }) => scope ?? value);
  return scopes.length === 0
    ? `${componentReading.component} has no ${counter}, which ${invariant.id} compares`
    : `nothing could be compared with the ${counter} of ${componentReading.component} (${scopes.join(', ')}), which ${invariant.id} compares`;
}

export const OrderViolated = defineError('OrderViolated', 'violation');

/** An exact duration, such as `5.569876 s`. */
export function formatMicrosAsSeconds(microseconds: bigint): string {
  const size = microseconds < 0n ? -microseconds : microseconds;
  const sign = microseconds < 0n ? '-' : '';
  return `${sign}${size / 1_000_000n}.${String(size % 1_000_000n).padStart(6, '0')} s`;
}
