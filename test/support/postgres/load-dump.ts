import pLimit from 'p-limit';
import { CUSTOM_DUMP } from '#io/postgres/dumps/dump.ts';
import { openDumpForRestore, restoreOpenedDump } from '#io/postgres/restore.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { IsolatedServer, LoadDump } from '#io/postgres/servers/isolated.ts';

/** Restores a dump that is in no backup, and so has no plan. */
export function restoreBareDump(
  server: IsolatedServer,
  name: string,
  open: () => AsyncIterable<Uint8Array>,
): ReturnType<IsolatedServer['restore']> {
  const options = { environment: process.env, jobLimit: pLimit(2) };
  const load: LoadDump = async (source) => {
    const dump = await openDumpForRestore(CUSTOM_DUMP, open());
    try {
      await withDatabaseServer(source, options, (databases) => databases.create(name, name, dump.database));
      return await restoreOpenedDump(source, name, dump, options);
    } finally {
      await dump.close();
    }
  };
  return server.restore(name, CUSTOM_DUMP, open, { load });
}
