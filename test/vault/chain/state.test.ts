import { beforeAll, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { toSlot } from '#core/time/schedule.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readHistory } from '#vault/chain/history.ts';
import { putChainSummary, readChainState } from '#vault/chain/state.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyChain, type ToyChain } from '../../support/chain/toy-chain.ts';
import { CHAIN_NODE, createHistoryRunner } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = CHAIN_NODE;
const NOW = new Date('2026-11-01T00:00:00Z');
const NEXT_SLOT = toSlot(new Date('2026-11-01T06:00:00Z'));

let chain: ToyChain;
let small: CountingVault;
let large: CountingVault;

async function buildVault(runs: number): Promise<CountingVault> {
  const vault = new CountingVault();
  await writeChainRuns({ vault, keys, node }, chain, listTimesUpTo(NOW, runs, 6));
  await putChainSummary(vault, keys.signer, node);
  return vault;
}

beforeAll(async () => {
  chain = await buildToyChain(buildBranch(400, 1));
  small = await buildVault(40);
  large = await buildVault(400);
});

/** Runs the real steps over a chain that has one new block after the first `kept`. */
async function backUp(vault: CountingVault, kept: number, blocks = 1): Promise<void> {
  const runner = await createHistoryRunner({ vault, keys, network: NETWORK, now: () => NOW }, 1);
  runner.node.chain = await extendChain(chain, kept, buildBranch(blocks, 2));
  await runner.run(NEXT_SLOT);
}

const findKey = (vault: CountingVault, pattern: RegExp) =>
  [...vault.objects.keys()].find((key) => pattern.test(key)) ?? '';
const isSummaryKey = (key: string) => key.includes('/summary-');

async function readWithoutSummaries(vault: CountingVault) {
  const copy = vault.copy();
  for (const key of [...copy.objects.keys()].filter(isSummaryKey)) await copy.remove(key);
  return readChainState(copy, node);
}

test('a chain backup’s number of storage requests barely grows from 40 earlier backups to 400', async () => {
  const count = async (original: CountingVault, runs: number) => {
    const vault = original.copy();
    return {
      backup: await vault.count(() => backUp(vault, runs)),
      state: await vault.count(() => readChainState(vault, node)),
    };
  };
  const few = await count(small, 40);
  const many = await count(large, 400);
  expect(many.backup).toBeLessThanOrEqual(1.5 * few.backup);
  expect(many.state).toBeLessThanOrEqual(1.5 * few.state);
});

test('reading a history takes two requests for each run, and still needs each signature', async () => {
  const vault = large.copy();
  expect(await vault.count(() => readHistory(vault, node))).toBeLessThan(2.1 * 400);
  expect(await vault.count(() => readHistory(vault, node, 10))).toBeLessThan(25);

  await vault.remove(findKey(vault, /manifests\/00000200-.*\.sig$/));
  await expect(readHistory(vault, node)).rejects.toThrow(ChainDamaged);
});

test.each([
  ['a new block', 40, 1, { files: 41, orphaned: 0 }],
  ['no new block', 40, 0, { files: 40, orphaned: 0 }],
  ['a reorganisation', 38, 3, { files: 39, orphaned: 2 }],
])(
  'after %s, a chain backup’s state is the same when read from its summary as from all its metadata',
  async (_, kept, blocks, totals) => {
    const vault = small.copy();
    await backUp(vault, kept, blocks);
    const whole = await readWithoutSummaries(vault);
    expect(whole).toMatchObject(totals);
    expect(await readChainState(vault, node)).toEqual(whole);
    expect(await vault.count(() => readChainState(vault, node))).toBeLessThan(20);
    const report = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes',
    });
    expect({ status: report.status, findings: report.findings }).toEqual({ status: 'proven', findings: [] });
    expect([...vault.objects.keys()].filter((key) => !isVaultKey(key))).toEqual([]);
    // As if an older release had made the run.
    for (const key of [...vault.objects.keys()].filter((each) => each.includes(`${NEXT_SLOT}/summary-`)))
      await vault.remove(key);
    expect(await readChainState(vault, node)).toEqual(whole);
  },
);

test('a chain’s summary file in the vault is ignored if an unknown key signed it', async () => {
  const vault = small.copy();
  const key = findKey(vault, /summary-\w+\.json$/);
  const summary = JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString());
  const { signer } = generateKeys();
  await vault.remove(key);
  await putSigned(vault, signer, key, { ...summary, files: 1, signer: await storeSignerPublicKey(vault, signer) });
  expect((await readChainState(vault, node)).files).toBe(40);
});

test.each<[string, (vault: CountingVault) => unknown, new (...args: never[]) => Error]>([
  ['an old record is missing', (vault) => vault.remove(findKey(vault, /records\/.*block-5-5/)), HistoryDamaged],
  ['an old signature is missing', (vault) => vault.remove(findKey(vault, /00000005-.*\.sig$/)), ChainDamaged],
  [
    'an old record was changed, and has the same size',
    (vault) => {
      const key = findKey(vault, /records\/.*block-5-5/);
      const record = JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString());
      vault.overwrite(key, toCanonicalBytes({ ...record, transactions: 3 }));
    },
    HistoryDamaged,
  ],
])(
  'a new chain backup fails if an earlier one is damaged, even when a saved summary is used: %s',
  async (_, spoil, error) => {
    const vault = small.copy();
    await spoil(vault);
    await expect(readChainState(vault, node)).rejects.toThrow(error);
    await expect(backUp(vault, 40)).rejects.toThrow();
  },
);
