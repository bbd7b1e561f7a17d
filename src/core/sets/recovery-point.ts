import { isAbsentIdentitiesArtifact } from './absent-identities.ts';
import { getStateTime } from './ledger-time.ts';
import type { Manifest } from './manifest.ts';
import type { ObservedCapture } from './probed.ts';
import type { EndReceipt } from './receipts.ts';

export interface RecoveryPointScope {
  /** Only these components count. Default: all. */
  readonly components?: readonly string[] | undefined;
  /** Captures of other nodes, which show whether a database that stands still is in service. */
  readonly related?: readonly ObservedCapture[];
}

/**
 * The moment that a backup holds: a restore from it may lack any later change. Every statement of a backup's age, or of
 * what its restore loses, counts from here. `sealedAt` is later by the duration of the backup, and stands in only if no
 * receipt can be read. ISO 8601, UTC.
 */
export function getRecoveryPoint(
  { sealedAt }: Pick<Manifest, 'sealedAt'>,
  receipts: Iterable<EndReceipt>,
  { components, related = [] }: RecoveryPointScope = {},
): string {
  const all = [...receipts];
  const counted = all.filter(({ component, artifacts }) => {
    const holdsData = !artifacts.some(isAbsentIdentitiesArtifact);
    return holdsData && (components?.includes(component) ?? true);
  });

  const times = counted.map((receipt) => getStateTime(receipt, [...all, ...related]));
  return times.reduce((earliest, time) => (Date.parse(time) < Date.parse(earliest) ? time : earliest), sealedAt);
}
