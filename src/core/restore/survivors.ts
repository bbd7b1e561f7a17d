import { hasLeftGeneration } from '../sets/generations.ts';
import type { Invariant, KnownReading } from '../sets/positions.ts';

/** What is known of a source at its point in time, before it is restored. */
export interface SourceAtPoint {
  /** It has the events until this time, in milliseconds since 1970. */
  readonly until: number;
  /** Its position at the point, if a database shows it. */
  readonly exact?: KnownReading | undefined;
  /** Any reading of it, which names the scopes that it serves. */
  readonly earlier?: KnownReading | undefined;
}

/** Compares a surviving reader with its source. `unknown`: only the restored source can tell, as with offsets. */
export function compareSurvivor(
  reader: KnownReading,
  { until, exact, earlier = exact }: SourceAtPoint,
  { lower, upper, lineage = (scope) => scope }: Invariant,
): 'ahead' | 'behind' | 'unknown' {
  if (reader.orderOnly === true) return 'ahead';
  const listLimits = (reading?: KnownReading) => (reading?.counters ?? []).filter(({ name }) => name === upper.counter);
  const served = listLimits(earlier).flatMap(({ scope }) => (scope === undefined ? [] : lineage(scope)));
  const answers = reader.counters
    .filter(({ name }) => name === lower.counter)
    .filter(({ scope }) => scope === undefined || served.length === 0 || served.includes(lineage(scope)))
    .filter(({ scope }) => !(hasLeftGeneration(reader, scope) && hasLeftGeneration(exact, scope)))
    .map(({ scope, unit, value }) => {
      const limit = listLimits(exact).find((each) => each.scope === scope);
      if (exact !== undefined && (limit === undefined || BigInt(value) > BigInt(limit.value))) return 'ahead';
      if (unit === 'microseconds') return Number(value) / 1000 > until ? 'ahead' : 'behind';
      return exact === undefined ? 'unknown' : 'behind';
    });
  return (['ahead', 'unknown'] as const).find((answer) => answers.includes(answer)) ?? 'behind';
}

/** The time of a database's newest event, in milliseconds since 1970. Undefined if it has no times. */
export function findNewestEventTime({ counters, eventTime }: KnownReading): number | undefined {
  const times = counters.flatMap(({ unit, value }) => (unit === 'microseconds' ? value : [])).concat(eventTime ?? []);
  return times.length === 0 ? undefined : Math.max(...times.map(Number)) / 1000;
}
