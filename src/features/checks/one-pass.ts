import type { Assessment, HealthFinding } from '#core/checks/findings.ts';
import { raisesAlarm } from '#core/checks/results.ts';
import { readInOnePass } from '#vault/access/listing-cache.ts';
import type { VaultContext } from '../shared/context.ts';
import { createVaultReads, type VaultReads } from './vault-reads.ts';

/** Runs the checks on the vault of `reads`. With `only`, it runs just the checks that have made these findings. */
export type Assess = (reads: VaultReads, only?: readonly HealthFinding[]) => Promise<Assessment>;

export const listAlarms = ({ findings }: Assessment): string[] =>
  findings.filter(raisesAlarm).map(({ subject, id, alarm }) => `${subject} ${id} ${alarm}`);

/**
 * Runs the checks and then `finish`, which together read and list nothing twice. A run may have written after a listing,
 * so the checks that raise an alarm are repeated without the cache. If one then passes, everything is repeated so.
 */
export async function assessInOnePass<T>(
  { openVault, clock }: VaultContext,
  assess: Assess,
  finish: (assessment: Assessment, reads: VaultReads) => Promise<T>,
): Promise<T> {
  const uncached = await openVault();
  const isConfirmed = async (first: Assessment, now: Date): Promise<boolean> => {
    const again = await assess(createVaultReads(uncached, now), first.findings.filter(raisesAlarm));
    return new Set(listAlarms(first)).isSubsetOf(new Set(listAlarms(again)));
  };

  return readInOnePass(uncached, async (vault) => {
    const reads = createVaultReads(vault, clock.now());
    const first = await assess(reads);
    if (!first.findings.some(raisesAlarm) || (await isConfirmed(first, reads.now))) return finish(first, reads);

    const fresh = createVaultReads(uncached, clock.now());
    return finish(await assess(fresh), fresh);
  });
}
