import { pipeline, Readable } from 'node:stream';
import { createInflate, createZstdDecompress } from 'node:zlib';
import { getErrorCode } from '#core/errors.ts';
import { decompressLz4 } from '../../compression/lz4.ts';
import { DumpDamaged } from '../errors.ts';
import { type ByteSink, readBlocks } from './archive.ts';
import { type ArchiveHead, readArchiveHead, type TocEntry } from './archive-toc.ts';
import type { Input, Parser } from './parser.ts';
import { CopyRowCounter } from './row-counter.ts';

/** The rows of a table, or the bytes of one large object. */
export interface DataBlock {
  readonly entry: TocEntry;
  readonly largeObject: number | undefined;
  /** Decompressed. Read it to its end before the next block. A chunk is valid until the next one is requested. */
  readonly bytes: AsyncIterable<Buffer>;
}

/** A custom-format archive after its table of contents was read. */
export interface OpenedArchive {
  readonly head: ArchiveHead;
  /** Reads the rest of the archive. Rejects with `DumpDamaged` or the error of the source. Call it once. */
  readBlocks(): AsyncIterable<DataBlock>;
  /** The rows of a table, once all blocks were read. Undefined for INSERT statements, which are not counted. */
  getRowCount(entry: TocEntry): number | undefined;
  /** Closes the source. Always call it, even if nothing more is read. */
  close(): Promise<void>;
}

/** The bytes of a block that one chunk of the source has. */
interface Piece extends Omit<DataBlock, 'bytes'> {
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** By entry with COPY data. */
type RowCounters = ReadonlyMap<TocEntry, CopyRowCounter>;

/** Reads only the head. Rejects with `DumpDamaged`, `UnsupportedDump`, or the error of the source. */
export async function openCustomFormatArchive(source: AsyncIterable<Uint8Array>): Promise<OpenedArchive> {
  const chunks = source[Symbol.asyncIterator]();
  const close = async () => void (await chunks.return?.());
  const readChunk = async () => {
    const { done, value } = await chunks.next();
    return done === true ? undefined : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  };
  try {
    const input: Input = { bytes: Buffer.alloc(0), at: 0, before: 0 };
    const parser = readArchiveHead(input);
    let step = parser.next();
    while (step.done !== true) step = parser.next(await readChunk());
    const head = step.value;
    return { head, close, ...openBlocks(input, head, readChunk) };
  } catch (error) {
    await close();
    throw error;
  }
}

function openBlocks(
  input: Input,
  head: ArchiveHead,
  readChunk: () => Promise<Buffer | undefined>,
): Pick<OpenedArchive, 'readBlocks' | 'getRowCount'> {
  const copied = head.entries.filter(({ copy }) => copy !== '');
  const counters: RowCounters = new Map(copied.map((entry) => [entry, new CopyRowCounter()]));
  let hasEnded = false;

  return {
    async *readBlocks() {
      yield* joinPieces(readPieces(input, head, readChunk, counters), head, counters);
      hasEnded = true;
    },
    getRowCount(entry) {
      // A table that was not read would count as empty.
      if (!hasEnded) throw new TypeError(`the rows of ${entry.tag} were counted before the end of the dump`);
      return counters.get(entry)?.rows;
    },
  };
}

/**
 * `pg_dump` puts a length before each row. This copies the rows together, so that they can be sent in bulk.
 * Uncompressed rows are counted before that, as the parser finds them.
 */
async function* readPieces(
  input: Input,
  head: ArchiveHead,
  readChunk: () => Promise<Buffer | undefined>,
  counters: RowCounters,
): AsyncGenerator<Piece, void> {
  const pieces: Piece[] = [];
  let buffer = Buffer.alloc(0);
  let start = 0;
  let end = 0;
  let block: Omit<DataBlock, 'bytes'> | undefined;
  let counter: CopyRowCounter | undefined;
  const endPiece = (isLast: boolean) => {
    if (block !== undefined) pieces.push({ ...block, bytes: buffer.subarray(start, end), isLast });
    if (isLast) block = undefined;
    start = end;
  };
  const sink: ByteSink = {
    write(bytes) {
      counter?.add(bytes);
      if (end + bytes.length > buffer.length) buffer = Buffer.concat([buffer], 2 * (end + bytes.length));
      buffer.set(bytes, end);
      end += bytes.length;
    },
    end: () => endPiece(true),
  };
  const parser: Parser<void> = readBlocks(input, head, (entry, largeObject) => {
    block = { entry, largeObject };
    counter = head.compression === 'none' ? counters.get(entry) : undefined;
    return sink;
  });
  for (let step = parser.next(); ; step = parser.next(await readChunk())) {
    endPiece(false);
    yield* pieces.splice(0);
    if (step.done === true) return;
    start = end = 0;
  }
}

async function* joinPieces(
  pieces: AsyncGenerator<Piece, void>,
  head: ArchiveHead,
  counters: RowCounters,
): AsyncGenerator<DataBlock, void> {
  for await (const first of pieces) {
    let hasEnded = false;
    const readBytes = async function* (): AsyncGenerator<Buffer, void> {
      for (let piece: Piece | void = first; piece !== undefined; piece = (await pieces.next()).value) {
        hasEnded = piece.isLast;
        yield piece.bytes;
        if (hasEnded) return;
      }
    };
    const { entry, largeObject } = first;
    const isCompressed = head.compression !== 'none';
    const bytes = isCompressed ? countRows(decompress(readBytes(), head), counters.get(entry)) : readBytes();
    yield { entry, largeObject, bytes };
    if (!hasEnded) throw new DumpDamaged(`more bytes follow the data of ${entry.tag}`);
  }
}

async function* countRows(
  source: AsyncIterable<Buffer>,
  counter: CopyRowCounter | undefined,
): AsyncGenerator<Buffer, void> {
  for await (const bytes of source) {
    counter?.add(bytes);
    yield bytes;
  }
}

/** Only imported dumps are compressed inside. */
async function* decompress(source: AsyncIterable<Buffer>, { compression }: ArchiveHead): AsyncGenerator<Buffer, void> {
  if (compression === 'lz4') return yield decompressLz4(Buffer.concat(await Array.fromAsync(cloneChunks(source))));
  const decoder = (compression === 'gzip' ? createInflate : createZstdDecompress)({ chunkSize: 256 * 1024 });
  try {
    // Not `compose`, which leaves the error of an incomplete block unhandled. Every error ends the loop over `decoder`.
    yield* pipeline(Readable.from(cloneChunks(source), { objectMode: false }), decoder, () => {});
  } catch (cause) {
    if (!/^(?:Z|ZSTD)_/.test(getErrorCode(cause) ?? '')) throw cause;
    throw new DumpDamaged('a compressed block cannot be read', { cause });
  }
}

/** Copies each chunk, because the source's chunks are valid only until the next one. */
export async function* cloneChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void> {
  for await (const chunk of chunks) yield Buffer.from(chunk);
}
