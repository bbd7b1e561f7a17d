import { createHash, hash } from 'node:crypto';
import { sumLengths } from './write-all.ts';

/** Bytes to write at a position in a log file. */
export interface JournalEntry {
  /** The path of the log file to write to, relative to the journal's folder. */
  readonly file: string;
  readonly position: number;
  readonly bytes: Buffer;
}

/** Entries that were synced together. Either the batch is complete, or none of its entries was acknowledged. */
export interface Batch {
  /** Increases each time the journal switches files. */
  readonly epoch: number;
  /** Counts the batches of an epoch, from 0. */
  readonly number: number;
  readonly entries: readonly JournalEntry[];
}

/** Batches start at page boundaries, so a torn write cannot damage the previous batch. */
const PAGE_BYTES = 4096;
const EMPTY_PAGE = Buffer.alloc(PAGE_BYTES);

/** Starts a batch. Next: SHA-256 of the rest (32 bytes); epoch, number, entries' length (4 bytes each); entries. */
const MAGIC = Buffer.from('LHjn');
const DIGEST_END = MAGIC.length + 32;
const HEADER_BYTES = DIGEST_END + 12;
/** Entry header: length of the file name (2 bytes), position (6), length (4). The name and the bytes follow. */
const ENTRY_HEADER_BYTES = 12;

/** Returns the batch in parts, among them the entries' own bytes, which can be too large to copy. */
export function encodeBatch({ epoch, number, entries }: Batch): Buffer[] {
  const parts = entries.flatMap(({ file, position, bytes }) => {
    const head = Buffer.allocUnsafe(ENTRY_HEADER_BYTES + Buffer.byteLength(file));
    head.writeUInt16BE(head.write(file, ENTRY_HEADER_BYTES));
    head.writeUIntBE(position, 2, 6);
    head.writeUInt32BE(bytes.length, 8);
    return [head, bytes];
  });
  const length = sumLengths(parts);
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  MAGIC.copy(header);
  header.writeUInt32BE(epoch, DIGEST_END);
  header.writeUInt32BE(number, DIGEST_END + 4);
  header.writeUInt32BE(length, DIGEST_END + 8);
  const digest = createHash('sha256').update(header.subarray(DIGEST_END));
  for (const part of parts) digest.update(part);
  header.write(digest.digest('hex'), MAGIC.length, 'hex');
  return [header, ...parts, EMPTY_PAGE.subarray((HEADER_BYTES + length) % PAGE_BYTES || PAGE_BYTES)];
}

export interface BatchesOfFile {
  /** The consecutive batches of one epoch, starting at number 0. */
  readonly batches: readonly Batch[];
  /** The epoch of a valid batch found after a gap, which means that the batch in the gap is damaged. */
  readonly beyond: number | undefined;
}

export function decodeConsecutiveBatches(journalBytes: Buffer): BatchesOfFile {
  const batches: Batch[] = [];
  let at = 0;
  for (let next = decodeBatch(journalBytes, 0); next !== undefined; next = decodeBatch(journalBytes, at)) {
    const { epoch, number } = next.batch;
    if (number !== batches.length || epoch !== (batches[0]?.epoch ?? epoch)) break;
    batches.push(next.batch);
    at += next.size;
  }
  for (let later = at + PAGE_BYTES; later < journalBytes.length; later += PAGE_BYTES) {
    const batch = decodeBatch(journalBytes, later)?.batch;
    if (batch !== undefined && batch.epoch === (batches[0]?.epoch ?? batch.epoch) && batch.number > batches.length)
      return { batches, beyond: batch.epoch };
  }
  return { batches, beyond: undefined };
}

function decodeBatch(
  journalBytes: Buffer,
  startOffset: number,
): { readonly batch: Batch; readonly size: number } | undefined {
  if (
    startOffset + HEADER_BYTES > journalBytes.length ||
    !journalBytes.subarray(startOffset, startOffset + MAGIC.length).equals(MAGIC)
  )
    return undefined;
  const bytes = journalBytes.subarray(startOffset);
  const end = HEADER_BYTES + bytes.readUInt32BE(DIGEST_END + 8);
  if (end > bytes.length) return undefined;
  if (hash('sha256', bytes.subarray(DIGEST_END, end), 'hex') !== bytes.toString('hex', MAGIC.length, DIGEST_END))
    return undefined;
  const entries: JournalEntry[] = [];
  for (let at = HEADER_BYTES; at < end;) {
    const name = at + ENTRY_HEADER_BYTES + bytes.readUInt16BE(at);
    const last = name + bytes.readUInt32BE(at + 8);
    const file = bytes.toString('utf8', at + ENTRY_HEADER_BYTES, name);
    entries.push({ file, position: bytes.readUIntBE(at + 2, 6), bytes: bytes.subarray(name, last) });
    at = last;
  }
  const batch = { epoch: bytes.readUInt32BE(DIGEST_END), number: bytes.readUInt32BE(DIGEST_END + 4), entries };
  return { batch, size: Math.ceil(end / PAGE_BYTES) * PAGE_BYTES };
}
