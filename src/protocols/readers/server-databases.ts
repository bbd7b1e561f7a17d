import type { ServerDatabase } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import { type Connection, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { beginReadOnlySnapshotTransaction, createLiveFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { HELM_DATABASE, isProviderDatabase } from '../canton/other-databases.ts';
import { RECOGNITION_QUERIES, recognizeDatabase } from '../canton/recognize.ts';

/** Enough for a super validator with its earlier generations. A server with a hundred customers is shared in any case. */
export const MAX_INSPECTED = 24;

/** Locked tables must not use up the probe's 55 seconds, because the names would be lost with the answer. */
const INSPECTION_MILLISECONDS = 15_000;

const FIRST_USER_TABLE = `SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'm') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
  LIMIT 1`;

type Contents = Pick<ServerDatabase, 'isEmpty' | 'identity' | 'readsFrom'>;

/** All but the templates and the provider's. */
export async function listDatabaseNames(source: PostgresSource, options: ToolOptions): Promise<string[]> {
  const listed = await withDatabaseServer(source, options, (server) => server.listDatabases());
  return listed.map(({ name }) => name).filter((name) => !isProviderDatabase(name));
}

export async function hasUserTables(source: PostgresSource, options: ToolOptions): Promise<boolean> {
  await using session = await openSession(parseConnection(source), options);
  return (await session.queryRows(FIRST_USER_TABLE)).length > 0;
}

/** Lists the databases on the server of `source`, with as much of their contents as shows whose they are. */
export async function listServerDatabases(source: PostgresSource, options: ToolOptions): Promise<ServerDatabase[]> {
  const connection = parseConnection(source);
  const names = await listDatabaseNames(source, options);

  // PostgreSQL's container image creates a database with the name of its user.
  const defaults = ['postgres', 'defaultdb', HELM_DATABASE, connection.user];
  const ordered = new Set([connection.database, ...defaults.filter((name) => names.includes(name)), ...names]);
  const deadline = performance.now() + INSPECTION_MILLISECONDS;

  const databases: ServerDatabase[] = [];
  for (const name of ordered) {
    const isInspected = names.includes(name) && databases.length < MAX_INSPECTED && performance.now() < deadline;
    const contents = isInspected
      ? await readOrElse(
          async () => readContents({ ...connection, database: name }, options),
          // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without `isEmpty`, a database counts as not inspected
          () => undefined,
        )
      : undefined;
    databases.push({ name, isOwn: name === connection.database, isDefault: defaults.includes(name), ...contents });
  }
  return databases;
}

async function readContents(connection: Connection, options: ToolOptions): Promise<Contents> {
  await using session = await openSession(connection, options);
  if ((await session.queryRows(FIRST_USER_TABLE)).length === 0) return { isEmpty: true };

  await beginReadOnlySnapshotTransaction(session);
  const facts = await readOrElse(
    async () => createLiveFactsQuerier(session)(RECOGNITION_QUERIES),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the database still counts as one with data of an unknown owner
    () => undefined,
  );
  const found = facts && recognizeDatabase(facts);
  if (found?.role === 'app') return { isEmpty: false, readsFrom: [...found.readsFrom] };
  return { isEmpty: false, identity: found?.identity ?? undefined };
}
