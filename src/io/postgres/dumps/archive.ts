import { createInflate, createZstdDecompress, type Inflate, type ZstdDecompress } from 'node:zlib';
import type { FactQuery } from '../../../core/sets/facts.ts';
import { free } from '../../chunks.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { type ArchiveHead, readHead, type TocEntry } from './archive-toc.ts';
import { copyRowReader, copyRowSkipper, type RowReader } from './copy-text.ts';
import { INTEGER_BYTES, readWhole, takeInteger } from './fields.ts';
import { type FactFolds, foldFacts } from './fold-facts.ts';
import { insertRowReader, insertRowSkipper, insertTaker } from './insert-statement.ts';
import {
  bytesRead,
  hasMore,
  type Input,
  type Parser,
  type Pending,
  parsingReader,
  readByte,
  refill,
} from './parser.ts';
import type { DumpReader, DumpReading } from './reader.ts';
import { attachment, copyColumns, tableKey, tableShape } from './table-shape.ts';

const DATA_BLOCK = 1;
/** Large objects: for each its number, then its chunks. Number 0 ends them. */
const BLOBS_BLOCK = 3;

/**
 * Reads `pg_dump`'s custom format from a stream, to the last byte. Blocks of data follow the table of contents, and
 * nothing marks the end: the archive is complete if every entry with data has had its block. Bytes that nobody asked
 * for are skipped without copying.
 */
export const archiveReader = (queries: readonly FactQuery[]): DumpReader =>
  parsingReader((input, pending) => readArchive(input, queries, pending, false));

/** Like `archiveReader`, but decompresses the rows of every table: only that shows a changed byte in them. */
export const thoroughArchiveReader = (queries: readonly FactQuery[]): DumpReader =>
  parsingReader((input, pending) => readArchive(input, queries, pending, true));

function* readArchive(
  input: Input,
  queries: readonly FactQuery[],
  pending: Pending,
  isThorough: boolean,
): Parser<DumpReading> {
  const head = yield* readHead(input);
  const folds = factFolds(head, queries);
  const awaited = new Map(head.entries.filter(({ hasData }) => hasData).map((entry) => [entry.id, entry]));
  // The input may end only here, between blocks.
  while (yield* hasMore(input)) {
    const type = yield* readByte(input, 'a block');
    if (type !== DATA_BLOCK && type !== BLOBS_BLOCK) {
      throw new DumpDamaged(`a block of type ${type} before byte ${bytesRead(input)}`);
    }
    const entry = yield* takeEntry(input, awaited);
    if (type === BLOBS_BLOCK) yield* walkBlobs(input, entry.tag);
    else {
      const rows = entryRows(entry, head, folds) ?? (isThorough ? rowSkipper(entry) : undefined);
      yield* walkChunks(input, entry.tag, rows && rowSink(rows, entry, head, pending));
      // Else the bytes of all tables could wait for their decoders at the same time.
      if (isThorough) pending.soon.push(...pending.atEnd.splice(0));
    }
  }
  const [lost] = awaited.values();
  if (lost !== undefined)
    throw new DumpDamaged(`it ends after ${bytesRead(input)} bytes, before the data of ${lost.tag}`);
  return archiveReading(head, folds, bytesRead(input));
}

export function archiveReading(head: ArchiveHead, folds: FactFolds, bytes: number): DumpReading {
  const { database, createdAt, serverVersion, dumpVersion, entries } = head;
  const summary = { database, createdAt, serverVersion, dumpVersion, entries: entries.length, bytes };
  return { summary, facts: folds.facts() };
}

function* takeEntry(input: Input, awaited: Map<number, TocEntry>): Parser<TocEntry> {
  const id = yield* readWhole(input, "a block's head", takeInteger);
  const entry = awaited.get(id);
  if (entry === undefined) throw new DumpDamaged(`data of entry ${id}, which is unknown or came before`);
  awaited.delete(id);
  return entry;
}

function* walkBlobs(input: Input, tag: string): Parser<void> {
  while ((yield* readWhole(input, tag, takeInteger)) !== 0) yield* walkChunks(input, tag, undefined);
}

/** Receives the bytes of one block. A piece is valid only during the call. */
interface Sink {
  write(piece: Buffer): void;
  end(): void;
}

/** A chunk is a length and its bytes. Length 0 ends the block. Each row can be a chunk, so this loop must be fast. */
function* walkChunks(input: Input, tag: string, sink: Sink | undefined): Parser<void> {
  for (;;) {
    let left = integerAt(input) ?? (yield* readWhole(input, tag, takeInteger));
    if (left === 0) break;
    if (left < 0) throw new DumpDamaged(`a chunk of ${left} bytes in ${tag}`);
    while (left > 0) {
      if (input.at === input.bytes.length) yield* refill(input, tag);
      const size = Math.min(left, input.bytes.length - input.at);
      sink?.write(input.bytes.subarray(input.at, input.at + size));
      input.at += size;
      left -= size;
    }
  }
  sink?.end();
}

/** Like `takeInteger`, but undefined if some of its bytes have not arrived yet. */
function integerAt(input: Input): number | undefined {
  const { bytes, at } = input;
  if (at + INTEGER_BYTES > bytes.length) return undefined;
  input.at += INTEGER_BYTES;
  const value = bytes.readUInt32LE(at + 1);
  return bytes[at] === 0 ? value : -value;
}

export function factFolds({ entries }: ArchiveHead, queries: readonly FactQuery[]): FactFolds {
  const tables = entries.filter(({ kind }) => queries.length > 0 && kind === 'TABLE');
  // Some versions of `pg_dump` attach a partition in the statement that creates it.
  const attachments = [...tables, ...entries.filter(({ kind }) => kind === 'TABLE ATTACH')].flatMap(
    ({ sql }) => attachment(sql) ?? [],
  );
  const parents = new Map(attachments.map(({ child, parent }) => [child, parent]));
  const asked = new Set(queries.map(({ table }) => table));
  const shapes = tables
    .filter(({ schema, tag }) => asked.has(tag) || parents.has(tableKey(schema, tag)))
    .map(({ schema, tag, sql }) => tableShape(schema, tag, sql));
  return foldFacts(queries, { shapes, parents });
}

function rowSink(rows: RowReader, entry: TocEntry, head: ArchiveHead, pending: Pending): Sink {
  const end = () => rowsMustEnd(rows, entry);
  if (head.compression === 'none') return { write: rows.feed, end };
  if (head.compression === 'lz4') throw new UnsupportedDump('its rows are compressed with lz4', AS_SQL);
  const settings = { chunkSize: DECODED_BYTES };
  const decoder = head.compression === 'gzip' ? createInflate(settings) : createZstdDecompress(settings);
  return decodingSink(decoder, rows, end, pending);
}

/** The reader for the rows of an entry; undefined if no query needs them. */
export function entryRows(entry: TocEntry, head: ArchiveHead, folds: FactFolds): RowReader | undefined {
  const key = tableKey(entry.schema, entry.tag);
  folds.present(key);
  const isInserted = entry.copy === '';
  const sink = isInserted ? folds.sink(key) : folds.sink(key, () => copyColumns(entry.copy));
  if (sink === undefined) return undefined;
  const encoding = head.entries.find(({ kind }) => kind === 'ENCODING')?.sql ?? '';
  if (!/'(?:UTF8|SQL_ASCII)'/.test(encoding)) throw new UnsupportedDump(`its text is not UTF-8: ${encoding.trim()}`);
  return isInserted ? insertRowReader(insertTaker(folds.sink)) : copyRowReader(sink.wanted, sink.row);
}

/** Sees only whether the rows of an entry are complete. */
export const rowSkipper = ({ copy }: TocEntry): RowReader => (copy === '' ? insertRowSkipper() : copyRowSkipper());

const AS_SQL = 'Convert it with `pg_restore -f dump.sql FILE`, and use dump.sql.';

export function rowsMustEnd(rows: RowReader, { tag }: TocEntry): void {
  if (!rows.ended()) throw new DumpDamaged(`the rows of ${tag} are incomplete`);
}

/** `pg_dump` writes chunks of 4 KB. Each call of a decoder takes longer than such a chunk. */
const ENCODED_BYTES = 128 * 1024;
const DECODED_BYTES = 256 * 1024;
/** Compressed bytes that may wait for their decoder, while the parser reads the tables after them. */
const WAITING_BYTES = 16 * 1024 * 1024;

/** Decompresses in another thread, while the parser goes on and the rows before are read. */
function decodingSink(decoder: Inflate | ZstdDecompress, rows: RowReader, end: () => void, pending: Pending): Sink {
  const decoded = new Promise<void>((resolve, reject) => {
    const feed = (piece: Buffer) => {
      try {
        rows.feed(piece);
        free(piece);
      } catch (error) {
        reject(error);
      }
    };
    // The decoder goes on after these calls have returned: so it works while the rows are read.
    decoder.on('data', (piece: Buffer) => void setImmediate(feed, piece));
    decoder.on('end', () => void setImmediate(resolve)).on('error', reject);
  }).catch((cause: unknown) => {
    throw cause instanceof DumpDamaged ? cause : new DumpDamaged('a compressed block cannot be read', { cause });
  });
  // The error comes out where somebody waits for it.
  decoded.catch(() => undefined);
  let piece = Buffer.allocUnsafe(ENCODED_BYTES);
  let size = 0;
  const decode = () => {
    const encoded = piece;
    const written = new Promise<void>((resolve) => {
      decoder.write(encoded.subarray(0, size), () => {
        free(encoded);
        resolve();
      });
    });
    // After an error, a decoder does not call back.
    if (decoder.writableLength > WAITING_BYTES) pending.soon.push(Promise.race([written, decoded]));
    [piece, size] = [Buffer.allocUnsafe(ENCODED_BYTES), 0];
  };
  return {
    write(chunk) {
      // A chunk is valid only now.
      for (let at = 0; at < chunk.length; ) {
        const copied = chunk.copy(piece, size, at);
        at += copied;
        size += copied;
        if (size === ENCODED_BYTES) decode();
      }
    },
    end() {
      if (size > 0) decode();
      decoder.end();
      const ended = decoded.then(end);
      ended.catch(() => undefined);
      pending.atEnd.push(ended);
    },
  };
}
