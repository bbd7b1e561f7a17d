import { createCipheriv, createDecipheriv } from 'node:crypto';
import { detachChunkBuffer, splitIntoFixedChunks } from '../streams/chunks.ts';

/** Plain bytes in each chunk of a sealed stream. Only the last may have fewer. */
export const CHUNK_BYTES = 65_536;
/** Each chunk is followed by its authentication tag. */
const TAG_BYTES = 16;

/** The first line of the format `spec/formats/kms-envelope-v1.md`. */
export const KMS_ENVELOPE_MAGIC = 'ledgerhold/kms-envelope/1\n';

export const isKmsEnvelope = (start: Uint8Array): boolean =>
  Buffer.from(start.subarray(0, KMS_ENVELOPE_MAGIC.length)).toString() === KMS_ENVELOPE_MAGIC;

/** Chunks to yield at once. More would take memory, and writers gather them into larger blocks anyway. */
const CHUNKS_PER_BATCH = 4;

/**
 * The key for one stream (32 bytes, never used for another), and additional data that every chunk is bound to. The
 * construction is STREAM (Hoang, Reyhanitabar, Rogaway, Vizár 2015) as in age: a chunk's nonce is its number, 11 bytes
 * big-endian from 0, and a byte that is 1 for the last chunk and else 0. So missing, repeated, reordered and cut chunks
 * are found.
 */
export interface StreamKey {
  readonly cipher: 'chacha20-poly1305' | 'aes-256-gcm';
  readonly key: Uint8Array;
  readonly aad?: Uint8Array;
}

/** Yielded buffers are never reused, so the reader may retain or free them. */
export async function* encryptStream(
  source: AsyncIterable<Uint8Array>,
  streamKey: StreamKey,
): AsyncIterable<Uint8Array> {
  const nonces = createNonceCounter();
  const allocateCiphertextBatchBuffer = () => Buffer.allocUnsafeSlow(CHUNKS_PER_BATCH * (CHUNK_BYTES + TAG_BYTES));
  let batch = allocateCiphertextBatchBuffer();
  let used = 0;
  for await (const { bytes, last } of splitIntoFixedChunks(source, CHUNK_BYTES)) {
    const cipher = createChunkCipher(streamKey, nonces(last));
    used += moveIntoBatch(batch, used, cipher.update(bytes));
    cipher.final();
    used += cipher.getAuthTag().copy(batch, used);
    if (last || used === batch.length) {
      yield batch.subarray(0, used);
      if (!last) batch = allocateCiphertextBatchBuffer();
      used = 0;
    }
  }
}

/**
 * Yields only authenticated bytes. A chunk is valid until the next one is requested. Throws the error that the last
 * argument creates at the first chunk that fails authentication.
 */
export async function* decryptStream(
  source: AsyncIterable<Uint8Array>,
  streamKey: StreamKey,
  createDamageError: (why: string) => Error,
): AsyncIterable<Uint8Array> {
  const nonces = createNonceCounter();
  let number = 0;
  for await (const { bytes, last } of splitIntoFixedChunks(source, CHUNK_BYTES + TAG_BYTES)) {
    const size = bytes.length - TAG_BYTES;
    if (size < 0 || (size === 0 && number > 0)) throw createDamageError('its encrypted content has a wrong length');
    const plain = decryptChunk(streamKey, nonces(last), bytes);
    if (plain === undefined)
      throw createDamageError(`its encrypted content has changed${last ? ', or its end is missing' : ''}`);
    if (size > 0) yield plain;
    detachChunkBuffer(plain);
    number += 1;
  }
}

function decryptChunk(streamKey: StreamKey, nonce: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
  const decipher = createChunkDecipher(streamKey, nonce);
  decipher.setAuthTag(sealed.subarray(sealed.length - TAG_BYTES));
  const plain = decipher.update(sealed.subarray(0, sealed.length - TAG_BYTES));
  try {
    decipher.final();
  } catch {
    // `final` throws only if the tag does not match.
    return undefined;
  }
  return plain;
}

/** Uses 48 of the 88 bits of the counter: enough for 18 exabytes. */
function createNonceCounter(): (last: boolean) => Uint8Array {
  let number = 0;
  return (last) => {
    const nonce = Buffer.alloc(12);
    nonce.writeUIntBE(number, 5, 6);
    nonce[11] = last ? 1 : 0;
    number += 1;
    return nonce;
  };
}

function moveIntoBatch(batch: Buffer, batchOffset: number, bytes: Buffer): number {
  const length = bytes.copy(batch, batchOffset);
  detachChunkBuffer(bytes);
  return length;
}

function createChunkCipher({ cipher, key, aad }: StreamKey, nonce: Uint8Array) {
  const options = { authTagLength: TAG_BYTES };
  const made =
    cipher === 'aes-256-gcm'
      ? createCipheriv(cipher, key, nonce, options)
      : createCipheriv(cipher, key, nonce, options);
  if (aad !== undefined) made.setAAD(aad, { plaintextLength: 0 });
  return made;
}

function createChunkDecipher({ cipher, key, aad }: StreamKey, nonce: Uint8Array) {
  const options = { authTagLength: TAG_BYTES };
  const made =
    cipher === 'aes-256-gcm'
      ? createDecipheriv(cipher, key, nonce, options)
      : createDecipheriv(cipher, key, nonce, options);
  if (aad !== undefined) made.setAAD(aad, { plaintextLength: 0 });
  return made;
}
