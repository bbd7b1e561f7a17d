import { expect, test } from '@jest/globals';
import { Slot } from '#core/names.ts';
import { assertNoSlotCaseConflict } from '#features/backup/slot-case.ts';
import { getLeaseKey } from '#vault/layout/layout.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

test('a backup name that differs from an earlier one only by case is refused', async () => {
  const vault = new MemoryVault();
  await vault.putOnce(getLeaseKey('node-1', 'Before-Upgrade', 1), new Uint8Array());
  const refuse = (slot: string, node = 'node-1') => assertNoSlotCaseConflict(vault, node, Slot.parse(slot));
  await expect(refuse('before-upgrade')).rejects.toThrow('differs from the earlier Before-Upgrade');
  await refuse('Before-Upgrade');
  await refuse('before-upgrade-2');
  await refuse('before-upgrade', 'node-2');
});
