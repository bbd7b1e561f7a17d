import { hash } from 'node:crypto';

/** Bytes for a place in a file. */
export interface JournalEntry {
  /** Relative to the journal's folder. */
  readonly file: string;
  readonly position: number;
  readonly bytes: Buffer;
}

/** What was synced at once. Either all of it is whole, or none of it was acknowledged. */
export interface Batch {
  /** Counts the uses of the journal's files. */
  readonly epoch: number;
  /** Counts the batches of an epoch, from 0. */
  readonly number: number;
  readonly entries: readonly JournalEntry[];
}

/** Batches begin at whole pages, so a write that is cut off cannot harm the batch before it. */
const PAGE = 4096;

/** `LHjn`, SHA-256 of what follows (32 bytes), epoch, number, length of the entries (4 bytes each), entries. */
const MARK = Buffer.from('LHjn');
const DIGESTED = MARK.length + 32;
const HEADER = DIGESTED + 12;
/** Of an entry: length of the name (2 bytes), position (6), length (4); then the name and the bytes. */
const ENTRY = 12;

export function encodeBatch({ epoch, number, entries }: Batch): Buffer {
  let end = HEADER;
  for (const { file, bytes } of entries) end += ENTRY + Buffer.byteLength(file) + bytes.length;
  const batch = Buffer.allocUnsafe(Math.ceil(end / PAGE) * PAGE).fill(0, end);
  MARK.copy(batch);
  batch.writeUInt32BE(epoch, DIGESTED);
  batch.writeUInt32BE(number, DIGESTED + 4);
  batch.writeUInt32BE(end - HEADER, DIGESTED + 8);
  let at = HEADER;
  for (const { file, position, bytes } of entries) {
    const name = batch.write(file, at + ENTRY);
    batch.writeUInt16BE(name, at);
    batch.writeUIntBE(position, at + 2, 6);
    batch.writeUInt32BE(bytes.length, at + 8);
    at += ENTRY + name + bytes.copy(batch, at + ENTRY + name);
  }
  batch.write(hash('sha256', batch.subarray(DIGESTED, end), 'hex'), MARK.length, 'hex');
  return batch;
}

export interface BatchesOfFile {
  /** Of one epoch, in order, from the first on. */
  readonly batches: readonly Batch[];
  /** The epoch of a batch after them that can only follow another one, which is not whole. */
  readonly beyond: number | undefined;
}

export function readBatches(file: Buffer): BatchesOfFile {
  const batches: Batch[] = [];
  let at = 0;
  for (let next = batchAt(file, 0); next !== undefined; next = batchAt(file, at)) {
    const { epoch, number } = next.batch;
    if (number !== batches.length || epoch !== (batches[0]?.epoch ?? epoch)) break;
    batches.push(next.batch);
    at += next.size;
  }
  for (let later = at + PAGE; later < file.length; later += PAGE) {
    const batch = batchAt(file, later)?.batch;
    if (batch !== undefined && batch.epoch === (batches[0]?.epoch ?? batch.epoch) && batch.number > batches.length)
      return { batches, beyond: batch.epoch };
  }
  return { batches, beyond: undefined };
}

function batchAt(file: Buffer, start: number): { readonly batch: Batch; readonly size: number } | undefined {
  if (start + HEADER > file.length || !file.subarray(start, start + MARK.length).equals(MARK)) return undefined;
  const bytes = file.subarray(start);
  const end = HEADER + bytes.readUInt32BE(DIGESTED + 8);
  if (end > bytes.length) return undefined;
  if (hash('sha256', bytes.subarray(DIGESTED, end), 'hex') !== bytes.toString('hex', MARK.length, DIGESTED))
    return undefined;
  const entries: JournalEntry[] = [];
  for (let at = HEADER; at < end; ) {
    const name = at + ENTRY + bytes.readUInt16BE(at);
    const last = name + bytes.readUInt32BE(at + 8);
    const file = bytes.toString('utf8', at + ENTRY, name);
    entries.push({ file, position: bytes.readUIntBE(at + 2, 6), bytes: bytes.subarray(name, last) });
    at = last;
  }
  const batch = { epoch: bytes.readUInt32BE(DIGESTED), number: bytes.readUInt32BE(DIGESTED + 4), entries };
  return { batch, size: Math.ceil(end / PAGE) * PAGE };
}
