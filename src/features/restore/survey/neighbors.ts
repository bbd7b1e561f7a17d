import type { SetNode } from '#config/nodes.ts';
import type { ServerDatabase } from '#core/aws/probe.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import {
  describeNeighborLoss,
  describeUncheckedLoss,
  listNeighbors,
  type ServerOwners,
} from '#core/restore/neighbors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { DOWN_STATUSES } from '#core/snapshots/rds.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { listComponentsWithOwnRecords } from '#protocols/schema/resumes.ts';
import {
  askRdsAddress,
  openDatabase,
  openRdsDatabase,
  type ReaderContext,
} from '../../shared/databases/database-readers.ts';
import {
  findInRds,
  type RdsComponent,
  type RdsSelector,
  resolveLoginOrReason,
  toRdsComponent,
  UNKNOWN_HOST,
} from '../../shared/databases/rds-database.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { retryUnread } from '../shared/unread.ts';

/** The databases on a server that are not those of the restored nodes. */
export interface Neighbors {
  readonly names: readonly string[];
  /** Why the server's databases are not known. */
  readonly unknown?: string | undefined;
  /** The error behind `unknown`, if a login has failed. */
  readonly failure?: LedgerholdError | undefined;
  /** RDS has no such server. */
  readonly isAbsent?: boolean;
  /** The server still exists, and neither it nor its restored copy has listed its databases. */
  readonly isCopyUnlisted?: boolean;
  /** False on a new or emptied server, which says nothing about the databases in the backup. */
  readonly hasNodeData?: boolean;
}

/** The items for a plan's `loses`. */
export function listNeighborLosses(server: string, { names, unknown }: Neighbors, mayKeepName = false): string[] {
  if (unknown !== undefined) return [describeUncheckedLoss(server, mayKeepName)];
  return names.length === 0 ? [] : [describeNeighborLoss(server, names)];
}

const listIdentities = (backup: Manifest | undefined): string[] =>
  (backup?.components ?? [])
    .filter(({ role }) => role !== 'app')
    .flatMap(({ component }) => backup?.facts[`${component}.identity`] ?? []);

/** One component's way into a server. */
interface Login {
  /** Undefined if only a secret has the name, or if the config has no login. */
  readonly database: string | undefined;
  readonly list: () => Promise<ServerDatabase[]>;
}

async function queryNeighbors(logins: readonly Login[], owners: Omit<ServerOwners, 'databases'>): Promise<Neighbors> {
  const results = await mapConcurrent(logins, async ({ database, list }) => {
    const read = await tryRead(() => retryUnread({}, list));
    return read.failure === undefined
      ? { database, answer: read.value }
      : { database, answer: [], unasked: read.failure.message, failure: read.failure };
  });
  const failed = results.filter(({ unasked }) => unasked !== undefined);
  if (failed.length === results.length)
    return { names: [], unknown: failed[0]?.unasked ?? NOT_CONFIGURED, failure: failed[0]?.failure };

  const answers = results.flatMap(({ answer }) => answer);
  const databases = logins.flatMap(({ database }) => database ?? []);
  const names = listNeighbors(answers, { ...owners, databases }, sha256);

  const unnamed = failed.filter(({ database }) => database === undefined);
  const hasOtherNode = answers.some(({ name, identity }) => names.includes(name) && identity !== undefined);
  const mayAllBeOwn = names.length > 0 && names.length <= unnamed.length && !hasOtherNode;
  if (mayAllBeOwn) return { names: [], unknown: `${names.join(', ')} may be the node’s own: ${unnamed[0]?.unasked}` };

  return { names, hasNodeData: answers.some(({ isOwn, isEmpty }) => isOwn && isEmpty === false) };
}

const NOT_CONFIGURED = 'the config has no database on it';

/** A node's components in one instance or cluster. */
export interface RdsServer {
  readonly node: SetNode | undefined;
  readonly components: readonly string[];
  readonly backup?: Manifest | undefined;
}

/** Rejects only if RDS itself cannot be asked. */
export async function queryRdsNeighbors(
  ctx: ReaderContext,
  { node, components, backup }: RdsServer,
  selector: RdsSelector = {},
): Promise<Neighbors> {
  const parts = node === undefined ? [] : components.map((component) => toRdsComponent(node, component));
  const [first] = parts;
  if (first === undefined) return { names: [], unknown: NOT_CONFIGURED };

  const { name, found } = await findInRds(ctx, first, selector);
  if (found === undefined) return { names: [], unknown: `${name} is not in RDS`, isAbsent: true };
  if (DOWN_STATUSES.includes(found.status)) return { names: [], unknown: `${name} is ${found.status}` };

  const logins = parts.map((part) => ({
    database: part.config.components[part.component]?.positions?.databaseName,
    list: () => listRdsDatabases(ctx, part, selector),
  }));
  return queryNeighbors(logins, {
    nodes: [first.config.name],
    identities: listIdentities(backup),
    initialDatabase: found.initialDatabase,
  });
}

async function listRdsDatabases(ctx: ReaderContext, part: RdsComponent, selector: RdsSelector) {
  try {
    return await openRdsDatabase(ctx, part, selector).listServerDatabases();
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it asks again by another route, or throws
  } catch (error) {
    // The login's own address may be a tunnel to the database in use, but never leads to a copy.
    const login = part.config.components[part.component]?.positions;
    const mayHaveTunnel = login !== undefined && part.config.probe === undefined && selector.plan === undefined;
    if (!(error instanceof LedgerholdError) || !mayHaveTunnel) throw error;

    const source = await resolveLoginOrReason(ctx, login);
    const { endpoint } = (await findInRds(ctx, part, selector)).found ?? {};
    if (typeof source === 'string' || [UNKNOWN_HOST, endpoint?.host].includes(parseConnection(source).host))
      throw error;
    return askRdsAddress(ctx, part, source, (reader) => reader.listServerDatabases());
  }
}

/** A node whose databases have `postgres` in the config. */
export interface HostedNode {
  readonly prepared: PreparedNode;
  readonly backup?: Manifest | undefined;
}

export const listHostedDatabases = ({ node, components }: PreparedNode) =>
  components.flatMap(({ component, source }) =>
    source?.kind === 'database' ? { ...source, component, id: `${node.name}/${component}` } : [],
  );

/** The addresses of the servers that have these parts, each as `node/component`. */
export function listHostedServers(nodes: readonly HostedNode[], parts: readonly string[]): string[] {
  const databases = nodes.flatMap(({ prepared }) => listHostedDatabases(prepared));
  return [...new Set(databases.filter(({ id }) => parts.includes(id)).map(({ server }) => server))];
}

/** `server`: one of `listHostedServers`. */
export function queryHostedNeighbors(
  ctx: ReaderContext,
  nodes: readonly HostedNode[],
  server: string,
): Promise<Neighbors> {
  const logins: Login[] = [];
  const identities = nodes.flatMap(({ backup }) => listIdentities(backup));
  for (const { prepared } of nodes) {
    // Two addresses with one stanza or volume are one server.
    const getStorage = (name: string) => getStorageKey(prepared.node, name);
    // A plan means to keep these, so on a server that goes back they count like the databases of others.
    const kept = listComponentsWithOwnRecords(prepared.node).filter((name) => getStorage(name) === undefined);
    const all = listHostedDatabases(prepared).filter(({ component }) => !kept.includes(component));
    const storages = all.flatMap((each) => (each.server === server ? (getStorage(each.component) ?? []) : []));
    const here = all.filter((each) => each.server === server || storages.includes(getStorage(each.component) ?? ''));

    for (const { component, database } of here) {
      logins.push({ database, list: openDatabase(ctx, prepared, component).listServerDatabases });
    }
  }
  return queryNeighbors(logins, { nodes: nodes.map(({ prepared }) => prepared.node.name), identities });
}

/** Identifies the stanza or volume with which a component's whole server is restored. Undefined if it has only dumps. */
export function getStorageKey({ components }: SetNode, component: string): string | undefined {
  const { pgbackrest, volume, via } = new Map(Object.entries(components)).get(component)?.postgres ?? {};
  return pgbackrest === undefined ? volume && JSON.stringify(volume) : JSON.stringify([via, pgbackrest.stanza]);
}

/** The items for the `loses` of a plan that takes the servers of these parts back. */
export async function listHostedNeighborLosses(
  ctx: ReaderContext,
  nodes: readonly HostedNode[],
  parts: readonly string[],
): Promise<string[]> {
  const losses = await mapConcurrent(listHostedServers(nodes, parts), async (server) =>
    listNeighborLosses(server, await queryHostedNeighbors(ctx, nodes, server)),
  );
  return losses.flat();
}
