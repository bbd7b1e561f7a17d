import { hash } from 'node:crypto';

/**
 * A record: `LHwr`, SHA-256 of what follows (32 bytes), length of the payload (4), version (4), kind (1), payload: the
 * packed statements.
 */
export interface LogRecord {
  readonly kind: number;
  readonly version: number;
  readonly digest: string;
  /** The entire encoded record, including its header. */
  readonly bytes: Buffer;
}

export const RECORD = {
  /** A change that creates a new database version. If never committed, a later write of that version replaces it. */
  write: 1,
  /** PRAGMA statements, which do not produce a new version. */
  pragmas: 2,
} as const;

export const RECORD_MAGIC = Buffer.from('LHwr');
const DIGEST_END = RECORD_MAGIC.length + 32;
export const RECORD_HEADER_BYTES = DIGEST_END + 9;

export function encodeRecord(kind: number, version: number, packedStatements: Buffer): LogRecord {
  const bytes = Buffer.allocUnsafe(RECORD_HEADER_BYTES + packedStatements.length);
  RECORD_MAGIC.copy(bytes);
  bytes.writeUInt32BE(packedStatements.length, DIGEST_END);
  bytes.writeUInt32BE(version, DIGEST_END + 4);
  bytes[DIGEST_END + 8] = kind;
  packedStatements.copy(bytes, RECORD_HEADER_BYTES);
  const digest = hash('sha256', bytes.subarray(DIGEST_END), 'hex');
  bytes.write(digest, RECORD_MAGIC.length, 'hex');
  return { kind, version, digest, bytes };
}

/** Returns the total length of the record with this header, or undefined if the bytes are not a record header. */
export const readRecordLength = (header: Buffer): number | undefined =>
  header.length >= RECORD_HEADER_BYTES && header.subarray(0, RECORD_MAGIC.length).equals(RECORD_MAGIC)
    ? RECORD_HEADER_BYTES + header.readUInt32BE(DIGEST_END)
    : undefined;

/** Undefined if the bytes are not exactly one valid record. */
export function decodeRecord(bytes: Buffer): LogRecord | undefined {
  if (readRecordLength(bytes) !== bytes.length) return undefined;
  const digest = hash('sha256', bytes.subarray(DIGEST_END), 'hex');
  if (digest !== bytes.toString('hex', RECORD_MAGIC.length, DIGEST_END)) return undefined;
  return { kind: bytes[DIGEST_END + 8] ?? 0, version: bytes.readUInt32BE(DIGEST_END + 4), digest, bytes };
}

export const getPackedStatements = ({ bytes }: LogRecord): Buffer => bytes.subarray(RECORD_HEADER_BYTES);
