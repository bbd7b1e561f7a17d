import type { Slot } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { getLeasesPrefix } from '#vault/layout/layout.ts';
import { UsageError } from '../shared/usage-error.ts';

const INSTANT = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/**
 * Rejects with `UsageError` if an earlier slot differs from this one only in letter case. Their files would collide on
 * case-insensitive disks, as on macOS and Windows, in this vault or in a member's copy.
 */
export async function assertNoSlotCaseConflict(vault: Vault, node: string, slot: Slot): Promise<void> {
  // Slots that are timestamps cannot differ only in case.
  if (INSTANT.test(slot)) return;
  for await (const { key } of vault.list(getLeasesPrefix(node))) {
    const [, , other = ''] = key.split('/');
    if (other === slot || other.toLowerCase() !== slot.toLowerCase()) continue;
    throw new UsageError(`--slot ${slot} differs from the earlier ${other} only in letter case`, 'Use another name.');
  }
}
