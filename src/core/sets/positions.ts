import * as z from 'zod';
import { canonicalBytes } from '../canonical.ts';
import { defineError } from '../errors.ts';

/** A counter of a ledger. The value is a decimal string, because it can exceed 2^53. */
export const Counter = z.strictObject({
  /** Our name for the counter, such as `ledger-end`. */
  name: z.string(),
  /** What it counts in, such as the id of a physical synchronizer. Absent if there is only one. */
  scope: z.string().optional(),
  value: z.string().regex(/^-?\d+$/),
  /** `microseconds`: UTC since 1970. */
  unit: z.enum(['offset', 'microseconds', 'block']),
  /** Table and column it was read from. */
  source: z.string(),
});
export type Counter = z.infer<typeof Counter>;

/** How far a component has got, from its own database. `unknown` in any doubt. */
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
  }),
  z.strictObject({ status: z.literal('unknown'), reason: z.string() }),
]);
export type Reading = z.infer<typeof Reading>;

export type KnownReading = Extract<Reading, { status: 'known' }>;

export const asKnown = (reading: Reading | undefined): KnownReading | undefined =>
  reading?.status === 'known' ? reading : undefined;

/** Whether a reader's database names its source, and the given source is another one. */
export function readsAnotherSource(reader: Reading | undefined, source: Reading | undefined): boolean {
  const named = asKnown(reader)?.readsFrom;
  const identity = asKnown(source)?.identity ?? undefined;
  return named !== undefined && identity !== undefined && !named.includes(identity);
}

/** The lowest position in a scope from which a reader of this source can continue. Undefined if no pruning is known. */
export function findPruningBound(source: Reading | undefined, counter: string, scope = ''): bigint | undefined {
  const bound = asKnown(source)?.servesFrom?.find((each) => each.name === counter && (each.scope ?? '') === scope);
  return bound && BigInt(bound.value);
}

const OPTIONAL_FIELDS = ['readsFrom', 'servesFrom', 'members', 'peers'] as const;

const same = (a: unknown, b: unknown): boolean => canonicalText(a) === canonicalText(b);
const canonicalText = (value: unknown): string => new TextDecoder().decode(canonicalBytes(value));

/**
 * Whether a new reading agrees with the attested one. If another version of this software reads a counter from another
 * table, or reads an optional field that the attested reading lacks, that is no contradiction.
 */
export function agree(attested: Reading, now: Reading): boolean {
  if (attested.status !== 'known' || now.status !== 'known') return same(attested, now);
  return (
    attested.role === now.role &&
    attested.identity === now.identity &&
    OPTIONAL_FIELDS.every((field) => attested[field] === undefined || same(attested[field], now[field] ?? null)) &&
    attested.counters.length === now.counters.length &&
    attested.counters.every((one, at) => {
      const other = now.counters[at];
      const isReadElsewhere = one.name === other?.name && one.scope === other.scope && one.source !== other.source;
      return isReadElsewhere || same(one, other);
    })
  );
}

/** `lower` must never be ahead of `upper`. They may be equal. Compared for each scope. */
export interface Law {
  readonly id: string;
  readonly lower: { readonly role: string; readonly counter: string };
  readonly upper: { readonly role: string; readonly counter: string };
  /** Each node counts for itself, so components of different nodes cannot be compared. */
  readonly withinNode?: true;
  /** What the scopes before and after an upgrade have in common. Default: a scope is never upgraded. */
  readonly lineage?: (scope: string) => string;
  /** The components that it compares. Default: all of the two roles. */
  readonly between?: readonly (readonly [lower: string, upper: string])[];
  /** What happens to the node if the law is violated, in one sentence. */
  readonly broken: string;
}

/** A component that may name its source: the one component that it reads from. */
export interface Reader {
  readonly component: string;
  readonly role: string;
  readonly reads?: string | undefined;
}

/** The laws for these components. One that names its source is compared with that source alone. */
export function lawsAmong(components: readonly Reader[], laws: readonly Law[]): readonly Law[] {
  if (components.every(({ reads }) => reads === undefined)) return laws;
  const named = (role: string) => components.filter((each) => each.role === role);
  return laws.map((law) => {
    if (law.withinNode !== true) return law;
    const between = named(law.lower.role).flatMap(({ component, reads }) =>
      named(law.upper.role)
        .filter((upper) => reads === undefined || reads === upper.component)
        .map((upper) => [component, upper.component] as const),
    );
    return { ...law, between };
  });
}

export const Comparison = z.strictObject({
  law: z.string(),
  scope: z.string().optional(),
  lower: z.strictObject({ component: z.string(), counter: z.string(), value: z.string() }),
  upper: z.strictObject({ component: z.string(), counter: z.string(), value: z.string() }),
  unit: z.string(),
  /** lower − upper: ≤ 0 holds, > 0 is a fork. */
  difference: z.string(),
});
export type Comparison = z.infer<typeof Comparison>;

/** Violated outranks unknown, unknown outranks proven. */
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
export interface Attested {
  readonly component: string;
  readonly role: string;
  readonly reading?: Reading | undefined;
  /** The state is in a snapshot, and nobody has read it: that is possible only after a restore. */
  readonly inSnapshot?: boolean;
  /** The set does not have these identities. The order of the databases can be proved without them. */
  readonly absent?: boolean;
}

export interface Evidence {
  readonly laws: readonly Law[];
  /** Pairs of roles that must have the same identity. */
  readonly sameIdentity: readonly (readonly [string, string])[];
  readonly readings: readonly Attested[];
  /** Pairs [before, after] of components whose order is proved by receipts. Absent if only readings count. */
  readonly order?: readonly (readonly [string, string])[];
}

/**
 * Judges the readings of a set. For each law, compares every pair of components in every scope that both have. If a law
 * or a pair of identities applies and cannot be compared, the verdict is `unknown`. Snapshots cannot be compared. For
 * them, a law holds if the capture of its lower side ended before the capture of its upper side started.
 *
 * A reader behind its source's pruning makes the verdict `unknown`, not `violated`: the source's capture is still needed.
 */
export function judge(given: Evidence): Verdict {
  const readings = given.readings.filter(({ absent }) => absent !== true);
  const laws = given.laws.map((law) => omitForeignPairs(law, readings));
  const evidence = { ...given, laws, readings };
  const comparisons = laws.flatMap((law) => pairsOf(law, readings).flatMap(comparing(law)));
  const forks = laws.flatMap((law) =>
    comparisons.filter(({ law: id, difference }) => id === law.id && BigInt(difference) > 0n).map(describeFork(law)),
  );
  const violations = [...forks, ...differentIdentities(evidence), ...describeForeignReaders(given.laws, readings)];
  if (violations.length > 0) return { status: 'violated', comparisons, violations };
  const pruned = describePrunedReaders(comparisons, readings);
  const reasons = [...new Set([...unread(evidence), ...uncompared(evidence, comparisons), ...pruned])];
  return reasons.length > 0 ? { status: 'unknown', comparisons, reasons } : { status: 'proven', comparisons };
}

const withRole = (readings: readonly Attested[], role: string) => readings.filter((each) => each.role === role);

const pairs = (readings: readonly Attested[], role: string, otherRole: string) =>
  withRole(readings, role).flatMap((one) => withRole(readings, otherRole).map((other) => [one, other] as const));

/** The pairs that a law compares. */
const pairsOf = ({ lower, upper, between }: Law, readings: readonly Attested[]) =>
  pairs(readings, lower.role, upper.role).filter(([below, above]) => {
    return between?.some(([one, other]) => one === below.component && other === above.component) ?? true;
  });

const isForeignPair = ([reader, source]: readonly [Attested, Attested]): boolean =>
  readsAnotherSource(reader.reading, source.reading);

/** The positions of a reader mean nothing to a source that it does not read from. */
function omitForeignPairs(law: Law, readings: readonly Attested[]): Law {
  const all = pairsOf(law, readings);
  if (!all.some(isForeignPair)) return law;
  const own = all.filter((pair) => !isForeignPair(pair));
  return { ...law, between: own.map(([reader, source]) => [reader.component, source.component] as const) };
}

/** Readers that name their source, and are paired only with other ones. */
function describeForeignReaders(laws: readonly Law[], readings: readonly Attested[]): string[] {
  return laws.flatMap((law) =>
    [...Map.groupBy(pairsOf(law, readings), ([reader]) => reader)].flatMap(([reader, paired]) => {
      if (!paired.every(isForeignPair)) return [];
      const named = asKnown(reader.reading)?.readsFrom?.join(' or ');
      const sources = paired.map(([, source]) => `${source.component} is ${identityOf(source)}`);
      return [`${reader.component} belongs to ${named}, but ${sources.join(' and ')}`];
    }),
  );
}

/** Readers that cannot continue, because every source that they were compared with has pruned past them. */
export function describePrunedReaders(comparisons: readonly Comparison[], readings: readonly Attested[]): string[] {
  const describe = ({ lower, upper, scope, unit }: Comparison): string[] => {
    const source = readings.find(({ component }) => component === upper.component);
    const bound = findPruningBound(source?.reading, upper.counter, scope);
    if (bound === undefined || BigInt(lower.value) >= bound) return [];
    const reader = `${lower.component} (${lower.counter} ${valueText(lower.value, unit)})`;
    const needed = valueText(String(bound), unit);
    return [`${reader} cannot catch up: ${upper.component} has pruned what follows, and needs at least ${needed}`];
  };
  const byReader = Map.groupBy(comparisons, ({ law, scope, lower }) => `${law} ${scope} ${lower.component}`);
  return [...byReader.values()].flatMap((compared) => {
    const pruned = compared.flatMap(describe);
    return pruned.length === compared.length ? pruned : [];
  });
}

const counters = ({ reading }: Attested, name: string): readonly Counter[] =>
  reading?.status === 'known' ? reading.counters.filter((counter) => counter.name === name) : [];

const comparing =
  (law: Law) =>
  ([lower, upper]: readonly [Attested, Attested]): Comparison[] =>
    counters(lower, law.lower.counter).flatMap((below) =>
      counters(upper, law.upper.counter)
        .filter(({ scope, unit }) => scope === below.scope && unit === below.unit)
        .map((above) => ({
          law: law.id,
          ...(below.scope === undefined ? {} : { scope: below.scope }),
          lower: { component: lower.component, counter: below.name, value: below.value },
          upper: { component: upper.component, counter: above.name, value: above.value },
          unit: below.unit,
          difference: String(BigInt(below.value) - BigInt(above.value)),
        })),
    );

const describeFork =
  (law: Law) =>
  ({ lower, upper, unit, scope, difference }: Comparison): string => {
    const side = (of: typeof lower) => `${of.component} (${of.counter} ${valueText(of.value, unit)})`;
    const by = unit === 'microseconds' ? secondsText(BigInt(difference)) : difference;
    const where = scope === undefined ? '' : ` on ${scope}`;
    return `${side(lower)} is ${by} ahead of ${side(upper)}${where}: ${law.broken}`;
  };

const valueText = (value: string, unit: string): string =>
  unit === 'microseconds' ? `${value}, ${isoMicroseconds(BigInt(value)) ?? 'no date'}` : value;

/** Components that must belong to one node, but name different ones. */
const differentIdentities = ({ sameIdentity, readings }: Evidence): string[] =>
  sameIdentity.flatMap(([role, otherRole]) =>
    pairs(readings, role, otherRole).flatMap(([one, other]) => {
      const [a, b] = [identityOf(one), identityOf(other)];
      if (a === undefined || b === undefined || a === b) return [];
      return [`${one.component} belongs to ${a}, but ${other.component} to ${b}`];
    }),
  );

const identityOf = ({ reading }: Attested): string | undefined =>
  reading?.status === 'known' && reading.identity !== null ? reading.identity : undefined;

/** Components without a reading, although a law or an identity needs one. */
function unread(evidence: Evidence): string[] {
  const { laws, sameIdentity, readings } = evidence;
  const bound = [...laws.map(({ lower, upper }) => [lower.role, upper.role] as const), ...sameIdentity];
  return readings.flatMap((each) => {
    const { component, role, reading, inSnapshot } = each;
    if (inSnapshot === true) return unordered(each, evidence);
    if (reading?.status === 'unknown') return [`${component}: ${reading.reason}`];
    if (reading === undefined) {
      return bound.flat().includes(role) ? [`the position of ${component} was never read`] : [];
    }
    const named = sameIdentity.some((pair) => pair.includes(role)) && identityOf(each) === undefined;
    return named ? [`${component} does not say which node it belongs to`] : [];
  });
}

/** Laws about a snapshot that the order does not prove. */
const unordered = (snapshot: Attested, { laws, readings, order = [] }: Evidence): string[] =>
  laws.flatMap((law) =>
    pairsOf(law, readings)
      .filter((pair) => pair.includes(snapshot))
      .filter(([{ component: lower }, { component: upper }]) => {
        return !order.some(([before, after]) => before === lower && after === upper);
      })
      .map(() => `${snapshot.component} is in a snapshot, and the order does not prove ${law.id}`),
  );

/** Components that a law applies to, but that were not compared: they could hide a fork. */
function uncompared({ laws, readings }: Evidence, comparisons: readonly Comparison[]): string[] {
  // Components without a reading are reported by `unread`.
  const known = readings.filter(({ reading }) => reading?.status === 'known');
  // A component may share a scope with a snapshot instead of a dump. Then the order proves the law.
  const meetsSnapshot = (each: Attested, by: readonly Law[]) =>
    by.some((law) =>
      pairsOf(law, readings).some((pair) => pair.includes(each) && pair.some(({ inSnapshot }) => inSnapshot === true)),
    );
  const active = laws.filter((law) => pairsOf(law, known).length > 0);
  const alone = (law: Law, side: 'lower' | 'upper', compared: readonly Comparison[]) =>
    withRole(known, law[side].role)
      .filter((each) => law.between === undefined || pairsOf(law, known).some((pair) => pair.includes(each)))
      .filter((each) => !compared.some((comparison) => comparison[side].component === each.component))
      .filter((each) => counters(each, law[side].counter).length === 0 || !meetsSnapshot(each, [law]))
      .map((each) => notCompared(each, law, side));
  const doubts = active.flatMap((law) => [
    ...alone(
      law,
      'lower',
      comparisons.filter(({ law: id }) => id === law.id),
    ),
    // For the upper side one law is enough: not every participant is connected to every synchronizer.
    ...alone(law, 'upper', comparisons),
  ]);
  const bound = known.filter(
    (each) =>
      laws.some(({ lower, upper }) => [lower.role, upper.role].includes(each.role)) && !meetsSnapshot(each, laws),
  );
  if (comparisons.length > 0 || bound.length < 2 || doubts.length > 0) return doubts;
  return [`no law compares ${bound.map(({ component }) => component).join(' with ')}`];
}

function notCompared(each: Attested, law: Law, side: 'lower' | 'upper'): string {
  const { counter } = law[side];
  const scopes = counters(each, counter).map(({ scope, value }) => scope ?? value);
  return scopes.length === 0
    ? `${each.component} has no ${counter}, which ${law.id} compares`
    : `nothing could be compared with the ${counter} of ${each.component} (${scopes.join(', ')}), which ${law.id} compares`;
}

export const OrderViolated = defineError('OrderViolated', 'violation');

/** Microseconds since 1970 (UTC) as ISO 8601 with six digits. Undefined outside the range of dates. */
export function isoMicroseconds(microseconds: bigint): string | undefined {
  const fraction = ((microseconds % 1_000_000n) + 1_000_000n) % 1_000_000n;
  const date = new Date(Number((microseconds - fraction) / 1000n));
  if (Number.isNaN(date.getTime())) return undefined;
  return date.toISOString().replace(/\.\d{3}Z$/, `.${String(fraction).padStart(6, '0')}Z`);
}

/** An exact duration, such as `5.569876 s`. */
export function secondsText(microseconds: bigint): string {
  const size = microseconds < 0n ? -microseconds : microseconds;
  const sign = microseconds < 0n ? '-' : '';
  return `${sign}${size / 1_000_000n}.${String(size % 1_000_000n).padStart(6, '0')} s`;
}
