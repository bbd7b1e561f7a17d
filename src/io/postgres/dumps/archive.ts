import { createInflate, createZstdDecompress, inflateSync, zstdDecompressSync } from 'node:zlib';
import type { FactQuery } from '#core/sets/facts.ts';
import { detachChunkBuffer } from '../../streams/chunks.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { type ArchiveHead, readArchiveHead, type TocEntry } from './archive-toc.ts';
import { createCopyRowReader, createCopyRowSkipper, type RowReader } from './copy-text.ts';
import { INTEGER_BYTES, parseFieldsWhenBuffered, parseIntegerField } from './fields.ts';
import { createFactCollector, type FactCollector } from './fold-facts.ts';
import { createInsertRowReader, createInsertRowSkipper, createInsertToRowSinkHandler } from './insert-statement.ts';
import {
  createPushReaderFromParser,
  getBytesRead,
  type Input,
  type Parser,
  type PendingWork,
  readByte,
  requireMoreInput,
  waitForMoreInput,
} from './parser.ts';
import type { DumpReader, DumpSummaryAndFacts } from './reading.ts';
import { parseAttachPartition, parseCopyColumns, parseTableShape, toTableKey } from './table-shape.ts';

const DATA_BLOCK = 1;
/** A block of large objects: for each its OID, then its chunks. OID 0 ends the block. */
const BLOBS_BLOCK = 3;

/**
 * Reads `pg_dump`'s custom format from a stream, to the last byte. Blocks of data follow the table of contents, and
 * nothing marks the end: the archive is complete if every entry with data has had its block. Rows that no query
 * needs are skipped without copying.
 */
export const createArchiveReader = (queries: readonly FactQuery[]): DumpReader =>
  createPushReaderFromParser((input, pending) => readArchive(input, queries, pending, false));

/** Like `createArchiveReader`, but decompresses every table and large object: only that shows a changed byte in them. */
export const createRowVerifyingArchiveReader = (queries: readonly FactQuery[]): DumpReader =>
  createPushReaderFromParser((input, pending) => readArchive(input, queries, pending, true));

function* readArchive(
  input: Input,
  queries: readonly FactQuery[],
  pending: PendingWork,
  verifiesAllRows: boolean,
): Parser<DumpSummaryAndFacts> {
  const head = yield* readArchiveHead(input);
  const factCollector = createArchiveFactCollector(head, queries);
  yield* readBlocks(input, head, (entry, largeObject) => {
    // Wait for the last table's decompression, or the compressed bytes of all tables could pile up in memory.
    if (verifiesAllRows) pending.beforeNextChunk.push(...pending.atEnd.splice(0));
    if (largeObject !== undefined) return verifiesAllRows ? createLargeObjectVerifier(head, pending) : undefined;
    const rows =
      createRowReaderIfQueried(entry, head, factCollector) ?? (verifiesAllRows ? createRowSkipper(entry) : undefined);
    if (rows === undefined) return undefined;
    const sink = { write: rows.feed, end: () => assertRowsComplete(rows, entry) };
    if (head.compression === 'lz4')
      throw new UnsupportedDump('its rows are compressed with lz4', CONVERT_TO_SQL_REMEDY);
    return head.compression === 'none' ? sink : createBackgroundDecompressionSink(head.compression, sink, pending);
  });
  return summarizeArchive(head, factCollector, getBytesRead(input));
}

/** Returns the receiver for a table's rows or a large object's bytes. Undefined skips them. */
type OpenSink = (entry: TocEntry, largeObject?: number) => ByteSink | undefined;

/** Parses everything after the table of contents. */
export function* readBlocks(input: Input, head: ArchiveHead, openSink: OpenSink): Parser<void> {
  const pendingEntries = new Map(head.entries.filter(({ hasData }) => hasData).map((entry) => [entry.id, entry]));
  // The input may end only here, between blocks.
  while (yield* waitForMoreInput(input)) {
    const type = yield* readByte(input, 'a block');
    if (type !== DATA_BLOCK && type !== BLOBS_BLOCK) {
      throw new DumpDamaged(`a block of type ${type} before byte ${getBytesRead(input)}`);
    }
    const entry = yield* takeBlockEntry(input, pendingEntries);
    if (type === BLOBS_BLOCK) yield* readLargeObjects(input, entry, openSink);
    else yield* readBlockChunks(input, entry.tag, openSink(entry));
  }
  const [missing] = pendingEntries.values();
  if (missing !== undefined)
    throw new DumpDamaged(`it ends after ${getBytesRead(input)} bytes, before the data of ${missing.tag}`);
}

export function summarizeArchive(
  head: ArchiveHead,
  factCollector: FactCollector,
  dumpSizeBytes: number,
): DumpSummaryAndFacts {
  const { database, createdAt, serverVersion, dumpVersion, entries } = head;
  const summary = { database, createdAt, serverVersion, dumpVersion, entries: entries.length, bytes: dumpSizeBytes };
  return { summary, facts: factCollector.getFacts() };
}

function* takeBlockEntry(input: Input, pendingEntries: Map<number, TocEntry>): Parser<TocEntry> {
  const id = yield* parseFieldsWhenBuffered(input, "a block's head", parseIntegerField);
  const entry = pendingEntries.get(id);
  if (entry === undefined) throw new DumpDamaged(`data of entry ${id}, which is unknown or came before`);
  pendingEntries.delete(id);
  return entry;
}

function* readLargeObjects(input: Input, entry: TocEntry, openSink: OpenSink): Parser<void> {
  for (;;) {
    // `pg_dump` writes the unsigned OID as a signed number.
    const oid = (yield* parseFieldsWhenBuffered(input, entry.tag, parseIntegerField)) >>> 0;
    if (oid === 0) return;
    yield* readBlockChunks(input, entry.tag, openSink(entry, oid));
  }
}

/** Receives the bytes of one block. The buffer is valid only during the call. */
export interface ByteSink {
  write(buffer: Buffer): void;
  end(): void;
}

/** A chunk is a length and its bytes. Length 0 ends the block. Each row can be a chunk, so this loop must be fast. */
function* readBlockChunks(input: Input, entryNameForErrors: string, sink: ByteSink | undefined): Parser<void> {
  for (;;) {
    // Otherwise a length at the start of the next buffer would count as split, and that buffer would be copied twice.
    if (input.at === input.bytes.length) yield* requireMoreInput(input, entryNameForErrors);

    let remaining =
      tryReadInteger(input) ?? (yield* parseFieldsWhenBuffered(input, entryNameForErrors, parseIntegerField));
    if (remaining === 0) break;
    if (remaining < 0) throw new DumpDamaged(`a chunk of ${remaining} bytes in ${entryNameForErrors}`);
    while (remaining > 0) {
      if (input.at === input.bytes.length) yield* requireMoreInput(input, entryNameForErrors);
      const size = Math.min(remaining, input.bytes.length - input.at);
      sink?.write(input.bytes.subarray(input.at, input.at + size));
      input.at += size;
      remaining -= size;
    }
  }
  sink?.end();
}

/** Like `parseIntegerField`, but undefined if some of its bytes have not arrived yet. */
function tryReadInteger(input: Input): number | undefined {
  const { bytes, at } = input;
  if (at + INTEGER_BYTES > bytes.length) return undefined;
  input.at += INTEGER_BYTES;
  const value = bytes.readUInt32LE(at + 1);
  return bytes[at] === 0 ? value : -value;
}

export function createArchiveFactCollector({ entries }: ArchiveHead, queries: readonly FactQuery[]): FactCollector {
  const tables = entries.filter(({ kind }) => queries.length > 0 && kind === 'TABLE');
  // Some versions of `pg_dump` attach a partition in the statement that creates it.
  const attachments = [...tables, ...entries.filter(({ kind }) => kind === 'TABLE ATTACH')].flatMap(
    ({ sql }) => parseAttachPartition(sql) ?? [],
  );
  const parents = new Map(attachments.map(({ child, parent }) => [child, parent]));
  const queriedTables = new Set(queries.map(({ table }) => table));
  const shapes = tables
    .filter(({ schema, tag }) => queriedTables.has(tag) || parents.has(toTableKey(schema, tag)))
    .map(({ schema, tag, sql }) => parseTableShape(schema, tag, sql));
  return createFactCollector(queries, { shapes, parents });
}

/** A dump may have millions of large objects below this size, too many for a background decoder each. */
const SMALL_OBJECT_BYTES = 16 * 1024;

/** Decompresses a large object, and drops its bytes. */
function createLargeObjectVerifier({ compression }: ArchiveHead, pending: PendingWork): ByteSink | undefined {
  if (compression === 'none' || compression === 'lz4') return undefined;
  let small = Buffer.alloc(0);
  let large: ByteSink | undefined;
  return {
    write(chunk) {
      if (large !== undefined) return large.write(chunk);
      small = Buffer.concat([small, chunk]);
      if (small.length <= SMALL_OBJECT_BYTES) return;
      large = createBackgroundDecompressionSink(compression, { write: () => {}, end: () => {} }, pending);
      large.write(small);
    },
    end() {
      if (large !== undefined) return large.end();
      try {
        if (small.length > 0) (compression === 'gzip' ? inflateSync : zstdDecompressSync)(small);
      } catch (cause) {
        throw new DumpDamaged('a large object cannot be decompressed', { cause });
      }
    },
  };
}

/** The reader for the rows of an entry; undefined if no query needs them. */
export function createRowReaderIfQueried(
  entry: TocEntry,
  head: ArchiveHead,
  factCollector: FactCollector,
): RowReader | undefined {
  const key = toTableKey(entry.schema, entry.tag);
  factCollector.markPresent(key);
  const isInserted = entry.copy === '';
  const sink = factCollector.createSink(key, isInserted ? undefined : () => parseCopyColumns(entry.copy));
  if (sink === undefined) return undefined;
  const encoding = head.entries.find(({ kind }) => kind === 'ENCODING')?.sql ?? '';
  if (!/'(?:UTF8|SQL_ASCII)'/.test(encoding)) throw new UnsupportedDump(`its text is not UTF-8: ${encoding.trim()}`);
  return isInserted
    ? createInsertRowReader(createInsertToRowSinkHandler(factCollector.createSink))
    : createCopyRowReader(sink.wanted, sink.addRow);
}

/** Returns a reader that only checks that the entry's rows are complete. */
export const createRowSkipper = ({ copy }: TocEntry): RowReader =>
  copy === '' ? createInsertRowSkipper() : createCopyRowSkipper();

const CONVERT_TO_SQL_REMEDY = 'Convert it with `pg_restore -f dump.sql FILE`, and use dump.sql.';

export function assertRowsComplete(rows: RowReader, { tag }: TocEntry): void {
  if (!rows.hasEnded()) throw new DumpDamaged(`the rows of ${tag} are incomplete`);
}

/** Input is batched to this size: `pg_dump` writes 4 KB chunks, too small for the overhead of a decoder call. */
const DECODER_INPUT_BATCH_BYTES = 128 * 1024;
const DECODED_BYTES = 256 * 1024;
/** Compressed bytes that may wait for their decoder, while the parser reads the tables after them. */
const MAX_QUEUED_BYTES = 16 * 1024 * 1024;

/** Decompresses on a background thread, while the parser continues and earlier rows are processed. */
function createBackgroundDecompressionSink(
  compression: 'gzip' | 'zstd',
  output: ByteSink,
  pending: PendingWork,
): ByteSink {
  const decoder = (compression === 'gzip' ? createInflate : createZstdDecompress)({ chunkSize: DECODED_BYTES });
  const decoded = new Promise<void>((resolve, reject) => {
    const consumeChunk = (buffer: Buffer) => {
      try {
        output.write(buffer);
        detachChunkBuffer(buffer);
      } catch (error) {
        reject(error);
      }
    };
    // Deferred, so that the handler returns at once and the decoder keeps working while the rows are processed.
    decoder.on('data', (buffer: Buffer) => void setImmediate(consumeChunk, buffer));
    decoder.on('end', () => void setImmediate(resolve)).on('error', reject);
  }).catch((cause: unknown) => {
    throw cause instanceof DumpDamaged ? cause : new DumpDamaged('a compressed block cannot be read', { cause });
  });
  // Avoids an unhandled rejection. The error surfaces where the promise is awaited.
  decoded.catch(() => undefined);
  let buffer = Buffer.allocUnsafe(DECODER_INPUT_BATCH_BYTES);
  let size = 0;
  const flushBufferToDecoder = () => {
    const encoded = buffer;
    const written = new Promise<void>((resolve) => {
      decoder.write(encoded.subarray(0, size), () => {
        detachChunkBuffer(encoded);
        resolve();
      });
    });
    // Backpressure. Also waits on `decoded`, because a failed decompressor never calls the write callback.
    if (decoder.writableLength > MAX_QUEUED_BYTES) pending.beforeNextChunk.push(Promise.race([written, decoded]));
    [buffer, size] = [Buffer.allocUnsafe(DECODER_INPUT_BATCH_BYTES), 0];
  };
  return {
    write(chunk) {
      // Copy the chunk, because it is valid only during this call.
      for (let at = 0; at < chunk.length;) {
        const copied = chunk.copy(buffer, size, at);
        at += copied;
        size += copied;
        if (size === DECODER_INPUT_BATCH_BYTES) flushBufferToDecoder();
      }
    },
    end() {
      if (size > 0) flushBufferToDecoder();
      decoder.end();
      const ended = decoded.then(output.end);
      ended.catch(() => undefined);
      pending.atEnd.push(ended);
    },
  };
}
