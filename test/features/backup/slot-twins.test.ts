import { expect, test } from '@jest/globals';
import { Slot } from '../../../src/core/names.ts';
import { refuseTwin } from '../../../src/features/backup/slot-twins.ts';
import { getLeaseKey } from '../../../src/vault/layout.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

test('a slot that differs from an earlier one by capitals alone is refused', async () => {
  const vault = new MemoryVault();
  await vault.putOnce(getLeaseKey('node-1', 'Before-Upgrade', 1), new Uint8Array());
  const refuse = (slot: string, node = 'node-1') => refuseTwin(vault, node, Slot.parse(slot));
  await expect(refuse('before-upgrade')).rejects.toThrow('differs from Before-Upgrade');
  await refuse('Before-Upgrade');
  await refuse('before-upgrade-2');
  await refuse('before-upgrade', 'node-2');
});
