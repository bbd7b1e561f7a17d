import { expect, test } from '@jest/globals';
import { NetworkName, NodeName } from '../../../src/core/names.ts';
import type { Vault } from '../../../src/core/vault.ts';
import { initOrAssertVaultNetwork } from '../../../src/vault/format.ts';
import { getManifestKey } from '../../../src/vault/layout.ts';
import { withReadCache } from '../../../src/vault/verify/read-cache.ts';
import { verifySets, verifyVault } from '../../../src/vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

test('verifying selected nodes gives the same results for them as verifying the whole vault', async () => {
  const memory = new MemoryVault();
  const keys = generateKeys();
  await initOrAssertVaultNetwork(memory, NetworkName.parse('toy-net'));
  for (const node of ['one', 'two', 'three'].map((each) => NodeName.parse(each))) {
    for (const slot of ['first', 'second']) await runToyBackup({ vault: memory, keys }, slot, { node });
  }
  await memory.remove(getManifestKey('two', 1));
  const read: string[] = [];
  const counted: Vault = Object.assign(Object.create(memory), {
    get: (key: string, limit?: number) => {
      read.push(key);
      return memory.get(key, limit);
    },
  });
  const options = { publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'structure' } as const;
  const { sets } = await verifyVault({ ...options, vault: memory });
  const vault = withReadCache(counted);
  const some = await verifySets({ ...options, vault }, ['one', 'two']);
  expect(some.map(({ set, status }) => `${set} ${status}`)).toContain('two/1 violated');
  expect(some).toEqual(sets.filter(({ set }) => !set.startsWith('three/')));
  expect(await verifySets({ ...options, vault, sets: ['one/2'] })).toEqual(sets.filter(({ set }) => set === 'one/2'));
  expect(read.filter((key) => key.includes('three') || key.startsWith('leases/'))).toEqual([]);
  expect(read).toHaveLength(new Set(read).size);
});
