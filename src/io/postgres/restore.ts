import pLimit, { type LimitFunction } from 'p-limit';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { LoadProgress } from '#core/restore/progress.ts';
import type { RowCounts } from '#core/sets/comparison.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { type Connection, type PostgresSource, parseConnection } from './connection.ts';
import { findRawEncodingSql, type TocEntry } from './dumps/archive-toc.ts';
import { CUSTOM_DUMP } from './dumps/dump.ts';
import { formatEntryTitle, parseSettingName } from './dumps/entry-sql.ts';
import { type OpenedArchive, openCustomFormatArchive } from './dumps/open-archive.ts';
import { PLAIN_DUMP } from './dumps/pglite-dump.ts';
import { UnsupportedDump } from './errors.ts';
import { analyzeTables } from './restores/analyze.ts';
import { chooseCopyFormat } from './restores/binary/format.ts';
import { SuspendedChecks } from './restores/checks.ts';
import { listObjectOwnerRoles } from './restores/expected.ts';
import { DatabaseFiller, EMPTY_PATH } from './restores/fill.ts';
import { DatabaseLoader } from './restores/load.ts';
import { restorePlainDump } from './restores/plain.ts';
import { compareRowCounts } from './restores/row-counts.ts';
import { type DumpedDatabase, parseDumpedDatabase, replaceDatabaseName } from './servers/database-options.ts';
import { LIFT_TEMP_FILE_LIMIT, queryDatabaseOwner, queryServerFacts } from './servers/facts.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from './sessions/query-facts.ts';
import { openSession, queryRequiredValue } from './sessions/session.ts';
import { createStatementRunner, type StatementRunner } from './sessions/statement-runner.ts';
import { parseMajorVersion } from './tool-folder.ts';
import type { ToolOptions } from './tools.ts';

export interface RestoreOptions extends ToolOptions {
  readonly signal?: AbortSignal;
  /** The database's final name, for messages. Default: its current name. */
  readonly as?: string;
  /** Limits how many statements run at once. Restores into the same server share it. Default: one. */
  readonly jobLimit?: LimitFunction;
  readonly onProgress?: (progress: LoadProgress) => void;
  /** Called when the server has accepted as many rows as the dump has. Not for a dump in plain SQL. */
  readonly onCounted?: (counts: RowCounts) => void;
  /** Called last, with the load's own connections. A crash that keeps what they write has kept every row too. */
  readonly onLoaded?: (leftOut: readonly LeftOut[], runner: StatementRunner) => Promise<void>;
  /** What an earlier restore into this database left out. Only that is restored. */
  readonly retry?: readonly LeftOut[];
}

/** A dump after its head was read. */
export interface OpenedDump {
  /** Undefined if the dump does not describe its database. */
  readonly database: DumpedDatabase | undefined;
  readonly archive: OpenedArchive | undefined;
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Reports the number of bytes that were read so far, now and after each chunk. */
  watchBytes(onBytes: (bytes: number) => void): void;
  /** Always call it, even if nothing more is read. */
  close(): Promise<void>;
}

/** Rejects with `UnsupportedDump`, `DumpDamaged`, or the error of `dump`. */
export async function openDumpForRestore(
  dumpContentType: string,
  dump: AsyncIterable<Uint8Array>,
): Promise<OpenedDump> {
  let bytesRead = 0;
  let onBytes: ((bytes: number) => void) | undefined;
  const bytes = (async function* () {
    for await (const chunk of dump) {
      bytesRead += chunk.length;
      onBytes?.(bytesRead);
      yield chunk;
    }
  })();
  const watchBytes: OpenedDump['watchBytes'] = (listener) => {
    onBytes = listener;
    listener(bytesRead);
  };
  if (dumpContentType === PLAIN_DUMP)
    return { database: undefined, archive: undefined, bytes, watchBytes, close: async () => {} };
  if (dumpContentType !== CUSTOM_DUMP)
    throw new UnsupportedDump(`it is ${dumpContentType}, which this software cannot restore`);
  const archive = await openCustomFormatArchive(bytes);
  return { database: parseDumpedDatabase(archive.head), archive, bytes, watchBytes, close: archive.close };
}

/**
 * Restores a dump into `database`, which must be empty, and collects its statistics. Objects retain their original
 * owners, as far as the source's user is allowed to assign them. Resolves to what was left out. Rejects with the error
 * of the dump, `ObjectRefused`, `RowCountDiffers` or a subclass of `CaptureFailed`; the database is then incomplete.
 */
export async function restoreOpenedDump(
  source: PostgresSource,
  database: string,
  dump: OpenedDump,
  options: RestoreOptions,
): Promise<LeftOut[]> {
  options.signal?.throwIfAborted();
  const { archive } = dump;
  const { jobLimit = pLimit(1), as: finalName = database, retry } = options;
  const connection = { ...parseConnection(source), database };
  const target = await inspectRestoreTarget(connection, options);
  const { facts, owner } = target;
  const role = chooseActingRole(target, archive?.head.entries ?? []);
  let progress: LoadProgress = { bytes: 0, indexes: 0, allIndexes: 0, unindexedBytes: 0 };
  const onProgress = (change: Partial<LoadProgress>) => {
    progress = { ...progress, ...change };
    options.onProgress?.(progress);
  };
  dump.watchBytes((bytes) => onProgress({ bytes }));
  const setup = buildSessionSetupSql(archive?.head.entries ?? [], jobLimit.concurrency);
  const openRunner = () => createStatementRunner(connection, role, { ...options, setup });
  await using runner = openRunner();
  const finish = async (omissions: LeftOut[]) => {
    await options.onLoaded?.(omissions, runner);
    return omissions;
  };
  if (archive === undefined) {
    await restorePlainDump(connection, owner === facts.user ? undefined : owner, dump.bytes, options);
    return await finish(await analyzeTables({ runner, jobLimit }));
  }
  // A retry must not repeat what makes up for an old dump.
  const dumpedBy = retry === undefined ? parseMajorVersion(archive.head.dumpVersion ?? '') : facts.version;
  const context = { ...target, creator: role ?? facts.user, dumped: dump.database, dumpedBy };
  const entries = retry === undefined ? archive.head.entries : selectEntriesToRetry(archive.head.entries, retry);
  const filler = new DatabaseFiller(entries, runner, context);
  const checks = new SuspendedChecks(runner);
  const runStep = filler.runLoadStep.bind(filler);
  if (retry === undefined && dump.database) await applyDumpedSettings(openRunner, database, dump.database);
  await filler.createPreDataObjects();
  const steps = filler.listLoadSteps();
  const copyFormat = chooseCopyFormat(connection, options.environment);
  const loadOptions = { database, runner, runStep, checks, jobLimit, copyFormat, onProgress };
  const acceptedRows = await new DatabaseLoader(archive, steps, loadOptions).load();
  const { leftOut } = filler;
  const counts = await compareRowCounts({ database: finalName, archive, entries, acceptedRows, leftOut, runner });
  options.onCounted?.(counts);
  filler.leftOut.push(...(await checks.restore(filler.buildSearchPathSql() ?? '', EMPTY_PATH)));
  await filler.createDeferredObjects();
  if (retry !== undefined) {
    filler.appendRemainingOmissions();
    const tried = new Set(entries.map(formatEntryTitle));
    return [...retry.filter(({ what }) => !tried.has(what)), ...filler.leftOut];
  }
  // The database's properties may forbid further connections.
  const unanalyzed = await analyzeTables({ runner, jobLimit }, filler.buildSearchPathSql());
  await filler.applyDatabaseProperties(database, finalName);
  filler.appendRemainingOmissions();
  return await finish([...filler.leftOut, ...unanalyzed]);
}

/** The entries that were left out, and those that belong to them, such as permissions. */
function selectEntriesToRetry(entries: readonly TocEntry[], leftOut: readonly LeftOut[]): TocEntry[] {
  const titles = new Set(leftOut.map(({ what }) => what));
  const ids = new Set(entries.filter((entry) => titles.has(formatEntryTitle(entry))).map(({ id }) => id));
  return entries.filter(
    ({ id, section, needs }) => ids.has(id) || (section === 'none' && needs.some((each) => ids.has(each))),
  );
}

/**
 * Applies the database's settings before anything is computed under them, such as a materialized view in its time zone.
 * Has its own runner, since only new connections get them. They are applied again at the end, which reports refusals.
 */
async function applyDumpedSettings(openRunner: () => StatementRunner, database: string, dumped: DumpedDatabase) {
  await using runner = openRunner();
  for (const statement of dumped.statements) {
    const name = parseSettingName(statement);
    // `role` would change who restores.
    if (name !== undefined && name !== 'role') await runner.run(replaceDatabaseName(statement, dumped, database));
  }
}

/**
 * Settings that are safe while nobody uses the database. Commits need not wait for the disk: the commit that later marks
 * the database as restored flushes them all. The jobs together may sort in as much memory as `shared_buffers`, which
 * tells how large the server is. Only a large index is worth the server's own parallel workers, because the jobs already
 * use the cores. A server on Linux stops a statement whose client has gone.
 */
function buildSessionSetupSql(entries: readonly TocEntry[], jobs: number): string {
  const readKibibytes = (name: string) => `pg_size_bytes(current_setting('${name}')) / 1024`;
  const sortMemory = `greatest(${readKibibytes('maintenance_work_mem')}, least(${readKibibytes('shared_buffers')} / ${jobs}, 1048576))`;
  return `${findRawEncodingSql(entries)}${entries.find(({ kind }) => kind === 'STDSTRINGS')?.sql ?? ''}
    ${LIFT_TEMP_FILE_LIMIT};
    SET synchronous_commit = off;
    SET min_parallel_table_scan_size = '512MB';
    DO $$ BEGIN
      PERFORM set_config('maintenance_work_mem', ${sortMemory}::text, false);
      PERFORM set_config(name, '1s', false) FROM pg_settings
      WHERE name = 'client_connection_check_interval' AND version() ~ 'linux';
    END $$`;
}

async function inspectRestoreTarget(connection: Connection, options: ToolOptions) {
  await using session = await openSession(connection, options);
  const facts = await queryServerFacts(session);
  const owner = (await queryDatabaseOwner(session, connection.database)) ?? facts.user;
  const tablespace = await queryRequiredValue(
    session,
    'SELECT spcname FROM pg_tablespace t JOIN pg_database ON dattablespace = t.oid WHERE datname = current_database()',
  );
  const [[inherits, publicOwner, mayCreate] = []] = await session.queryRows(
    `SELECT pg_has_role(datdba, 'USAGE'), pg_get_userbyid(nspowner), has_schema_privilege(datdba, n.oid, 'CREATE')
     FROM pg_database LEFT JOIN pg_namespace n ON nspname = 'public' WHERE datname = current_database()`,
  );
  const foreignPublicOwner = mayCreate === 'f' ? (publicOwner ?? undefined) : undefined;
  return { facts, owner, tablespace, inheritsOwner: inherits === 't', foreignPublicOwner };
}

/**
 * The role to switch to, if any. It is the database's owner, which then also owns the extensions. But if the restore
 * needs a second role, as on Cloud SQL and Azure, only the user can be a member of both.
 */
export function chooseActingRole(
  {
    facts,
    owner,
    inheritsOwner,
    foreignPublicOwner,
  }: Omit<Awaited<ReturnType<typeof inspectRestoreTarget>>, 'tablespace'>,
  entries: readonly TocEntry[],
): string | undefined {
  if (facts.superuser || owner === facts.user) return undefined;
  const needed = [...listObjectOwnerRoles(entries), foreignPublicOwner ?? owner];
  const needsSecondRole = needed.some((role) => role !== owner && facts.roles.get(role)?.within === true);
  return needsSecondRole && inheritsOwner ? undefined : owner;
}

/** Whether a database on the source's server has no tables, views, sequences and indexes. */
export async function isDatabaseEmpty(
  source: PostgresSource,
  database: string,
  options: ToolOptions,
): Promise<boolean> {
  await using session = await openSession({ ...parseConnection(source), database }, options);
  const found = await session.queryRows(
    `SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' LIMIT 1`,
  );
  return found.length === 0;
}

/** Reads facts from a database on the source's server, like `createFactsQuerier`, in a snapshot of its own. */
export async function queryDatabaseFacts(
  source: PostgresSource,
  database: string,
  queries: readonly FactQuery[],
  options: ToolOptions,
): Promise<Facts> {
  await using session = await openSession({ ...parseConnection(source), database }, options);
  await beginReadOnlySnapshotTransaction(session);
  return await createFactsQuerier(session)(queries);
}
