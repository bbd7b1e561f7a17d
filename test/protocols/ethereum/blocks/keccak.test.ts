import { beforeAll, describe, expect, test } from '@jest/globals';
import { createKeccak256, type Keccak, toHex } from '#protocols/ethereum/blocks/keccak.ts';

let keccak: Keccak;
beforeAll(async () => {
  keccak = await createKeccak256();
});

describe('Keccak-256', () => {
  test.each([
    ['', '0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470'],
    ['abc', '0x4e03657aea45a94fc7d47ba826c8d667c0d1e6e33a64a036ec44f58fa12d6c45'],
  ])('the Keccak-256 hash of "%s" matches the published value', (text, digest) => {
    expect(toHex(keccak(Buffer.from(text)))).toBe(digest);
  });

  test('two arguments are hashed as their concatenation', () => {
    expect(keccak(Buffer.from('a'), Buffer.from('bc'))).toEqual(keccak(Buffer.from('abc')));
  });

  test('a returned Keccak hash is not overwritten by later calls', () => {
    const first = keccak(Uint8Array.of(1));
    const copy = Uint8Array.from(first);
    keccak(Uint8Array.of(2));
    expect(first).toEqual(copy);
  });
});
