import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FactRow } from '../../core/sets/facts.ts';
import { openDecompressed } from '../decompressed-file.ts';
import { FileUnreadable } from '../file-errors.ts';
import { connectionOf, type PostgresSource } from './connection.ts';
import { refuseConverted } from './dumps/converted.ts';
import { textOfBytes, unescapeCopy } from './dumps/copy-text.ts';
import { copyColumns, qualifiedKey } from './dumps/table-shape.ts';
import { dumpToolFor, serverVersion } from './dumps/tool.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from './errors.ts';
import { toolFailed } from './failures.ts';
import { type Program, startProgram } from './program.ts';
import { toolsToRestore } from './start-restore.ts';
import { toolFolders } from './tool-folder.ts';
import { inherited, startTool, type ToolOptions } from './tools.ts';

export interface DumpedRow {
  /** Name in a dump of `pg_dumpall`; empty for one of `pg_dump`. */
  readonly database: string;
  readonly table: string;
  readonly row: FactRow;
}

/**
 * All rows of some tables in a dump: any number of them, unlike the facts. A string is the path of a file or folder, which may
 * be compressed by gzip or zstd. `pg_restore` reads archives. Rejects with `DumpDamaged`, `UnsupportedDump`, `NotADump`,
 * `FileUnreadable` or `NoPostgresTools`.
 */
export async function* dumpedRows(
  dump: AsyncIterable<Uint8Array> | string,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<DumpedRow, void> {
  if (typeof dump === 'string' && (await isFolder(dump))) {
    const contents = await readFile(join(dump, 'toc.dat')).catch(() => {
      throw new NotADump('it is a folder without toc.dat');
    });
    return yield* restoredRows(undefined, { tables, options, minor: contents[MINOR], from: [dump] });
  }
  const pieces = typeof dump === 'string' ? (await openDecompressed(dump)).bytes(() => undefined) : dump;
  const { head, bytes } = await begin(pieces);
  const text = head.toString('latin1');
  if (text.startsWith('PGDMP')) return yield* restoredRows(bytes, { tables, options, minor: head[MINOR] });
  if (text.startsWith('ustar', 257))
    return yield* restoredRows(bytes, { tables, options, minor: head[TAR_HEAD + MINOR] });
  if (text.startsWith('\xfd7zXZ'))
    throw new UnsupportedDump('it is compressed by xz', 'Unpack it first: `xz -dk FILE`.');
  refuseConverted(head);
  if (!/^\s*--/.test(text)) throw new NotADump('it does not begin like one');
  yield* copiedRows(bytes, tables);
}

/** The same of a running database, as it is at one time. Rejects with a subclass of `CaptureFailed`. */
export async function* databaseRows(
  source: PostgresSource,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<DumpedRow, void> {
  const connection = connectionOf(source);
  const tool = await dumpToolFor(connection, await serverVersion(connection, options), options);
  const wanted = tables.map((table) => `--table=*.${table}`);
  const program = await startTool('pg_dump', tool.connection, ['--data-only', ...wanted], options);
  try {
    program.stdin.end();
    yield* copiedRows(program.stdout as AsyncIterable<Buffer>, tables);
    const end = await program.ended;
    if (end.status !== 0) throw toolFailed('pg_dump', end, connection);
  } finally {
    await program.stop();
  }
}

/** Place of the archive's minor version, after `PGDMP` and the major one. */
const MINOR = 6;
const TAR_HEAD = 512;

const isFolder = async (path: string): Promise<boolean> => {
  const found = await stat(path).catch((cause: unknown) => {
    throw new FileUnreadable(path, { cause });
  });
  return found.isDirectory();
};

/** The first bytes, and the whole stream. */
async function begin(
  pieces: AsyncIterable<Uint8Array>,
): Promise<{ readonly head: Buffer; readonly bytes: AsyncGenerator<Uint8Array, void> }> {
  const iterator = pieces[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length <= TAR_HEAD + MINOR) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const whole = async function* (): AsyncGenerator<Uint8Array, void> {
    try {
      yield head;
      for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value;
    } finally {
      await iterator.return?.();
    }
  };
  return { head, bytes: whole() };
}

interface Archive {
  readonly tables: readonly string[];
  readonly options: ToolOptions;
  readonly minor: number | undefined;
  /** Arguments for a dump that is not on standard input. */
  readonly from?: readonly string[];
}

async function* restoredRows(
  archive: AsyncGenerator<Uint8Array, void> | undefined,
  { tables, options, minor = 0, from = [] }: Archive,
): AsyncGenerator<DumpedRow, void> {
  const found = await toolFolders(['pg_restore'], undefined, options.environment);
  const { folder } = toolsToRestore(found, { minor }, NO_SERVER);
  const wanted = tables.map((table) => `--table=${table}`);
  const words = [join(folder, 'pg_restore'), '--data-only', '--file=-', ...wanted, ...from];
  const program = startProgram({ words, environment: inherited(options) });
  try {
    const fed = feed(program, archive);
    // It is awaited only after the last row.
    fed.catch(() => undefined);
    try {
      yield* copiedRows(program.stdout as AsyncIterable<Buffer>, tables);
    } catch (error) {
      // If the source has failed, that is the reason.
      await fed;
      throw error;
    }
    await fed;
    const { status, said } = await program.ended;
    if (status !== 0) throw new DumpDamaged(said);
  } finally {
    await Promise.all([archive?.return(), program.stop()]);
  }
}

/** `pg_restore` only writes SQL, which suits every server. */
const NO_SERVER = Number.POSITIVE_INFINITY;

/** Reads the dump to its end, where its source may find that it was changed. */
async function feed({ stdin }: Program, archive: AsyncIterable<Uint8Array> | undefined): Promise<void> {
  try {
    for await (const piece of archive ?? []) {
      // A piece is valid only until the next one. After its last table `pg_restore` reads no more.
      if (stdin.writable) await new Promise((written) => stdin.write(piece, written));
    }
  } finally {
    stdin.end();
  }
}

/** The rows in plain SQL. */
async function* copiedRows(sql: AsyncIterable<Uint8Array>, tables: readonly string[]): AsyncGenerator<DumpedRow, void> {
  let database = '';
  let copied: { readonly table: string; readonly columns: readonly string[] } | undefined;
  for await (const line of linesIn(sql)) {
    if (line === '\\.') copied = undefined;
    else if (copied !== undefined) {
      const { table, columns } = copied;
      if (tables.includes(table)) yield { database, table, row: rowOf(line, columns) };
    } else if (line.startsWith('COPY ') && line.endsWith(' FROM stdin;')) {
      copied = { table: tableAfter('COPY ', line), columns: copyColumns(textOfBytes(line)) };
    } else if (line.startsWith('\\connect ')) database = textOfBytes(line.slice('\\connect '.length));
    else if (line.startsWith('INSERT INTO ') && tables.includes(tableAfter('INSERT INTO ', line))) {
      throw new UnsupportedDump('its rows are INSERT statements', 'Dump the database again, without --inserts.');
    }
  }
  if (copied !== undefined) throw new DumpDamaged(`it ends within the rows of ${copied.table}`);
}

const tableAfter = (words: string, line: string): string =>
  (JSON.parse(qualifiedKey(textOfBytes(line.slice(words.length)))) as string[])[1] ?? '';

function rowOf(line: string, columns: readonly string[]): FactRow {
  const values = line.split('\t').map(unescapeCopy);
  return Object.fromEntries(columns.map((name, at) => [name, textOf(values[at] ?? null)]));
}

const textOf = (value: string | null): string | null => (value === null ? null : textOfBytes(value));

/** Lines as byte strings. */
async function* linesIn(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let rest = '';
  for await (const piece of pieces) {
    const lines = (rest + Buffer.from(piece.buffer, piece.byteOffset, piece.length).toString('latin1')).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest !== '') yield rest;
}
