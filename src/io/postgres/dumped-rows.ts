import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FactRow } from '#core/sets/facts.ts';
import { openDecompressed } from '../compression/decompressed-file.ts';
import { type Program, startProgram } from '../process/program.ts';
import { peekHead, type RemainingBytes } from '../streams/chunks.ts';
import { FileUnreadable } from '../system/file-errors.ts';
import { type PostgresSource, parseConnection } from './connection.ts';
import { assertNotConverted } from './dumps/converted.ts';
import { decodeLatin1BytesAsUtf8, parseCopyLine } from './dumps/copy-text.ts';
import { parseCopyColumns, parseTableKey } from './dumps/table-shape.ts';
import { queryServerVersion, requireCompatiblePgDump } from './dumps/tool.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from './errors.ts';
import { createToolError } from './failures.ts';
import { formatInstallRemedy, listToolFolders, NoPostgresTools, type ToolFolder } from './tool-folder.ts';
import { getEnvironmentWithoutPgVariables, startTool, type ToolOptions } from './tools.ts';

export interface DumpedRow {
  /** The database's name in a `pg_dumpall` dump; empty in a `pg_dump` dump. */
  readonly database: string;
  readonly table: string;
  readonly row: FactRow;
}

/**
 * Streams all rows of the given tables from a dump, without the row limit of fact queries. A string is the path of a
 * file or folder, which may be compressed with gzip or zstd. Archives are read through `pg_restore`. Rejects with
 * `DumpDamaged`, `UnsupportedDump`, `NotADump`, `FileUnreadable` or `NoPostgresTools`.
 */
export const readDumpRows = (
  dump: AsyncIterable<Uint8Array> | string,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<DumpedRow, void> => parseCopyRows(streamDumpSql(dump, tables, options), tables);

/** Like `readDumpRows`, as unparsed SQL. A plain dump also has its other tables. A chunk is valid until the next one. */
export async function* streamDumpSql(
  dump: AsyncIterable<Uint8Array> | string,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<Uint8Array, void> {
  if (typeof dump === 'string' && (await isFolder(dump))) {
    const contents = await readFile(join(dump, 'toc.dat')).catch(() => {
      throw new NotADump('it is a folder without toc.dat');
    });
    return yield* streamArchiveSql(undefined, { tables, options, minor: contents[MINOR_VERSION_OFFSET], from: [dump] });
  }
  const chunks = typeof dump === 'string' ? (await openDecompressed(dump)).bytes(() => undefined) : dump;
  const { head, bytes } = await peekHead(chunks, TAR_HEADER_BYTES + MINOR_VERSION_OFFSET + 1);
  const text = head.toString('latin1');
  if (text.startsWith('PGDMP'))
    return yield* streamArchiveSql(bytes, { tables, options, minor: head[MINOR_VERSION_OFFSET] });
  if (text.startsWith('ustar', 257))
    return yield* streamArchiveSql(bytes, { tables, options, minor: head[TAR_HEADER_BYTES + MINOR_VERSION_OFFSET] });
  if (text.startsWith('\xfd7zXZ'))
    throw new UnsupportedDump('it is compressed by xz', 'Unpack it first: `xz -dk FILE`.');
  assertNotConverted(head);
  if (!/^\s*--/.test(text)) throw new NotADump('it does not begin like one');
  yield* bytes;
}

/** Streams the tables' rows from one snapshot of a running database. Rejects with a subclass of `CaptureFailed`. */
export const readDatabaseRows = (
  source: PostgresSource,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<DumpedRow, void> => parseCopyRows(streamDatabaseSql(source, tables, options), tables);

/** Like `readDatabaseRows`, as unparsed SQL. */
export async function* streamDatabaseSql(
  source: PostgresSource,
  tables: readonly string[],
  options: ToolOptions,
): AsyncGenerator<Uint8Array, void> {
  const connection = parseConnection(source);
  const tool = await requireCompatiblePgDump(connection, await queryServerVersion(connection, options), options);
  const wanted = tables.map((table) => `--table=*.${table}`);
  const program = await startTool('pg_dump', tool.connection, ['--data-only', ...wanted], options);
  try {
    program.stdin.end();
    yield* program.stdout as AsyncIterable<Buffer>;
    const end = await program.ended;
    if (end.status !== 0) throw createToolError('pg_dump', end, connection);
  } finally {
    await program.stop();
  }
}

/** Offset of the archive's minor version, after `PGDMP` and the major version. */
const MINOR_VERSION_OFFSET = 6;
const TAR_HEADER_BYTES = 512;

const isFolder = async (path: string): Promise<boolean> => {
  const found = await stat(path).catch((cause: unknown) => {
    throw new FileUnreadable(path, { cause });
  });
  return found.isDirectory();
};

interface ArchiveReadOptions {
  readonly tables: readonly string[];
  readonly options: ToolOptions;
  readonly minor: number | undefined;
  /** Extra `pg_restore` arguments that name the dump's path, if the dump is not piped to standard input. */
  readonly from?: readonly string[];
}

async function* streamArchiveSql(
  archive: RemainingBytes | undefined,
  { tables, options, minor = 0, from = [] }: ArchiveReadOptions,
): AsyncGenerator<Uint8Array, void> {
  const found = await listToolFolders(['pg_restore'], undefined, options.environment);
  const { folder } = selectArchiveReader(found, minor);
  const wanted = tables.map((table) => `--table=${table}`);
  const argv = [join(folder, 'pg_restore'), '--data-only', '--file=-', ...wanted, ...from];
  const program = startProgram({ argv, environment: getEnvironmentWithoutPgVariables(options) });
  try {
    const inputDone = pipeArchiveToStdin(program, archive);
    // Avoids an unhandled rejection: the promise is awaited only after the last row.
    inputDone.catch(() => undefined);
    yield* program.stdout as AsyncIterable<Buffer>;
    // A failure of the source is the root cause, so throw that one first.
    await inputDone;
    const { status, stderr } = await program.ended;
    if (status !== 0) throw new DumpDamaged(stderr);
  } finally {
    await Promise.all([archive?.return(), program.stop()]);
  }
}

/** Chooses a `pg_restore` that can read archive version 1.`minor`. Source: `K_VERS_1_15` and `K_VERS_1_16` in its code. */
export function selectArchiveReader(found: readonly ToolFolder[], minor: number): ToolFolder {
  const oldest = minor >= 16 ? 17 : minor === 15 ? 16 : 12;
  const capable = found.find(({ major }) => major >= oldest);
  if (capable !== undefined) return capable;
  throw new NoPostgresTools(
    `no pg_restore on this machine can read this dump, which has archive version 1.${minor}`,
    formatInstallRemedy(18),
  );
}

/** Always reads the dump to its end, because only then can its source detect a changed file. */
async function pipeArchiveToStdin({ stdin }: Program, archive: AsyncIterable<Uint8Array> | undefined): Promise<void> {
  try {
    for await (const chunk of archive ?? []) {
      // Await each write, because the chunk's buffer is reused. `pg_restore` stops reading after its last table.
      if (stdin.writable) await new Promise((written) => stdin.write(chunk, written));
    }
  } finally {
    stdin.end();
  }
}

/** Yields the tables' rows from the COPY blocks of a plain SQL dump. */
async function* parseCopyRows(
  sql: AsyncIterable<Uint8Array>,
  tables: readonly string[],
): AsyncGenerator<DumpedRow, void> {
  let database = '';
  let copied: { readonly table: string; readonly columns: readonly string[] } | undefined;
  for await (const line of splitLines(sql)) {
    if (line === '\\.') copied = undefined;
    else if (copied !== undefined) {
      const { table, columns } = copied;
      if (tables.includes(table)) yield { database, table, row: parseCopyRow(line, columns) };
    } else if (line.startsWith('COPY ') && line.endsWith(' FROM stdin;')) {
      copied = { table: parseTableName('COPY ', line), columns: parseCopyColumns(decodeLatin1BytesAsUtf8(line)) };
    } else if (line.startsWith('\\connect ')) database = decodeLatin1BytesAsUtf8(line.slice('\\connect '.length));
    else if (line.startsWith('INSERT INTO ') && tables.includes(parseTableName('INSERT INTO ', line))) {
      throw new UnsupportedDump('its rows are INSERT statements', 'Dump the database again, without --inserts.');
    }
  }
  if (copied !== undefined) throw new DumpDamaged(`it ends within the rows of ${copied.table}`);
}

const parseTableName = (keywordPrefix: string, line: string): string =>
  (JSON.parse(parseTableKey(decodeLatin1BytesAsUtf8(line.slice(keywordPrefix.length)))) as string[])[1] ?? '';

function parseCopyRow(line: string, columns: readonly string[]): FactRow {
  const values = parseCopyLine(line);
  return Object.fromEntries(columns.map((name, at) => [name, values[at] ?? null]));
}

/** Yields lines as byte strings (latin1: one character per byte). */
async function* splitLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let rest = '';
  for await (const chunk of chunks) {
    const lines = (rest + Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString('latin1')).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest !== '') yield rest;
}
