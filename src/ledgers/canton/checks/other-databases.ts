import { isSetNode } from '#config/order.ts';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { GENERATION_ROLES } from '#core/sets/generations.ts';
import { type CheckContext } from '#features/checks/check.ts';
import { withDatabaseSnapshot } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { type PreparedNode } from '#features/shared/nodes.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type PostgresSource, parseConnection, setUrlDatabase } from '#io/postgres/connection.ts';
import { listDatabases } from '#io/postgres/servers/database-server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { isCantonLedger } from '#protocols/canton/ordering.ts';
import {
  IgnoredDatabases,
  mayNeedBackup,
  SUCCESSOR_ADVICE,
  TAKE_OR_IGNORE,
} from '#protocols/canton/other-databases.ts';
import { isUninitializedNode, RECOGNITION_QUERIES, recognizeDatabase } from '#protocols/canton/recognize.ts';

/** Names the databases on a Canton node's servers that no node of the config takes or ignores. */
export async function checkOtherDatabases(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  if (!isCantonLedger(prepared.protocol)) return [];
  const findings: CheckFinding[] = [];
  for (const server of listServers(prepared)) {
    const { source, component } = server;
    const names = await listOtherDatabases(ctx, prepared, server);
    const ofOtherNodes = await listDatabasesOfOtherNodes(ctx, prepared, source, names);
    const warn = (some: readonly string[], what: string, remedy: string) => {
      const text = `the server of ${prepared.node.name}/${component} has ${what} that are not in the config: ${some.toSorted().join(', ')}`;
      if (some.length > 0) findings.push(toWarnFinding('OTHER_DATABASES', text, remedy));
    };
    warn(
      names.filter((name) => !ofOtherNodes.includes(name)),
      'databases',
      TAKE_OR_IGNORE,
    );
    const hasSynchronizer = prepared.components.some(({ role }) => GENERATION_ROLES.includes(role));
    const remedy = hasSynchronizer ? `${OWN_NODE_OR_IGNORE} ${SUCCESSOR_ADVICE}` : OWN_NODE_OR_IGNORE;
    warn(ofOtherNodes, 'databases of other nodes', remedy);
  }
  return findings;
}

export interface NodeServer {
  readonly address: string;
  /** The node's first component on it, and that one's database. */
  readonly component: string;
  readonly source: PostgresSource;
}

export const listServers = (prepared: PreparedNode): NodeServer[] =>
  [...Map.groupBy(listKnownDatabases(prepared), ({ server }) => server)].flatMap(([address, [first]]) => {
    const source = first && prepared.databases.get(first.component);
    return first && source ? { address, component: first.component, source } : [];
  });

/** The databases on a server that no node of the config takes or ignores. */
export async function listOtherDatabases(
  ctx: CheckContext,
  prepared: PreparedNode,
  { address, source }: NodeServer,
): Promise<string[]> {
  const others = ctx.config.nodes.filter(isSetNode).filter(({ name }) => name !== prepared.node.name);
  const resolved = await Promise.allSettled(others.map((node) => ctx.prepareNode(node)));
  const nodes = [prepared, ...resolved.flatMap((each) => (each.status === 'fulfilled' ? each.value : []))];
  const known = nodes.flatMap(listKnownDatabases).flatMap(({ server, names }) => (server === address ? names : []));

  // The login may be allowed into no other database than its own.
  await using session = await openSession(parseConnection(source), { environment: ctx.childEnv });
  return (await listDatabases(session))
    .filter(mayNeedBackup)
    .map(({ name }) => name)
    .filter((name) => !known.includes(name));
}

const OWN_NODE_OR_IGNORE =
  'Give each its own node in the config, or add it to `ignoreDatabases` if somebody else backs it up. If this node has moved to one of them, correct its `url`.';

/** Canton nodes, and the apps of other participants. A database that this user cannot read is judged by its name. */
async function listDatabasesOfOtherNodes(
  ctx: Context,
  { databases }: PreparedNode,
  server: PostgresSource,
  names: readonly string[],
): Promise<string[]> {
  if (names.length === 0) return [];
  const readFacts = (source: PostgresSource) =>
    withDatabaseSnapshot(source, ctx.childEnv, (query) => query(RECOGNITION_QUERIES));
  const own = await mapConcurrent(
    [...databases.values()],
    (each) =>
      readOrElse(
        async () => readFacts(each).then(recognizeDatabase),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an app then counts as another node's, which only adds a warning
        () => undefined,
      ),
    1,
  );
  const isOfOtherNode = async (name: string) => {
    try {
      const facts = await readFacts({ ...server, url: setUrlDatabase(server.url, name) });
      const found = recognizeDatabase(facts);
      if (found === undefined) return isUninitializedNode(name, facts);
      if (found.role !== 'app') return true;
      return found.readsFrom.length > 0 && !own.some((each) => found.readsFrom.includes(each?.identity ?? ''));
    } catch (error) {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a database that is closed to this user is judged by its name
      if (!(error instanceof LedgerholdError)) throw error;
      return /participant|sequencer|mediator|validator/.test(name);
    }
  };
  const verdicts = await mapConcurrent(names, isOfOtherNode, 1);
  return names.filter((_, index) => verdicts[index]);
}

function listKnownDatabases({ node, components }: PreparedNode) {
  const { ignoreDatabases = [] } = IgnoredDatabases.parse(node);
  return components.flatMap(({ component, source }) =>
    source?.kind === 'database'
      ? { component, server: source.server, names: [source.database, ...ignoreDatabases] }
      : [],
  );
}
