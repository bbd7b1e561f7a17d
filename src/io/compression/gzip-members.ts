import { CompressionDamaged } from '../system/file-errors.ts';
import type { ByteReader } from './byte-reader.ts';

/**
 * Headers and trailers of gzip members (RFC 1952). They are parsed here because Node silently skips empty members
 * and ignores the extra fields of a header.
 */
const HEADER_BYTES = 10;
const TRAILER_BYTES = 8;
/** Longest name that a file can have on common systems, and its final zero. */
const MAX_NAME_BYTES = 256;
const FLAG_NAME = 0x08;

/** Consumes a member's header. Rejects any optional field but the file name. */
export async function consumeGzipHeader(input: ByteReader): Promise<void> {
  const at = input.getOffset();
  const head = await input.peekAtMost(HEADER_BYTES + MAX_NAME_BYTES);
  if (head.length < HEADER_BYTES) throw new CompressionDamaged(`byte ${at}: the gzip data ends inside a header`);
  if (head.readUIntBE(0, 3) !== 0x1f8b08) throw new CompressionDamaged(`byte ${at}: no gzip data starts here`);
  const flags = head.readUInt8(3);
  if ((flags & ~FLAG_NAME) !== 0) {
    const remedy = 'if it is from bgzip, unpack it with `gzip -d` and give the result';
    throw new CompressionDamaged(`byte ${at}: the gzip header has more than a name and a time; ${remedy}`);
  }
  const end = flags === 0 ? HEADER_BYTES : head.indexOf(0, HEADER_BYTES) + 1;
  if (end === 0) throw new CompressionDamaged(`byte ${at}: the name in the gzip data has no end`);
  await input.read(end, 'a header');
}

/** Consumes a member's trailer, and compares its CRC and size with those of the decompressed data. */
export async function verifyGzipTrailer(input: ByteReader, decompressed: { crc: number; size: number }): Promise<void> {
  const at = input.getOffset();
  const end = await input.peekAtMost(TRAILER_BYTES);
  if (end.length < TRAILER_BYTES) throw new CompressionDamaged(`byte ${at}: the gzip data ends before its checksum`);
  if (end.readUInt32LE(0) !== decompressed.crc || end.readUInt32LE(4) !== decompressed.size % 2 ** 32) {
    throw new CompressionDamaged(`byte ${at}: the gzip data does not match its checksum`);
  }
  await input.read(TRAILER_BYTES, 'a checksum');
}
