import { describe, expect, test } from '@jest/globals';
import { getUploadPartSize, MAX_PART_BYTES, MAX_PARTS, splitIntoParts } from '#aws/s3/part-sizes.ts';
import { computeBufferLimit } from '#vault/transfer/memory.ts';

const GIB = 1024 ** 3;

describe('the parts of an upload', () => {
  const sizes = Array.from({ length: MAX_PARTS }, (_, index) => getUploadPartSize(index));
  const listSizesUpTo = (bytes: number): Set<number> => {
    let end = 0;
    return new Set(sizes.filter((size) => (end += size) - size < bytes));
  };

  test('10,000 parts hold 14 TB', () => {
    expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(14e12);
  });

  test('up to 1 TB, four parts go at once in less than 1 GiB, and three on a machine with 2 GiB', () => {
    for (const size of listSizesUpTo(1e12)) {
      expect(computeBufferLimit(size, 64 * GIB)).toBeLessThan(GIB);
      expect(computeBufferLimit(size, 64 * GIB)).toBeGreaterThanOrEqual(4 * size);
      expect(computeBufferLimit(size, 2 * GIB)).toBeGreaterThanOrEqual(3 * size);
    }
  });

  test('up to 2 TB, the buffers take at most half of a machine with 2 GiB', () => {
    for (const size of listSizesUpTo(2e12))
      expect(Math.max(size, computeBufferLimit(size, 2 * GIB))).toBeLessThanOrEqual(GIB);
  });
});

describe('the parts of a copy', () => {
  test.each([1, 512 * 1024 ** 2, 512 * 1024 ** 2 + 1, 5 * GIB, 5 * GIB + 1, 5e12, 50e12 - 1, 50e12, 10_000 * 5 * GIB])(
    'an S3 copy of %d bytes is split into at most 10,000 consecutive parts of at most 5 GiB',
    (size) => {
      const parts = splitIntoParts(size);
      expect(parts.length).toBeLessThanOrEqual(10_000);
      let next = 0;
      for (const [index, { number, start, end }] of parts.entries()) {
        if (number !== index + 1 || start !== next || end < start) throw new Error(`part ${number} is from ${start}`);
        if (end - start + 1 > MAX_PART_BYTES) throw new Error(`part ${number} is too large`);
        // S3 wants 5 MiB of all but the last.
        if (index < parts.length - 1 && end - start + 1 < 5 * 1024 ** 2) throw new Error(`part ${number} is too small`);
        next = end + 1;
      }
      expect(next).toBe(size);
    },
  );

  test('a multipart copy uses 512 MiB parts unless the object is too large for that', () => {
    expect(splitIntoParts(5 * GIB)).toHaveLength(10);
    expect(splitIntoParts(512 * 1024 ** 2)).toHaveLength(1);
    expect(splitIntoParts(512 * 1024 ** 2 + 1)).toHaveLength(2);
  });

  test.each([0, -1, Number.NaN, 10_000 * 5 * GIB + 1])(
    'a multipart copy rejects an object size of %d bytes',
    (size) => {
      expect(() => splitIntoParts(size)).toThrow(RangeError);
    },
  );
});
