import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { literal, type Session } from '../sessions/session.ts';

/** A connection to a database that is not the server's own. */
export interface DatabaseClient {
  /** Program, user, address, since when, and what it may do; for people. */
  readonly text: string;
  /** False only if its user may change no table, or if it is our own software. */
  readonly mayWrite: boolean;
  /** One of our own connections. It may just be ending. */
  readonly ours: boolean;
}

/** Our own connections have this name, and only read. */
const OURS = 'ledgerhold';

/** Enough to name in a message. */
const MOST = 10;

/**
 * The clients of a database, at most ten: those that may write first, then the oldest. `inside` connects to that database:
 * only there the server can say whose users may change its tables.
 */
export async function clientsOf(
  session: Session,
  name: string,
  inside: () => Promise<Session>,
): Promise<DatabaseClient[]> {
  // For other users' sessions, an ordinary user sees only database and user; everything else is null. Processes of the
  // server have no user.
  const rows = await session.rows(
    `SELECT usename, backend_type, CASE WHEN backend_type LIKE 'logical replication%'
         THEN 'its own subscription, which ALTER SUBSCRIPTION … DISABLE stops' ELSE
         coalesce(nullif(application_name, ''), 'a program without a name') END, host(client_addr),
       to_char(backend_start AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), backend_xid IS NOT NULL
     FROM pg_stat_activity
     WHERE datname = ${literal(name)} AND pid <> pg_backend_pid()
       AND (backend_type = 'client backend' OR backend_type LIKE 'logical replication%'
         OR backend_type IS NULL AND usename IS NOT NULL)
     ORDER BY backend_start`,
  );
  const readers = rows.length === 0 ? [] : await readersOf(inside);
  const clients = rows.map(([user, type, program, address, since, writing]) => {
    if (type === null) {
      const mayWrite = !readers.includes(user ?? '');
      return {
        text: `a program that only a superuser may see (user ${user}${how(mayWrite, false)})`,
        mayWrite,
        ours: false,
      };
    }
    const ours = program === OURS;
    const mayWrite = type !== 'client backend' || !(ours || readers.includes(user ?? ''));
    const from = address ?? 'a local socket';
    return {
      text: `${program} (user ${user}, from ${from}, since ${since}${how(mayWrite, writing === 't')})`,
      ...{ mayWrite, ours },
    };
  });
  // Any number of readers must not hide a writer.
  return clients.toSorted((a, b) => Number(b.mayWrite) - Number(a.mayWrite)).slice(0, MOST);
}

function how(mayWrite: boolean, writing: boolean): string {
  if (writing) return ', writing now';
  return mayWrite ? '' : ', only reads';
}

/** Users that can change no table, whatever role they take. Empty if the database does not let us in. */
async function readersOf(inside: () => Promise<Session>): Promise<string[]> {
  const rows = await asked(inside, (session) =>
    session.rows(
      `SELECT rolname FROM pg_roles u WHERE rolcanlogin AND NOT EXISTS (
         SELECT FROM pg_roles r WHERE pg_has_role(u.oid, r.oid, 'MEMBER') AND (r.rolsuper
           OR r.oid = (SELECT datdba FROM pg_database WHERE datname = current_database())
           OR EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
             WHERE relkind IN ('r', 'p', 'v', 'f') AND nspname NOT LIKE 'pg\\_%' AND nspname <> 'information_schema'
               AND (has_table_privilege(r.oid, c.oid, 'INSERT, UPDATE, DELETE, TRUNCATE')
                 OR has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE')))))`,
    ),
  );
  return (rows ?? []).map(([user]) => user ?? '');
}

/** How many rows clients have changed since the server's statistics began. Undefined if nobody can say. */
export async function rowsChanged(inside: () => Promise<Session>): Promise<number | undefined> {
  const rows = await asked(inside, (session) =>
    session.rows('SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_user_tables'),
  );
  return rows === undefined ? undefined : Number(rows[0]?.[0]);
}

async function asked<T>(inside: () => Promise<Session>, ask: (session: Session) => Promise<T>): Promise<T | undefined> {
  try {
    const session = await inside();
    try {
      return await ask(session);
    } finally {
      await session.close();
    }
  } catch (error) {
    if (error instanceof CaptureFailed) return undefined;
    throw error;
  }
}
