import { createCipheriv } from 'node:crypto';

/** Streams `bytes` in chunks of `size` bytes. */
export async function* splitIntoChunks(bytes: Uint8Array, size: number): AsyncIterable<Uint8Array> {
  for (let from = 0; from < bytes.length; from += size) yield bytes.subarray(from, from + size);
}

export async function collect(source: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  // Copied, because the source may reuse its buffer for the next chunk.
  for await (const bytes of source) all.push(new Uint8Array(bytes));
  return Buffer.concat(all);
}

/** Bytes whose every 64 KiB differ, so that swapped chunks would show. */
export function createSampleBytes(size: number): Buffer {
  const bytes = Buffer.alloc(size);
  for (let at = 0; at < size; at += 1) bytes[at] = (at * 31 + (at >> 13)) & 0xff;
  return bytes;
}

/** Deterministic bytes in which no two blocks are equal. */
export const generateNoise = (size: number): Buffer =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(size));
