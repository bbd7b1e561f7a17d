import { describe, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { CHAIN_NODE, createHistoryFixture, type HistoryFixture } from '#test/support/chain/toy-history.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { readAgreement, readHistory } from '#vault/chain/history.ts';
import { verifyHistory } from '#vault/chain/verify-history.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';

/** Every law of a history: from genesis, no gap, no overlap, linked, and each file holds exactly those blocks. */
async function expectSound({ vault, node, records }: HistoryFixture): Promise<void> {
  let next = 0;
  for (const { file, start, end } of await records()) {
    expect(start.number).toBe(next);
    expect([start.hash, end.hash]).toEqual([node.chain.hashes[start.number], node.chain.hashes[end.number]]);
    if (start.number > 0) expect(start.parentHash).toBe(node.chain.hashes[start.number - 1]);
    const bytes = vault.objects.get(`chain/${CHAIN_NODE}/${file.name}`);
    expect(bytes).toEqual(Uint8Array.from(Buffer.concat(node.chain.blocks.slice(start.number, end.number + 1))));
    next = end.number + 1;
  }
}

describe('the chain backup workflow', () => {
  test('the first chain backup exports every block from genesis to the head', async () => {
    const it = await createHistoryFixture(10);
    expect((await it.run('one')).sealChain).toMatchObject({ seq: 1, records: 3, orphaned: 0, head: 9 });
    await expectSound(it);
    const names = (await it.records()).map(({ file }) => file.name);
    expect(names).toEqual(['one-block-0-3.rlp', 'one-block-4-7.rlp', 'one-block-8-9.rlp']);
    const again = await it.run('one');
    expect(again).toMatchObject({ claimChainSlot: { outcome: 'sealed', seq: 1 } });
    expect(again.sealChain).toBeUndefined();
  });

  test('a chain backup retries if KMS throttles the signing of the manifest', async () => {
    const it = await createHistoryFixture(3);
    const sign = jest.spyOn(it.keys.signer, 'sign');
    sign.mockRejectedValueOnce(new KmsUnavailable('a key', 'ThrottlingException'));
    expect((await it.run('one')).sealChain).toMatchObject({ seq: 1, head: 2 });
    expect(sign).toHaveBeenCalledTimes(2);
    await expectSound(it);
  });

  test('a chain backup continues from the last saved block', async () => {
    const it = await createHistoryFixture(3);
    await it.run('one');
    it.node.chain = await extendChain(it.node.chain, 3, buildBranch(3, 1));
    expect((await it.run('two')).sealChain).toMatchObject({ seq: 2, records: 1, head: 5 });
    await expectSound(it);
    expect((await it.run('three')).sealChain).toMatchObject({ seq: 3, records: 0, head: 5 });
  });

  test('a chain backup reuses complete files of an earlier attempt, and exports the others', async () => {
    const it = await createHistoryFixture(10);
    it.node.onBlock = (number) => {
      if (number === 6) throw new Error('killed');
    };
    await expect(it.run('one')).rejects.toThrow('killed');
    const asked: number[] = [];
    it.node.onBlock = (number) => asked.push(number);
    it.node.chain = await extendChain(it.node.chain, 10, buildBranch(1, 1));
    expect((await it.run('one')).sealChain).toMatchObject({ seq: 1, records: 3, head: 10 });
    expect(asked).toEqual([4, 5, 6, 7, 8, 9, 10]);
    await expectSound(it);
  });

  test('a chain backup reuses the complete files of an interrupted run, and continues from there', async () => {
    const it = await createHistoryFixture(10, { compression: 'zstd' });
    it.node.onBlock = (number) => {
      if (number === 9) throw new Error('killed');
    };
    await expect(it.run('one')).rejects.toThrow('killed');
    const asked: number[] = [];
    it.node.onBlock = (number) => asked.push(number);
    expect((await it.run('two')).sealChain).toMatchObject({ seq: 1, records: 3, head: 9 });
    expect(asked).toEqual([8, 9]);
    const names = (await it.records()).map(({ file }) => file.name);
    expect(names).toEqual(['one-block-0-3.rlp.zst', 'one-block-4-7.rlp.zst', 'two-block-8-9.rlp.zst']);
    const verified = await verifyHistory(CHAIN_NODE, {
      vault: it.vault,
      network: 'acme',
      depth: 'bytes',
      trust: await resolveTrustedKeys(it.vault, [it.keys.publicKey]),
    });
    expect(verified.report).toMatchObject({ status: 'proven', files: 3, findings: [{ code: 'OBJECT_UNCITED' }] });
  });

  test('a chain backup exports blocks again if the file that an interrupted run left is damaged', async () => {
    const it = await createHistoryFixture(8);
    it.node.onBlock = (number) => {
      if (number === 7) throw new Error('killed');
    };
    await expect(it.run('one')).rejects.toThrow('killed');
    it.node.onBlock = () => {};
    const key = `chain/${CHAIN_NODE}/one-block-0-3.rlp`;
    it.vault.objects.set(key, (it.vault.objects.get(key) ?? new Uint8Array()).toReversed());
    await it.run('two');
    expect((await it.records()).map(({ file }) => file.name)).toEqual(['two-block-0-3.rlp', 'two-block-4-7.rlp']);
    await expectSound(it);
  });

  test('a chain backup does not reuse block files that an earlier reorganization orphaned', async () => {
    const it = await createHistoryFixture(8);
    await it.run('one');
    const first = it.node.chain;
    it.node.chain = await extendChain(first, 6, buildBranch(3, 2));
    await it.run('two');
    it.node.chain = await extendChain(first, 8, buildBranch(2, 1));
    expect((await it.run('three')).sealChain).toMatchObject({ orphaned: 2, head: 9 });
    expect((await it.records()).map(({ file }) => file.name)).toEqual([
      'one-block-0-3.rlp',
      'three-block-4-7.rlp',
      'three-block-8-9.rlp',
    ]);
  });

  test('a chain backup uses another file name if a file with different blocks already has the usual one', async () => {
    const it = await createHistoryFixture(4);
    const foreign = Buffer.concat((await buildToyChain(buildBranch(4, 2))).blocks as Uint8Array[]);
    it.vault.objects.set(`chain/${CHAIN_NODE}/one-block-0-3.rlp`, foreign);
    await it.run('one');
    expect((await it.records()).map(({ file }) => file.name)).toEqual(['one-block-0-3-2.rlp']);
    expect(it.vault.objects.get(`chain/${CHAIN_NODE}/one-block-0-3.rlp`)).toBe(foreign);
    await expectSound(it);
  });

  test('after a chain reorganization, the backup marks replaced blocks orphaned and exports the new ones', async () => {
    const it = await createHistoryFixture(10);
    await it.run('one');
    it.node.chain = await extendChain(it.node.chain, 6, buildBranch(6, 2));
    expect((await it.run('two')).sealChain).toMatchObject({ seq: 2, records: 2, orphaned: 2, head: 11 });
    await expectSound(it);
    const { entries } = await readHistory(it.vault, CHAIN_NODE);
    expect(entries.map(({ canonical }) => canonical)).toEqual([true, false, false, true, true]);
  });

  test('if the chain reorganizes while its blocks are being exported, no block file is stored', async () => {
    const it = await createHistoryFixture(4);
    const other = await extendChain(it.node.chain, 2, buildBranch(2, 2));
    it.node.onBlock = (number) => {
      if (number === 2) it.node.chain = other;
    };
    await expect(it.run('one')).rejects.toMatchObject({ name: 'ChainBroken' });
    expect([...it.vault.objects.keys()].filter((key) => key.includes('.rlp'))).toEqual([]);
    expect(await it.records()).toEqual([]);
  });

  test('if the chain reorganizes just before the export of its blocks starts, no block file is stored', async () => {
    const it = await createHistoryFixture(4);
    await it.run('one');
    it.node.chain = await extendChain(it.node.chain, 4, buildBranch(4, 1));
    const other = await extendChain(it.node.chain, 2, buildBranch(6, 2));
    it.node.onHashes = () => {
      if (it.vault.objects.has(`chain/${CHAIN_NODE}/runs/two/1/agreement.json`)) it.node.chain = other;
    };
    await expect(it.run('two')).rejects.toMatchObject({ name: 'ReorganisedMeanwhile' });
    expect([...it.vault.objects.keys()].filter((key) => key.includes('two-block'))).toEqual([]);
  });

  test('if the chain reorganizes just after its blocks were exported, no backup is recorded', async () => {
    const it = await createHistoryFixture(10);
    const other = await extendChain(it.node.chain, 9, buildBranch(1, 2));
    it.node.onHashes = () => {
      if (it.vault.objects.has(`chain/${CHAIN_NODE}/records/one-block-8-9.rlp.json`)) it.node.chain = other;
    };
    await expect(it.run('one')).rejects.toMatchObject({ name: 'ReorganisedMeanwhile' });
    expect(await it.records()).toEqual([]);
  });

  test.each([
    ['a block file’s metadata', `records/one-block-4-7.rlp.json`, 'the records of this run lead to block 3'],
    ['a block file', 'one-block-4-7.rlp', 'one-block-4-7.rlp is missing'],
  ])('no backup is stored if %s is removed before the manifest is written', async (_, name, message) => {
    const it = await createHistoryFixture(10);
    it.node.onBlock = (number) => {
      if (number === 9) it.vault.objects.delete(`chain/${CHAIN_NODE}/${name}`);
    };
    const refused = { name: 'HistoryDamaged', message: expect.stringContaining(message) };
    await expect(it.run('one')).rejects.toMatchObject(refused);
    expect(await it.records()).toEqual([]);
  });

  test('a chain backup does not accept a reorg that one node reports but the validators do not confirm', async () => {
    const it = await createHistoryFixture(10);
    await it.run('one');
    it.node.chain = await extendChain(it.node.chain, 6, buildBranch(6, 2));
    it.doubt();
    await expect(it.run('two')).rejects.toMatchObject({ name: 'ConsensusStalled' });
    const { entries } = await readHistory(it.vault, CHAIN_NODE);
    expect(entries.map(({ canonical }) => canonical)).toEqual([true, true, true]);
  });

  test('after a chain reorganization, the backup records the new canonical block hashes', async () => {
    const it = await createHistoryFixture(10);
    await it.run('one');
    it.node.chain = await extendChain(it.node.chain, 6, buildBranch(6, 2));
    await it.run('two');
    const agreement = await readAgreement(it.vault, { node: CHAIN_NODE, slot: 'two', fence: 1 });
    const { hashes } = it.node.chain;
    expect(agreement?.value.orphaned.map(({ now }) => now)).toEqual([hashes[7], hashes[9]]);
  });

  test('backing up a chain from a node that has fewer blocks than the vault changes nothing', async () => {
    const it = await createHistoryFixture(10);
    await it.run('one');
    it.node.chain = { blocks: it.node.chain.blocks.slice(0, 7), hashes: it.node.chain.hashes.slice(0, 7) };
    await expect(it.run('two')).rejects.toMatchObject({ name: 'NodeBehind' });
    expect((await it.records()).at(-1)?.end.number).toBe(9);
  });

  test('a chain backup refuses a node of another chain, with a named error', async () => {
    const it = await createHistoryFixture(4);
    await it.run('one');
    it.node.chain = await buildToyChain(buildBranch(8, 3));
    await expect(it.run('two')).rejects.toMatchObject({ name: 'AnotherChain' });
  });

  test('a chain backup refuses a node of another, shorter chain even with the same genesis', async () => {
    const it = await createHistoryFixture(10);
    await it.run('one');
    const first = it.node.chain;
    it.node.chain = await extendChain(first, 1, buildBranch(6, 3));
    await expect(it.run('two')).rejects.toMatchObject({
      name: 'AnotherChain',
      message: expect.stringContaining(`in the history it is ${first.hashes[1]}`),
    });
    // Of one that has only left its newest blocks, and has fewer for now, nothing is said but that.
    it.node.chain = await extendChain(first, 5, buildBranch(2, 3));
    await expect(it.run('three')).rejects.toMatchObject({ name: 'NodeBehind' });
  });

  test.each(['gzip', 'zstd'] as const)(
    'a chain backup compresses its files with %s, and reuses them when it resumes after a crash',
    async (compression) => {
      const it = await createHistoryFixture(6, { compression });
      it.node.onBlock = (number) => {
        if (number === 5) throw new Error('killed');
      };
      await expect(it.run('one')).rejects.toThrow('killed');
      it.node.onBlock = (number) => {
        if (number < 4) throw new Error(`block ${number} was asked for again`);
      };
      expect((await it.run('one')).sealChain).toMatchObject({ records: 2 });
    },
  );
});

type Act = { readonly keep: number; readonly more: number; readonly dieAt: number | undefined; readonly slot: number };

const acts: fc.Arbitrary<Act[]> = fc.array(
  fc.record({
    // Of ten blocks, how many stay: less than ten is a reorganisation of those behind.
    keep: fc.integer({ min: 1, max: 12 }),
    more: fc.integer({ min: 0, max: 6 }),
    dieAt: fc.option(fc.integer({ min: 0, max: 30 }), { nil: undefined }),
    slot: fc.integer({ min: 1, max: 3 }),
  }),
  { minLength: 1, maxLength: 6 },
);

test('a chain’s history stays gapless and exact through any appends, reorganizations, crashes and restarts', async () => {
  await fc.assert(
    fc.property(acts, async (history) => {
      const it = await createHistoryFixture(5);
      let blocks = 0;
      for (const [n, { keep, more, dieAt, slot }] of history.entries()) {
        const length = it.node.chain.blocks.length;
        const stay = keep > 9 ? length : Math.max(1, Math.min(length, Math.floor((length * keep) / 10)));
        // Never shorter than before: a node that is behind is another test.
        it.node.chain = await extendChain(it.node.chain, stay, buildBranch(length - stay + more, n + 2));
        it.node.onBlock = () => {
          if (blocks++ === dieAt) throw new Error('killed');
        };
        blocks = 0;
        await it.run(`slot-${slot}-${Math.floor(n / 2)}`).catch((error: unknown) => {
          if (!(error instanceof Error && error.message.includes('killed'))) throw error;
        });
        it.node.onBlock = () => {};
      }
      await it.run('last');
      await expectSound(it);
      expect((await it.records()).at(-1)?.end.number).toBe(it.node.chain.blocks.length - 1);
    }),
    { numRuns: 25 },
  );
});
