import { CaptureFailed } from '#core/sets/receipts.ts';
import { type OwnedSession, quoteLiteral } from '../sessions/session.ts';
import type { Session, SqlRow } from '../sessions/session-port.ts';

/** A client's connection to a database. The server's own background processes do not count as clients. */
export interface DatabaseClient {
  /** For display: program, user, address, start time, and whether it writes. */
  readonly text: string;
  /** Its `application_name`. Absent if only a superuser may see it. */
  readonly program?: string | undefined;
  /** False only if the client's user may change no table, or if the client is ledgerhold itself. */
  readonly mayWrite: boolean;
  /** Whether the client is one of ledgerhold's own connections, which may be about to close. */
  readonly ours: boolean;
  /** Set if its user may write, but is neither ours nor an owner of the tables, such as a monitor with a superuser's login. */
  readonly isOutsider?: true | undefined;
  /** Whether the client has written in a transaction that is still open. */
  readonly isWriting?: boolean | undefined;
}

export interface ClientScope {
  /** Also lists what only keeps a database from being renamed or dropped: logical replication and prepared transactions. */
  readonly blocksRename?: boolean;
}

/** Our own connections have this name. They write only to a staging database. */
const OWN_APPLICATION_NAME = 'ledgerhold';

/** Our console and scheduler connect for a moment, and a rename waits this long for them. A backup stays longer. */
const BRIEF_SECONDS = 5;

/** More clients would not fit in a message. */
const MAX_CLIENTS = 10;

/**
 * Lists at most ten clients of a database: those that may write first, then the oldest. The callback connects to that
 * database, because table privileges can only be queried from inside it. Our own connections count only once they last.
 */
export async function listDatabaseClients(
  session: Session,
  databaseName: string,
  connect: () => Promise<OwnedSession>,
  { blocksRename = false }: ClientScope = {},
): Promise<DatabaseClient[]> {
  // For other users' sessions, an ordinary user sees database, user and program; the rest is null. Processes of the
  // server have no user. RDS and RDS Proxy watch a database under users of their own.
  const rows = await session.queryRows(
    `SELECT usename, backend_type, CASE WHEN backend_type LIKE 'logical replication%'
         THEN 'its own subscription, which ALTER SUBSCRIPTION … DISABLE stops' ELSE
         coalesce(nullif(application_name, ''), 'a program without a name') END, host(client_addr),
       to_char(backend_start AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), backend_xid IS NOT NULL
     FROM pg_stat_activity
     WHERE datname = ${quoteLiteral(databaseName)} AND pid <> pg_backend_pid()
       AND (backend_type = 'client backend' OR backend_type LIKE 'logical replication%'
         OR backend_type IS NULL AND usename IS NOT NULL)
       AND usename NOT IN ('rdsadmin', 'rdsproxyadmin')
       AND (application_name = '${OWN_APPLICATION_NAME}'
         AND backend_start > clock_timestamp() - interval '${BRIEF_SECONDS} s') IS NOT TRUE
     ORDER BY backend_start`,
  );
  // Connecting for our own sessions would leave another one for the next call to find.
  const hasOthers = rows.some(([, , program]) => program !== OWN_APPLICATION_NAME);
  const { readers = [], outsiders = [] } = hasOthers ? await classifyUsers(connect) : {};
  const clients = rows.map(([user, type, program, address, since, writing]) => {
    const isWriting = writing === 't';
    const ours = program === OWN_APPLICATION_NAME;
    const outsider = outsiders.includes(user ?? '') && { isOutsider: true as const };
    if (type === null && ours) return { text: `${program} (user ${user})`, program, mayWrite: false, ours, isWriting };
    if (type === null) {
      const mayWrite = !readers.includes(user ?? '');
      return {
        text: `a program that only a superuser may see (user ${user}${formatWriteActivitySuffix(mayWrite, isWriting)})`,
        mayWrite,
        ours: false,
        isWriting,
        ...outsider,
      };
    }
    const mayWrite = type !== 'client backend' || !(ours || readers.includes(user ?? ''));
    const from = address ?? 'a local socket';
    return {
      text: `${program} (user ${user}, from ${from}, since ${since}${formatWriteActivitySuffix(mayWrite, isWriting)})`,
      program: program ?? undefined,
      mayWrite,
      ours,
      isWriting,
      ...outsider,
    };
  });
  const passive = blocksRename ? await listPassiveClients(session, databaseName) : [];

  // Writers come first, so that the limit never cuts one off in favour of a reader.
  return [...clients, ...passive].toSorted((a, b) => Number(b.mayWrite) - Number(a.mayWrite)).slice(0, MAX_CLIENTS);
}

async function listPassiveClients(session: Session, databaseName: string): Promise<DatabaseClient[]> {
  const database = quoteLiteral(databaseName);
  const rows = await session.queryRows(
    `SELECT format('the logical replication to %s (user %s, from %s)',
         coalesce(nullif(application_name, ''), 'a program without a name'), usename,
         coalesce(host(client_addr), 'a local socket'))
       FROM pg_stat_activity WHERE datname = ${database} AND backend_type = 'walsender'
     UNION ALL SELECT format('the prepared transaction %L, which COMMIT PREPARED or ROLLBACK PREPARED ends', gid)
       FROM pg_prepared_xacts WHERE database = ${database}`,
  );
  return rows.map(([text]) => ({ text: text ?? '', mayWrite: false, ours: false }));
}

const TERMINATE_ATTEMPTS = 100;

/** Waits up to ten seconds until they have gone. */
export async function terminateOwnClients(session: Session, databaseName: string): Promise<void> {
  for (let attempt = 0; attempt < TERMINATE_ATTEMPTS; attempt += 1) {
    const found = await session.queryRows(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ${quoteLiteral(databaseName)}
         AND application_name = '${OWN_APPLICATION_NAME}' AND usename = session_user AND pid <> pg_backend_pid()`,
    );
    if (found.length === 0) return;
    await session.run('SELECT pg_sleep(0.1)');
  }
}

function formatWriteActivitySuffix(mayWrite: boolean, isWritingNow: boolean): string {
  if (isWritingNow) return ', writing now';
  return mayWrite ? '' : ', only reads';
}

/** `readers` cannot change any table, under any of their roles. Both lists are empty if the connection fails. */
async function classifyUsers(
  connect: () => Promise<OwnedSession>,
): Promise<{ readers: string[]; outsiders: string[] }> {
  // `pg_has_role` is true for every role of a superuser.
  const rows = await tryQuery(
    connect,
    `WITH tables AS (SELECT c.oid, relowner, relkind FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         WHERE relkind IN ('r', 'p', 'v', 'f') AND nspname NOT LIKE 'pg\\_%' AND nspname <> 'information_schema'),
       owners AS (SELECT DISTINCT relowner FROM tables WHERE relkind IN ('r', 'p'))
     SELECT rolname,
       EXISTS (SELECT FROM pg_roles r WHERE pg_has_role(u.oid, r.oid, 'MEMBER') AND (r.rolsuper
         OR r.oid = (SELECT datdba FROM pg_database WHERE datname = current_database())
         OR EXISTS (SELECT FROM tables t WHERE has_table_privilege(r.oid, t.oid, 'INSERT, UPDATE, DELETE, TRUNCATE')
           OR has_any_column_privilege(r.oid, t.oid, 'INSERT, UPDATE')))),
       rolname <> session_user AND NOT (SELECT bool_or(relowner = u.oid
         OR NOT u.rolsuper AND pg_has_role(u.oid, relowner, 'MEMBER')) FROM owners)
     FROM pg_roles u WHERE rolcanlogin`,
  );
  const select = (isWanted: (row: SqlRow) => boolean) => (rows ?? []).filter(isWanted).map(([user]) => user ?? '');
  return {
    readers: select(([, mayWrite]) => mayWrite === 'f'),
    outsiders: select(([, mayWrite, isOutsider]) => mayWrite === 't' && isOutsider === 't'),
  };
}

/** Counts the rows changed since the server's statistics were reset. Undefined if the query fails. */
export async function countChangedRows(connect: () => Promise<OwnedSession>): Promise<number | undefined> {
  const rows = await tryQuery(
    connect,
    'SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_user_tables',
  );
  return rows === undefined ? undefined : Number(rows[0]?.[0]);
}

/** Undefined if the connection or the query fails. */
async function tryQuery(connect: () => Promise<OwnedSession>, sql: string): Promise<SqlRow[] | undefined> {
  try {
    await using session = await connect();
    return await session.queryRows(sql);
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller treats the answer as unknown
    if (error instanceof CaptureFailed) return undefined;
    throw error;
  }
}
