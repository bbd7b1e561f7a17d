import type { PGlite } from '@electric-sql/pglite';
import type { FactQuery, Facts } from '../../../core/sets/facts.ts';
import { connectionOf, type PostgresSource } from '../connection.ts';
import { textOfBytes, unescapeCopy } from '../dumps/copy-text.ts';
import { PLAIN_DUMP } from '../dumps/pglite-dump.ts';
import { ObjectRefused, UnsupportedDump } from '../errors.ts';
import { identifier } from '../quote.ts';
import { factsOf, type OpenedDump, openDump, type RestoreOptions, restoreOpened } from '../restore.ts';
import { askFacts, beginSnapshot } from '../sessions/ask-facts.ts';
import { literal, openSession, type Session } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';
import { onDatabaseServer } from './database-server.ts';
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

/** A temporary server for restoring dumps and reading them. Everything is deleted when it stops. */
export interface IsolatedServer {
  /** Title for people, such as `PostgreSQL 15.18`. */
  readonly title: string;
  /**
   * Creates the database and restores the dump into it, as an ordinary role that owns it. If rows need more, restores
   * as a superuser and resolves to the reason. `open` returns the dump from its first byte at each call. Rejects like
   * `restoreDump`.
   */
  restore(
    database: string,
    content: string,
    open: () => AsyncIterable<Uint8Array>,
    options: RestoreOptions,
  ): Promise<string | undefined>;
  facts(database: string, queries: readonly FactQuery[]): Promise<Facts>;
  /** How another program reaches a restored database, as its owner. Undefined if none can. */
  login(database: string): DatabaseLogin | undefined;
  /** May be called again. */
  stop(): Promise<void>;
}

/** Rejects with `NoPostgresTools` or `ThrowawayPostgresFailed`. */
export async function isolatedPostgres(options: ThrowawayOptions & ToolOptions): Promise<IsolatedServer> {
  const server = await startThrowawayPostgres(options);
  const { tools } = options;
  const source = { url: server.url('postgres'), ...(tools !== undefined && { tools }) };
  const owners = new Map<string, string>();
  const drop = (database: string) => onDatabaseServer(source, options, (databases) => databases.drop(database));
  return {
    title: `PostgreSQL ${server.version}`,
    restore: async (database, content, open, how) => {
      const dump = await openDump(content, open(), how);
      try {
        const owner = await ordinaryRole(server, dump, options);
        await restoreAs({ ...source, url: server.url('postgres', owner) }, database, dump, how);
        owners.set(database, owner);
        return undefined;
      } catch (error) {
        if (!(error instanceof ObjectRefused)) throw error;
        await drop(database);
        const again = await openDump(content, open(), how);
        try {
          await restoreAs(source, database, again, how);
          owners.set(database, 'postgres');
        } finally {
          await again.close();
        }
        return error.message;
      } finally {
        await dump.close();
      }
    },
    facts: (database, queries) => factsOf(source, database, queries, options),
    login: (database) => {
      const user = owners.get(database);
      const { port, password } = server;
      return user === undefined
        ? undefined
        : { host: '127.0.0.1', port: String(port), database, user, password, url: server.url(database, user) };
    },
    stop: server.stop,
  };
}

async function restoreAs(source: PostgresSource, database: string, dump: OpenedDump, options: RestoreOptions) {
  await onDatabaseServer(source, options, (databases) => databases.create(database, database, dump.database));
  await restoreOpened(source, database, dump, options);
}

/** Creates an ordinary role with the name of the database's owner. */
async function ordinaryRole(
  { url, password }: ThrowawayPostgres,
  { database }: OpenedDump,
  options: ToolOptions,
): Promise<string> {
  const role = database === undefined || database.owner === 'postgres' ? 'node' : database.owner;
  const session = await openSession(connectionOf({ url: url('postgres') }), options);
  try {
    const found = await session.rows(`SELECT 1 FROM pg_roles WHERE rolname = ${literal(role)}`);
    if (found.length === 0) {
      await session.run(`CREATE ROLE ${identifier(role)} LOGIN CREATEDB PASSWORD ${literal(password)}`);
    }
    return role;
  } finally {
    await session.close();
  }
}

/** PostgreSQL in this process, for machines without a server. Only for plain dumps that fit into memory. */
export async function isolatedPglite(): Promise<IsolatedServer> {
  // Loaded only when needed: most machines have PostgreSQL.
  const { PGlite: Engine } = await import('@electric-sql/pglite');
  const databases = new Map<string, PGlite>();
  return {
    title: 'PGlite, in this process',
    restore: async (name, content, open, { onBytes, signal }) => {
      if (content !== PLAIN_DUMP) throw new UnsupportedDump(`${content} needs PostgreSQL, which is not installed`);
      const bytes = Buffer.concat(await Array.fromAsync(open()));
      signal?.throwIfAborted();
      const database = await Engine.create();
      databases.set(name, database);
      await database.exec(bytes.toString());
      onBytes?.(bytes.length);
      return undefined;
    },
    facts: async (name, queries) => {
      const database = databases.get(name);
      if (database === undefined) throw new TypeError(`nothing was restored as ${name}`);
      const session = pgliteSession(database);
      await beginSnapshot(session);
      const facts = await askFacts(session)(queries);
      await session.run('ROLLBACK');
      return facts;
    },
    login: () => undefined,
    stop: async () => {
      await Promise.all([...databases.values()].map((database) => database.close()));
      databases.clear();
    },
  };
}

/** Uses COPY, because it returns values in the server's text format, and a query converts them to JavaScript types. */
function pgliteSession(database: PGlite): Session {
  return {
    run: async (command) => void (await database.exec(command)),
    rows: async (query) => {
      const { blob } = await database.query(`COPY (${query}) TO '/dev/blob'`);
      const text = Buffer.from((await blob?.arrayBuffer()) ?? new ArrayBuffer(0)).toString('latin1');
      const lines = text.split('\n').slice(0, -1);
      return lines.map((line) => line.split('\t').map((raw) => textOf(unescapeCopy(raw))));
    },
    close: async () => {},
  };
}

const textOf = (value: string | null): string | null => (value === null ? null : textOfBytes(value));
