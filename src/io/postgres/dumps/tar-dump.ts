import type { FactQuery } from '#core/sets/facts.ts';
import { countTarPadding, parseTarHeader, TAR_BLOCK_BYTES, type TarHeader } from '../../compression/tar-header.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import {
  assertRowsComplete,
  createArchiveFactCollector,
  createRowReaderIfQueried,
  summarizeArchive,
} from './archive.ts';
import { readArchiveHead, type TocEntry } from './archive-toc.ts';
import {
  createPushReaderFromParser,
  getBytesRead,
  type Input,
  type Parser,
  readByte,
  requireMoreInput,
  waitForMoreInput,
} from './parser.ts';
import type { DumpReader, DumpSummaryAndFacts } from './reading.ts';

/**
 * Reads `pg_dump`'s tar format from a stream: the table of contents first, then a file for each table's rows. Two empty
 * blocks end it.
 */
export const createTarDumpReader = (queries: readonly FactQuery[]): DumpReader =>
  createPushReaderFromParser((input) => readTar(input, queries));

export const TOC_FILE = 'toc.dat';

function* readTar(input: Input, queries: readonly FactQuery[]): Parser<DumpSummaryAndFacts> {
  const first = yield* readNextTarHeader(input);
  if (first?.path !== TOC_FILE) {
    const what = `it is a tar archive that begins with ${first?.path ?? 'nothing'}, not with ${TOC_FILE}`;
    throw new UnsupportedDump(what, 'If it has the folder of a dump, unpack it with `tar -xf`, and give the folder.');
  }
  const start = getBytesRead(input);
  const head = yield* readArchiveHead(input, 'files');
  yield* consumeBytes(input, first.size + countTarPadding(first.size) - (getBytesRead(input) - start), TOC_FILE);
  const folds = createArchiveFactCollector(head, queries);
  const pendingEntries = new Map(head.entries.filter(isTableDataEntry).map((entry) => [entry.file, entry]));
  for (let member = yield* readNextTarHeader(input); member !== undefined; member = yield* readNextTarHeader(input)) {
    const { path: name, size } = member;
    const entry = pendingEntries.get(name);
    pendingEntries.delete(name);
    const rows = entry === undefined ? undefined : createRowReaderIfQueried(entry, head, folds);
    yield* consumeBytes(input, size, name, rows?.feed);
    if (rows !== undefined && entry !== undefined) assertRowsComplete(rows, entry);
    yield* consumeBytes(input, countTarPadding(size), name);
  }
  const [missing] = pendingEntries.values();
  if (missing !== undefined) throw new DumpDamaged(`it has no data of ${missing.tag}`);
  // Skip the zero padding up to a full tar record.
  while (yield* waitForMoreInput(input)) input.at = input.bytes.length;
  return summarizeArchive(head, folds, getBytesRead(input));
}

/** Whether an entry has a file with a table's rows. Excludes large objects, whose file names vary by version. */
export const isTableDataEntry = ({ hasData, kind }: TocEntry): boolean => hasData && kind === 'TABLE DATA';

/** Reads the tar header of the next file, and ignores its checksum. Undefined at the end of the archive. */
function* readNextTarHeader(input: Input): Parser<TarHeader | undefined> {
  const structureName = 'the header of a file';
  const head = Buffer.alloc(TAR_BLOCK_BYTES);
  for (let at = 0; at < TAR_BLOCK_BYTES; at += 1) head[at] = yield* readByte(input, structureName);
  if (head.every((byte) => byte === 0)) return undefined;
  const header = parseTarHeader(head);
  if (Number.isNaN(header.size)) throw new DumpDamaged(`${header.path} has no valid size`);
  return header;
}

/** Consumes `count` bytes, and passes them to the optional callback. A chunk is valid only during the call. */
function* consumeBytes(
  input: Input,
  count: number,
  structureName: string,
  onChunk?: (chunk: Buffer) => unknown,
): Parser<void> {
  for (let remaining = count; remaining > 0;) {
    if (input.at === input.bytes.length) yield* requireMoreInput(input, structureName);
    const chunk = input.bytes.subarray(input.at, input.at + remaining);
    onChunk?.(chunk);
    input.at += chunk.length;
    remaining -= chunk.length;
  }
}
