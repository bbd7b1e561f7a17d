import snappy from 'snappy';
import { MAX_ERA_RECORD_BYTES } from '#core/parsing/input-limits.ts';
import type { ByteReader } from '#io/compression/byte-reader.ts';
import { computeCrc32c } from '#io/crypto/crc32c.ts';
import { ChainFileDamaged } from '../errors.ts';

/**
 * The records of an e2store file (nimbus-eth2 `docs/e2store.md`): a type, a length and data. Most data of era archives
 * is in the framing format of snappy (google/snappy `framing_format.txt`).
 */
export interface StoreRecord extends RecordHead {
  readonly data: Buffer;
}

export interface RecordHead {
  readonly type: number;
  readonly length: number;
  /** Must be 0. */
  readonly reserved: number;
  /** Position of the record in the file. */
  readonly at: number;
}

const HEAD_BYTES = 8;

export async function readRecordHead(input: ByteReader): Promise<RecordHead> {
  const at = input.getOffset();
  const head = await input.read(HEAD_BYTES, 'a record');
  return { type: head.readUInt16LE(), length: head.readUInt32LE(2), reserved: head.readUInt16LE(6), at };
}

export async function readRecordData(input: ByteReader, head: RecordHead): Promise<StoreRecord> {
  if (head.length > MAX_ERA_RECORD_BYTES) {
    throw new ChainFileDamaged(`byte ${head.at}: a record claims to have ${head.length} bytes`);
  }
  return { ...head, data: await input.read(head.length, 'a record') };
}

const STREAM = Buffer.from('ff060000734e61507059', 'hex');
const COMPRESSED = 0;
const PLAIN = 1;
/** Snappy framing's limit on the uncompressed data of one chunk. */
const MAX_CHUNK_BYTES = 65_536;

/** Decompresses a snappy-framed record. Rejects chunks without data, which decoders would skip unchecked. */
export function decompressSnappyFramedRecord({ data, at }: StoreRecord): Buffer {
  const createDamageError = (what: string, options?: ErrorOptions) =>
    new ChainFileDamaged(`byte ${at}: the snappy data of a record ${what}`, options);
  if (!data.subarray(0, STREAM.length).equals(STREAM)) throw createDamageError('has another beginning');
  const parts: Buffer[] = [];
  let size = 0;
  for (let next = STREAM.length; next < data.length;) {
    if (next + 8 > data.length) throw createDamageError('ends inside a chunk');
    const type = data.readUInt8(next);
    const end = next + 4 + data.readUIntLE(next + 1, 3);
    if (type !== COMPRESSED && type !== PLAIN) throw createDamageError('has a chunk that programs skip');
    if (end > data.length || end < next + 8) throw createDamageError('ends inside a chunk');
    const part =
      type === PLAIN
        ? data.subarray(next + 8, end)
        : decompressSnappyChunk(data.subarray(next + 8, end), createDamageError);
    if (part.length === 0 || part.length > MAX_CHUNK_BYTES) throw createDamageError('has a chunk of a wrong size');
    if (maskCrc(computeCrc32c(part)) !== data.readUInt32LE(next + 4))
      throw createDamageError('does not match its checksum');
    size += part.length;
    if (size > MAX_ERA_RECORD_BYTES) throw createDamageError(`has more than ${MAX_ERA_RECORD_BYTES} bytes`);
    parts.push(part);
    next = end;
  }
  return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts);
}

function decompressSnappyChunk(
  chunk: Buffer,
  createDamageError: (what: string, options?: ErrorOptions) => Error,
): Buffer {
  // Check the declared length first, because the snappy library would allocate any size.
  if (readUncompressedLength(chunk) > MAX_CHUNK_BYTES) throw createDamageError('has a chunk of a wrong size');
  try {
    return snappy.uncompressSync(chunk, { asBuffer: true }) as Buffer;
  } catch (cause) {
    throw createDamageError('cannot be decompressed', { cause });
  }
}

/** A snappy chunk starts with its uncompressed length as a varint. */
function readUncompressedLength(chunk: Buffer): number {
  let length = 0;
  for (let at = 0; at < 3; at++) {
    const byte = chunk[at] ?? 0;
    length += (byte & 0x7f) * 128 ** at;
    if (byte < 0x80) return length;
  }
  return Infinity;
}

const maskCrc = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
