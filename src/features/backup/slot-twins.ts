import type { Slot } from '../../core/names.ts';
import type { Vault } from '../../core/vault.ts';
import { getLeasesPrefix } from '../../vault/layout.ts';
import { UsageError } from '../shared/usage-error.ts';

const INSTANT = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/**
 * Rejects with `UsageError` if an earlier slot has the same id in other letter case. Both would have the same files on disks
 * that ignore case, as on macOS and Windows, here or at a member.
 */
export async function refuseTwin(vault: Vault, node: string, slot: Slot): Promise<void> {
  // Ids of schedules have no such twins.
  if (INSTANT.test(slot)) return;
  for await (const { key } of vault.list(getLeasesPrefix(node))) {
    const [, , other = ''] = key.split('/');
    if (other === slot || other.toLowerCase() !== slot.toLowerCase()) continue;
    throw new UsageError(`slot ${slot} differs from ${other} only in letter case`, 'Use another name.');
  }
}
