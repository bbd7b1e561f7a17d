import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { NetworkName, NodeName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { getWorstFindingStatus } from '#core/verify/proof.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { type SetSelection, verifyStoredSets } from '#vault/sets/status.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import { verifyVault } from '#vault/verify/verify.ts';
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
  const verifying = { ...options, trust: await resolveTrustedKeys(vault, options.publicKeys) };
  const verify = async (node: string, selection: SetSelection) =>
    (await verifyStoredSets(vault, node, selection, verifying)).map(({ seq, expired, findings }) => ({
      set: `${node}/${seq}`,
      status: getWorstFindingStatus(findings),
      expired,
      findings,
    }));
  const some = [...(await verify('one', { others: 'kept' })), ...(await verify('two', { others: 'kept' }))];
  expect(some.map(({ set, status }) => `${set} ${status}`)).toContain('two/1 violated');
  expect(sets.filter(({ set }) => !set.startsWith('three/'))).toMatchObject(some);
  expect(sets.filter(({ set }) => set === 'one/2')).toMatchObject(await verify('one', { named: [2], others: 'none' }));
  expect(read.filter((key) => key.includes('three') || key.startsWith('leases/'))).toEqual([]);
  expect(read).toHaveLength(new Set(read).size);
});

test('nodes are verified side by side, with one limit for their files, and reported in order', async () => {
  const memory = new MemoryVault();
  const keys = generateKeys();
  await initOrAssertVaultNetwork(memory, NetworkName.parse('toy-net'));
  const nodes = Array.from({ length: 8 }, (_, n) => NodeName.parse(`node-${n}`));
  for (const node of nodes) await runToyBackup({ vault: memory, keys }, 'first', { node });

  const streams = { open: 0, most: 0 };
  const lastNodeRead = Promise.withResolvers<void>();
  async function* read(key: string): AsyncGenerator<Uint8Array> {
    streams.open += 1;
    streams.most = Math.max(streams.most, streams.open);
    if (key.includes('node-7')) lastNodeRead.resolve();
    await (key.includes('node-0') ? lastNodeRead.promise : setImmediate());
    streams.open -= 1;
    yield* memory.read(key);
  }

  const options = { publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
  const { status, sets, heads } = await verifyVault({ ...options, vault: { ...forwardVault(memory), read } });

  expect({ status, streams: streams.most }).toEqual({ status: 'proven', streams: 4 });
  expect(sets.map(({ set }) => set)).toEqual(nodes.map((node) => `${node}/1`));
  expect(heads.map(({ node }) => node)).toEqual(nodes);
});
