import { deflateSync, zstdCompressSync } from 'node:zlib';

/** A table-of-contents entry. It gets a data block if it has `rows` or `blobs`. */
export interface WrittenEntry {
  readonly kind: string;
  readonly schema?: string;
  readonly tag: string;
  readonly sql?: string;
  readonly copy?: string;
  /** Each string becomes a chunk. */
  readonly rows?: readonly string[];
  /** Large objects by number. */
  readonly blobs?: Readonly<Record<number, readonly string[]>>;
}

export interface WrittenArchive {
  /** Archive version 1.`minor`. */
  readonly minor: number;
  readonly compression: 'none' | 'gzip' | 'lz4' | 'zstd';
  readonly entries: readonly WrittenEntry[];
}

const encodeInt = (value: number): Buffer => {
  const bytes = Buffer.alloc(5);
  bytes[0] = value < 0 ? 1 : 0;
  bytes.writeUInt32LE(Math.abs(value), 1);
  return bytes;
};

const encodeString = (value: string | null): Buffer =>
  value === null ? encodeInt(-1) : Buffer.concat([encodeInt(Buffer.byteLength(value)), Buffer.from(value)]);

/** An independent writer of `pg_dump`'s custom format, for archive versions that no installed `pg_dump` writes. */
export function writeArchive({ minor, compression, entries }: WrittenArchive): Buffer {
  const head = Buffer.concat([
    Buffer.from('PGDMP'),
    Buffer.from([1, minor, 0, 4, 8, 1]),
    encodeCompression(minor, compression),
  ]);
  // 2026-11-21 07:25:50, a Saturday, no summer time.
  const time = [50, 25, 7, 21, 10, 126, 0].map(encodeInt);
  const names = ['shop', '15.18', '17.2'].map(encodeString);
  const toc = entries.map((entry, index) => encodeTocEntry(entry, index + 1, minor));
  const blocks = entries.map((entry, index) => encodeDataBlock(entry, index + 1, compression));
  return Buffer.concat([head, ...time, ...names, encodeInt(entries.length), ...toc, ...blocks]);
}

function encodeCompression(minor: number, compression: WrittenArchive['compression']): Buffer {
  if (minor < 15) return encodeInt(compression === 'none' ? 0 : -1);
  return Buffer.from([['none', 'gzip', 'lz4', 'zstd'].indexOf(compression)]);
}

function encodeTocEntry(entry: WrittenEntry, id: number, minor: number): Buffer {
  const hasData = entry.rows !== undefined || entry.blobs !== undefined;
  return Buffer.concat([
    ...[id, hasData ? 1 : 0].map(encodeInt),
    ...['1259', String(16_000 + id), entry.tag, entry.kind].map(encodeString),
    encodeInt(2),
    ...[entry.sql ?? '', '', entry.copy ?? null, entry.schema ?? null, ''].map(encodeString),
    ...(minor >= 14 ? [encodeString('heap')] : []),
    ...(minor >= 16 ? [encodeInt(114)] : []),
    ...['owner', 'false', '7', '8', null].map(encodeString),
    Buffer.from([hasData ? 1 : 3, 0, 0, 0, 0, 0, 0, 0, 0]),
  ]);
}

function encodeDataBlock(
  { rows, blobs }: WrittenEntry,
  id: number,
  compression: WrittenArchive['compression'],
): Buffer {
  if (rows !== undefined) return Buffer.concat([Buffer.from([1]), encodeInt(id), encodeChunks(rows, compression)]);
  if (blobs === undefined) return Buffer.alloc(0);
  const objects = Object.entries(blobs).flatMap(([oid, pieces]) => [
    encodeInt(Number(oid)),
    encodeChunks(pieces, compression),
  ]);
  return Buffer.concat([Buffer.from([3]), encodeInt(id), ...objects, encodeInt(0)]);
}

function encodeChunks(pieces: readonly string[], compression: WrittenArchive['compression']): Buffer {
  const whole = Buffer.from(pieces.join(''));
  const encode = { gzip: deflateSync, zstd: zstdCompressSync, lz4: (bytes: Buffer) => bytes };
  const bodies =
    compression === 'none' ? pieces.map((piece) => Buffer.from(piece)) : splitBytes(encode[compression](whole));
  return Buffer.concat([...bodies.flatMap((body) => [encodeInt(body.length), body]), encodeInt(0)]);
}

const splitBytes = (bytes: Buffer): Buffer[] =>
  [bytes.subarray(0, 7), bytes.subarray(7)].filter(({ length }) => length > 0);
