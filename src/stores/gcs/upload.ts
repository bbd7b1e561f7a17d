import { randomBytes } from 'node:crypto';
import type * as Sdk from '@google-cloud/storage';
import { uploadParts } from '#vault/transfer/upload-parts.ts';
import type { Upload } from '../object-store.ts';

/** A chunk stays in memory, to be sent again after a fault. It must be a multiple of 256 KiB. */
const CHUNK_BYTES = 16 * 1024 * 1024;

const RESUME_INCOMPLETE = 308;

/** Whoever has the id of a session can write to it. */
function hideSession(error: Error): never {
  throw Object.assign(error, { message: error.message.replaceAll(/upload_id=[^\s&]+/g, 'upload_id=…') });
}

/**
 * Sends a body to the session of a resumable upload. The SDK's own stream gives up at its second fault in a row, and
 * retries nothing after its first ten minutes. A chunk is safe to repeat: Google ignores bytes that it has stored.
 */
export async function uploadChunks(
  storage: Sdk.Storage,
  url: string,
  body: AsyncIterable<Uint8Array>,
  { send, signal }: Upload,
): Promise<void> {
  const checksum = storage.crc32cGenerator();
  let stored = 0;
  const put = (data: Buffer, isLast: boolean) => {
    const end = stored + data.length;
    const headers = {
      'Content-Range': `bytes ${data.length === 0 ? '*' : `${stored}-${end - 1}`}/${isLast ? end : '*'}`,
      'Content-Type': 'application/octet-stream',
      ...(isLast && { 'X-Goog-Hash': `crc32c=${checksum.toString()}` }),
    };
    const validateStatus = (status: number) => status === RESUME_INCOMPLETE || (isLast && status < 300);
    const request = { url, method: 'PUT', headers, body: data as Buffer<ArrayBuffer>, validateStatus } as const;
    return send((attempt) =>
      storage.storageTransport.authClient.request({ ...request, signal: attempt }).catch(hideSession),
    );
  };
  /** The server may keep only the start of a chunk. */
  const putWhole = async (chunk: Buffer, isLast: boolean): Promise<void> => {
    const { status, headers } = await put(chunk, isLast);
    if (status !== RESUME_INCOMPLETE) return;
    const taken = Number(headers.get('range')?.split('-')[1]) + 1 - stored;
    if (!(taken > 0 && taken <= chunk.length)) throw new Error(`the upload does not go on after ${stored} bytes`);
    stored += taken;
    if (isLast || taken < chunk.length) await putWhole(chunk.subarray(taken), isLast);
  };

  // A session takes its chunks in order, so the next one is only filled meanwhile. Google's parallel uploads would need
  // temporary objects or further permissions.
  let previous: Promise<void> = Promise.resolve();
  let last: Buffer = Buffer.alloc(0);
  const sendPart = (chunk: Buffer): Promise<void> => {
    checksum.update(chunk);
    if (chunk.length < CHUNK_BYTES) last = chunk;
    else previous = previous.then(() => putWhole(chunk, false));
    return previous;
  };

  await uploadParts(body, { partSize: () => CHUNK_BYTES, sendPart, signal, partsAtOnce: 2 });
  await putWhole(last, true);
}

/** Sends one full chunk to the session of a resumable upload, and cancels the session. Resolves to the chunk's size. */
export async function testChunkUpload(storage: Sdk.Storage, url: string, { send }: Upload): Promise<number> {
  const { authClient } = storage.storageTransport;
  const headers = { 'Content-Range': `bytes 0-${CHUNK_BYTES - 1}/*`, 'Content-Type': 'application/octet-stream' };
  const validateStatus = (status: number): boolean => status === RESUME_INCOMPLETE;
  const request = { url, method: 'PUT', headers, body: randomBytes(CHUNK_BYTES), validateStatus } as const;

  try {
    await send((signal) => authClient.request({ ...request, signal }).catch(hideSession));
    return CHUNK_BYTES;
  } finally {
    // Google confirms the cancellation with the status 499.
    await send((signal) => authClient.request({ url, method: 'DELETE', signal })).catch(() => {});
  }
}
