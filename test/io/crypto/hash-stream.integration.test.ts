import { createHash, randomBytes } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { hashStream } from '../../../src/io/crypto/hash-stream.ts';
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

  test('a crashed SHA-256 worker thread fails its stream, but not later ones', async () => {
    jest.spyOn(Worker.prototype, 'postMessage').mockImplementationOnce(function (this: Worker) {
      void this.terminate();
    });
    await expect(collect(hashStream(splitIntoChunks(LARGE, MIB)).bytes)).rejects.toThrow('SHA-256 has ended');
    await Promise.all([expectDigestAndSameBytes(LARGE), expectDigestAndSameBytes(LARGE)]);
  });
});
