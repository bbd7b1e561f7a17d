import type { LeftOut } from '../../../src/core/restore/left-out.ts';
import { type PostgresSource } from '../../../src/io/postgres/connection.ts';
import { openDumpForRestore, type RestoreOptions, restoreOpenedDump } from '../../../src/io/postgres/restore.ts';

/** Makes the calls of `restore apply` for one dump: opens it, restores it and closes it. */
export async function restoreDump(
  source: PostgresSource,
  database: string,
  content: string,
  dump: AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<LeftOut[]> {
  const opened = await openDumpForRestore(content, dump, options);
  try {
    return await restoreOpenedDump(source, database, opened, options);
  } finally {
    await opened.close();
  }
}
