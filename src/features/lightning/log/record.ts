import { hash } from 'node:crypto';
import { unpackStatements } from '../statements.ts';

/**
 * A record: `LHwr`, SHA-256 of what follows (32 bytes), length of the payload (4), version (4), kind (1), payload: the
 * packed statements.
 */
export interface LogRecord {
  readonly kind: number;
  readonly version: number;
  readonly digest: string;
  /** Everything from the first byte to the last. */
  readonly bytes: Buffer;
}

export const RECORD = {
  /** Leads to its version. A later one of the same version replaces it: the node has never committed the earlier one. */
  write: 1,
  /** PRAGMAs, which lead to no version. */
  beside: 2,
} as const;

export const MARK = Buffer.from('LHwr');
const DIGESTED = MARK.length + 32;
export const HEADER = DIGESTED + 9;

export function encodeRecord(kind: number, version: number, packed: Buffer): LogRecord {
  const bytes = Buffer.allocUnsafe(HEADER + packed.length);
  MARK.copy(bytes);
  bytes.writeUInt32BE(packed.length, DIGESTED);
  bytes.writeUInt32BE(version, DIGESTED + 4);
  bytes[DIGESTED + 8] = kind;
  packed.copy(bytes, HEADER);
  const digest = hash('sha256', bytes.subarray(DIGESTED), 'hex');
  bytes.write(digest, MARK.length, 'hex');
  return { kind, version, digest, bytes };
}

/** How many bytes the record has that begins with this header. Undefined if none begins here. */
export const lengthOfRecord = (header: Buffer): number | undefined =>
  header.length >= HEADER && header.subarray(0, MARK.length).equals(MARK)
    ? HEADER + header.readUInt32BE(DIGESTED)
    : undefined;

/** Undefined if the bytes are not exactly one whole record. */
export function decodeRecord(bytes: Buffer): LogRecord | undefined {
  if (lengthOfRecord(bytes) !== bytes.length) return undefined;
  const digest = hash('sha256', bytes.subarray(DIGESTED), 'hex');
  if (digest !== bytes.toString('hex', MARK.length, DIGESTED)) return undefined;
  return { kind: bytes[DIGESTED + 8] ?? 0, version: bytes.readUInt32BE(DIGESTED + 4), digest, bytes };
}

export const statementsOf = ({ bytes }: LogRecord): string[] => unpackStatements(bytes.subarray(HEADER));
