import type { LedgerholdError } from '../../../core/errors.ts';
import {
  areFromSameRestore,
  findLeftoverDatabases,
  type LeftoverDatabase,
} from '../../../core/restore/leftover-databases.ts';
import { type ListedDatabase, parseRestoreMark } from '../../../core/restore/state.ts';
import type { Vault } from '../../../core/vault.ts';
import { sha256 } from '../../../io/digest.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import {
  createTargetInUseError,
  type DatabaseServer,
  withDatabaseServer,
} from '../../../io/postgres/servers/database-server.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';
import { getManifestKey } from '../../../vault/layout.ts';
import { ForeignSubscription, NotLeftOver, NotTheOwner } from './errors.ts';
import { serverKey, serverName } from './places.ts';

/** A database that a restore has left. `bytes`: null if this user may not read its size. */
export interface FoundDatabase extends LeftoverDatabase {
  readonly server: string;
  readonly bytes: number | null;
}

export interface LeftOptions extends ToolOptions {
  /** The node's own vault: other networks may have a node with the same name on a server. */
  readonly vault: Vault;
}

/** Queries every server with a database of `node`. Rejects with a named `CaptureFailed` if one does not answer. */
export async function findLeftDatabases(
  node: string,
  sources: readonly PostgresSource[],
  options: LeftOptions,
): Promise<FoundDatabase[]> {
  const found = new Map<string, FoundDatabase>();
  await onEachServer(sources, options, async (server, at) => {
    const open = sources.filter((each) => serverName(each) === at).map((each) => parseConnection(each).database);
    const databases = await server.listDatabases();
    const manifests = await manifestsOf(node, databases, options.vault);
    for (const left of findLeftoverDatabases({ node, open, manifests }, databases, sha256)) {
      const key = `${at} ${left.database}`;
      if (!found.has(key))
        found.set(key, { ...left, server: at, bytes: (await server.querySize(left.database)) ?? null });
    }
  });
  return [...found.values()];
}

/** The SHA-256 digests of the vault's manifests for the sets that the databases' marks name. */
async function manifestsOf(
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
 * `ForeignSubscription` or a named `CaptureFailed`.
 */
export async function removeLeftDatabases(
  node: string,
  names: readonly string[],
  sources: readonly PostgresSource[],
  options: LeftOptions,
): Promise<{ readonly removed: readonly FoundDatabase[]; readonly orphans: readonly FoundDatabase[] }> {
  const all = await findLeftDatabases(node, sources, options);
  for (const name of names) {
    const left = all.find(({ database }) => database === name);
    if (left === undefined) throw new NotLeftOver(name, 'no restore of this node has left it');
    if (!left.removable) throw new NotLeftOver(name, left.when);
  }
  const removed = all.filter(({ database }) => names.includes(database));
  const refusals = new Map<FoundDatabase, LedgerholdError | undefined>();
  await onEachServer(sources, options, async (server, at) => {
    for (const each of removed.filter((one) => one.server === at)) {
      // The config may have several users for a server. One who may drop it is enough.
      if (!refusals.has(each) || refusals.get(each) !== undefined) refusals.set(each, await refusal(server, each));
    }
  });
  for (const refused of refusals.values()) if (refused !== undefined) throw refused;
  await onEachServer(sources, options, async (server, at) => {
    for (const each of removed.filter((one) => one.server === at)) {
      const isThere = (await server.queryOwnership(each.database)) !== undefined;
      if (isThere && (await refusal(server, each)) === undefined) await server.drop(each.database);
    }
  });
  const isOrphan = (each: FoundDatabase) => removed.some((one) => areFromSameRestore(one, each));
  return { removed, orphans: all.filter((each) => !removed.includes(each) && isOrphan(each)) };
}

/** Why this server's user cannot drop a database. */
async function refusal(server: DatabaseServer, { database }: FoundDatabase): Promise<LedgerholdError | undefined> {
  const clients = await server.listClients(database);
  if (clients.length > 0) return createTargetInUseError(database, clients);
  const ownership = await server.queryOwnership(database);
  if (ownership !== undefined && !ownership.asOwner) return new NotTheOwner(database, ownership);
  const [foreign] = await server.listForeignSubscriptions(database);
  return foreign === undefined ? undefined : new ForeignSubscription(database, foreign);
}

async function onEachServer(
  sources: readonly PostgresSource[],
  options: ToolOptions,
  work: (server: DatabaseServer, at: string) => Promise<void>,
): Promise<void> {
  for (const [source] of Map.groupBy(sources, serverKey).values()) {
    if (source === undefined) continue;
    await withDatabaseServer(source, options, (server) => work(server, serverName(source)));
  }
}
