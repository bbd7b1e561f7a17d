import { pipeline, Readable, type Transform } from 'node:stream';
import { types } from 'node:util';
import { crc32, createInflateRaw, createZstdDecompress } from 'node:zlib';
import { CompressionDamaged } from '../file-errors.ts';
import { type ByteReader, byteReader } from './byte-reader.ts';
import { gzipEnd, gzipHead } from './gzip-members.ts';
import { zstdFrames } from './zstd-frames.ts';

export type Compression = 'none' | 'gzip' | 'zstd';

/** Small, because decompressors make a new buffer for each piece. */
const PIECE_BYTES = 256 * 1024;

/** How many first bytes `compressionOf` needs. */
export const MAGIC_BYTES = 4;

export function compressionOf(head: Buffer): Compression {
  if (head.length >= 2 && head.readUInt16BE() === 0x1f8b) return 'gzip';
  if (head.length < MAGIC_BYTES) return 'none';
  const magic = head.readUInt32LE();
  return magic === 0xfd2fb528 || magic >>> 4 === 0x184d2a5 ? 'zstd' : 'none';
}

/** Decompresses a stream. Fails with `CompressionDamaged` if anything in it is not data. */
export async function* decompressed(
  source: AsyncIterable<Uint8Array>,
  compression: Compression,
): AsyncGenerator<Uint8Array> {
  if (compression === 'none') return yield* source;
  const input = compressedReader(source, compression);
  try {
    yield* compression === 'gzip' ? gunzipped(input) : unzstd(input);
  } finally {
    await input.close();
  }
}

export const compressedReader = (source: AsyncIterable<Uint8Array>, compression: Compression): ByteReader =>
  byteReader(
    source,
    (offset, within) => new CompressionDamaged(`${compression}: the file ends after ${offset} bytes, inside ${within}`),
  );

/** Reads each member by itself, so that no member is empty and nothing hides between them. */
async function* gunzipped(input: ByteReader): AsyncGenerator<Uint8Array> {
  do {
    const at = input.offset();
    await gzipHead(input);
    const inflate = createInflateRaw({ chunkSize: PIECE_BYTES });
    const lent = input.lend(() => inflate.bytesWritten);
    const data = { crc: 0, size: 0 };
    for await (const piece of through(lent.bytes, inflate)) {
      data.crc = crc32(piece, data.crc);
      data.size += piece.length;
      yield piece;
    }
    await lent.giveBack();
    await gzipEnd(input, data);
    if (data.size === 0 && (at > 0 || (await input.any()))) {
      throw new CompressionDamaged(`byte ${at}: a part of the gzip data is empty`);
    }
  } while (await input.any());
}

async function* unzstd(input: ByteReader): AsyncGenerator<Uint8Array> {
  const frames = zstdFrames(input);
  while (await frames.next()) yield* through(frames.frame(), createZstdDecompress({ chunkSize: PIECE_BYTES }));
}

/** The output of a decompressor. Its errors mean that the file is damaged. Errors of the source stay as they are. */
async function* through(source: AsyncIterable<Uint8Array>, decompress: Transform): AsyncGenerator<Uint8Array> {
  pipeline(Readable.from(source, { objectMode: false }), decompress, () => {});
  try {
    for await (const piece of decompress) yield piece as Buffer;
  } catch (error) {
    throw isCodec(error)
      ? new CompressionDamaged(`it cannot be decompressed: ${error.message}`, { cause: error })
      : error;
  } finally {
    // The data may end before its source does.
    decompress.destroy();
  }
}

const isCodec = (error: unknown): error is Error =>
  types.isNativeError(error) && 'code' in error && /^(?:Z_|ZSTD_)/.test(String(error.code));
