import { LedgerholdError } from '#core/errors.ts';
import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import { type DiscoveryContext, NodeNotFound } from '#features/setup/discover/discovery.ts';
import { encodeUrlPassword, parseConnection } from '#io/postgres/connection.ts';
import { DatabaseNotReadable, DatabaseUnavailable, LoginRefused, WrongPassword } from '#io/postgres/errors.ts';
import { isDatabaseRefused } from '#io/postgres/failures.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { beginReadOnlySnapshotTransaction, createLiveFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { Session, SqlRow } from '#io/postgres/sessions/session-port.ts';
import { assertNotReplica } from '#io/postgres/sessions/snapshot.ts';
import { listUnreadableObjects } from '#io/postgres/sessions/unreadable.ts';
import { mayNeedBackup, SUCCESSOR_ADVICE, TAKE_OR_IGNORE } from '#protocols/canton/other-databases.ts';
import {
  isKnownApp,
  isUninitializedNode,
  RECOGNITION_QUERIES,
  type Recognized,
  recognizeDatabase,
} from '#protocols/canton/recognize.ts';
import { askHowAppResumes, type ResumesSetting } from './own-records.ts';

export interface DiscoveredDatabase extends Recognized {
  readonly name: string;
  /** With the password, if there is one. */
  readonly url: string;
  readonly major: number;
  /** An app that is not one of Splice, and does not name its participant. */
  readonly isAddedApp?: true;
  readonly resumes?: ResumesSetting | undefined;
}

interface Inspected extends DiscoveredDatabase {
  /** The server's start time and the database's name: the same for every address of the database. */
  readonly key: string;
  readonly server: string;
  readonly isWanted: boolean;
  readonly isInUse: boolean;
}

/** A database without a node's data. */
interface Other extends Inspected {
  /** It is a known app, or an address names it. */
  readonly isApp: boolean;
  readonly isKnown: boolean;
}

const ADDED_APP = {
  role: 'app',
  identity: null,
  readsFrom: [],
  problem: undefined,
  schemas: [],
  isAddedApp: true,
} as const;

const LIST_DATABASES = `SELECT datname, current_setting('server_version_num')::int / 10000,
  EXISTS (SELECT FROM pg_stat_activity a WHERE a.datid = d.oid AND a.usesysid IS NOT NULL AND a.application_name <> 'ledgerhold'),
  extract(epoch FROM pg_postmaster_start_time()), shobj_description(d.oid, 'pg_database')
  FROM pg_database d WHERE datallowconn AND NOT datistemplate ORDER BY datname`;

/**
 * Finds the Canton databases at the addresses: all of a server, or the named one. A participant and the apps on its
 * server that read from it are always found together, because one restored without the other forks.
 */
export async function findDatabases(
  ctx: DiscoveryContext,
  addresses: readonly string[],
  via: string | undefined,
): Promise<DiscoveredDatabase[]> {
  const inspected: Inspected[] = [];
  const others: Other[] = [];
  const uninitialized = new Set<string>();
  let notFound: Error | undefined;
  for (const address of addresses) {
    const server = await inspectServer(ctx, address, via);
    notFound ??= server.notFound;
    inspected.push(...server.found);
    others.push(...server.others);
    for (const name of server.uninitialized) uninitialized.add(name);
  }
  const wanted = inspected.filter(({ isWanted }) => isWanted);
  if (notFound && wanted.length === 0) throw notFound;
  const isSameNode = (a: Inspected, b: Inspected) => a.role === b.role && getOwner(a) === getOwner(b);
  const linked = inspected.filter(
    (each) => wanted.some((one) => areLinked(each, one)) && !wanted.some((one) => isSameNode(each, one)),
  );
  const unique = [...new Map([...wanted, ...linked].map((each) => [each.key, each])).values()];
  // A successor has its predecessor's identity, but is no copy of it.
  const copies = Map.groupBy(unique, (each) =>
    each.identity === null ? each.key : `${each.role} ${each.identity} ${each.serial}`,
  );
  const chosen = [...copies.values()].map(chooseCopyInUse);
  for (const { name, url, major, problem, schemas } of chosen) {
    await assertReadable(ctx, url, via, major);
    if (problem === undefined) continue;
    if (schemas.length > 1)
      throw new NodeNotFound(
        `the database ${name} has several nodes, in the schemas ${schemas.join(', ')}`,
        'Move each node into a database of its own: a backup and a restore cover a whole database.',
      );
    ctx.report({
      type: 'warning',
      message: `A backup of the database ${name} would have an unknown order: ${problem}.`,
    });
  }
  const omitted = inspected.filter(({ key }) => !chosen.some((each) => each.key === key));
  for (const { name, role } of new Map(omitted.map((each) => [each.key, each])).values())
    ctx.report({ type: 'warning', message: `The ${role} database ${name} is left out: it will not be backed up.` });
  if (uninitialized.size > 0) {
    const message = `These databases have no Canton data yet, and will not be backed up: ${[...uninitialized].join(', ')}. ${SUCCESSOR_ADVICE}`;
    ctx.report({ type: 'warning', message });
  }
  return [...chosen, ...(await chooseApps(ctx, others, inspected, chosen, via))];
}

/** Takes each app whose participant is beyond doubt, and names the remaining databases. */
async function chooseApps(
  ctx: DiscoveryContext,
  others: readonly Other[],
  inspected: readonly Inspected[],
  chosen: readonly Inspected[],
  via: string | undefined,
): Promise<Inspected[]> {
  const participants = inspected.filter(({ role }) => role === 'participant');
  const apps = new Map<string, Inspected>();
  // Each address of a server finds all its databases, but names only one.
  const unique = [...Map.groupBy(others, ({ key }) => key).values()];
  for (const app of unique.flatMap((same) => same.find(({ isApp }) => isApp) ?? same.slice(0, 1))) {
    const near = participants.filter(({ server }) => server === app.server);
    const [owner, second] = new Set((near.length > 0 ? near : participants).map(({ identity }) => identity));
    if (!owner || second !== undefined || !chosen.some(({ identity }) => identity === owner)) continue;

    const resumes = app.isKnown ? undefined : await askHowAppResumes(ctx, { ...app, isNamed: app.isApp }, via);
    if (!app.isApp && resumes === undefined) continue;
    try {
      await assertReadable(ctx, app.url, via, app.major);
      apps.set(app.key, { ...app, readsFrom: [owner], resumes });
    } catch (error) {
      if (!(error instanceof DatabaseNotReadable)) throw error;
      ctx.report({ type: 'warning', message: `${error.message}. ${error.remedy}` });
    }
  }
  const names = new Set(others.filter(({ key }) => !apps.has(key)).map(({ name }) => name));
  const message = `These databases will not be backed up: ${[...names].join(', ')}. ${TAKE_OR_IGNORE}`;
  if (names.size > 0) ctx.report({ type: 'warning', message });
  return [...apps.values()];
}

/** `pg_dump` stops at the first object that its user may not read. */
async function assertReadable(ctx: DiscoveryContext, url: string, via: string | undefined, major: number) {
  const source = { url, ...(via !== undefined && { via }) };
  const objects = await listUnreadableObjects(source, { environment: ctx.childEnv });
  if (objects.length === 0) return;
  const { user, database } = parseConnection(source);
  const grant = `GRANT ${major < 14 ? 'THEIR_OWNER' : 'pg_read_all_data'} TO ${quoteIdentifier(user)};`;
  throw new DatabaseNotReadable(
    `${user} may not read ${objects.slice(0, 3).join(', ')}${objects.length > 3 ? ' and more' : ''} in the database ${database}`,
    `Use the node’s own user, or let a superuser run \`${grant}\` Row-level security also needs BYPASSRLS, and large objects need their owner.`,
  );
}

const getOwner = ({ identity, readsFrom }: Recognized): string => identity ?? readsFrom.join();

const areLinked = (a: Recognized, b: Recognized): boolean =>
  a.readsFrom.includes(b.identity ?? '') || b.readsFrom.includes(a.identity ?? '');

/** A migration or a restore leaves the node's earlier database on the server. */
function chooseCopyInUse(copies: readonly Inspected[]): Inspected {
  const [chosen, second] = copies.length === 1 ? copies : copies.filter(({ isInUse }) => isInUse);
  if (chosen !== undefined && second === undefined) return chosen;
  throw new NodeNotFound(
    `the databases ${copies.map(({ name, server }) => `${name} at ${server}`).join(', ')} belong to the same ${copies[0]?.role}`,
    'Give the address of each database that the node uses, as in postgres://USER@HOST/DATABASE.',
  );
}

/** A database's address with the login in its parameters, as in JDBC; and with the login before the host. */
const ADDRESS_FORMS = [
  /^(\w+:\/\/)()([^@/?]*)([^@?]*)\?((?:.*&)?(?:user|password)=.*|[^@]*)$/s,
  /^(\w+:\/\/)(.*)@([^@/?]*)([^@?]*)(?:\?([^@]*))?$/s,
];

/** These tune the node's own connections. The schema does not matter, because a backup has them all. */
const IGNORED_PARAMETER =
  /^(application_?name|(current)?schema|(connect|login|socket)_?timeout|(tcp)?keepalive.*|prepareThreshold|reWriteBatchedInserts)$/i;

/** Converts libpq's and JDBC's addresses to the config's. Without a database, the URL names `postgres`. */
export function toDatabaseUrl(address: string): string {
  const [, scheme, login = '', server = '', path = '', query] =
    ADDRESS_FORMS.map((form) => form.exec(address)).find(Boolean) ?? [];
  if (scheme === undefined) return address;
  const parameters = new URLSearchParams(
    [...new URLSearchParams(query)].filter(([name]) => !IGNORED_PARAMETER.test(name)),
  );
  const [user, password, port, dbname, ssl] = ['user', 'password', 'port', 'dbname', 'ssl'].map((name) => {
    const value = parameters.get(name);
    parameters.delete(name);
    return value === null ? undefined : encodeURIComponent(value);
  });
  // As in JDBC, `ssl` verifies the server, and `ssl=false` is the default.
  if (ssl !== undefined && !/^(false|0)$/i.test(ssl) && !parameters.has('sslmode'))
    parameters.set('sslmode', 'verify-full');
  if (parameters.get('sslmode')?.startsWith('verify') && !parameters.has('sslrootcert'))
    throw new BadPostgresSource(
      'the database’s address asks to verify the server, but names no root certificate',
      'Add sslrootcert=FILE to its parameters, or set sslmode=require to encrypt without verifying.',
    );
  const [name, ...secret] = login.split(':');
  // A URL has no port without a host. `host=` takes precedence over this one.
  const host = port === undefined ? server : `${server.replace(/:\d+$/, '') || 'localhost'}:${port}`;
  const database = dbname ?? (path.replace(/^\/|\/$/g, '') || 'postgres');
  const rest = parameters.size > 0 ? `?${parameters.toString().replaceAll('%2F', '/')}` : '';
  return encodeUrlPassword(`${scheme}${user ?? name}:${password ?? secret.join(':')}@${host}/${database}${rest}`);
}

async function inspectServer(ctx: DiscoveryContext, address: string, via: string | undefined) {
  const parse = (url: string) => parseConnection({ url, ...(via !== undefined && { via }) });
  const withSession = async <T>(url: string, work: (session: Session) => Promise<T>): Promise<T> => {
    ctx.signal.throwIfAborted();
    await using session = await openSession(parse(url), { environment: ctx.childEnv });
    return await work(session);
  };
  const given = toDatabaseUrl(address);
  const { host, port, user, database, password } = parse(given);
  const logIn = (url: string, asked = 0): Promise<{ url: string; rows: SqlRow[] }> =>
    withSession(url, async (session) => {
      await assertNotReplica(session, parse(url));
      return { url, rows: await session.queryRows(LIST_DATABASES) };
    }).catch(async (error: unknown) => {
      if (database === 'postgres' && isDatabaseRefused(error))
        throw new LoginRefused(
          error.message,
          'Name the node’s database in the address: postgres://USER@HOST/DATABASE.',
        );
      if (error instanceof DatabaseUnavailable && via === undefined)
        throw new DatabaseUnavailable(
          error.message,
          `${error.remedy} If its container publishes no port, as in Splice’s compose, add --via 'docker exec -i CONTAINER'.`,
        );
      if (!(error instanceof WrongPassword)) throw error;
      if (ctx.ask === undefined || asked === 3)
        throw new WrongPassword(
          error.message,
          'Check the user, and give its password in PGPASSWORD or in the address.',
        );
      const question = `${asked === 0 ? '' : 'The login failed. '}Password of ${user} at ${host}: `;
      return logIn(setPassword(given, await ctx.ask(question, { isSecret: true })), asked + 1);
    });
  const { url: login, rows } = await logIn(
    setPassword(given, password ?? ctx.childEnv['PGPASSWORD']?.replace(/[\r\n]+$/, '') ?? ''),
  );

  const server = `${host}:${port}`;
  const found: Inspected[] = [];
  const others: Other[] = [];
  const unreadable: string[] = [];
  const uninitialized: string[] = [];
  for (const [listed, major, inUse, started, comment = null] of rows) {
    const name = String(listed);
    const url = login.replace(/\/[^/?]*(?=\?|$)/, () => `/${encodeURIComponent(name)}`);
    const isWanted = database === 'postgres' || name === database;
    const facts = await withSession(url, async (session) => {
      await beginReadOnlySnapshotTransaction(session);
      return createLiveFactsQuerier(session)(RECOGNITION_QUERIES);
    }).catch(async (error: unknown) => {
      if (error instanceof DatabaseNotReadable && name === database) await assertReadable(ctx, url, via, Number(major));
      if (!(error instanceof LedgerholdError) || name === database || ctx.signal.aborted) throw error;
      if (name !== 'postgres') unreadable.push(name);
      ctx.report({ type: 'detail', message: error.message });
    });
    const key = `${started} ${name}`;
    const place = { name, url, key, server, major: Number(major), isWanted, isInUse: inUse === 't' };
    const recognized = facts && recognizeDatabase(facts);
    if (recognized) found.push({ ...recognized, ...place });
    if (recognized || !facts || !mayNeedBackup({ name, comment })) continue;

    const isKnown = isKnownApp(name, facts);
    if (isUninitializedNode(name, facts)) uninitialized.push(name);
    else others.push({ ...ADDED_APP, ...place, isKnown, isApp: isKnown || name === database });
  }
  if (unreadable.length > 0) {
    const message = `Databases that ${user} cannot read will not be backed up: ${unreadable.join(', ')}.`;
    ctx.report({ type: 'warning', message });
  }
  if (found.some(({ isWanted }) => isWanted)) return { found, others, uninitialized };
  const notFound = new NodeNotFound(
    `${database === 'postgres' ? 'the server' : `the database ${database}`} at ${server} has no data of a Canton or Splice node that ${user} can read`,
    found.length === 0
      ? 'Give the address and user from the node’s own storage settings. A new node must have started once.'
      : `Name one of these, or no database for all: ${found.map(({ name }) => name).join(', ')}.`,
  );
  const isNamed = uninitialized.includes(database) || others.some(({ isApp, isWanted }) => isApp && isWanted);
  if (!isNamed) throw notFound;

  // Another address may have the node to which the named database belongs.
  return { found, others, uninitialized, notFound };
}

/** An empty password removes the address's own. */
export const setPassword = (url: string, password: string): string =>
  url.replace(
    /^(\w+:\/\/[^:/]*)(?::[^/]*)?@/,
    (_, user) => `${user}${password && `:${encodeURIComponent(password)}`}@`,
  );
