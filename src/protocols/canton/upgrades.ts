import { parseGeneration } from '#core/sets/generations.ts';

/** Strips the version and serial, which leaves the id that is stable across upgrades. */
export const toLogicalSynchronizerId = (physicalId: string): string =>
  parseGeneration(physicalId)?.synchronizer ?? physicalId;

export const getSynchronizerSerial = (physicalId: string): number => parseGeneration(physicalId)?.serial ?? 0;

/** Describes a synchronizer whose serial is now higher than in the backup set. Undefined if none was upgraded. */
export function describeSynchronizerUpgradeSinceSet(
  idsInSet: readonly string[],
  currentIds: readonly string[],
): string | undefined {
  for (const [logical, known] of Map.groupBy(idsInSet, toLogicalSynchronizerId)) {
    const newest = Math.max(...known.map(getSynchronizerSerial));
    const later = currentIds.find(
      (each) => toLogicalSynchronizerId(each) === logical && getSynchronizerSerial(each) > newest,
    );
    const before = known.find((each) => getSynchronizerSerial(each) === newest);
    if (later !== undefined) {
      return `it is from before the upgrade from ${before} to ${later}, and can continue only while the old one is running`;
    }
  }
  return undefined;
}
