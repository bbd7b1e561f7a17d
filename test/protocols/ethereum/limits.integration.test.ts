import { expect, test } from '@jest/globals';
import { MAX_BLOCK_LIST_ITEMS, MAX_BLOCK_SEALS } from '#core/parsing/input-limits.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { readItemOffsets } from '#protocols/ethereum/blocks/rlp.ts';
import { encodeRlp } from '#protocols/ethereum/blocks/rlp-write.ts';
import { readEraBlocks } from '#protocols/ethereum/files/era-blocks.ts';
import { wrapRlpList } from '#protocols/ethereum/files/receipts.ts';
import { verifySealedChain } from '../../support/chain/sealed-chain.ts';
import { buildQbftSeal, buildToyChain } from '../../support/chain/toy-chain.ts';

test('an Ethereum block is refused if one of its lists has too many items', () => {
  const countItems = (count: number) => {
    const list = wrapRlpList([Buffer.alloc(count, 0xc0)]);
    return readItemOffsets(list, 0, list.length, []);
  };
  expect(countItems(MAX_BLOCK_LIST_ITEMS)).toBe(MAX_BLOCK_LIST_ITEMS);
  expect(() => countItems(MAX_BLOCK_LIST_ITEMS + 1)).toThrow('more than 500000 items');
});

test('a block with too many validator signatures is refused', async () => {
  const seal = buildQbftSeal(undefined, Array(MAX_BLOCK_SEALS + 1).fill(Buffer.alloc(65, 1)));
  const { blocks } = await buildToyChain([{}, { seal }]);
  const { problems } = await verifySealedChain(Buffer.concat(blocks), { config: { qbft: {} } });
  expect(problems).toContainEqual(
    expect.objectContaining({ block: 1, text: expect.stringContaining('more than 1000 seals') }),
  );
});

/** The checksum of snappy's framing format. */
function computeMaskedCrc32c(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return (((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) >>> 0;
}

function encodeHeaderRecord(extraBytes: number): Buffer {
  const header = encodeRlp(
    [32, 32, 20, 32, 32, 32, 256, 0, 0, 0, 0, 0, extraBytes, 32, 8].map((size) => new Uint8Array(size)),
  );
  const chunk = Buffer.alloc(8, 1);
  chunk.writeUIntLE(header.length + 4, 1, 3);
  chunk.writeUInt32LE(computeMaskedCrc32c(header), 4);
  const record = Buffer.concat([Buffer.from('0300000000000000ff060000734e61507059', 'hex'), chunk, header]);
  record.writeUInt32LE(record.length - 8, 2);
  return record;
}

test('a Geth history archive is refused if too many of its block headers lack a block body', async () => {
  const record = encodeHeaderRecord(64_000);
  async function* read() {
    yield Buffer.from('6532000000000000', 'hex');
    for (let n = 0; n < 600; n += 1) yield record;
  }
  await expect(Array.fromAsync(readEraBlocks(read(), await createKeccak256(), 'a.ere'))).rejects.toThrow(
    'headers without a body',
  );
});
