import { areAddressesKnownToDiffer } from '../../core/restore/backup-guard.ts';
import { GENERATION_ROLES, listNotStarted } from '../../core/sets/generations.ts';
import { getReadingIfKnown } from '../../core/sets/positions.ts';
import { BASELINE_SEARCH_BUDGET, getBaselineSearchCost, getObservedReading } from '../../core/sets/probed.ts';
import { EndReceipt } from '../../core/sets/receipts.ts';
import type { Vault } from '../../core/vault.ts';
import { readIfIntact } from '../documents.ts';
import { readSourceAddressesFromReceipts } from './config-facts.ts';
import { readManifestsNewestFirst } from './newest.ts';

/**
 * Whether an earlier backup has a position for one of a synchronizer's databases, under its component's name or at its
 * address. A receipt that cannot be read counts as one with a position. `addresses`: by component.
 */
export async function hadPositions(
  vault: Vault,
  node: string,
  addresses: ReadonlyMap<string, string>,
): Promise<boolean> {
  const isGivenAddress = (address: string | undefined): boolean =>
    address !== undefined && [...addresses.values()].some((each) => !areAddressesKnownToDiffer(each, address));

  let budget = BASELINE_SEARCH_BUDGET;
  for await (const { value: backup } of readManifestsNewestFirst(vault, node)) {
    const components = backup.components.filter(({ role }) => GENERATION_ROLES.includes(role));
    const captured = await readSourceAddressesFromReceipts(vault, { ...backup, components });

    for (const { component, end } of components) {
      if (!addresses.has(component) && !isGivenAddress(captured.get(component))) continue;
      const receipt = await readIfIntact(vault, end.key, EndReceipt);
      if (receipt === undefined) return true;
      const counters = getReadingIfKnown(getObservedReading(receipt.value))?.counters ?? [];
      if (counters.length > 0) return true;
    }

    // That backup's run has searched the older ones.
    const wasSearched = [...addresses.keys()].every((name) => listNotStarted(backup).includes(name));
    budget -= getBaselineSearchCost(backup);
    if (wasSearched || budget <= 0) break;
  }
  return false;
}
