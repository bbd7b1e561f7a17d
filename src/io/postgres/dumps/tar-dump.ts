import type { FactQuery } from '../../../core/sets/facts.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { assertRowsComplete, buildArchiveReading, createArchiveFolds, createEntryRowReader } from './archive.ts';
import { readHead, type TocEntry } from './archive-toc.ts';
import { createParsingReader, getBytesRead, hasMore, type Input, type Parser, readByte, refill } from './parser.ts';
import type { DumpReader, DumpReading } from './reader.ts';

/**
 * Reads `pg_dump`'s tar format from a stream: the table of contents first, then a file for each table's rows. Two empty
 * blocks end it.
 */
export const createTarDumpReader = (queries: readonly FactQuery[]): DumpReader =>
  createParsingReader((input) => readTar(input, queries));

const BLOCK_BYTES = 512;
export const TOC_FILE = 'toc.dat';

interface Member {
  readonly name: string;
  readonly size: number;
}

function* readTar(input: Input, queries: readonly FactQuery[]): Parser<DumpReading> {
  const first = yield* readMemberHeader(input);
  if (first?.name !== TOC_FILE) {
    const what = `it is a tar archive that begins with ${first?.name ?? 'nothing'}, not with ${TOC_FILE}`;
    throw new UnsupportedDump(what, 'If it has the folder of a dump, unpack it with `tar -xf`, and give the folder.');
  }
  const start = getBytesRead(input);
  const head = yield* readHead(input, 'files');
  yield* consumeBytes(input, padToBlock(first.size) - (getBytesRead(input) - start), TOC_FILE);
  const folds = createArchiveFolds(head, queries);
  const pendingEntries = new Map(head.entries.filter(hasRows).map((entry) => [entry.file, entry]));
  for (let member = yield* readMemberHeader(input); member !== undefined; member = yield* readMemberHeader(input)) {
    const { name, size } = member;
    const entry = pendingEntries.get(name);
    pendingEntries.delete(name);
    const rows = entry === undefined ? undefined : createEntryRowReader(entry, head, folds);
    yield* consumeBytes(input, size, name, rows?.feed);
    if (rows !== undefined && entry !== undefined) assertRowsComplete(rows, entry);
    yield* consumeBytes(input, padToBlock(size) - size, name);
  }
  const [missing] = pendingEntries.values();
  if (missing !== undefined) throw new DumpDamaged(`it has no data of ${missing.tag}`);
  // Skip the zero padding up to a full tar record.
  while (yield* hasMore(input)) input.at = input.bytes.length;
  return buildArchiveReading(head, folds, getBytesRead(input));
}

/** Whether an entry has a file with a table's rows. Excludes large objects, whose file names vary by version. */
export const hasRows = ({ hasData, kind }: TocEntry): boolean => hasData && kind === 'TABLE DATA';

const padToBlock = (size: number): number => Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;

/** Reads the tar header of the next file. Undefined at the end of the archive. */
function* readMemberHeader(input: Input): Parser<Member | undefined> {
  const within = 'the header of a file';
  const head = Buffer.alloc(BLOCK_BYTES);
  for (let at = 0; at < BLOCK_BYTES; at += 1) head[at] = yield* readByte(input, within);
  if (head.every((byte) => byte === 0)) return undefined;
  const text = (start: number, end: number) => head.toString('latin1', start, end).replace(/\0.*$/s, '');
  // Sizes from 8 GiB on are binary, with the first bit set.
  const size = (head[124] ?? 0) >= 0x80 ? Number(head.readBigUInt64BE(128)) : Number.parseInt(text(124, 136), 8);
  if (!Number.isSafeInteger(size)) throw new DumpDamaged(`${text(0, 100)} has no valid size`);
  return { name: text(0, 100), size };
}

/** Consumes `count` bytes, and passes them to the optional callback. A chunk is valid only during the call. */
function* consumeBytes(
  input: Input,
  count: number,
  within: string,
  onChunk?: (chunk: Buffer) => unknown,
): Parser<void> {
  for (let remaining = count; remaining > 0; ) {
    if (input.at === input.bytes.length) yield* refill(input, within);
    const chunk = input.bytes.subarray(input.at, input.at + remaining);
    onChunk?.(chunk);
    input.at += chunk.length;
    remaining -= chunk.length;
  }
}
