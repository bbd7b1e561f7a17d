import { createHash, randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { hashPart, hashStream, tapSha256 } from '#io/crypto/hash-stream.ts';
import { collect, splitIntoChunks } from '../../support/bytes.ts';

const MIB = 2 ** 20;
const LARGE = randomBytes(7 * MIB + 1);

async function expectDigestAndSameBytes(bytes: Buffer, chunkBytes = 700_001): Promise<void> {
  const hashed = hashStream(splitIntoChunks(bytes, chunkBytes));
  expect((await collect(hashed.bytes)).equals(bytes)).toBe(true);
  expect(hashed.getDigest()).toBe(createHash('sha256').update(bytes).digest('hex'));
}

describe('a hashed stream', () => {
  afterEach(() => void jest.restoreAllMocks());

  test.each([0, 1, 2 * MIB, 2 * MIB + 1, 4 * MIB, 7 * MIB])(
    'a stream of %i bytes gets the right SHA-256',
    async (size) => {
      const posted = jest.spyOn(Worker.prototype, 'postMessage');
      await expectDigestAndSameBytes(LARGE.subarray(0, size));
      await expectDigestAndSameBytes(LARGE.subarray(0, size), 5 * MIB);
      expect(posted.mock.calls.length > 0).toBe(size > 2 * MIB);
    },
  );

  test('five streams hashed at once on two threads each get the right hash and keep their bytes', async () => {
    const posted = jest.spyOn(Worker.prototype, 'postMessage');
    await Promise.all([0, 1, 2, 3, 4].map((start) => expectDigestAndSameBytes(LARGE.subarray(start))));
    expect(new Set(posted.mock.contexts).size).toBe(2);
  });

  test('hashing still gives correct results after an earlier stream was left half read', async () => {
    const hashed = hashStream(splitIntoChunks(LARGE, 3 * MIB));
    for await (const _ of hashed.bytes) break;
    expect(hashed.getDigest).toThrow('has not ended');
    await Promise.all([expectDigestAndSameBytes(LARGE), expectDigestAndSameBytes(LARGE)]);
  });

  test.each([5, 17 * MIB + 1])(
    'a download and a part of %i bytes use a thread only if they are large',
    async (size) => {
      const bytes = Buffer.alloc(size, LARGE);
      const sha256 = createHash('sha256').update(bytes).digest('hex');
      const usesThread = size > MIB && availableParallelism() > 1;
      const posted = jest.spyOn(Worker.prototype, 'postMessage');
      const atEnd = jest.fn();

      await collect(tapSha256(splitIntoChunks(bytes, MIB), atEnd, size));
      expect(atEnd.mock.calls).toEqual([[sha256, size]]);
      expect(posted.mock.calls.length > 0).toBe(usesThread);

      posted.mockClear();
      expect(await hashPart(bytes, 7)).toEqual({ sha256, crc32: crc32(bytes), totalCrc32: crc32(bytes, 7) });
      expect(posted.mock.calls.length > 0).toBe(usesThread);
    },
  );

  test('a crashed SHA-256 worker thread fails its stream, but not later ones', async () => {
    jest.spyOn(Worker.prototype, 'postMessage').mockImplementationOnce(function (this: Worker) {
      void this.terminate();
    });
    await expect(collect(hashStream(splitIntoChunks(LARGE, MIB)).bytes)).rejects.toThrow('SHA-256 has ended');
    await Promise.all([expectDigestAndSameBytes(LARGE), expectDigestAndSameBytes(LARGE)]);
  });
});
