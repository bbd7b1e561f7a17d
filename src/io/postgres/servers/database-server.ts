import { defineError, ignoreError } from '#core/errors.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { ListedDatabase } from '#core/restore/state.ts';
import { type Connection, type PostgresSource, parseConnection } from '../connection.ts';
import { DatabaseNotReadable, NoSuchDatabase, PostgresToolFailed } from '../errors.ts';
import { createClassifiedPostgresError } from '../failures.ts';
import { quoteIdentifier } from '../quote.ts';
import { openReconnectingSession } from '../sessions/reconnecting.ts';
import { type OwnedSession, openSession, queryRequiredValue, quoteLiteral } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';
import { createStatementRunner } from '../sessions/statement-runner.ts';
import { getSqlState, OBJECT_IN_USE, toErrorOptions } from '../sql-state.ts';
import type { ToolOptions } from '../tools.ts';
import { AdvisoryLocks } from './advisory-locks.ts';
import { type Attachments, listAttachments } from './attachments.ts';
import { queryServerCapacity, type ServerCapacity } from './capacity.ts';
import {
  type ClientScope,
  countChangedRows,
  type DatabaseClient,
  listDatabaseClients,
  terminateOwnClients,
} from './clients.ts';
import {
  type CreateDatabaseOptions,
  type DumpedDatabase,
  filterSupportedOptions,
  formatDatabaseOptions,
  queryDatabaseOptions,
} from './database-options.ts';
import {
  buildSettingCommands,
  buildSqlToCopyDatabaseAccess,
  type DatabaseSetting,
  isDefaultReadOnlySetting,
  type Ownership,
  queryDatabaseSettings,
  queryOwnership,
} from './database-properties.ts';
import { listHeirs, queryDatabaseOwner, queryServerFacts, type ServerFacts } from './facts.ts';
import { queryFreeSpace, queryLogGrowth } from './free-space.ts';
import { listMissingLocales } from './locales.ts';

/** Somebody is connected to a database that must be replaced. */
export const TargetInUse = defineError(
  'TargetInUse',
  'refused',
  (database: string, clients: readonly string[], options?: ErrorOptions) => [
    `database ${database} is in use by ${clients.join(', ')}`,
    'Stop the node, and everything else that is connected to its databases. Then run this again.',
    options,
  ],
);

export const createTargetInUseError = (database: string, clients: readonly DatabaseClient[]) =>
  new TargetInUse(
    database,
    clients.map(({ text }) => text),
  );

/** A new name for a database, and optionally a new comment. */
export interface Renaming {
  readonly from: string;
  readonly to: string;
  /** Null removes the comment. */
  readonly comment?: string | null;
}

/** Manages the databases of a server, over one connection. Every method rejects with a subclass of `CaptureFailed`. */
export interface DatabaseServer {
  /** All databases, sorted by name. */
  listDatabases(): Promise<ListedDatabase[]>;
  /** Disk space of a database. Undefined if the user may not see it. */
  querySize(name: string): Promise<number | undefined>;
  queryFacts(): Promise<ServerFacts>;
  /** The locales among these options that the server lacks. */
  listMissingLocales(options: CreateDatabaseOptions): Promise<LeftOut[]>;
  /** The roles that have the permissions of this one, including itself. */
  listHeirs(role: string): Promise<string[]>;
  queryCapacity(): Promise<ServerCapacity>;
  /** Free disk space for databases. Undefined if unknown. */
  queryFreeSpace(): Promise<number | undefined>;
  /** By how many bytes the write-ahead log may grow while a database of this size is loaded. */
  queryLogGrowth(bytes: number): Promise<number>;
  /** Undefined if there is no such database. */
  queryOwnership(name: string): Promise<Ownership | undefined>;
  /**
   * Creates an empty database with the options and owner of `dumped`, or else those of `like` if it exists, as far as
   * the server supports them. Resolves to what was left out.
   */
  create(name: string, like: string, dumped?: DumpedDatabase): Promise<LeftOut[]>;
  drop(name: string): Promise<void>;
  /** The subscriptions of a database that this user may not remove. */
  listForeignSubscriptions(name: string): Promise<{ readonly subscription: string; readonly owner: string }[]>;
  /** Copies permissions, connection limit and settings, but not the write protection, if `from` exists. */
  copyProperties(from: string, to: string): Promise<void>;
  /** Names of the settings that `from` has and `to` lacks, such as those that only a superuser may set. */
  listLostSettings(from: string, to: string): Promise<string[]>;
  comment(name: string, text: string): Promise<void>;
  /** Connections to a database, at most ten: those that may write first, then the oldest. */
  listClients(name: string, scope?: ClientScope): Promise<DatabaseClient[]>;
  listAttachments(name: string): Promise<Attachments>;
  /** Ends this user's connections from Ledgerhold to a database, such as an index build that a killed restore has left. */
  terminateOwnClients(name: string): Promise<void>;
  /** Counts the rows changed in a database so far. Undefined if it refuses the connection, or does not exist. */
  countChangedRows(name: string): Promise<number | undefined>;
  /** Renames all databases in one transaction. Rejects with `TargetInUse`; the connection cannot be used afterwards. */
  rename(renamings: readonly Renaming[]): Promise<void>;
  /** Takes a lock with this name. Resolves to false if another connection has it. The lock ends with the connection. */
  tryLock(name: string): Promise<boolean>;
  /** Never rejects. May be called again. */
  close(): Promise<void>;
}

/**
 * Connects to the server with the source's user, but to another database: the source's may not exist. With `reconnects`,
 * for long work, a lost connection is replaced and its locks are taken again.
 */
export async function openDatabaseServer(
  source: PostgresSource,
  options: ToolOptions,
  { reconnects = false } = {},
): Promise<DatabaseServer> {
  const connectToMaintenanceDatabase = () => openMaintenanceSession(parseConnection(source), options);
  const createConnector = (database: string) => () => openSession({ ...parseConnection(source), database }, options);
  const { host, port } = parseConnection(source);
  const locks = new AdvisoryLocks();
  const lasting = reconnects
    ? await openReconnectingSession(`PostgreSQL at ${host}:${port}`, connectToMaintenanceDatabase, (next) =>
        locks.retake(next),
      )
    : undefined;
  const session = lasting ?? (await connectToMaintenanceDatabase());
  return {
    listDatabases: () => listDatabases(session),
    querySize: (name) => queryDatabaseSize(session, name),
    queryFacts: () => queryServerFacts(session),
    listMissingLocales: (wanted) => listMissingLocales(wanted, connectToMaintenanceDatabase),
    listHeirs: (role) => listHeirs(session, role),
    queryCapacity: () => queryServerCapacity(session),
    queryFreeSpace: () => queryFreeSpace(session, parseConnection(source), options),
    queryLogGrowth: (bytes) => queryLogGrowth(session, bytes),
    queryOwnership: (name) => queryOwnership(session, name),
    create: (name, like, dumped) => createDatabase(session, { name, like, dumped }, parseConnection(source), options),
    drop: (name) => dropDatabase(session, name, createConnector(name)),
    listForeignSubscriptions: (name) => listSubscriptionsOwnedByOthers(session, name),
    copyProperties: (from, to) => copyDatabaseProperties(session, from, to, connectToMaintenanceDatabase),
    listLostSettings: (from, to) => listSettingsMissingInTarget(session, from, to),
    comment: (name, text) => session.run(buildCommentSql(name, text)),
    listClients: (name, scope) => listDatabaseClients(session, name, createConnector(name), scope),
    listAttachments: (name) => listAttachments(session, name),
    terminateOwnClients: (name) => terminateOwnClients(session, name),
    countChangedRows: (name) => countChangedRows(createConnector(name)),
    rename: async (renamings) => renameDatabases((await lasting?.pin()) ?? session, renamings),
    tryLock: (name) => locks.tryTake(session, name),
    close: session.close,
  };
}

/** Opens the server like `openDatabaseServer`, runs `work`, and closes it. */
export async function withDatabaseServer<T>(
  source: PostgresSource,
  options: ToolOptions,
  work: (server: DatabaseServer) => Promise<T>,
): Promise<T> {
  const server = await openDatabaseServer(source, options);
  try {
    return await work(server);
  } finally {
    await server.close();
  }
}

/** Connects to `postgres`, or else `template1`. Every server has one of them, unless somebody dropped both. */
export async function openMaintenanceSession(connection: Connection, options: ToolOptions): Promise<OwnedSession> {
  const open = (database: string) => openSession({ ...connection, database }, options);
  return (await open('postgres').catch(ignoreError(NoSuchDatabase))) ?? open('template1');
}

type Connect = () => Promise<OwnedSession>;

/** A session in any database of the server will do. */
export async function listDatabases(session: Session): Promise<ListedDatabase[]> {
  const rows = await session.queryRows(
    `SELECT datname, oid, shobj_description(oid, 'pg_database') FROM pg_database ORDER BY datname`,
  );
  return rows.map(([name, oid, comment]) => ({ name: name ?? '', oid: oid ?? '', comment: comment ?? null }));
}

async function queryDatabaseSize(session: Session, name: string): Promise<number | undefined> {
  const rows = await session.queryRows(
    `SELECT CASE WHEN has_database_privilege(oid, 'CONNECT') THEN pg_database_size(oid) END
     FROM pg_database WHERE datname = ${quoteLiteral(name)}`,
  );
  const size = rows[0]?.[0];
  return size === null || size === undefined ? undefined : Number(size);
}

interface CreateOptions {
  readonly name: string;
  readonly like: string;
  readonly dumped: DumpedDatabase | undefined;
}

/** Creates an empty database from template0: other templates may have tables, and allow no other locale. */
async function createDatabase(
  session: Session,
  { name, like, dumped }: CreateOptions,
  connection: Connection,
  options: ToolOptions,
): Promise<LeftOut[]> {
  const facts = await queryServerFacts(session);
  const wanted = dumped?.form ?? (await queryDatabaseOptions(session, like)) ?? new Map([['ENCODING', "'UTF8'"]]);
  const { form, leftOut } = filterSupportedOptions(wanted, facts, like);
  const owner = chooseDatabaseOwner(dumped?.owner, await queryDatabaseOwner(session, like), facts);
  await using attempts = createStatementRunner(
    { ...connection, database: await queryRequiredValue(session, 'SELECT current_database()') },
    undefined,
    options,
  );
  const tryCreateDatabase = (createOptions: CreateDatabaseOptions) =>
    attempts.run(
      `CREATE DATABASE ${quoteIdentifier(name)} OWNER ${quoteIdentifier(owner)} TEMPLATE template0 ${formatDatabaseOptions(createOptions)}`,
    );
  const refusal = await tryCreateDatabase(form);
  if (refusal === undefined) return [...leftOut];
  if (!NO_SUCH_LOCALE.test(refusal.code))
    throw createClassifiedPostgresError(refusal.why, { ...connection, database: name }, toErrorOptions(refusal));
  const plain = new Map([...form].filter(([option]) => !option.startsWith('LC_') && option !== 'LOCALE'));
  const again = await tryCreateDatabase(plain);
  if (again !== undefined)
    throw createClassifiedPostgresError(again.why, { ...connection, database: name }, toErrorOptions(again));
  const what = `the locale ${form.get('LOCALE') ?? form.get('LC_COLLATE')}`;
  const statement = `CREATE DATABASE ${quoteIdentifier(like)} TEMPLATE template0 ${formatDatabaseOptions(wanted)};`;
  return [
    ...leftOut,
    { what, why: `${refusal.why}; it has the server's default`, make: `-- on a server that has it: ${statement}` },
  ];
}

/** Codes of CREATE DATABASE for a missing locale: `wrong_object_type`, `invalid_parameter_value`. */
const NO_SUCH_LOCALE = /^(?:42809|22023)$/;

/**
 * The owner of a restored database: the dumped owner, unless that role is missing, or is a superuser and the existing
 * database has another owner.
 */
export function chooseDatabaseOwner(
  dumpedOwner: string | undefined,
  currentOwner: string | undefined,
  { roles, user }: ServerFacts,
): string {
  const role = dumpedOwner === undefined ? undefined : roles.get(dumpedOwner);
  if (dumpedOwner !== undefined && role?.within === true && (currentOwner === undefined || !role.superuser))
    return dumpedOwner;
  return currentOwner ?? user;
}

/**
 * A template or a database with subscriptions cannot be dropped, so change that first. A restored copy's subscriptions
 * were never connected.
 */
async function dropDatabase(session: Session, name: string, connect: Connect): Promise<void> {
  const subscriptions = await session.queryRows(
    `SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = ${quoteLiteral(name)}`,
  );
  if (subscriptions.length > 0) {
    await using inside = await connect();
    for (const [subscription] of subscriptions) {
      const one = quoteIdentifier(subscription ?? '');
      for (const how of ['DISABLE', 'SET (slot_name = NONE)']) await inside.run(`ALTER SUBSCRIPTION ${one} ${how}`);
      await inside.run(`DROP SUBSCRIPTION ${one}`);
    }
  }
  const [template] = await session.queryRows(
    `SELECT 1 FROM pg_database WHERE datistemplate AND datname = ${quoteLiteral(name)}`,
  );
  if (template !== undefined) await session.run(`ALTER DATABASE ${quoteIdentifier(name)} IS_TEMPLATE false`);
  await session.run(`DROP DATABASE ${quoteIdentifier(name)}`);
}

async function listSubscriptionsOwnedByOthers(session: Session, databaseName: string) {
  const rows = await session.queryRows(
    `SELECT subname, pg_get_userbyid(subowner) FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
     WHERE datname = ${quoteLiteral(databaseName)} AND NOT pg_has_role(subowner, 'USAGE')`,
  );
  return rows.map(([subscription, owner]) => ({ subscription: subscription ?? '', owner: owner ?? '' }));
}

async function copyDatabaseProperties(
  session: Session,
  sourceDatabase: string,
  targetDatabase: string,
  openExtraSession: Connect,
): Promise<void> {
  if ((await queryOwnership(session, sourceDatabase)) === undefined) return;
  for (const command of await buildSqlToCopyDatabaseAccess(session, sourceDatabase, targetDatabase))
    await session.run(command);
  for (const setting of await queryDatabaseSettings(session, sourceDatabase))
    if (!isDefaultReadOnlySetting(setting)) await tryApplySetting(targetDatabase, setting, openExtraSession);
}

/** Applies a setting and ignores a refusal. Uses an extra session, because an error makes a session unusable. */
async function tryApplySetting(database: string, setting: DatabaseSetting, openExtraSession: Connect): Promise<void> {
  await using session = await openExtraSession();
  try {
    for (const command of buildSettingCommands(database, setting)) await session.run(command);
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `listSettingsMissingInTarget` finds the setting
    if (!(error instanceof DatabaseNotReadable || error instanceof PostgresToolFailed)) throw error;
  }
}

async function listSettingsMissingInTarget(
  session: Session,
  sourceDatabase: string,
  targetDatabase: string,
): Promise<string[]> {
  const listSettingTitles = async (database: string) =>
    (await queryDatabaseSettings(session, database))
      .filter((setting) => !isDefaultReadOnlySetting(setting))
      .map(({ role, name }) => (role === null ? name : `${name} of ${role}`));
  const kept = await listSettingTitles(targetDatabase);
  return (await listSettingTitles(sourceDatabase)).filter((title) => !kept.includes(title));
}

const buildCommentSql = (databaseName: string, commentText: string | null): string =>
  `COMMENT ON DATABASE ${quoteIdentifier(databaseName)} IS ${commentText === null ? 'NULL' : quoteLiteral(commentText)}`;

async function renameDatabases(session: Session, renamings: readonly Renaming[]): Promise<void> {
  await session.run('BEGIN');
  for (const { from, to, comment } of renamings) {
    await renameDatabase(session, from, to);
    if (comment !== undefined) await session.run(buildCommentSql(to, comment));
  }
  await session.run('COMMIT');
}

async function renameDatabase(session: Session, from: string, to: string): Promise<void> {
  try {
    await session.run(`ALTER DATABASE ${quoteIdentifier(from)} RENAME TO ${quoteIdentifier(to)}`);
  } catch (cause) {
    if (getSqlState(cause) !== OBJECT_IN_USE) throw cause;
    throw new TargetInUse(from, ['a new connection, or the background worker of an extension'], { cause });
  }
}
