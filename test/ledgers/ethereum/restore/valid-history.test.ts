import { beforeAll, expect, jest, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { toSlot } from '#core/time/schedule.ts';
import { assertChainFilesThawed, readValidHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { createHistoryRunner, CHAIN_NODE as node } from '#test/support/chain/toy-history.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '#test/support/growth/long-histories.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { resolveChainManifestSelector } from '#vault/chain/chain-set.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';
import { getChainManifestKey } from '#vault/layout/layout.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';

const keys = generateKeys();
const NOW = new Date('2026-11-01T00:00:00Z');
const TIMES = listTimesUpTo(NOW, 11, 6);
/** Ten runs with a block each. The eleventh replaces the blocks of the last two. */
const original = new CountingVault();
const read = (vault: CountingVault, seq?: number) =>
  readValidHistory(node, { vault, publicKeys: [keys.publicKey] }, seq);

beforeAll(async () => {
  const chain = await buildToyChain(buildBranch(10, 1));
  await writeChainRuns({ vault: original, keys, node }, chain, TIMES.slice(0, 10));
  const runner = await createHistoryRunner({ vault: original, keys, network: NETWORK, now: () => NOW }, 1);
  runner.node.chain = await extendChain(chain, 8, buildBranch(3, 2));
  await runner.run(toSlot(NOW));
});

test('validating a chain’s backups reads them in parallel, and requests no vault object twice', async () => {
  const vault = original.copy();
  const get = jest.spyOn(vault, 'get');
  const stat = jest.spyOn(vault, 'stat');
  await read(vault);
  const requested = [...get.mock.calls, ...stat.mock.calls].map(([key]) => key);
  expect(requested).toEqual([...new Set(requested)]);
  expect(requested.indexOf(getChainManifestKey(node, 11))).toBeLessThan(
    requested.findIndex((key) => key.endsWith('/agreement.json')),
  );
});

test.each([
  [8, false],
  [9, true],
  [10, true],
  [11, false],
])(
  'chain backup %i restores the blocks it was taken with (the chain has since replaced some: %s)',
  async (seq, isEarlierBranch) => {
    const expected = await readHistory(original, node, seq);
    expect(await read(original, seq)).toEqual({
      head: expected.head,
      records: getCanonicalRecords(expected),
      doubts: [],
    });
    for (const selector of [`${seq}`, `${expected.head?.value.slot}`])
      expect(await resolveChainManifestSelector(original, selector, node)).toEqual({ node, seq, isEarlierBranch });
  },
);

test('a chain’s plan names the archived files that it needs, and no orphaned ones', async () => {
  const vault = original.copy();
  const list = vault.list.bind(vault);
  vault.list = async function* (...args) {
    for await (const each of list(...args))
      yield { ...each, isArchived: true, thaw: { command: 'thaw', name: each.key, isUnderWay: false } };
  };
  const warnings: string[] = [];
  const warn = (message: string) => warnings.push(message);
  const { records } = await readValidHistory(node, { vault, publicKeys: [keys.publicKey], warn });
  const files = records.map(({ file }) => `chain/${node}/${file.name}`);
  expect(warnings).toEqual([expect.stringContaining(`for name in ${files.join(' ')}; do thaw "$name"; done`)]);

  // An import needs only the files after a stored state.
  const check = (block?: number) =>
    assertChainFilesThawed(records, { vault, publicKeys: [], findStateBlock: async () => block });
  await expect(check()).rejects.toMatchObject({ objects: files.map((key) => ({ key })) });
  await expect(check(records[0]?.end.number)).rejects.toMatchObject({ key: files[1] });
  await expect(check(records.at(-1)?.end.number)).resolves.toBeUndefined();
});

test('restoring a chain backup is refused if a later backup’s manifest is damaged', async () => {
  const vault = original.copy();
  vault.overwrite(getChainManifestKey(node, 10), Buffer.from('{}'));
  await expect(read(vault, 5)).rejects.toThrow(HistoryDamaged);
});

test('if a chain’s newest manifest has an unknown format, earlier backups are unverified, not damaged', async () => {
  const vault = original.copy();
  vault.overwrite(getChainManifestKey(node, 12), toCanonicalBytes({ format: 'ledgerhold/chain-manifest/2' }));
  await expect(read(vault)).rejects.toThrow(UnknownFormat);
  expect((await read(vault, 11)).doubts).toEqual([expect.stringContaining('chain-manifest/2')]);
});
