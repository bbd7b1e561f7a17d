import type { Connection } from '../connection.ts';
import { PoolerInBetween } from '../errors.ts';
import type { Session } from './session-port.ts';

/** Poolers with a known host name, and the direct address of their database. */
const KNOWN_POOLERS: readonly { readonly host: RegExp; readonly pooler: string; readonly direct: string }[] = [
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
export function assertNotPoolerHost(connection: Connection): void {
  const known = KNOWN_POOLERS.find(({ host }) => host.test(connection.host));
  if (known !== undefined) throw createPoolerError(connection, known.pooler, known.direct);
}

/**
 * Rejects with `PoolerInBetween` unless queries are answered by the backend whose process id the server sent at
 * startup (the last argument; null if it sent none). A pooler shares connections, so it sends a different id.
 */
export async function assertBackendPidMatchesStartup(
  session: Session,
  connection: Connection,
  startupPid: number | null,
): Promise<void> {
  if (String(startupPid) !== (await queryBackendPid(session))) throw createPoolerError(connection);
}

/** Number of sessions to compare: a busy pooler often gives the same connection again, but not always. */
const SESSIONS = 4;

/** Detects a pooler when the startup process id is unknown, as with psql: each new session must get a new backend. */
export async function assertReconnectsGetNewBackends(
  session: Session,
  connection: Connection,
  reconnect: () => Promise<unknown>,
): Promise<void> {
  const seen = new Set([await queryBackendPid(session)]);
  for (let begun = 1; begun < SESSIONS; begun += 1) {
    await reconnect();
    if (seen.size === seen.add(await queryBackendPid(session)).size) throw createPoolerError(connection);
  }
}

/** Changes no setting, so it is safe on a pooled connection. */
const queryBackendPid = async (session: Session): Promise<string | null | undefined> =>
  (await session.queryRows('SELECT pg_backend_pid()'))[0]?.[0];

function createPoolerError(
  { host, port, database }: Connection,
  poolerName?: string,
  directAddressHint = 'the address of the server itself',
) {
  const who = poolerName ?? 'a connection pooler, such as PgBouncer, Odyssey or pgcat,';
  return new PoolerInBetween(
    `database ${database}: ${who} answers at ${host === '' ? `port ${port}` : `${host}:${port}`}, not PostgreSQL itself. ` +
      'The settings of a dump would remain on connections that the node uses later',
    `Write the direct address of PostgreSQL into the config: ${directAddressHint}. The node itself can still use the pooler.`,
  );
}
