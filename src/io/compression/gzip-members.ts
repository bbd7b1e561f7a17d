import { CompressionDamaged } from '../file-errors.ts';
import type { ByteReader } from './byte-reader.ts';

/**
 * Heads and ends of the members of a gzip file (RFC 1952). Node joins members without a word about empty ones, and
 * ignores what a head can carry besides the data.
 */
const HEAD_BYTES = 10;
const END_BYTES = 8;
/** Longest name that a file can have on common systems, and its final zero. */
const MOST_NAME_BYTES = 256;
const NAME = 0x08;

/** Reads the head of a member. */
export async function gzipHead(input: ByteReader): Promise<void> {
  const at = input.offset();
  const head = await input.look(HEAD_BYTES + MOST_NAME_BYTES);
  if (head.length < HEAD_BYTES) throw new CompressionDamaged(`byte ${at}: the gzip data ends inside a head`);
  if (head.readUIntBE(0, 3) !== 0x1f8b08) throw new CompressionDamaged(`byte ${at}: no gzip data starts here`);
  const flags = head.readUInt8(3);
  if ((flags & ~NAME) !== 0) {
    const remedy = 'if it is from bgzip, unpack it with `gzip -d` and give the result';
    throw new CompressionDamaged(`byte ${at}: the head of the gzip data has more than a name and a time; ${remedy}`);
  }
  const end = flags === 0 ? HEAD_BYTES : head.indexOf(0, HEAD_BYTES) + 1;
  if (end === 0) throw new CompressionDamaged(`byte ${at}: the name in the gzip data has no end`);
  await input.read(end, 'a head');
}

/** Compares the end of a member with its data. */
export async function gzipEnd(input: ByteReader, data: { crc: number; size: number }): Promise<void> {
  const at = input.offset();
  const end = await input.look(END_BYTES);
  if (end.length < END_BYTES) throw new CompressionDamaged(`byte ${at}: the gzip data ends before its checksum`);
  if (end.readUInt32LE(0) !== data.crc || end.readUInt32LE(4) !== data.size % 2 ** 32) {
    throw new CompressionDamaged(`byte ${at}: the gzip data does not match its checksum`);
  }
  await input.read(END_BYTES, 'a checksum');
}
