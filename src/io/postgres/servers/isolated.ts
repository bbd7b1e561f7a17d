import type { PGlite } from '@electric-sql/pglite';
import { LedgerholdError } from '#core/errors.ts';
import { isExtension, isMissingRequiredObject, isPermission, type LeftOut } from '#core/restore/left-out.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { parseCopyLine } from '../dumps/copy-text.ts';
import { parseRequiredRoles } from '../dumps/entry-sql.ts';
import { importPglite, PLAIN_DUMP } from '../dumps/pglite-dump.ts';
import { ObjectRefused, RestoreIncomplete, RestoreUntested, UnsupportedDump } from '../errors.ts';
import { quoteIdentifier } from '../quote.ts';
import { type OpenedDump, openDumpForRestore, queryDatabaseFacts, type RestoreOptions } from '../restore.ts';
import { hasBrokenRows } from '../restores/checks.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from '../sessions/query-facts.ts';
import { openSession, quoteLiteral } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';
import { INSUFFICIENT_PRIVILEGE, isEnvironmentState } from '../sql-state.ts';
import type { ToolOptions } from '../tools.ts';
import { withDatabaseServer } from './database-server.ts';
import { startThrowawayPostgres, type ThrowawayOptions, type ThrowawayPostgres } from './server.ts';

/** Address, user and password of a database. */
export interface DatabaseLogin {
  readonly host: string;
  readonly port: string;
  readonly database: string;
  readonly user: string;
  readonly password: string;
  readonly url: string;
}

/** Creates and fills the database of `source`, and resolves to what it has left out. */
export type LoadDump = (source: PostgresSource) => Promise<readonly LeftOut[]>;

interface IsolatedRestoreOptions extends Pick<RestoreOptions, 'onProgress' | 'signal'> {
  /** PGlite has no address, so it reads the dump by itself. */
  readonly load: LoadDump;
}

/** A temporary server for restoring dumps and reading them. Everything is deleted when it stops. */
export interface IsolatedServer {
  /** For display, such as `PostgreSQL 15.18`. */
  readonly title: string;
  /**
   * Creates the database and restores the dump, as the ordinary role that owns it. If that role cannot create an
   * object that the node needs, retries as a superuser and resolves to the reason. `open` restarts the dump. Rejects
   * with `RestoreIncomplete`, `RestoreUntested`, or like `load`.
   */
  restore(
    database: string,
    content: string,
    open: () => AsyncIterable<Uint8Array>,
    options: IsolatedRestoreOptions,
  ): Promise<string | undefined>;
  queryFacts(database: string, queries: readonly FactQuery[]): Promise<Facts>;
  /** Returns the owner's login to a restored database. Undefined if other programs cannot connect to it. */
  getLogin(database: string): DatabaseLogin | undefined;
  /** Stops the server and deletes its data. Idempotent. */
  stop(): Promise<void>;
}

/** Rejects with `NoPostgresTools` or `ThrowawayPostgresFailed`. */
export async function startIsolatedPostgres(options: ThrowawayOptions & ToolOptions): Promise<IsolatedServer> {
  const server = await startThrowawayPostgres(options);
  const { tools } = options;
  const source = { url: server.url('postgres'), ...(tools !== undefined && { tools }) };
  const owners = new Map<string, string>();
  const dropDatabase = (database: string) =>
    withDatabaseServer(source, options, (databases) => databases.drop(database));
  return {
    title: `PostgreSQL ${server.version}`,
    restore: async (database, content, open, { load }) => {
      const dump = await openDumpForRestore(content, open());
      await dump.close();
      const restoreAs = async (superuser?: string) => {
        const owner = await ensureDumpRoles(server, dump, superuser !== undefined, options);
        owners.set(database, superuser ?? owner);
        return load({ ...source, url: server.url(database, superuser ?? owner) });
      };
      let reason: string;
      try {
        const leftOut = await restoreAs();
        const denied = leftOut.some(({ sqlState }) => sqlState === INSUFFICIENT_PRIVILEGE);
        if (!denied || listMissing(leftOut).length === 0) {
          assertNothingMissing(leftOut);
          return undefined;
        }
        reason = `its owner cannot create ${describeMissing(listMissing(leftOut))}`;
      } catch (error) {
        if (!(error instanceof ObjectRefused || (error instanceof LedgerholdError && error.kind === 'refused')))
          throw error;
        reason = error.message;
      }
      await dropDatabase(database);
      assertNothingMissing(await restoreAs('postgres'));
      return reason;
    },
    queryFacts: (database, queries) => queryDatabaseFacts(source, database, queries, options),
    getLogin: (database) => {
      const user = owners.get(database);
      const { port, password } = server;
      return user === undefined
        ? undefined
        : { host: '127.0.0.1', port: String(port), database, user, password, url: server.url(database, user) };
    },
    stop: server.stop,
  };
}

/** What makes `restore apply` call a restore incomplete. Permissions do not count: they depend on the server's roles. */
const listMissing = (leftOut: readonly LeftOut[]): LeftOut[] =>
  leftOut.filter((each) => isMissingRequiredObject([each]) && !isPermission(each));

function describeMissing([first, ...others]: readonly LeftOut[]): string {
  return `${first?.what} (${first?.why})${others.length === 0 ? '' : ` and ${others.length} more`}`;
}

function assertNothingMissing(leftOut: readonly LeftOut[]): void {
  const missing = listMissing(leftOut);
  if (missing.length === 0) return;
  const extensions = leftOut.filter(isExtension);
  // Without an extension, anything may be refused, except for broken rows.
  const refused = missing.filter((each) =>
    extensions.length > 0 ? hasBrokenRows(each) : each.required && !isEnvironmentState(each.sqlState ?? ''),
  );
  if (refused.length > 0) throw new RestoreIncomplete(describeMissing(refused));
  throw new RestoreUntested(describeMissing([...new Set([...extensions, ...missing])]));
}

/**
 * Creates ordinary roles for the database's owner and for those that its policies name. A superuser's restore also needs
 * the owners of all objects. Resolves to the database's owner.
 */
async function ensureDumpRoles(
  { url, password }: ThrowawayPostgres,
  { database, archive }: OpenedDump,
  isForSuperuser: boolean,
  options: ToolOptions,
): Promise<string> {
  const role = database === undefined || database.owner === 'postgres' ? 'node' : database.owner;
  await using session = await openSession(parseConnection({ url: url('postgres') }), options);
  const entries = archive?.head.entries ?? [];
  const policies = entries.filter(({ kind }) => kind === 'POLICY');
  const owners = isForSuperuser ? entries.flatMap(({ owner }) => owner || []) : [];
  for (const name of new Set([role, ...owners, ...policies.flatMap(({ sql }) => parseRequiredRoles(sql.trim()))])) {
    const found = await session.queryRows(`SELECT 1 FROM pg_roles WHERE rolname = ${quoteLiteral(name)}`);
    if (found.length === 0)
      await session.run(`CREATE ROLE ${quoteIdentifier(name)} LOGIN CREATEDB PASSWORD ${quoteLiteral(password)}`);
  }
  return role;
}

/** PostgreSQL in this process, for machines without a server. Only for plain dumps that fit into memory. */
export async function startIsolatedPglite(): Promise<IsolatedServer> {
  // Loaded only when needed: most machines have PostgreSQL.
  const { Engine } = await importPglite();
  const databases = new Map<string, PGlite>();
  return {
    title: 'PGlite, in this process',
    restore: async (name, content, open, { onProgress, signal }) => {
      if (content !== PLAIN_DUMP) throw new UnsupportedDump(`${content} needs PostgreSQL, which is not installed`);
      const bytes = Buffer.concat(await Array.fromAsync(open()));
      signal?.throwIfAborted();
      const database = await Engine.create();
      databases.set(name, database);
      await database.exec(bytes.toString());
      onProgress?.({ bytes: bytes.length, indexes: 0, allIndexes: 0, unindexedBytes: 0 });
      return undefined;
    },
    queryFacts: async (name, queries) => {
      const database = databases.get(name);
      if (database === undefined) throw new TypeError(`nothing was restored as ${name}`);
      const session = createPgliteSession(database);
      await beginReadOnlySnapshotTransaction(session);
      const facts = await createFactsQuerier(session)(queries);
      await session.run('ROLLBACK');
      return facts;
    },
    getLogin: () => undefined,
    stop: async () => {
      await Promise.all([...databases.values()].map((database) => database.close()));
      databases.clear();
    },
  };
}

/** Uses COPY, because it returns values in the server's text format, and a query converts them to JavaScript types. */
function createPgliteSession(database: PGlite): Session {
  return {
    run: async (command) => void (await database.exec(command)),
    queryRows: async (query) => {
      const { blob } = await database.query(`COPY (${query}) TO '/dev/blob'`);
      const text = Buffer.from((await blob?.arrayBuffer()) ?? new ArrayBuffer(0)).toString('latin1');
      return text.split('\n').slice(0, -1).map(parseCopyLine);
    },
    copyIn: () => Promise.reject(new TypeError('this session only reads')),
    close: async () => {},
  };
}
