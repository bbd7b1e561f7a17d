import { describe, expect, test } from '@jest/globals';
import type { CaptureOrder } from '#core/ports.ts';
import { parseChainCoverageNotes } from '#core/sets/following.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { ChainNotSealed, withChainHeadNote } from '#features/backup/capture/after-chain.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { CHAIN_NODE, createHistoryFixture } from '#test/support/chain/toy-history.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { verifyChainManifestsCitedByReceipts } from '#vault/sets/verify-set.ts';

const order = {} as CaptureOrder;
const watch = { signal: new AbortController().signal, progress: () => {} };
const captured = { notes: { kept: 'yes' } } as unknown as Captured;
const capture = (take: () => Promise<void> = async () => {}) => ({
  source: { kind: 'toy', at: 'toy' },
  take: async () => {
    await take();
    return captured;
  },
});
const receipts = (notes: Record<string, string>) =>
  new Map([['tessera', { end: { value: { notes } } }]]) as unknown as Parameters<
    typeof verifyChainManifestsCitedByReceipts
  >[1];

describe('a payload backup after its chain’s backup', () => {
  test('a private-transaction backup refers to the last chain backup that finished before it began', async () => {
    const fixture = await createHistoryFixture(6);
    await fixture.run('one');
    const { chain } = fixture.node;
    const goesOn = async () => {
      fixture.node.chain = await extendChain(chain, 6, buildBranch(3, 1));
      await fixture.run('two');
    };
    const { notes } = await withChainHeadNote(CHAIN_NODE, fixture.vault, capture(goesOn)).take(order, watch);
    expect(notes).toMatchObject({ kept: 'yes' });
    expect(parseChainCoverageNotes(notes)).toMatchObject({
      chain: 'consortium',
      seq: 1,
      block: 5,
      hash: chain.hashes[5],
    });
    const later = await withChainHeadNote(CHAIN_NODE, fixture.vault, capture()).take(order, watch);
    expect(parseChainCoverageNotes(later.notes)).toMatchObject({ seq: 2, block: 8 });
  });

  test('a backup of private transactions is refused until their chain has been backed up', async () => {
    const take = async () => {
      throw new Error('it has begun');
    };
    const refused = withChainHeadNote(CHAIN_NODE, new MemoryVault(), capture(take)).take(order, watch);
    await expect(refused).rejects.toThrow(ChainNotSealed);
  });
});

describe('which blocks a backup of payloads covers', () => {
  async function noted() {
    const fixture = await createHistoryFixture(6);
    await fixture.run('one');
    const { notes } = await withChainHeadNote(CHAIN_NODE, fixture.vault, capture()).take(order, watch);
    return { vault: fixture.vault, notes };
  }

  test('verify reports the range of blocks whose private transaction data is in a backup', async () => {
    const { vault, notes } = await noted();
    expect(await verifyChainManifestsCitedByReceipts(vault, receipts(notes))).toEqual([
      expect.objectContaining({
        level: 'note',
        code: 'PAYLOADS_COVERED',
        text: expect.stringContaining('blocks 0 to 5'),
      }),
    ]);
    expect(await verifyChainManifestsCitedByReceipts(vault, receipts({ kept: 'yes' }))).toEqual([]);
  });

  test.each([
    ['a block that was not backed up yet', { 'covers-to-block': '9' }],
    ['a block with the wrong hash', { 'covers-to-hash': `0x${'0'.repeat(64)}` }],
    ['another manifest', { 'after-manifest': '0'.repeat(64) }],
    ['no number', { 'covers-to-block': 'many' }],
  ])(
    'a backup of private transactions fails verification if its record of the chain’s backup names %s',
    async (_, change) => {
      const { vault, notes } = await noted();
      expect(await verifyChainManifestsCitedByReceipts(vault, receipts({ ...notes, ...change }))).toMatchObject([
        { level: 'violation', code: 'CHAIN_NOT_FOLLOWED' },
      ]);
    },
  );

  test('verifying a private-transaction backup is inconclusive if the chain backup it refers to is absent', async () => {
    const { notes } = await noted();
    expect(await verifyChainManifestsCitedByReceipts(new MemoryVault(), receipts(notes))).toMatchObject([
      { level: 'unknown', code: 'CHAIN_ABSENT' },
    ]);
  });
});
