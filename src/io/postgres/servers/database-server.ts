import { defineError } from '../../../core/errors.ts';
import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { ListedDatabase } from '../../../core/restore/state.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { type Connection, connectionOf, type PostgresSource } from '../connection.ts';
import { DatabaseNotReadable, NoSuchDatabase, PostgresToolFailed } from '../errors.ts';
import { failureNamed } from '../failures.ts';
import { identifier } from '../quote.ts';
import { attemptsOn } from '../sessions/attempts.ts';
import { literal, oneValue, openSession, type Session } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';
import { clientsOf, type DatabaseClient, rowsChanged } from './clients.ts';
import { type DatabaseForm, type DumpedDatabase, formOf, formWithin, optionsText } from './database-form.ts';
import {
  accessCommands,
  type DatabaseSetting,
  isFence,
  type Ownership,
  ownershipOf,
  settingCommands,
  settingsOf,
} from './database-properties.ts';
import { ownerOf, type ServerFacts, serverFacts } from './facts.ts';
import { roomOf } from './room.ts';

/** Somebody is connected to a database that must be replaced. */
export const TargetInUse = defineError(
  'TargetInUse',
  'refused',
  (database: string, visitors: readonly string[], options?: ErrorOptions) => [
    `database ${database} is in use by ${visitors.join(', ')}`,
    'Stop the node, and everything else that is connected to its databases. Then run this again.',
    options,
  ],
);

export const inUse = (database: string, clients: readonly DatabaseClient[]) =>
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
  databases(): Promise<ListedDatabase[]>;
  /** Disk space of a database. Undefined if the user may not see it. */
  bytes(name: string): Promise<number | undefined>;
  facts(): Promise<ServerFacts>;
  /** Free disk space for databases. Undefined if unknown. */
  room(): Promise<number | undefined>;
  /** Undefined if there is no such database. */
  ownership(name: string): Promise<Ownership | undefined>;
  /**
   * Creates an empty database with the options and owner of `dumped`, or else those of `like` if it exists, as far as
   * the server supports them. Resolves to what was left out.
   */
  create(name: string, like: string, dumped?: DumpedDatabase): Promise<LeftOut[]>;
  drop(name: string): Promise<void>;
  /** The subscriptions of a database that this user may not remove. */
  foreignSubscriptions(name: string): Promise<{ readonly subscription: string; readonly owner: string }[]>;
  /** Copies permissions, connection limit and settings, but not the write protection, if `from` exists. */
  carry(from: string, to: string): Promise<void>;
  /** Settings that `from` has and `to` lacks, for people. For example, only a superuser may set some. */
  lost(from: string, to: string): Promise<string[]>;
  comment(name: string, text: string): Promise<void>;
  /** Connections to a database, at most ten: those that may write first, then the oldest. */
  clients(name: string): Promise<DatabaseClient[]>;
  /** How many rows clients have changed in a database so far. Undefined if it does not let us in, or does not exist. */
  rowsChanged(name: string): Promise<number | undefined>;
  /** Renames all databases in one transaction. Rejects with `TargetInUse`; the connection cannot be used afterwards. */
  rename(renamings: readonly Renaming[]): Promise<void>;
  /** Takes a lock with this name. Resolves to false if another connection has it. The lock ends with the connection. */
  lock(name: string): Promise<boolean>;
  /** Never rejects. May be called again. */
  close(): Promise<void>;
}

/** Connects to the server with the source's user, but to another database: the source's may not exist. */
export async function openDatabaseServer(source: PostgresSource, options: ToolOptions): Promise<DatabaseServer> {
  const open = () => openBeside(connectionOf(source), options);
  const inside = (database: string) => () => openSession({ ...connectionOf(source), database }, options);
  const session = await open();
  return {
    databases: () => databases(session),
    bytes: (name) => bytes(session, name),
    facts: () => serverFacts(session),
    room: () => roomOf(session, connectionOf(source), options),
    ownership: (name) => ownershipOf(session, name),
    create: (name, like, dumped) => create(session, { name, like, dumped }, connectionOf(source), options),
    drop: (name) => drop(session, name, { ...connectionOf(source), database: name }, options),
    foreignSubscriptions: (name) => foreignSubscriptions(session, name),
    carry: (from, to) => carry(session, from, to, open),
    lost: (from, to) => lost(session, from, to),
    comment: (name, text) => session.run(commentOn(name, text)),
    clients: (name) => clientsOf(session, name, inside(name)),
    rowsChanged: (name) => rowsChanged(inside(name)),
    rename: (renamings) => rename(session, renamings),
    lock: async (name) => {
      const rows = await session.rows(
        `SELECT pg_try_advisory_lock(hashtext('ledgerhold'), hashtext(${literal(name)}))`,
      );
      return rows[0]?.[0] === 't';
    },
    close: session.close,
  };
}

/** Like `openDatabaseServer`, for one piece of work. */
export async function onDatabaseServer<T>(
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

/** Every server has one of these two databases, unless somebody deleted them. */
async function openBeside(connection: Connection, options: ToolOptions): Promise<Session> {
  try {
    return await openSession({ ...connection, database: 'postgres' }, options);
  } catch (error) {
    if (!(error instanceof NoSuchDatabase)) throw error;
    return openSession({ ...connection, database: 'template1' }, options);
  }
}

async function databases(session: Session): Promise<ListedDatabase[]> {
  const rows = await session.rows(
    `SELECT datname, oid, shobj_description(oid, 'pg_database') FROM pg_database ORDER BY datname`,
  );
  return rows.map(([name, oid, comment]) => ({ name: name ?? '', oid: oid ?? '', comment: comment ?? null }));
}

async function bytes(session: Session, name: string): Promise<number | undefined> {
  const rows = await session.rows(
    `SELECT CASE WHEN has_database_privilege(oid, 'CONNECT') THEN pg_database_size(oid) END
     FROM pg_database WHERE datname = ${literal(name)}`,
  );
  const size = rows[0]?.[0];
  return size === null || size === undefined ? undefined : Number(size);
}

interface Wish {
  readonly name: string;
  readonly like: string;
  readonly dumped: DumpedDatabase | undefined;
}

/** Uses template0: other templates may have tables, and only this one allows another locale. */
async function create(
  session: Session,
  { name, like, dumped }: Wish,
  connection: Connection,
  options: ToolOptions,
): Promise<LeftOut[]> {
  const facts = await serverFacts(session);
  const wanted = dumped?.form ?? (await formOf(session, like)) ?? new Map([['ENCODING', "'UTF8'"]]);
  const { form, leftOut } = formWithin(wanted, facts, like);
  const owner = ownerFor(dumped?.owner, await ownerOf(session, like), facts);
  const attempts = attemptsOn(
    { ...connection, database: await oneValue(session, 'SELECT current_database()') },
    undefined,
    options,
  );
  const make = (how: DatabaseForm) =>
    attempts.run(
      `CREATE DATABASE ${identifier(name)} OWNER ${identifier(owner)} TEMPLATE template0 ${optionsText(how)}`,
    );
  try {
    const refusal = await make(form);
    if (refusal === undefined) return [...leftOut];
    if (!NO_SUCH_LOCALE.test(refusal.code)) throw failureNamed(refusal.why, { ...connection, database: name }, refusal);
    const plain = new Map([...form].filter(([option]) => !option.startsWith('LC_') && option !== 'LOCALE'));
    const again = await make(plain);
    if (again !== undefined) throw failureNamed(again.why, { ...connection, database: name }, again);
    const what = `the locale ${form.get('LOCALE') ?? form.get('LC_COLLATE')}`;
    const statement = `CREATE DATABASE ${identifier(like)} TEMPLATE template0 ${optionsText(wanted)};`;
    return [
      ...leftOut,
      { what, why: `${refusal.why}; it has the server's default`, make: `-- on a server that has it: ${statement}` },
    ];
  } finally {
    await attempts.close();
  }
}

/** Codes of CREATE DATABASE for a missing locale: `wrong_object_type`, `invalid_parameter_value`. */
const NO_SUCH_LOCALE = /^(?:42809|22023)$/;

/**
 * The owner of a restored database: the dumped one's, unless that role is missing, or is a superuser and the existing
 * database has another owner.
 */
function ownerFor(dumped: string | undefined, now: string | undefined, { roles, user }: ServerFacts): string {
  const role = dumped === undefined ? undefined : roles.get(dumped);
  if (dumped !== undefined && role?.within === true && (now === undefined || !role.superuser)) return dumped;
  return now ?? user;
}

/**
 * A template or a database with subscriptions cannot be dropped, so change that first. A restored copy's subscriptions
 * were never connected.
 */
async function drop(session: Session, name: string, there: Connection, options: ToolOptions): Promise<void> {
  const subscriptions = await session.rows(
    `SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = ${literal(name)}`,
  );
  const inside = subscriptions.length === 0 ? undefined : await openSession(there, options);
  for (const [subscription] of subscriptions) {
    const one = identifier(subscription ?? '');
    for (const how of ['DISABLE', 'SET (slot_name = NONE)']) await inside?.run(`ALTER SUBSCRIPTION ${one} ${how}`);
    await inside?.run(`DROP SUBSCRIPTION ${one}`);
  }
  await inside?.close();
  const [template] = await session.rows(`SELECT 1 FROM pg_database WHERE datistemplate AND datname = ${literal(name)}`);
  if (template !== undefined) await session.run(`ALTER DATABASE ${identifier(name)} IS_TEMPLATE false`);
  await session.run(`DROP DATABASE ${identifier(name)}`);
}

async function foreignSubscriptions(session: Session, name: string) {
  const rows = await session.rows(
    `SELECT subname, pg_get_userbyid(subowner) FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
     WHERE datname = ${literal(name)} AND NOT pg_has_role(subowner, 'USAGE')`,
  );
  return rows.map(([subscription, owner]) => ({ subscription: subscription ?? '', owner: owner ?? '' }));
}

async function carry(session: Session, from: string, to: string, open: () => Promise<Session>): Promise<void> {
  if ((await ownershipOf(session, from)) === undefined) return;
  for (const command of await accessCommands(session, from, to)) await session.run(command);
  for (const setting of await settingsOf(session, from)) if (!isFence(setting)) await trySetting(to, setting, open);
}

/** Uses its own connection, which cannot be used after a refusal. `lost` shows what was refused. */
async function trySetting(database: string, setting: DatabaseSetting, open: () => Promise<Session>): Promise<void> {
  const session = await open();
  try {
    for (const command of settingCommands(database, setting)) await session.run(command);
  } catch (error) {
    if (!(error instanceof DatabaseNotReadable || error instanceof PostgresToolFailed)) throw error;
  } finally {
    await session.close();
  }
}

async function lost(session: Session, from: string, to: string): Promise<string[]> {
  const titles = async (database: string) =>
    (await settingsOf(session, database))
      .filter((setting) => !isFence(setting))
      .map(({ role, name }) => (role === null ? name : `${name} of ${role}`));
  const kept = await titles(to);
  return (await titles(from)).filter((title) => !kept.includes(title));
}

const commentOn = (name: string, text: string | null): string =>
  `COMMENT ON DATABASE ${identifier(name)} IS ${text === null ? 'NULL' : literal(text)}`;

async function rename(session: Session, renamings: readonly Renaming[]): Promise<void> {
  await session.run('BEGIN');
  for (const { from, to, comment } of renamings) {
    await renameOne(session, from, to);
    if (comment !== undefined) await session.run(commentOn(to, comment));
  }
  await session.run('COMMIT');
}

async function renameOne(session: Session, from: string, to: string): Promise<void> {
  try {
    await session.run(`ALTER DATABASE ${identifier(from)} RENAME TO ${identifier(to)}`);
  } catch (cause) {
    if (!(cause instanceof CaptureFailed && cause.message.includes('is being accessed by other users'))) throw cause;
    throw new TargetInUse(from, ['a new connection'], { cause });
  }
}
