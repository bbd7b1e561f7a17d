import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { LeftOut } from '#core/restore/left-out.ts';
import { type PostgresSource } from '#io/postgres/connection.ts';
import { openDumpForRestore, type RestoreOptions, restoreOpenedDump } from '#io/postgres/restore.ts';

/** Makes the calls of `restore apply` for one dump: opens it, restores it and closes it. */
export async function restoreDump(
  source: PostgresSource,
  database: string,
  content: string,
  dump: AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<LeftOut[]> {
  const opened = await openDumpForRestore(content, dump);
  try {
    return await restoreOpenedDump(source, database, opened, options);
  } finally {
    await opened.close();
  }
}

/** Dumps a database as SQL that can be compared: objects, owners, rights, and a digest of each table's sorted rows. */
export async function dumpAsSortedSql(tools: string, url: string): Promise<string> {
  const settings = { encoding: 'latin1', maxBuffer: 2 ** 28 } as const;
  const { stdout } = await promisify(execFile)(join(tools, 'pg_dump'), [url], settings);
  // A digest keeps a failed comparison readable.
  const digestRows = (rows: string) => hash('md5', rows.split('\n').sort().join('\n'));
  return stdout.replace(/^\\(?:un)?restrict .*/gm, '').replace(/(?<=FROM stdin;\n)[^]*?(?=^\\\.$)/gm, digestRows);
}
