import { type CheckFinding, checkUnlessUnread, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { withDatabaseSnapshot } from '#features/restore/survey/parts.ts';
import { getDatabaseVolumes } from '#features/shared/inventory/node-snapshots.ts';
import { getDatabaseRepositories } from '#features/shared/inventory/pgbackrest.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { repeatIfDropped } from '#io/postgres/absence.ts';
import { type PostgresSource, setUrlDatabase } from '#io/postgres/connection.ts';
import { GATEWAY_KEYS, hasGatewayKeys } from '#protocols/canton/recognize.ts';
import { listOtherDatabases, listServers, type NodeServer } from './other-databases.ts';

/** The name in Splice's Compose files. That database has no table before the gateway's first start. */
const SIGNING_STORE = /^wallet[_-]gateway.*signing/;

/** Each costs a login at every check. On a larger server, `doctor` still names all of them. */
const MAX_INSPECTED = 16;

/** Notifies of a Wallet Gateway's signing store beside the node's databases, until the config takes or ignores it. */
export async function checkKeyDatabases(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { node } = prepared;
  const live = await ctx.readLivePositions();
  // These backups have the whole server.
  const physical = [...getDatabaseVolumes(node).keys(), ...getDatabaseRepositories(node).keys()];

  const findings: CheckFinding[] = [];
  for (const server of listServers(prepared)) {
    // A server that does not answer has its finding already.
    if (physical.includes(server.component) || !live.has(`${node.name}/${server.component}`)) continue;

    const fact = `the other databases on the server of ${node.name}/${server.component}`;
    findings.push(...(await checkUnlessUnread(fact, () => checkServer(ctx, prepared, server))));
  }
  return findings;
}

async function checkServer(ctx: CheckContext, prepared: PreparedNode, server: NodeServer): Promise<CheckFinding[]> {
  const others = await repeatIfDropped(() => listOtherDatabases(ctx, prepared, server));

  const found = others.filter((name) => SIGNING_STORE.test(name));
  for (const name of others.filter((each) => !found.includes(each)).slice(0, MAX_INSPECTED))
    if (await isSigningStore(ctx, server.source, name)) found.push(name);
  return found.map((name) => toFinding(prepared.node.name, server.component, name));
}

async function isSigningStore({ childEnv }: CheckContext, server: PostgresSource, name: string): Promise<boolean> {
  const source = { ...server, url: setUrlDatabase(server.url, name) };
  const readTable = () => withDatabaseSnapshot(source, childEnv, (query) => query([GATEWAY_KEYS]));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a database that is closed to this user is judged by its name
  const read = await tryRead(() => repeatIfDropped(readTable));
  return read.failure === undefined ? hasGatewayKeys(read.value) : /signing/.test(name);
}

const toFinding = (node: string, component: string, database: string): CheckFinding => ({
  ...toWarnFinding(
    'KEY_DATABASE_LEFT_OUT',
    `the database ${database} on the server of ${node}/${component} is in no backup, and can hold the only private keys of parties`,
    'Add it, and the Wallet Gateway’s other database, to the node’s `components` with `role: app`. If it needs no backup, add it to `ignoreDatabases`.',
  ),
  alarm: 'IDENTITIES_MISSING',
  occurrence: database,
  subject: node,
});
