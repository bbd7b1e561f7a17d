import { LedgerholdError } from '../../../../core/errors.ts';
import { openDumpForRestore, type RestoreOptions, restoreOpenedDump } from '../../../../io/postgres/restore.ts';
import { readMark, type TargetDatabase } from './load/destination.ts';

/**
 * Some extensions, such as pg_cron, can be created only under the database's real name. So after the swap, tries once
 * more what was left out with them. `marked` is the database whose comment lists that. After a failure the list stays.
 */
export async function retryRefusedExtensions(
  destination: TargetDatabase,
  marked: string,
  openDump: () => AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<void> {
  const { component, target, source, server } = destination;
  const mark = await readMark(destination, marked);
  const before = mark?.leftOut ?? [];
  if (!before.some(({ what, required }) => required === true && what.startsWith('EXTENSION '))) return;
  try {
    const dump = await openDumpForRestore(component.artifact.content, openDump());
    try {
      const leftOut = await restoreOpenedDump(source, target.database, dump, { ...options, retry: before });
      await server.comment(marked, JSON.stringify({ ...mark, leftOut }));
    } finally {
      await dump.close();
    }
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
  }
}
