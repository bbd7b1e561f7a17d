import { areAddressesKnownToDiffer, findMoveReplacingAddress, type Move } from '#core/restore/backup-guard.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { PreviousAddresses } from '../../records/moves.ts';

/**
 * Lists the addresses that restored dumps replace. A dump is restored to the config's address, so only a deployed stack
 * can still have another one. Restoring to a replaced address makes it valid again.
 */
export function listDumpAddressChanges(
  plan: RestorePlan,
  { guard, configured, captured }: PreviousAddresses,
  isDeployed: boolean,
): Move[] {
  return plan.components.flatMap(({ component, target }) => {
    const at = configured.get(component);
    if (target.kind !== 'database' || at === undefined) return [];
    const returnsFrom = findMoveReplacingAddress(guard, component, at)?.at;
    const replaces = listOtherAddresses([returnsFrom, isDeployed ? captured.get(component) : undefined], at);
    return returnsFrom === undefined && replaces.length === 0 ? [] : [{ component, at, replaces }];
  });
}

/** Those of `addresses` that certainly are not `at`, each once. */
export const listOtherAddresses = (addresses: readonly (string | undefined)[], at: string): string[] =>
  [...new Set(addresses)].filter((each) => each !== undefined).filter((each) => areAddressesKnownToDiffer(each, at));
