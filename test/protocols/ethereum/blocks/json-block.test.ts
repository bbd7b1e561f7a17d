import { type Input, RLP } from '@ethereumjs/rlp';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { createJsonToRlpBlockRebuilder, type RebuildBlock } from '#protocols/ethereum/blocks/json-block.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { encodeRlp, type RlpItem } from '#protocols/ethereum/blocks/rlp-write.ts';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import { toBlockJson, toOmmerJson } from '#test/fakes/chain/block-json.ts';
import { indexBlocks } from '#test/fakes/chain/blocks.ts';
import { describeRecordedChains, readRecordedChain } from '#test/support/chain/recordings.ts';
import {
  buildIbft2Seal,
  buildIbftSeal,
  buildQbftSeal,
  buildToyChain,
  type ToyBlock,
} from '#test/support/chain/toy-chain.ts';

let rebuild: RebuildBlock;
beforeAll(async () => {
  rebuild = createJsonToRlpBlockRebuilder(await createKeccak256());
});

/** Each block, and what its node would show. */
async function shownOf(blocks: readonly Uint8Array[]) {
  return [...(await indexBlocks(blocks)).values()].map(({ bytes, hash }) => {
    const json: Record<string, unknown> = { ...toBlockJson(bytes, hash(), true) };
    return { bytes, json, ommers: (json['uncles'] as unknown[]).map((_, at) => toOmmerJson(bytes, at)) };
  });
}

async function oneOf(block: ToyBlock) {
  const [shown] = await shownOf((await buildToyChain([block])).blocks);
  if (shown === undefined) throw new Error('no block');
  return shown;
}

const zeros = (length: number, fill = 0) => new Uint8Array(length).fill(fill);
const typed = (type: number, fields: Input): Uint8Array => Buffer.concat([Uint8Array.of(type), RLP.encode(fields)]);
const CALL: Input[] = [21_000, zeros(20, 9), 5, zeros(40, 3)];
const ACCESS: Input = [[zeros(20, 4), [zeros(32, 5), zeros(32)]]];
const SIGNED: Input[] = [1, zeros(32, 6), zeros(31, 7)];
const FEES: Input[] = [1337, 0, 1, 2, ...CALL, ACCESS];
const legacy = (v: number, to: Uint8Array = zeros(20, 9)): Input => [7, 0, 21_000, to, 0, zeros(64, 1), v, 1, 200];

const EVERY_FORM: Input[] = [
  legacy(27),
  legacy(2710),
  legacy(28, zeros(0)),
  typed(1, [1337, 1, 2, ...CALL, ACCESS, ...SIGNED]),
  typed(2, [...FEES, ...SIGNED]),
  typed(3, [...FEES, 9, [zeros(32, 1)], ...SIGNED]),
  typed(4, [...FEES, [[1337, zeros(20, 8), 3, ...SIGNED]], ...SIGNED]),
];
const CANCUN: Input[] = [0, 131_072, zeros(32, 2)];

describe('a block rebuilt from its JSON', () => {
  test.each<[string, ToyBlock]>([
    ['without anything in it', {}],
    ['with a transaction of every type', { transactions: EVERY_FORM }],
    ['with private transactions of Quorum', { transactions: [legacy(37), legacy(38)] }],
    ['with withdrawals, and fields of Cancun', { withdrawals: [[1, 2, zeros(20, 3), 0]], fields: CANCUN }],
    ['with no withdrawals of Prague', { withdrawals: [], fields: [...CANCUN, zeros(32, 4)] }],
    ['of legacy IBFT', { seal: buildIbftSeal() }],
    ['of QBFT', { seal: buildQbftSeal() }],
    ['of IBFT 2', { seal: buildIbft2Seal() }],
  ])('an Ethereum block %s is rebuilt from JSON to its original bytes', async (_, block) => {
    // Not the first block of a chain: a genesis is hashed in a way of its own.
    const [, shown] = await shownOf((await buildToyChain([{}, block])).blocks);
    expect(rebuild(shown?.json, shown?.ommers ?? [])).toEqual(Uint8Array.from(shown?.bytes ?? []));
  });

  test('rebuilding an Ethereum block from JSON fails if one of its uncle headers is missing or altered', async () => {
    const [header] = RLP.decode((await buildToyChain([{}])).blocks[0] ?? zeros(0)) as Uint8Array[][];
    const { bytes, json, ommers } = await oneOf({ ommers: [header ?? [], header ?? []] });
    expect(rebuild(json, ommers)).toEqual(Uint8Array.from(bytes));
    expect(() => rebuild(json, ommers.slice(1))).toThrow('1 of its 2 ommers are known');
    expect(() => rebuild(json, [ommers[0], { ...ommers[1], timestamp: '0x5' }])).toThrow('its ommers hash is');
  });

  test('an Ethereum transaction is rebuilt from JSON even if its signature lacks the optional `yParity`', async () => {
    const { bytes, json } = await oneOf({ transactions: [typed(2, [...FEES, ...SIGNED])] });
    const [{ yParity: _, ...shown } = {}] = json['transactions'] as Record<string, unknown>[];
    expect(rebuild({ ...json, transactions: [shown] }, [])).toEqual(Uint8Array.from(bytes));
  });

  test('a block from JSON-RPC is refused if its `miner` field does not match the block hash', async () => {
    const { json } = await oneOf({});
    const miner = `0x${'ab'.repeat(20)}`;
    expect(() => rebuild({ ...json, miner }, [])).toThrow(/^a block cannot be rebuilt .* but the node says 0x/);
    const named = expect.objectContaining({ name: 'BlockNotRebuilt' });
    expect(() => rebuild({ ...json, miner }, [])).toThrow(named as unknown as Error);
  });

  test('a block from JSON-RPC is refused if its transactions or withdrawals do not match its header', async () => {
    const { json } = await oneOf({ transactions: [legacy(27), legacy(28)], withdrawals: [[1, 2, zeros(20), 4]] });
    const [first, second] = json['transactions'] as unknown[];
    for (const changed of [
      { transactions: [second, first] },
      { transactions: [first] },
      { withdrawals: [] },
      { withdrawals: null },
    ]) {
      expect(() => rebuild({ ...json, ...changed }, [])).toThrow(/its (transactions|withdrawals)/);
    }
  });

  test.each<[string, Record<string, unknown>]>([
    ['a field that is missing', { stateRoot: undefined }],
    ['a field that is not hexadecimal', { gasUsed: '0xzz' }],
    ['an odd number of hex digits', { extraData: '0x123' }],
    ['hashes in place of transactions', { transactions: [`0x${'0'.repeat(64)}`] }],
    ['no transactions', { transactions: undefined }],
    ['a type of transaction that is not known', { transactions: [{ type: '0x7e' }] }],
    ['a newer header field without the older ones', { blobGasUsed: '0x0' }],
    ['an invalid hash', { hash: '0x12' }],
  ])('a block from JSON-RPC is refused for %s', async (_, changed) => {
    const { json } = await oneOf({});
    const named = expect.objectContaining({ name: 'BlockNotRebuilt' });
    expect(() => rebuild({ ...json, ...changed }, [])).toThrow(named as unknown as Error);
  });

  test('rebuilding a block from JSON fails if there is no block at all', () => {
    const named = expect.objectContaining({ name: 'BlockNotRebuilt' });
    for (const nothing of [null, undefined, '0x', []])
      expect(() => rebuild(nothing, [])).toThrow(named as unknown as Error);
  });
});

describe('RLP encoding', () => {
  test('Ethereum’s binary encoding (RLP) matches the EthereumJS library at every length boundary', () => {
    for (const length of [0, 1, 2, 55, 56, 57, 255, 256, 65_535, 65_536]) {
      for (const fill of [0, 0x7f, 0x80]) {
        const item: RlpItem = [zeros(length, fill), [], [[zeros(1, fill)]]];
        expect(Buffer.from(encodeRlp(item)).equals(RLP.encode(item as Input))).toBe(true);
      }
    }
  });
});

describeRecordedChains((chains) => {
  test.each(chains)(
    'every block of $file is unchanged after conversion from binary to JSON and back',
    async ({ file, first, last }) => {
      const blocks: Uint8Array[] = [];
      const cutter = createBlockSplitter((bytes, at, end) => blocks.push(bytes.slice(at, end)));
      cutter.push(readRecordedChain(file));
      cutter.end();
      expect(blocks).toHaveLength(last - first + 1);
      for (const { bytes, json, ommers } of await shownOf(blocks)) {
        expect(Buffer.from(rebuild(json, ommers)).equals(bytes)).toBe(true);
      }
    },
  );
});

test('a header with Amsterdam’s access list hash and slot number is rebuilt', async () => {
  const [header, ...body] = RLP.decode((await oneOf({})).bytes) as Input[][];
  const bytes = RLP.encode([[...(header ?? []), 7], ...body]);
  const [london] = await shownOf([bytes]);
  const emptyRoot = String(london?.json['transactionsRoot']);
  const later = {
    withdrawalsRoot: emptyRoot,
    blobGasUsed: '0x1',
    excessBlobGas: '0x2',
    parentBeaconBlockRoot: `0x${'03'.repeat(32)}`,
    requestsHash: `0x${'04'.repeat(32)}`,
    blockAccessListHash: `0x${'00'.repeat(31)}05`,
    slotNumber: '0x106',
  };
  const amsterdam = RLP.encode([[...(header ?? []), 7, ...Object.values(later)], ...body, []]);
  const [indexed] = (await indexBlocks([amsterdam])).values();

  const rebuilt = rebuild({ ...london?.json, ...later, withdrawals: [], hash: indexed?.hash() }, []);
  expect(Buffer.from(rebuilt)).toEqual(Buffer.from(amsterdam));
});
