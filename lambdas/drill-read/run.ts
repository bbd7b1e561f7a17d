import type { FactQuery, Facts } from '../../src/core/sets/facts.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Connection } from '../../src/io/postgres/connection.ts';
import { identifier } from '../../src/io/postgres/quote.ts';
import { askFacts, beginSnapshot } from '../../src/io/postgres/sessions/ask-facts.ts';
import { literal, openSession, type Session } from '../../src/io/postgres/sessions/session.ts';
import type { drillRead } from './contract.ts';

/** Every server has it. */
const MAINTENANCE = 'postgres';

export async function run(question: InputOf<typeof drillRead>): Promise<OutputOf<typeof drillRead>> {
  const { queries, ...login } = question;
  const databases: Record<string, Facts> = {};
  for (const database of await inSession(login, MAINTENANCE, databasesOf)) {
    await inSession(login, database, (session) => becomeOwner(session, queries));
    databases[database] = await inSession(login, database, async (session) => {
      await beginSnapshot(session);
      return askFacts(session)(queries);
    });
  }
  return acceptable(databases);
}

/** The facts as the contract has them: mutable, and otherwise the same. */
const acceptable = (databases: Record<string, Facts>) => ({
  databases: databases as OutputOf<typeof drillRead>['databases'],
});

type Login = Omit<InputOf<typeof drillRead>, 'queries'>;

async function inSession<T>(login: Login, database: string, work: (session: Session) => Promise<T>): Promise<T> {
  // Nobody else is in this network, so the server’s certificate need not be verified.
  const how = { sslMode: 'prefer', sslRootCert: undefined, via: [], tools: undefined } satisfies Partial<Connection>;
  const session = await openSession({ ...login, database, ...how }, { environment: {} });
  try {
    return await work(session);
  } finally {
    await session.close();
  }
}

/** Not `rdsadmin`, which belongs to RDS and lets nobody in. */
async function databasesOf(session: Session): Promise<string[]> {
  const rows = await session.rows(
    "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datname <> 'rdsadmin' ORDER BY datname",
  );
  return rows.flatMap(([name]) => (typeof name === 'string' ? [name] : []));
}

/**
 * The master user of RDS is no superuser, and may not read tables of the node's user. It may become a member of roles that
 * it has created. Nothing else uses this copy.
 */
async function becomeOwner(session: Session, queries: readonly FactQuery[]): Promise<void> {
  if (queries.length === 0) return;
  const owners = await session.rows(`
    SELECT DISTINCT pg_get_userbyid(relowner) FROM pg_class
    WHERE relkind IN ('r', 'p') AND relname IN (${queries.map(({ table }) => literal(table)).join(', ')})
      AND NOT pg_has_role(relowner, 'USAGE')`);
  for (const [owner] of owners) {
    if (typeof owner === 'string') await session.run(`GRANT ${identifier(owner)} TO CURRENT_USER`);
  }
}
