import { markAsUntransferable } from 'node:worker_threads';
import { expect, test } from '@jest/globals';
import { freeChunksAfterUse } from '#io/streams/chunks.ts';

async function readAndFree(chunk: Uint8Array): Promise<void> {
  await Array.fromAsync(freeChunksAfterUse(ReadableStream.from([chunk])));
}

test.each([0, 50_000])('a stream frees its last buffer, also if %i bytes of it are unused', async (unused) => {
  const buffer = new ArrayBuffer(100_000);

  await readAndFree(new Uint8Array(buffer, 0, buffer.byteLength - unused));

  expect(buffer.detached).toBe(true);
});

test('a stream leaves Node’s pool of small buffers alone', async () => {
  // The real pool is from outside Jest's sandbox, where `instanceof` would skip it.
  const pool = new ArrayBuffer(Buffer.allocUnsafe(1).buffer.byteLength);
  markAsUntransferable(pool);

  await readAndFree(new Uint8Array(pool, pool.byteLength - 10));

  expect(pool.detached).toBe(false);
});
