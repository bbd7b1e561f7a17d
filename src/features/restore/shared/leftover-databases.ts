import type { LedgerholdError } from '#core/errors.ts';
import type { Json } from '#core/parsing/json.ts';
import {
  findLeftoverDatabases,
  type LeftoverDatabaseJson,
  wereReplacedBySameRestore,
} from '#core/restore/leftover-databases.ts';
import { type ListedDatabase, parseRestoreMark } from '#core/restore/state.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import {
  createTargetInUseError,
  type DatabaseServer,
  withDatabaseServer,
} from '#io/postgres/servers/database-server.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { ForeignSubscription, NotLeftOver, NotTheOwner } from './errors.ts';
import { formatServerAddress, getConnectionKey } from './server-address.ts';

/** A database that a restore has left. `bytes`: null if this user may not read its size. */
export type FoundDatabase = Json<typeof LeftoverDatabaseJson>;

export interface LeftoverOptions extends ToolOptions {
  /** The node's vault, used to recognize its own restores: another network may have a node of the same name. */
  readonly vault: Vault;
}

/** Queries every server with a database of `node`. Rejects with a `CaptureFailed` subclass if one is down. */
export async function listLeftoverDatabases(
  node: string,
  sources: readonly PostgresSource[],
  options: LeftoverOptions,
): Promise<FoundDatabase[]> {
  const found = new Map<string, FoundDatabase>();
  await forEachServerConnection(sources, options, async (server, serverAddress) => {
    const open = sources
      .filter((each) => formatServerAddress(each) === serverAddress)
      .map((each) => parseConnection(each).database);
    const databases = await server.listDatabases();
    const manifests = await readManifestDigestsOfMarkedSets(node, databases, options.vault);
    for (const leftover of findLeftoverDatabases({ node, open, manifests }, databases, sha256)) {
      const key = `${serverAddress} ${leftover.database}`;
      if (!found.has(key))
        found.set(key, {
          ...leftover,
          server: serverAddress,
          bytes: (await server.querySize(leftover.database)) ?? null,
        });
    }
  });
  return [...found.values()];
}

/** The SHA-256 digests of the vault's manifests for the sets that the databases' marks name. */
async function readManifestDigestsOfMarkedSets(
  node: string,
  databases: readonly ListedDatabase[],
  vault: Vault,
): Promise<ReadonlySet<string>> {
  const sets = new Set(databases.map(({ comment }) => parseRestoreMark(comment)?.set));
  const digests = new Set<string>();
  for (const set of sets) {
    if (set?.startsWith(`${node}/`) !== true) continue;
    const stored = await vault.get(getManifestKey(node, Number(set.slice(node.length + 1))));
    if (stored !== undefined) digests.add(sha256(stored));
  }
  return digests;
}

/**
 * Drops databases that restores of `node` have left: all of them, or none if one is refused. `orphans` are the other old
 * databases of these restores, which cannot be undone any more. Rejects with `NotLeftOver`, `TargetInUse`, `NotTheOwner`,
 * `ForeignSubscription` or a subclass of `CaptureFailed`.
 */
export async function dropLeftoverDatabases(
  node: string,
  databaseNames: readonly string[],
  sources: readonly PostgresSource[],
  options: LeftoverOptions,
): Promise<{ readonly removed: readonly FoundDatabase[]; readonly orphans: readonly FoundDatabase[] }> {
  const all = await listLeftoverDatabases(node, sources, options);
  for (const name of databaseNames) {
    const leftover = all.find(({ database }) => database === name);
    if (leftover === undefined) throw new NotLeftOver(name, 'it is not left over from a restore of this node');
    if (!leftover.removable) throw new NotLeftOver(name, leftover.when);
  }
  const removed = all.filter(({ database }) => databaseNames.includes(database));
  const errors = new Map<FoundDatabase, LedgerholdError | undefined>();
  await forEachServerConnection(sources, options, async (server, serverAddress) => {
    for (const each of removed.filter((one) => one.server === serverAddress)) {
      // The config may have several users for a server. One user who may drop the database is enough.
      if (!errors.has(each) || errors.get(each) !== undefined)
        errors.set(each, await findReasonDropIsRefused(server, each));
    }
  });
  for (const error of errors.values()) if (error !== undefined) throw error;
  await forEachServerConnection(sources, options, async (server, serverAddress) => {
    for (const each of removed.filter((one) => one.server === serverAddress)) {
      const isThere = (await server.queryOwnership(each.database)) !== undefined;
      if (isThere && (await findReasonDropIsRefused(server, each)) === undefined) await server.drop(each.database);
    }
  });
  const wasReplacedWithDroppedDatabase = (leftover: FoundDatabase) =>
    removed.some((one) => wereReplacedBySameRestore(one, leftover));
  return { removed, orphans: all.filter((each) => !removed.includes(each) && wasReplacedWithDroppedDatabase(each)) };
}

/** Why this server's user cannot drop a database. */
async function findReasonDropIsRefused(
  server: DatabaseServer,
  { database }: FoundDatabase,
): Promise<LedgerholdError | undefined> {
  const clients = await server.listClients(database, { blocksRename: true });
  if (clients.length > 0) return createTargetInUseError(database, clients);
  const ownership = await server.queryOwnership(database);
  if (ownership !== undefined && !ownership.asOwner) return new NotTheOwner(database, ownership);
  const [foreign] = await server.listForeignSubscriptions(database);
  return foreign === undefined ? undefined : new ForeignSubscription(database, foreign);
}

async function forEachServerConnection(
  sources: readonly PostgresSource[],
  options: ToolOptions,
  work: (server: DatabaseServer, serverAddress: string) => Promise<void>,
): Promise<void> {
  for (const [source] of Map.groupBy(sources, getConnectionKey).values()) {
    if (source === undefined) continue;
    await withDatabaseServer(source, options, (server) => work(server, formatServerAddress(source)));
  }
}
