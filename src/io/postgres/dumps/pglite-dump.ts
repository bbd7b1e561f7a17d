import type { PGlite } from '@electric-sql/pglite';
import { getErrorCode } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { toByteStream } from '../../streams/chunks.ts';
import { NoPostgresTools } from '../tool-folder.ts';
import type { DumpOptions } from './dump.ts';
import { summarizeDump } from './reader.ts';

/** The content type (`Artifact.content`) stored for dumps in plain SQL. */
export const PLAIN_DUMP = 'pg_dump-plain';

/** With column names, rows do not depend on the order of the columns. */
const DUMP_ARGS = ['--column-inserts'];

type PgliteDumpOptions = Pick<DumpOptions, 'readPositions' | 'store' | 'clock' | 'onProgress'>;

/**
 * Dumps a PostgreSQL in this process, and reads the positions from the dump itself: there is only one connection, so no
 * snapshot can be kept open. Needs memory for the whole dump. Nothing else may use `database` meanwhile. Rejects with
 * `DumpDamaged`, or the error of `readPositions` or `store`.
 */
export async function dumpPglite(database: PGlite, options: PgliteDumpOptions): Promise<Captured> {
  const startedAt = toInstant(options.clock.now());
  const { rows } = await database.query<{ path: string }>(`SELECT current_setting('search_path') AS path`);
  const file = await (await importPglite()).pgDump({ pg: database, args: [...DUMP_ARGS] });
  // The connection is still in pg_dump's transaction, with its settings. Restore the search_path for other users.
  await database.exec('ROLLBACK; RESET ALL');
  await database.query(`SELECT set_config('search_path', $1, false)`, [rows[0]?.path]);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const { summary } = await summarizeDump(PLAIN_DUMP, toByteStream(bytes));
  const reading = await options.readPositions(
    async (queries) => (await summarizeDump(PLAIN_DUMP, toByteStream(bytes), queries)).facts,
  );
  options.onProgress?.({ bytes: bytes.length, of: bytes.length });
  const artifact = await options.store(toByteStream(bytes));
  const versions = { server: `PGlite ${summary.serverVersion}`, pg_dump: summary.dumpVersion ?? 'unknown' };
  const endedAt = toInstant(options.clock.now());
  return { startedAt, endedAt, artifacts: [artifact], reading, versions, notes: {} };
}

/** Only the demo and its backups need PGlite, so it is an optional dependency. Rejects with `NoPostgresTools`. */
export async function importPglite() {
  try {
    const { PGlite: Engine } = await import('@electric-sql/pglite');
    return { Engine, pgDump: (await import('@electric-sql/pglite-tools/pg_dump')).pgDump };
  } catch (cause) {
    if (getErrorCode(cause) !== 'ERR_MODULE_NOT_FOUND') throw cause;
    const remedy =
      'Install it beside ledgerhold: `npm install --global @electric-sql/pglite-tools@0.5.2 @electric-sql/pglite@0.6.2`.';
    throw new NoPostgresTools('PGlite, which the demo uses without a PostgreSQL server, is not installed', remedy, {
      cause,
    });
  }
}
