import { beforeAll, expect, test } from '@jest/globals';
import { type BlockFile, HistoryDamaged } from '#core/chain/chain.ts';
import { toSlot } from '#core/time/schedule.ts';
import { readSoundHistory, readValidHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { putChainSummary } from '#vault/chain/state.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyChain, type ToyChain } from '../../support/chain/toy-chain.ts';
import { createHistoryRunner, CHAIN_NODE as node } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const NOW = new Date('2026-11-01T00:00:00Z');
/** The index is that of run 96. */
const RUNS = 98;
const keys = generateKeys();
const original = new CountingVault();
let chain: ToyChain;

beforeAll(async () => {
  chain = await buildToyChain(buildBranch(RUNS, 1));
  await writeChainRuns({ vault: original, keys, node }, chain, listTimesUpTo(NOW, RUNS + 1, 6).slice(0, RUNS));
  await putChainSummary(original, keys.signer, node);
});

const read = (vault: CountingVault, publicKeys = [keys.publicKey]) =>
  readSoundHistory(node, { vault, publicKeys }, NOW);
const findKey = (vault: CountingVault, pattern: RegExp) =>
  [...vault.objects.keys()].find((key) => pattern.test(key)) ?? '';

async function expectSameAsFullVerification(vault: CountingVault): Promise<void> {
  const listFiles = ({ records }: { readonly records: readonly BlockFile[] }) =>
    records.map(({ file, start, end }) => ({ file, start, end }));
  const full = await readValidHistory(node, { vault, publicKeys: [keys.publicKey] });
  const indexed = await read(vault);

  expect([indexed.head.sha256, listFiles(indexed)]).toEqual([full.head.sha256, listFiles(full)]);
}

test('a plan reads the index and the runs after it, also if one of those has replaced indexed blocks', async () => {
  const vault = original.copy();
  const runner = await createHistoryRunner({ vault, keys, network: NETWORK, now: () => NOW }, 1);
  runner.node.chain = await extendChain(chain, 94, buildBranch(6, 2));
  await runner.run(toSlot(NOW));

  await expectSameAsFullVerification(vault);
  expect(await vault.count(() => read(vault))).toBeLessThan(40);
});

test.each([
  ['record', /\/records\//],
  ['manifest', /manifests\/00000007\.json/],
  ['chain file', /-block-3-3\.rlp$/],
])('an index does not hide that an old %s is gone', async (_, pattern) => {
  const vault = original.copy();
  await vault.remove(findKey(vault, pattern));
  await expect(read(vault)).rejects.toThrow(HistoryDamaged);
});

test('an index does not hide that an old chain file was cut short', async () => {
  const vault = original.copy();
  const key = findKey(vault, /-block-3-3\.rlp$/);
  vault.overwrite(key, Buffer.from(vault.objects.get(key) ?? []).subarray(0, -1));

  await expect(read(vault)).rejects.toThrow(HistoryDamaged);
});

test('an index does not hide that an old record was overwritten', async () => {
  const vault = original.copy();
  const key = findKey(vault, /\/records\//);
  vault.overwrite(
    key,
    Buffer.from(
      Buffer.from(vault.objects.get(key) ?? [])
        .toString()
        .replace('"toy"', '"yot"'),
    ),
  );
  await expect(read(vault)).rejects.toThrow(HistoryDamaged);
});

test.each([
  ['page', /index-page-/],
  ['signature', /index-[0-9a-f]{16}-.*\.sig$/],
])('an index with a changed %s is not used', async (_, pattern) => {
  const vault = original.copy();
  vault.overwrite(findKey(vault, pattern), Buffer.from('{}'));

  await expectSameAsFullVerification(vault);
  expect(await vault.count(() => read(vault))).toBeGreaterThan(3 * RUNS);
});

test('an index proves nothing without a trusted key', async () => {
  expect((await read(original, [])).doubts).not.toEqual([]);
});
