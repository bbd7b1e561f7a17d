import { expect, test } from '@jest/globals';
import { getProtocol } from '#protocols/registry.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryFixture, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';

const proven = async (vault: MemoryVault, { keys }: HistoryFixture) => {
  const { status, chains } = await verifyVault({
    vault,
    publicKeys: [keys.publicKey],
    lookupProtocol: getProtocol,
    depth: 'bytes',
  });
  return { status, head: chains[0]?.head?.number };
};

test('the off-site copy of a chain backup verifies at every moment during copying', async () => {
  const fixture = await createHistoryFixture(10);
  await fixture.run('one');
  const second = new MemoryVault();
  await copyMissingVaultObjects(fixture.vault, second);
  expect(await proven(second, fixture)).toEqual({ status: 'proven', head: 9 });
  fixture.node.chain = await extendChain(fixture.node.chain, 10, buildBranch(5, 1));
  await fixture.run('two');
  // Broken off after each object: the older history is whole, and then the newer one.
  for (let heads = new Set<number | undefined>(); !heads.has(14);) {
    const end = new AbortController();
    await copyMissingVaultObjects(fixture.vault, second, {
      signal: end.signal,
      onObject: () => end.abort(new Error('enough')),
    }).catch((error: Error) => expect(error.message).toBe('enough'));
    const { status, head } = await proven(second, fixture);
    expect(status).not.toBe('violated');
    heads = heads.add(head);
  }
});

test('a backup that finishes while the vault is being copied is copied the next time', async () => {
  const fixture = await createHistoryFixture(10);
  await fixture.run('one');
  const second = new MemoryVault();
  let sealed = false;
  const from = Object.create(fixture.vault) as MemoryVault;
  from.list = async function* (prefix: string, after?: string) {
    for await (const object of fixture.vault.list(prefix, after)) {
      yield object;
      if (sealed || !object.key.includes('/runs/')) continue;
      sealed = true;
      fixture.node.chain = await extendChain(fixture.node.chain, 10, buildBranch(5, 1));
      await fixture.run('0-before-all-others');
    }
  };
  await copyMissingVaultObjects(from, second);
  expect(await proven(second, fixture)).toEqual({ status: 'proven', head: 9 });
  await copyMissingVaultObjects(fixture.vault, second);
  expect(await proven(second, fixture)).toEqual({ status: 'proven', head: 14 });
});
