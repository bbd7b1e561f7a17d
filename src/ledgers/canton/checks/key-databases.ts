import { type CheckFinding, checkUnlessUnread } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { KEY_DATABASE_NAME } from '#core/sets/key-databases.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { getDatabaseVolumes } from '#features/shared/inventory/node-snapshots.ts';
import { getDatabaseRepositories } from '#features/shared/inventory/pgbackrest.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { repeatIfDropped } from '#io/postgres/absence.ts';
import { type PostgresSource, parseConnection, setUrlDatabase } from '#io/postgres/connection.ts';
import { beginReadOnlySnapshotTransaction, createLiveFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { NODE_TABLE } from '#protocols/canton/positions.ts';
import { toKeyDatabaseFinding } from '#vault/checks/key-databases.ts';
import { listOtherDatabases, listServers, type NodeServer } from './other-databases.ts';

const CANTON_KEYS = 'common_crypto_private_keys';

/** Each costs a login at every check. On a larger server, `doctor` still names all of them. */
const MAX_INSPECTED = 16;

/** Whether a namespace is that of a configured node. */
type IsOwn = (namespace: string) => boolean;

/** Notifies of a database with private keys beside the node's databases, until the config takes or ignores it. */
export async function checkKeyDatabases(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { node } = prepared;
  // The dumps of such a node note them, because few machines reach its servers.
  if (node.fargate !== undefined) return [];

  const live = await ctx.readLivePositions();
  const known = [...live.values()].flatMap(({ reading }) => getReadingIfKnown(reading)?.identity ?? []);
  // A node whose database does not answer may own any of Canton's keys.
  const isAnyUnread = (await ctx.readPositionErrors()).size > 0;
  const isOwn: IsOwn = (namespace) => isAnyUnread || known.some((identity) => identity.endsWith(`::${namespace}`));
  // These backups have the whole server.
  const physical = [...getDatabaseVolumes(node).keys(), ...getDatabaseRepositories(node).keys()];

  const findings: CheckFinding[] = [];
  for (const server of listServers(prepared)) {
    // A server that does not answer has its finding already.
    if (physical.includes(server.component) || !live.has(`${node.name}/${server.component}`)) continue;

    const fact = `the other databases on the server of ${node.name}/${server.component}`;
    findings.push(...(await checkUnlessUnread(fact, () => checkServer(ctx, prepared, server, isOwn))));
  }
  return findings;
}

async function checkServer(
  ctx: CheckContext,
  prepared: PreparedNode,
  server: NodeServer,
  isOwn: IsOwn,
): Promise<CheckFinding[]> {
  const others = await repeatIfDropped(() => listOtherDatabases(ctx, prepared, server));

  const found = others.filter((name) => new RegExp(KEY_DATABASE_NAME).test(name.toLowerCase()));
  for (const name of others.filter((each) => !found.includes(each)).slice(0, MAX_INSPECTED)) {
    const source = { ...server.source, url: setUrlDatabase(server.source.url, name) };
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a database that is closed to this user is judged by its name
    const read = await tryRead(() => repeatIfDropped(() => holdsOtherKeys(ctx, source, isOwn)));
    if (read.failure === undefined && read.value) found.push(name);
  }
  return found.map((name) => toKeyDatabaseFinding(prepared.node.name, server.component, name));
}

/** Reads only the catalog. */
const LIST_KEY_TABLES = `SELECT DISTINCT c.relname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
  WHERE c.relkind IN ('r', 'p') AND NOT attisdropped AND (c.relname = '${CANTON_KEYS}'
    OR attname ~* '^(encrypted_?)?(priv(ate)?_?key|mnemonic|seed_?phrase)s?$')`;

/** An earlier database of a configured node, as from before a migration, has that node's keys. */
async function holdsOtherKeys({ childEnv }: CheckContext, source: PostgresSource, isOwn: IsOwn): Promise<boolean> {
  await using session = await openSession(parseConnection(source), { environment: childEnv });
  const tables = (await session.queryRows(LIST_KEY_TABLES)).map(([name]) => name);
  if (!tables.includes(CANTON_KEYS)) return tables.length > 0;

  await beginReadOnlySnapshotTransaction(session);
  const facts = await createLiveFactsQuerier(session)([{ table: NODE_TABLE, columns: ['namespace'] }]);
  const namespaces = (facts[NODE_TABLE] ?? []).flatMap((answer) => (answer.status === 'rows' ? answer.rows : []));
  return namespaces.some(({ namespace }) => !isOwn(String(namespace)));
}
