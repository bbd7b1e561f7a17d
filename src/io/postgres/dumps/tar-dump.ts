import type { FactQuery } from '../../../core/sets/facts.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { archiveReading, entryRows, factFolds, rowsMustEnd } from './archive.ts';
import { readHead, type TocEntry } from './archive-toc.ts';
import { bytesRead, hasMore, type Input, type Parser, parsingReader, readByte, refill } from './parser.ts';
import type { DumpReader, DumpReading } from './reader.ts';

/**
 * Reads `pg_dump`'s tar format from a stream: the table of contents first, then a file for each table's rows. Two empty
 * blocks end it.
 */
export const tarDumpReader = (queries: readonly FactQuery[]): DumpReader =>
  parsingReader((input) => readTar(input, queries));

const BLOCK = 512;
export const CONTENTS = 'toc.dat';

interface Member {
  readonly name: string;
  readonly size: number;
}

function* readTar(input: Input, queries: readonly FactQuery[]): Parser<DumpReading> {
  const first = yield* readMember(input);
  if (first?.name !== CONTENTS) {
    const what = `it is a tar archive that begins with ${first?.name ?? 'nothing'}, not with ${CONTENTS}`;
    throw new UnsupportedDump(what, 'If it has the folder of a dump, unpack it with `tar -xf`, and give the folder.');
  }
  const start = bytesRead(input);
  const head = yield* readHead(input, 'files');
  yield* skip(input, padded(first.size) - (bytesRead(input) - start), CONTENTS);
  const folds = factFolds(head, queries);
  const awaited = new Map(head.entries.filter(hasRows).map((entry) => [entry.file, entry]));
  for (let member = yield* readMember(input); member !== undefined; member = yield* readMember(input)) {
    const { name, size } = member;
    const entry = awaited.get(name);
    awaited.delete(name);
    const rows = entry === undefined ? undefined : entryRows(entry, head, folds);
    yield* skip(input, size, name, rows?.feed);
    if (rows !== undefined && entry !== undefined) rowsMustEnd(rows, entry);
    yield* skip(input, padded(size) - size, name);
  }
  const [lost] = awaited.values();
  if (lost !== undefined) throw new DumpDamaged(`it has no data of ${lost.tag}`);
  // Zeros up to a full record.
  while (yield* hasMore(input)) input.at = input.bytes.length;
  return archiveReading(head, folds, bytesRead(input));
}

/** Whether an entry has a file with a table's rows. Those of large objects have other names in each version. */
export const hasRows = ({ hasData, kind }: TocEntry): boolean => hasData && kind === 'TABLE DATA';

const padded = (size: number): number => Math.ceil(size / BLOCK) * BLOCK;

/** Reads the head of the next file. Undefined at the end of the archive. */
function* readMember(input: Input): Parser<Member | undefined> {
  const within = 'the head of a file';
  const head = Buffer.alloc(BLOCK);
  for (let at = 0; at < BLOCK; at += 1) head[at] = yield* readByte(input, within);
  if (head.every((byte) => byte === 0)) return undefined;
  const text = (start: number, end: number) => head.toString('latin1', start, end).replace(/\0.*$/s, '');
  // Sizes from 8 GiB on are binary, with the first bit set.
  const size = (head[124] ?? 0) >= 0x80 ? Number(head.readBigUInt64BE(128)) : Number.parseInt(text(124, 136), 8);
  if (!Number.isSafeInteger(size)) throw new DumpDamaged(`${text(0, 100)} has no valid size`);
  return { name: text(0, 100), size };
}

/** Passes bytes to `use`. A piece is valid only during the call. */
function* skip(input: Input, count: number, within: string, use?: (piece: Buffer) => unknown): Parser<void> {
  for (let left = count; left > 0; ) {
    if (input.at === input.bytes.length) yield* refill(input, within);
    const piece = input.bytes.subarray(input.at, input.at + left);
    use?.(piece);
    input.at += piece.length;
    left -= piece.length;
  }
}
