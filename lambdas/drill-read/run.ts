import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { type InputOf, type OutputOf } from '#core/step.ts';
import type { Connection } from '#io/postgres/connection.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession, quoteLiteral } from '#io/postgres/sessions/session.ts';
import { type Session } from '#io/postgres/sessions/session-port.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import type { drillRead } from './contract.ts';
import { warmDatabase } from './warm.ts';

/** This database exists on every PostgreSQL server. */
const MAINTENANCE_DATABASE = 'postgres';

export async function run(request: InputOf<typeof drillRead>): Promise<OutputOf<typeof drillRead>> {
  const { host, port, user, password, only, warmSeconds } = request;
  const login = { host, port, user, password };
  const all = await withPostgresSession(login, MAINTENANCE_DATABASE, listDatabases);
  const names = all.filter((name) => only?.includes(name) !== false);
  if (warmSeconds !== undefined) return { databases: {}, isWarm: await warmDatabases(login, names, warmSeconds) };

  const { queries } = getProtocol(request.protocol).positions;
  const databases: Record<string, Facts> = {};
  for (const database of names) {
    await withPostgresSession(login, database, (session) => grantTableOwnerRolesToCurrentUser(session, queries));
    databases[database] = await withPostgresSession(login, database, async (session) => {
      await beginReadOnlySnapshotTransaction(session);
      return createFactsQuerier(session)(queries);
    });
  }
  // Only casts away `readonly`, because the contract's output type is mutable.
  return { databases } as OutputOf<typeof drillRead>;
}

type Login = Pick<InputOf<typeof drillRead>, 'host' | 'port' | 'user' | 'password'>;

async function warmDatabases(login: Login, names: readonly string[], seconds: number): Promise<boolean> {
  const end = performance.now() + seconds * 1000;
  const warm = (session: Session) => warmDatabase(session, () => performance.now() < end);

  for (const name of names) if (!(await withPostgresSession(login, name, warm))) return false;
  return true;
}

async function withPostgresSession<T>(
  login: Login,
  database: string,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  // The network is isolated, so the server’s certificate need not be verified.
  const connectionOptions = {
    sslMode: 'prefer',
    sslRootCert: undefined,
    via: [],
    tools: undefined,
  } satisfies Partial<Connection>;
  await using session = await openSession({ ...login, database, ...connectionOptions }, { environment: {} });
  return await work(session);
}

/** Excludes `rdsadmin`, which is internal to RDS and rejects connections. */
async function listDatabases(session: Session): Promise<string[]> {
  const rows = await session.queryRows(
    "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datname <> 'rdsadmin' ORDER BY datname",
  );
  return rows.flatMap(([name]) => (typeof name === 'string' ? [name] : []));
}

/**
 * The RDS master user is not a superuser and cannot read the node's tables, but it can join the roles it created.
 * Granting them is safe, because only the drill uses this restored database.
 */
async function grantTableOwnerRolesToCurrentUser(session: Session, queries: readonly FactQuery[]): Promise<void> {
  if (queries.length === 0) return;
  const owners = await session.queryRows(`
    SELECT DISTINCT pg_get_userbyid(relowner) FROM pg_class
    WHERE relkind IN ('r', 'p') AND relname IN (${queries.map(({ table }) => quoteLiteral(table)).join(', ')})
      AND NOT pg_has_role(relowner, 'USAGE')`);
  for (const [owner] of owners) {
    if (typeof owner === 'string') await session.run(`GRANT ${quoteIdentifier(owner)} TO CURRENT_USER`);
  }
}
