import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FactQuery } from '#core/sets/facts.ts';
import { mapConcurrent } from '../../async/map-concurrent.ts';
import { FileUnreadable } from '../../system/file-errors.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from '../errors.ts';
import {
  assertRowsComplete,
  createArchiveFactCollector,
  createRowReaderIfQueried,
  createRowSkipper,
  summarizeArchive,
} from './archive.ts';
import { readArchiveHead, type TocEntry } from './archive-toc.ts';
import { readDecompressedFile } from './file-bytes.ts';
import { runParserOnBuffer } from './parser.ts';
import type { DumpSummaryAndFacts } from './reading.ts';
import { isTableDataEntry, TOC_FILE } from './tar-dump.ts';

/** Number of files read at once. Each is decompressed on its own thread. */
const FILE_CONCURRENCY = 4;

/** Reads `pg_dump`'s directory format: a table of contents, and a file for each table's rows. */
export async function readFolderDump(
  folder: string,
  queries: readonly FactQuery[],
  onRead: (count: number) => void,
): Promise<DumpSummaryAndFacts> {
  const names = await readdir(folder);
  if (!names.includes(TOC_FILE)) throw new NotADump(`it is a folder without ${TOC_FILE}`);
  const contents = await readFile(join(folder, TOC_FILE)).catch((cause: unknown) => {
    throw new FileUnreadable(join(folder, TOC_FILE), { cause });
  });
  const head = runParserOnBuffer((input) => readArchiveHead(input, 'files'), contents);
  const folds = createArchiveFactCollector(head, queries);
  let bytes = contents.length;
  const addBytesRead = (byteCount: number) => {
    bytes += byteCount;
    onRead(byteCount);
  };
  const scanTable = async (entry: TocEntry) => {
    const name = requireDataFileName(entry, names);
    // Tables that no query needs are read too: only the last line shows that a file is complete.
    const rows = createRowReaderIfQueried(entry, head, folds) ?? createRowSkipper(entry);
    for await (const chunk of readDecompressedFile(join(folder, name), addBytesRead)) {
      rows.feed(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
    }
    assertRowsComplete(rows, entry);
  };
  await mapConcurrent(head.entries.filter(isTableDataEntry), scanTable, FILE_CONCURRENCY);
  return summarizeArchive(head, folds, bytes);
}

/** Finds an entry's data file, to whose name `pg_dump` may have added a compression suffix. */
export function requireDataFileName(
  { tag, file }: Pick<TocEntry, 'tag' | 'file'>,
  fileNamesInFolder: readonly string[],
): string {
  const name = ['', '.gz', '.zst'].map((ending) => `${file}${ending}`).find((each) => fileNamesInFolder.includes(each));
  if (name !== undefined) return name;
  if (!fileNamesInFolder.includes(`${file}.lz4`))
    throw new DumpDamaged(`it has no file ${file} with the data of ${tag}`);
  throw new UnsupportedDump('its files are compressed with lz4', 'Unpack them in their folder: `lz4 -dm --rm *.lz4`.');
}
