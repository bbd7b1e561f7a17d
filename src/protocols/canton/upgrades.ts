/** The id of a physical synchronizer ends with its protocol version and its serial, which grows with each upgrade. */
const PHYSICAL = /::\d+-(\d+)$/;

/** The id that stays the same through all upgrades. */
export const logicalOf = (physical: string): string => physical.replace(PHYSICAL, '');

export const serialOf = (physical: string): number => Number(PHYSICAL.exec(physical)?.[1] ?? 0);

/** Compares the physical synchronizers that a component knew in a set with all that are known. */
export function upgradedSince(then: readonly string[], now: readonly string[]): string | undefined {
  for (const [logical, known] of Map.groupBy(then, logicalOf)) {
    const newest = Math.max(...known.map(serialOf));
    const later = now.find((each) => logicalOf(each) === logical && serialOf(each) > newest);
    const before = known.find((each) => serialOf(each) === newest);
    if (later !== undefined) {
      return `it is from before the upgrade from ${before} to ${later}, and can continue only while the old one is running`;
    }
  }
  return undefined;
}
