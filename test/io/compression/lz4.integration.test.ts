import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { decompressLz4 } from '#io/compression/lz4.ts';

/** `abc`, a match of 9 bytes at a distance of 3, `!`; then a stored block. */
const FRAME = Buffer.from('04224d18604082' + '08000000' + '3561626303001021' + '02000080' + '7879' + '00000000', 'hex');

const withLz4 = spawnSync('lz4', ['--version']).status === 0 ? test : test.skip;

describe('an LZ4 frame', () => {
  test('LZ4 decompression handles plain bytes, repeated sequences and uncompressed blocks', () => {
    expect(decompressLz4(FRAME).toString()).toBe('abcabcabcabc!xy');
  });

  test('an LZ4 frame counts as damaged if it is truncated, or refers to bytes before its start', () => {
    const far = Buffer.from(FRAME).fill(9, 15, 16);
    for (const frame of [far, ...Array.from(FRAME, (_, length) => FRAME.subarray(0, length))]) {
      expect(() => decompressLz4(frame)).toThrow(expect.objectContaining({ name: 'CompressionDamaged' }));
    }
  });

  withLz4.each([['-B4'], ['-B4 -BD -BX'], ['-B7 -9']])('output of `lz4 %s` decompresses to its input', (options) => {
    const noise = createHash('shake128', { outputLength: 150_000 }).digest();
    const input = Buffer.concat([noise, Buffer.alloc(200_000), noise.subarray(0, 999), Buffer.alloc(99_999, 'ledger')]);
    expect(decompressLz4(spawnSync('lz4', ['-c', ...options.split(' ')], { input }).stdout).equals(input)).toBe(true);
  });
});
