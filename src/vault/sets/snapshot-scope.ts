import { ignoreViolation } from '#core/errors.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { StartReceipt } from '#core/sets/receipts.ts';
import type { SnapshotScope } from '#core/snapshots/janitor.ts';
import { parseRdsAddress, type RdsRef } from '#core/snapshots/snapshots.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { getAttemptPrefix, getReceiptKey } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { readIfIntact } from '../logs/documents.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { listOpenSeqsAndTombstones } from './kept.ts';
import { getRdsSnapshotId } from './outside.ts';
import { listSlotObjectsSince } from './slots.ts';

/** Retention removes what a failed run has left after one day, so this leaves it another for outages. */
const RECENT_RUNS_MS = 2 * DAY_MS;

/** Reads where a node's RDS snapshots should be. Undefined if the vault cannot tell. */
export async function readSnapshotScope(vault: Vault, node: string): Promise<SnapshotScope | undefined> {
  const open = await listOpenSeqsAndTombstones(vault, node).catch(ignoreViolation);
  if (open === undefined) return undefined;
  if (open.seqs.length === 0) return readScopeWithoutBackups(vault, node);

  const stored = await mapConcurrent(open.seqs, (seq) => readManifestIfIntact(vault, node, seq));
  const manifests = stored.flatMap((each) => each?.value ?? []);
  const newest = manifests.at(-1);
  if (newest === undefined || manifests.length < stored.length) return undefined;

  // An expired backup keeps a reference for as long as RDS refuses to delete its snapshot.
  const references = await filterConcurrent(
    manifests.flatMap((manifest) =>
      listSnapshotReferences(manifest).map(({ artifact }) => ({ manifest, ...artifact })),
    ),
    async ({ manifest, key }) => !open.tombstones.has(manifest.seq) || (await vault.stat(key)) !== undefined,
  );
  const ofOtherRuns = await readServers(vault, await listUncitedStartReceipts(vault, newest, manifests));

  return {
    servers: [...(await readBackupServers(vault, newest)), ...ofOtherRuns],
    expectedIds: references.map(({ manifest, key }) => getRdsSnapshotId(manifest, key)),
  };
}

const isStartReceiptKey = (key: string): boolean => isKeyOfKind(key, 'receipt') && key.endsWith('.start.json');

/** RDS is not asked about a node that has never started a snapshot, because its stack may have no route to RDS. */
async function readScopeWithoutBackups(vault: Vault, node: string): Promise<SnapshotScope | undefined> {
  const objects = await Array.fromAsync(vault.list(`sets/${node}/`));
  const keys = objects.map(({ key }) => key);
  const hasHadBackups = keys.some((key) => isKeyOfKind(key, 'manifest'));
  if (hasHadBackups) return undefined;

  const servers = await readServers(vault, keys.filter(isStartReceiptKey));
  return servers.length === 0 ? { servers, expectedIds: [] } : undefined;
}

/** A failed run may have taken a snapshot of a server that no backup names. */
async function listUncitedStartReceipts(
  vault: Vault,
  { node, sealedAt }: Manifest,
  manifests: readonly Manifest[],
): Promise<string[]> {
  const since = new Date(Date.parse(sealedAt) - RECENT_RUNS_MS);
  const { objects, start = '' } = await listSlotObjectsSince(vault, `sets/${node}/runs/`, since);
  const cited = manifests.map(({ slot, fence }) => getAttemptPrefix(node, slot, fence));

  return objects
    .map(({ key }) => key)
    .filter((key) => key >= start && isStartReceiptKey(key) && !cited.some((prefix) => key.startsWith(prefix)));
}

/** The servers of which a backup has snapshots, by the names that they had then. */
export const readBackupServers = (vault: Vault, manifest: Manifest): Promise<RdsRef[]> =>
  readServers(
    vault,
    listSnapshotReferences(manifest).map(({ component }) => getReceiptKey(manifest, component, 'start')),
  );

async function readServers(vault: Vault, receiptKeys: readonly string[]): Promise<RdsRef[]> {
  const receipts = await mapConcurrent(receiptKeys, (key) => readIfIntact(vault, key, StartReceipt));
  const addresses = new Set(receipts.flatMap((receipt) => receipt?.value.source.at ?? []));
  return [...addresses].flatMap((address) => parseRdsAddress(address) ?? []);
}

export const hasAllSnapshots = (manifest: Manifest, ids: ReadonlySet<string>): boolean =>
  listSnapshotReferences(manifest).every(({ artifact }) => ids.has(getRdsSnapshotId(manifest, artifact.key)));

/** Lists the ids of the complete snapshots of these servers, or else of the account. */
export type ListSnapshotIds = (servers?: readonly RdsRef[]) => Promise<ReadonlySet<string>>;

/**
 * Creates a function that finds a backup's snapshots with one filtered listing for each node. A renamed server takes its
 * snapshots along, so the whole account is listed, once, before a snapshot counts as missing.
 */
export function createSnapshotLookup(vault: Vault, list: ListSnapshotIds) {
  const listAccount = memoizeFirstCall(() => list());
  const byNode = new Map<string, Promise<ReadonlySet<string>>>();

  return async (manifest: Manifest): Promise<ReadonlySet<string>> => {
    const listing = byNode.get(manifest.node) ?? readBackupServers(vault, manifest).then(list);
    byNode.set(manifest.node, listing);

    const ids = await listing;
    return hasAllSnapshots(manifest, ids) ? ids : listAccount();
  };
}
