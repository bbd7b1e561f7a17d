import { LedgerholdError } from '../../../core/errors.ts';
import { encodeUrlPassword, parseConnection } from '../../../io/postgres/connection.ts';
import { WrongPassword } from '../../../io/postgres/errors.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from '../../../io/postgres/sessions/query-facts.ts';
import { openSession } from '../../../io/postgres/sessions/session.ts';
import type { Session } from '../../../io/postgres/sessions/session-port.ts';
import { assertNotReplica } from '../../../io/postgres/sessions/snapshot.ts';
import { canton } from '../../../protocols/canton/canton.ts';
import { type Recognized, recognizeDatabase } from '../../../protocols/canton/recognize.ts';
import { type DiscoveryContext, NodeNotFound } from './discovery.ts';

export interface DiscoveredDatabase extends Recognized {
  readonly name: string;
  /** With the password, if there is one. */
  readonly url: string;
  readonly major: number;
}

interface Inspected extends DiscoveredDatabase {
  /** Host, port and name. */
  readonly key: string;
  readonly isWanted: boolean;
  readonly isInUse: boolean;
}

const LIST_DATABASES = `SELECT datname, current_setting('server_version_num')::int / 10000,
  EXISTS (SELECT FROM pg_stat_activity a WHERE a.datid = d.oid AND a.usesysid IS NOT NULL AND a.application_name <> 'ledgerhold')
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
  for (const address of addresses) inspected.push(...(await inspectServer(ctx, address, via)));
  const wanted = inspected.filter(({ isWanted }) => isWanted);
  const isSameNode = (a: Inspected, b: Inspected) => a.role === b.role && getOwner(a) === getOwner(b);
  const linked = inspected.filter(
    (each) => wanted.some((one) => areLinked(each, one)) && !wanted.some((one) => isSameNode(each, one)),
  );
  const unique = [...new Map([...wanted, ...linked].map((each) => [each.key, each])).values()];
  const copies = Map.groupBy(unique, (each) => (each.identity === null ? each.key : `${each.role} ${each.identity}`));
  const chosen = [...copies.values()].map(chooseCopyInUse);
  const omitted = inspected.filter(({ key }) => !chosen.some((each) => each.key === key));
  for (const { name, role } of new Map(omitted.map((each) => [each.key, each])).values())
    ctx.report({ type: 'warning', message: `The ${role} database ${name} is left out: it will not be backed up.` });
  return chosen;
}

const getOwner = ({ identity, readsFrom }: Recognized): string => identity ?? readsFrom.join();

const areLinked = (a: Recognized, b: Recognized): boolean =>
  a.readsFrom.includes(b.identity ?? '') || b.readsFrom.includes(a.identity ?? '');

/** A migration or a restore leaves the node's earlier database on the server. */
function chooseCopyInUse(copies: readonly Inspected[]): Inspected {
  const [chosen, second] = copies.length === 1 ? copies : copies.filter(({ isInUse }) => isInUse);
  if (chosen !== undefined && second === undefined) return chosen;
  throw new NodeNotFound(
    `the databases ${copies.map(({ name }) => name).join(', ')} belong to the same ${copies[0]?.role}`,
    'Give the address of each database that the node uses, as in postgres://USER@HOST/DATABASE.',
  );
}

/** Also accepts JDBC's form, with the login as parameters. Without a database, the URL names `postgres`. */
export function toDatabaseUrl(address: string): string {
  const [, scheme, server, query = ''] = /^(\w+:\/\/)([^@?]*)\?((?:.*&)?(?:user|password)=.*)$/s.exec(address) ?? [];
  const parameters = new URLSearchParams(query);
  const login = ['user', 'password'].map((name) => encodeURIComponent(parameters.get(name) ?? '')).join(':');
  for (const name of ['user', 'password', 'ApplicationName']) parameters.delete(name);
  parameters.delete('currentSchema', 'public');
  const url =
    scheme === undefined
      ? address
      : `${scheme}${login}@${server}${parameters.size > 0 ? `?${parameters.toString()}` : ''}`;
  return encodeUrlPassword(
    url.replace(/^(.*@[^@?]*)\/(\?[^@]*)?$/s, '$1$2').replace(/^(.*@[^/?@]*)(\?[^@]*)?$/s, '$1/postgres$2'),
  );
}

async function inspectServer(ctx: DiscoveryContext, address: string, via: string | undefined): Promise<Inspected[]> {
  const parse = (url: string) => parseConnection({ url, ...(via !== undefined && { via }) });
  const withSession = async <T>(url: string, work: (session: Session) => Promise<T>): Promise<T> => {
    ctx.signal.throwIfAborted();
    const session = await openSession(parse(url), { environment: ctx.childEnv });
    try {
      return await work(session);
    } finally {
      await session.close();
    }
  };
  const list = (url: string) =>
    withSession(url, async (session) => {
      await assertNotReplica(session, parse(url));
      return { url, rows: await session.queryRows(LIST_DATABASES) };
    });
  const given = toDatabaseUrl(address);
  const { host, port, user, database, password } = parse(given);
  const first =
    password === undefined ? setPassword(given, ctx.childEnv['PGPASSWORD']?.replace(/[\r\n]+$/, '') ?? '') : given;
  const { url: login, rows } = await list(first)
    .catch(async (error: unknown) => {
      if (!(error instanceof WrongPassword) || ctx.ask === undefined) throw error;
      return list(setPassword(given, await ctx.ask(`Password of ${user} at ${host}: `, { isSecret: true })));
    })
    .catch((error: unknown) => {
      if (!(error instanceof WrongPassword)) throw error;
      throw new WrongPassword(error.message, 'Check the user, and give its password in PGPASSWORD or in the address.');
    });

  const found: Inspected[] = [];
  const unreadable: string[] = [];
  for (const [listed, major, inUse] of rows) {
    const name = String(listed);
    const url = login.replace(/\/[^/?]*(?=\?|$)/, () => `/${encodeURIComponent(name)}`);
    const isWanted = database === 'postgres' || name === database;
    const recognized = await withSession(url, async (session) => {
      await beginReadOnlySnapshotTransaction(session);
      return recognizeDatabase(await createFactsQuerier(session)(canton.positions.queries));
    }).catch((error: unknown) => {
      if (!(error instanceof LedgerholdError) || name === database || ctx.signal.aborted) throw error;
      unreadable.push(name);
      ctx.report({ type: 'detail', message: error.message });
    });
    const key = `${host}:${port}/${name}`;
    if (recognized)
      found.push({ ...recognized, name, url, key, major: Number(major), isWanted, isInUse: inUse === 't' });
  }
  if (unreadable.length > 0) {
    const message = `Databases that ${user} cannot read will not be backed up: ${unreadable.join(', ')}.`;
    ctx.report({ type: 'warning', message });
  }
  if (found.some(({ isWanted }) => isWanted)) return found;
  throw new NodeNotFound(
    `${database === 'postgres' ? 'the server' : `the database ${database}`} at ${host}:${port} has no data of a Canton or Splice node that ${user} can read`,
    found.length === 0
      ? 'Give the address and user from the node’s own storage settings. A new node must have started once.'
      : `Name one of these, or no database for all: ${found.map(({ name }) => name).join(', ')}.`,
  );
}

/** An empty password removes the address's own. */
export const setPassword = (url: string, password: string): string =>
  url.replace(
    /^(\w+:\/\/[^:/]*)(?::[^/]*)?@/,
    (_, user) => `${user}${password && `:${encodeURIComponent(password)}`}@`,
  );
