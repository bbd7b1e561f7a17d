import { type Input, RLP } from '@ethereumjs/rlp';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import {
  findItemEnd,
  getPayloadStart,
  readItemLength,
  readItemOffsets,
  readRlpInteger,
  writeRlpPrefix,
} from '#protocols/ethereum/blocks/rlp.ts';
import { RlpInvalid } from '#protocols/ethereum/errors.ts';

const bytes = (hex: string): Uint8Array => Buffer.from(hex, 'hex');
const { item } = fc.letrec<{ item: Input }>((tie) => ({
  item: fc.oneof({ maxDepth: 3 }, fc.uint8Array({ maxLength: 300 }), fc.array(tie('item'), { maxLength: 5 })),
}));

describe('an item of RLP', () => {
  test('the length of any item in Ethereum’s binary encoding (RLP) is read correctly', async () => {
    await fc.assert(
      fc.property(item, fc.uint8Array({ maxLength: 3 }), (value, after) => {
        const encoded = RLP.encode(value);
        const within = Buffer.concat([encoded, after]);
        expect(findItemEnd(within, 0, within.length)).toBe(encoded.length);
        expect(readItemLength(within, 0, within.length)).toBe(encoded.length);
        if (value instanceof Uint8Array) expect(encoded.subarray(getPayloadStart(encoded, 0))).toEqual(value);
      }),
    );
  });

  test('truncated data in Ethereum’s binary encoding (RLP) is refused, and never yields a wrong length', async () => {
    await fc.assert(
      fc.property(item, fc.nat(), (value, at) => {
        const encoded = RLP.encode(value);
        const cut = at % encoded.length;
        expect(() => findItemEnd(encoded, 0, cut)).toThrow(RlpInvalid);
        expect([undefined, encoded.length]).toContain(readItemLength(encoded, 0, cut));
      }),
    );
  });

  test.each([
    ['a small byte written as two', '8105'],
    ['a long form for 55 bytes', `b837${'00'.repeat(55)}`],
    ['a length with a leading zero', `b90038${'00'.repeat(56)}`],
    ['a short list in the long form', `f803${'010203'}`],
    ['a length of eight bytes', `bf${'ff'.repeat(8)}00`],
    ['nothing', ''],
  ])('an item in Ethereum’s binary encoding (RLP) is refused if it is %s', (_what, hex) => {
    expect(() => findItemEnd(bytes(hex), 0, hex.length / 2)).toThrow(RlpInvalid);
  });
});

describe('an RLP list', () => {
  test('parsing a list in Ethereum’s binary encoding (RLP) gives the byte offset of each item', () => {
    const into: number[] = [];
    const list = RLP.encode([Uint8Array.of(1), new Uint8Array(60), [Uint8Array.of(2)]]);
    expect(readItemOffsets(list, 0, list.length, into)).toBe(3);
    expect(into.slice(0, 4)).toEqual([2, 3, 65, 67]);
  });

  test.each([
    ['a string', '83010203'],
    ['a list whose last item is longer than itself', 'c28301'],
  ])('%s is rejected as a list in Ethereum’s binary encoding (RLP)', (_what, hex) => {
    expect(() => readItemOffsets(bytes(hex), 0, hex.length / 2, [])).toThrow(RlpInvalid);
  });

  // What recurses would end in a stack overflow.
  test('parsing Ethereum’s binary encoding (RLP) copes with lists nested a million levels deep', () => {
    let depth = 0;
    let length = 0;
    const deep = Buffer.alloc(5_000_000, 0xc0);
    let at = deep.length;
    for (; depth < 1_000_000; depth++) {
      const head = new Uint8Array(5);
      const size = writeRlpPrefix(head, 0, 0xc0, length);
      at -= size;
      deep.set(head.subarray(0, size), at);
      length += size;
    }
    expect(findItemEnd(deep, at, deep.length)).toBe(at + length);
  });
});

describe('an RLP number', () => {
  test.each([
    ['00', undefined],
    ['820001', undefined],
    ['c101', undefined],
    ['8720000000000000', undefined],
    ['881000000000000000', undefined],
    ['80', 0],
    ['7f', 127],
    ['820400', 1024],
    ['871fffffffffffff', Number.MAX_SAFE_INTEGER],
  ])('the bytes %s in Ethereum’s binary encoding (RLP) decode to the number %s', (hex, value) => {
    const read = () => readRlpInteger(bytes(hex), 0, hex.length / 2);
    if (value === undefined) expect(read).toThrow(RlpInvalid);
    else expect(read()).toBe(value);
  });
});
