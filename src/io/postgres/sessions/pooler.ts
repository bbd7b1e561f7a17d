import type { Connection } from '../connection.ts';
import { PoolerInBetween } from '../errors.ts';
import type { Session } from './session.ts';

/** Poolers with a known host name, and the direct address of their database. */
const BY_HOST: readonly { readonly host: RegExp; readonly pooler: string; readonly direct: string }[] = [
  {
    host: /\.proxy-[^.]+\.[^.]+\.rds\.amazonaws\.com(?:\.cn)?$/i,
    pooler: 'RDS Proxy',
    direct: 'the endpoint of the instance or cluster itself',
  },
  {
    host: /\.pooler\.supabase\.com$/i,
    pooler: 'Supavisor',
    direct: 'db.PROJECT.supabase.co, port 5432',
  },
];

/** Throws `PoolerInBetween` for the address of a known pooler. Makes no call. */
export function refusePoolerByName(connection: Connection): void {
  const known = BY_HOST.find(({ host }) => host.test(connection.host));
  if (known !== undefined) throw pooler(connection, known.pooler, known.direct);
}

/**
 * Rejects with `PoolerInBetween` unless the same server process that began the session answers our queries. PostgreSQL
 * sends its process id at the start of a session. A pooler shares connections, so its id differs. `greeted`: null if no
 * id was sent.
 */
export async function refusePooler(session: Session, connection: Connection, greeted: number | null): Promise<void> {
  if (String(greeted) !== (await answering(session))) throw pooler(connection);
}

/** Number of sessions to compare: a busy pooler often gives the same connection again, but not always. */
const SESSIONS = 4;

/** The same check without the first process id: open sessions must have different processes. */
export async function refuseShared(
  session: Session,
  connection: Connection,
  beginAnother: () => Promise<unknown>,
): Promise<void> {
  const seen = new Set([await answering(session)]);
  for (let begun = 1; begun < SESSIONS; begun += 1) {
    await beginAnother();
    if (seen.size === seen.add(await answering(session)).size) throw pooler(connection);
  }
}

/** The id of the process that answers. Changes no setting. */
const answering = async (session: Session): Promise<string | null | undefined> =>
  (await session.rows('SELECT pg_backend_pid()'))[0]?.[0];

function pooler({ host, port, database }: Connection, name?: string, direct = 'the address of the server itself') {
  const who = name ?? 'a connection pooler, such as PgBouncer, Odyssey or pgcat,';
  return new PoolerInBetween(
    `database ${database}: ${who} answers at ${host === '' ? `port ${port}` : `${host}:${port}`}, not PostgreSQL itself. ` +
      'The settings of a dump would remain on connections that the node uses later',
    `Write the direct address of PostgreSQL into the config: ${direct}. The node itself can still use the pooler.`,
  );
}
