import type { Writable } from 'node:stream';
import type { LeftOut } from '../../core/restore/left-out.ts';
import type { FactQuery, Facts } from '../../core/sets/facts.ts';
import { type Connection, type PostgresSource, parseConnection } from './connection.ts';
import { type OpenedArchive, openCustomFormatArchive } from './dumps/archive-part.ts';
import { CUSTOM_DUMP } from './dumps/dump.ts';
import { PLAIN_DUMP } from './dumps/pglite-dump.ts';
import { DatabaseNotReadable, PostgresToolFailed, UnsupportedDump } from './errors.ts';
import { createToolError } from './failures.ts';
import { quoteIdentifier } from './quote.ts';
import { DatabaseFiller } from './restores/fill.ts';
import { type DumpedDatabase, parseDumpedDatabase } from './servers/database-options.ts';
import { queryDatabaseOwner, queryServerFacts } from './servers/facts.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from './sessions/query-facts.ts';
import { openSession, queryRequiredValue } from './sessions/session.ts';
import { createStatementRunner } from './sessions/statement-runner.ts';
import { startPgRestoreFromStdin, stripTransactionTimeout } from './start-restore.ts';
import { parseMajorVersion } from './tool-folder.ts';
import { PSQL_WRITES, type RunningTool, startTool, type Tool, type ToolEnd, type ToolOptions } from './tools.ts';

export interface RestoreOptions extends ToolOptions, OpenOptions {
  readonly signal?: AbortSignal;
  /** The database's final name, for messages. Default: its current name. */
  readonly as?: string;
}

interface OpenOptions {
  /** Called with the number of bytes read from the dump so far. */
  readonly onBytes?: (bytes: number) => void;
}

/** A dump after its head was read. */
export interface OpenedDump {
  /** Undefined if the dump does not describe its database. */
  readonly database: DumpedDatabase | undefined;
  readonly archive: OpenedArchive | undefined;
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Always call it, even if nothing more is read. */
  close(): Promise<void>;
}

/** Rejects with `UnsupportedDump`, `DumpDamaged`, or the error of `dump`. */
export async function openDumpForRestore(
  dumpContentType: string,
  dump: AsyncIterable<Uint8Array>,
  options: OpenOptions = {},
): Promise<OpenedDump> {
  const bytes = streamWithByteProgress(dump, options);
  if (dumpContentType === PLAIN_DUMP) return { database: undefined, archive: undefined, bytes, close: async () => {} };
  if (dumpContentType !== CUSTOM_DUMP)
    throw new UnsupportedDump(`it is ${dumpContentType}, which this software cannot restore`);
  const archive = await openCustomFormatArchive(bytes);
  return { database: parseDumpedDatabase(archive.head), archive, bytes, close: archive.close };
}

async function* streamWithByteProgress(
  dump: AsyncIterable<Uint8Array>,
  { onBytes }: OpenOptions,
): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  for await (const chunk of dump) {
    bytes += chunk.length;
    onBytes?.(bytes);
    yield chunk;
  }
}

/**
 * Restores a dump into `database`, which must be empty. Objects retain their original owners, as far as the source's
 * user is allowed to assign them. Resolves to what was left out. Rejects with the error of the dump,
 * `ObjectRefused` or a subclass of `CaptureFailed`; the database is then incomplete.
 */
export async function restoreOpenedDump(
  source: PostgresSource,
  database: string,
  dump: OpenedDump,
  options: RestoreOptions,
): Promise<LeftOut[]> {
  options.signal?.throwIfAborted();
  const connection = { ...parseConnection(source), database };
  const { facts, owner, tablespace } = await queryServerFactsOwnerAndTablespace(connection, options);
  const role = facts.superuser || owner === facts.user ? undefined : owner;
  const { archive } = dump;
  if (archive === undefined) {
    // Plain SQL has no owners: the database's owner gets everything.
    const as = owner === facts.user ? [] : [`--command=SET ROLE ${quoteIdentifier(owner)}`];
    const args = ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', PSQL_WRITES, ...as, '--file=-'];
    const startPsql = () => startTool('psql', connection, args, options);
    await pipeIntoTool('psql', startPsql, connection, stripTransactionTimeout(dump.bytes), options);
    return [];
  }
  const attempts = createStatementRunner(connection, role, options);
  try {
    const { entries } = archive.head;
    const dumpedBy = parseMajorVersion(archive.head.dumpVersion ?? '');
    const context = { facts, creator: role ?? facts.user, owner, tablespace, dumped: dump.database, dumpedBy };
    const filler = new DatabaseFiller(entries, attempts, context);
    await filler.createPreDataObjects();
    await attempts.close();
    const args = ['--no-owner', '--exit-on-error', ...(role === undefined ? [] : [`--role=${role}`])];
    const startPgRestore = () => startPgRestoreFromStdin(connection, args, archive.head, options);
    await pipeIntoTool(
      'pg_restore',
      startPgRestore,
      connection,
      archive.streamEntries(filler.selectEntriesForPgRestore()),
      options,
    );
    await filler.createDeferredObjects();
    await filler.applyDatabaseProperties(database, options.as ?? database);
    filler.appendRemainingOmissions();
    return filler.leftOut;
  } finally {
    await attempts.close();
  }
}

async function queryServerFactsOwnerAndTablespace(connection: Connection, options: ToolOptions) {
  const session = await openSession(connection, options);
  try {
    const facts = await queryServerFacts(session);
    const owner = (await queryDatabaseOwner(session, connection.database)) ?? facts.user;
    const tablespace = await queryRequiredValue(
      session,
      'SELECT spcname FROM pg_tablespace t JOIN pg_database ON dattablespace = t.oid WHERE datname = current_database()',
    );
    return { facts, owner, tablespace };
  } finally {
    await session.close();
  }
}

/** Pipes `bytes` into a program that restores them. */
async function pipeIntoTool(
  tool: Tool,
  start: () => Promise<RunningTool>,
  connection: Connection,
  bytes: AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<void> {
  const { signal } = options;
  signal?.throwIfAborted();
  const running = await start();
  const stopOnAbort = () => void running.stop();
  signal?.addEventListener('abort', stopOnAbort, { once: true });
  try {
    running.stdout.resume();
    const end = await writeDumpToStdin(running, bytes);
    signal?.throwIfAborted();
    if (end.status !== 0) throw createRestoreError(tool, end, connection);
  } finally {
    signal?.removeEventListener('abort', stopOnAbort);
    await running.stop();
  }
}

/** Writes with backpressure. Unless the program fails, reads the dump to its end, because only that shows damage. */
async function writeDumpToStdin({ stdin, ended }: RunningTool, dump: AsyncIterable<Uint8Array>): Promise<ToolEnd> {
  let failed = false;
  void ended.then(({ status }) => {
    failed = status !== 0;
  });
  for await (const chunk of dump) {
    if (failed) return ended;
    if (!stdin.destroyed && !stdin.write(chunk)) await waitForDrain(stdin);
  }
  stdin.end();
  return ended;
}

/** Resolves when a stream accepts more data or has closed. */
function waitForDrain(stream: Writable): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const resolveAndRemoveListeners = () => {
    stream.off('drain', resolveAndRemoveListeners).off('close', resolveAndRemoveListeners);
    resolve();
  };
  stream.on('drain', resolveAndRemoveListeners).on('close', resolveAndRemoveListeners);
  return promise;
}

/** Remedies for refused rows, indexes or constraints. The program's output names the object. */
const REMEDIES = [
  {
    pattern: /permission denied|must be (?:owner|superuser|member)/,
    error: DatabaseNotReadable,
    remedy: 'Restore as a superuser, or as the owner of the object in the message.',
  },
  {
    pattern: /(?:function|relation|type|operator) .* does not exist/,
    error: PostgresToolFailed,
    remedy:
      'A function uses a name without its schema, and search_path does not have that schema. In the original database, run ALTER FUNCTION … SET search_path = …, and back up again.',
  },
];

function createRestoreError(tool: Tool, end: ToolEnd, connection: Connection) {
  const failure = createToolError(tool, end, connection);
  const known = REMEDIES.find(({ pattern }) => pattern.test(end.stderr));
  return known === undefined ? failure : new known.error(failure.message, known.remedy);
}

/** Whether a database on the source's server has no tables, views, sequences and indexes. */
export async function isDatabaseEmpty(
  source: PostgresSource,
  database: string,
  options: ToolOptions,
): Promise<boolean> {
  const session = await openSession({ ...parseConnection(source), database }, options);
  try {
    const found = await session.queryRows(
      `SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
       WHERE n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' LIMIT 1`,
    );
    return found.length === 0;
  } finally {
    await session.close();
  }
}

/** Reads facts from a database on the source's server, like `createFactsQuerier`, in a snapshot of its own. */
export async function queryDatabaseFacts(
  source: PostgresSource,
  database: string,
  queries: readonly FactQuery[],
  options: ToolOptions,
): Promise<Facts> {
  const session = await openSession({ ...parseConnection(source), database }, options);
  try {
    await beginReadOnlySnapshotTransaction(session);
    return await createFactsQuerier(session)(queries);
  } finally {
    await session.close();
  }
}
