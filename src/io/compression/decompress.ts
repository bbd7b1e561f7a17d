import { pipeline, Readable, type Transform } from 'node:stream';
import { types } from 'node:util';
import { crc32, createInflateRaw, createZstdDecompress } from 'node:zlib';
import { getErrorCode } from '#core/errors.ts';
import { CompressionDamaged } from '../system/file-errors.ts';
import { type ByteReader, createByteReader } from './byte-reader.ts';
import { consumeGzipHeader, verifyGzipTrailer } from './gzip-members.ts';
import { createZstdFrameReader } from './zstd-frames.ts';

export type Compression = 'none' | 'gzip' | 'zstd';

/** Small, because decompressors allocate a new buffer for each chunk. */
const CHUNK_BYTES = 256 * 1024;

/** Number of leading bytes that `detectCompression` needs. */
export const MAGIC_BYTES = 4;

export function detectCompression(head: Buffer): Compression {
  if (head.length >= 2 && head.readUInt16BE() === 0x1f8b) return 'gzip';
  if (head.length < MAGIC_BYTES) return 'none';
  const magic = head.readUInt32LE();
  return magic === 0xfd2fb528 || magic >>> 4 === 0x184d2a5 ? 'zstd' : 'none';
}

/** Decompresses a stream. Throws `CompressionDamaged` if it is corrupt or holds anything but compressed data. */
export async function* decompressStream(
  source: AsyncIterable<Uint8Array>,
  compression: Compression,
): AsyncGenerator<Uint8Array> {
  if (compression === 'none') return yield* source;
  const input = createByteReaderForCompressedData(source, compression);
  try {
    yield* compression === 'gzip' ? decompressGzip(input) : decompressZstd(input);
  } finally {
    await input.close();
  }
}

export const createByteReaderForCompressedData = (
  source: AsyncIterable<Uint8Array>,
  compression: Compression,
): ByteReader =>
  createByteReader(
    source,
    (offset, within) => new CompressionDamaged(`${compression}: the file ends after ${offset} bytes, inside ${within}`),
  );

/** Reads the gzip members one by one, to reject empty members and bytes hidden between members. */
async function* decompressGzip(input: ByteReader): AsyncGenerator<Uint8Array> {
  do {
    const at = input.getOffset();
    await consumeGzipHeader(input);
    const inflate = createInflateRaw({ chunkSize: CHUNK_BYTES });
    const lent = input.lend(() => inflate.bytesWritten);
    const data = { crc: 0, size: 0 };
    for await (const chunk of runDecompressor(lent.bytes, inflate)) {
      data.crc = crc32(chunk, data.crc);
      data.size += chunk.length;
      yield chunk;
    }
    await lent.giveBack();
    await verifyGzipTrailer(input, data);
    if (data.size === 0 && (at > 0 || (await input.hasMore()))) {
      throw new CompressionDamaged(`byte ${at}: a part of the gzip data is empty`);
    }
  } while (await input.hasMore());
}

async function* decompressZstd(input: ByteReader): AsyncGenerator<Uint8Array> {
  const frames = createZstdFrameReader(input);
  while (await frames.seekNextFrame())
    yield* runDecompressor(frames.readFrame(), createZstdDecompress({ chunkSize: CHUNK_BYTES }));
}

/** Pipes `source` through a decompressor. Codec errors become `CompressionDamaged`; source errors pass unchanged. */
async function* runDecompressor(source: AsyncIterable<Uint8Array>, decompress: Transform): AsyncGenerator<Uint8Array> {
  pipeline(Readable.from(source, { objectMode: false }), decompress, () => {});
  try {
    for await (const chunk of decompress) yield chunk as Buffer;
  } catch (error) {
    throw isCodecError(error)
      ? new CompressionDamaged(`it cannot be decompressed: ${error.message}`, { cause: error })
      : error;
  } finally {
    // Release the decompressor explicitly: the compressed data may end before the source stream does.
    decompress.destroy();
  }
}

const isCodecError = (error: unknown): error is Error =>
  types.isNativeError(error) && /^(?:Z_|ZSTD_)/.test(getErrorCode(error) ?? '');
