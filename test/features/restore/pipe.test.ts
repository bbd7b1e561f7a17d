import { expect, test } from '@jest/globals';
import { writeToPipe } from '#features/restore/shared/pipe.ts';

const { signal } = new AbortController();

async function* streamChunks(failure?: Error): AsyncGenerator<Uint8Array> {
  for (const byte of [1, 2, 3]) yield Uint8Array.of(byte);
  if (failure !== undefined) throw failure;
}

/** A pipe that takes one chunk, and then fails with this code. */
function createPipe(code: string) {
  const offered: number[] = [];
  const write = async (bytes: Uint8Array) => {
    offered.push(...bytes);
    if (offered.length > 1) throw Object.assign(new Error(code), { code });
  };
  return { offered, write };
}

test('a reader may close the pipe early', async () => {
  const { offered, write } = createPipe('EPIPE');
  await writeToPipe(write, streamChunks(), signal);
  expect(offered).toEqual([1, 2]);
});

test('damage that shows after the reader has closed the pipe still fails', async () => {
  const damage = new Error('damaged');
  await expect(writeToPipe(createPipe('EPIPE').write, streamChunks(damage), signal)).rejects.toBe(damage);
});

test('any other failed write is an error', async () => {
  const writing = writeToPipe(createPipe('ENOSPC').write, streamChunks(), signal);
  await expect(writing).rejects.toMatchObject({ name: 'FileNotWritten' });
});
