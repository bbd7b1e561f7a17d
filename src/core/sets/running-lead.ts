import { type ComponentReading, evaluateInvariants, type Invariant, type Reading } from './positions.ts';

/**
 * Takes the readings from before one physical backup of one server, and returns them by component. Each is only a lower
 * limit of the backup's position, so a lower value is true as well. A reader that leads its source by at most the
 * invariant's `runningLead` gets the source's value, because a backup's verdict allows no lead.
 */
export function capRunningLeads(
  readings: readonly (ComponentReading & { readonly reading: Reading })[],
  laws: readonly Invariant[],
): ReadonlyMap<string, Reading> {
  const { comparisons } = evaluateInvariants({ laws, sameIdentity: [], readings });
  const harmless = comparisons.filter(({ law, difference }) => {
    const allowed = laws.find(({ id }) => id === law)?.runningLead ?? 0;
    return BigInt(difference) > 0n && BigInt(difference) <= BigInt(allowed);
  });

  const capReading = (component: string, reading: Reading): Reading => {
    if (reading.status !== 'known') return reading;

    const counters = reading.counters.map((counter) => {
      const limits = harmless
        .filter(({ lower }) => lower.component === component && lower.counter === counter.name)
        .filter(({ scope }) => scope === counter.scope)
        .map(({ upper }) => BigInt(upper.value));
      const lowest = limits.reduce((one, other) => (other < one ? other : one), BigInt(counter.value));
      return { ...counter, value: String(lowest) };
    });
    return { ...reading, counters };
  };
  return new Map(readings.map(({ component, reading }) => [component, capReading(component, reading)]));
}
