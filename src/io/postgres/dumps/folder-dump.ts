import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FactQuery } from '../../../core/sets/facts.ts';
import { FileUnreadable } from '../../file-errors.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from '../errors.ts';
import { archiveReading, entryRows, factFolds, rowSkipper, rowsMustEnd } from './archive.ts';
import { readHead, type TocEntry } from './archive-toc.ts';
import { fileBytes } from './file-bytes.ts';
import { parseBytes } from './parser.ts';
import type { DumpReading } from './reader.ts';
import { CONTENTS, hasRows } from './tar-dump.ts';

/** Each is decompressed in a thread of its own. */
const FILES_AT_ONCE = 4;

/** Reads `pg_dump`'s directory format: a table of contents, and a file for each table's rows. */
export async function readFolderDump(
  folder: string,
  queries: readonly FactQuery[],
  onRead: (count: number) => void,
): Promise<DumpReading> {
  const names = await readdir(folder);
  if (!names.includes(CONTENTS)) throw new NotADump(`it is a folder without ${CONTENTS}`);
  const contents = await readFile(join(folder, CONTENTS)).catch((cause: unknown) => {
    throw new FileUnreadable(join(folder, CONTENTS), { cause });
  });
  const head = parseBytes((input) => readHead(input, 'files'), contents);
  const folds = factFolds(head, queries);
  let bytes = contents.length;
  const count = (read: number) => {
    bytes += read;
    onRead(read);
  };
  const readRows = async (entry: TocEntry) => {
    const name = findDataFile(entry, names);
    // The rows of other tables are read too: only their last line shows that the file is whole.
    const rows = entryRows(entry, head, folds) ?? rowSkipper(entry);
    for await (const piece of fileBytes(join(folder, name), count)) {
      rows.feed(Buffer.from(piece.buffer, piece.byteOffset, piece.length));
    }
    rowsMustEnd(rows, entry);
  };
  const waiting = each(head.entries.filter(hasRows));
  const readWaiting = async () => {
    // After a failure this loop closes `waiting`, so that the others end too.
    for (const entry of waiting) await readRows(entry);
  };
  await Promise.all(Array.from({ length: FILES_AT_ONCE }, readWaiting));
  return archiveReading(head, folds, bytes);
}

function* each<T>(items: readonly T[]): Generator<T, void> {
  yield* items;
}

/** `pg_dump` adds the ending of the compression to a file's name. */
export function findDataFile({ tag, file }: Pick<TocEntry, 'tag' | 'file'>, names: readonly string[]): string {
  const name = ['', '.gz', '.zst'].map((ending) => `${file}${ending}`).find((each) => names.includes(each));
  if (name !== undefined) return name;
  if (!names.includes(`${file}.lz4`)) throw new DumpDamaged(`it has no file ${file} with the data of ${tag}`);
  throw new UnsupportedDump('its files are compressed with lz4', 'Unpack them in their folder: `lz4 -dm --rm *.lz4`.');
}
