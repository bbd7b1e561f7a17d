import { getMaxLossSeconds } from '#core/alarms/alarms.ts';
import { FILE_COPY_LAG_SECONDS, MAX_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import { MAX_STALL_SECONDS } from '#core/snapshots/rds.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listKeys } from '../access/listing.ts';
import { getAttemptPrefix, getSnapshotCopyKey, getTombstoneKey } from '../layout/layout.ts';
import { readManifestsNewestFirst } from '../sets/newest.ts';
import { readLastCopyProgress } from './seen-progress.ts';

/** How far a node's newest complete copy is behind the first vault. */
export interface CopyLag {
  /** When the backup of the newest complete copy was sealed. Undefined if the search found none. */
  readonly copiedAt: string | undefined;
  /** The newer backups, newest first. One that expired before it was copied stays missing. */
  readonly missing: readonly Manifest[];
}

interface Search {
  /** The number of the newest manifest in the second vault. Default: it has the manifest of all files that it has. */
  readonly newestSeq?: number;
  /** Whether a complete copy includes the RDS snapshots. Default: true. */
  readonly copiesSnapshots?: boolean;
}

/** A copy that is this far behind is overdue in any case, so the search ends there. */
const MAX_SEARCH_MS = 3 * MAX_COPY_LAG_SECONDS * 1000;

/** Finds the newest backup of which the second vault has all files and snapshots. Only lists the second vault. */
export async function findCopyLag(
  vault: Vault,
  second: Vault,
  node: string,
  { newestSeq = Infinity, copiesSnapshots = true }: Search = {},
): Promise<CopyLag> {
  const missing: Manifest[] = [];
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (value.seq <= newestSeq && (await hasCompleteCopy(second, value, copiesSnapshots)))
      return { copiedAt: value.sealedAt, missing };
    missing.push(value);
    if (Date.parse((missing[0] ?? value).sealedAt) - Date.parse(value.sealedAt) > MAX_SEARCH_MS) break;
  }
  return { copiedAt: undefined, missing };
}

async function hasCompleteCopy(second: Vault, manifest: Manifest, copiesSnapshots: boolean): Promise<boolean> {
  const prefix = getAttemptPrefix(manifest.node, manifest.slot, manifest.fence);
  const files = manifest.components.flatMap(({ artifacts }) => artifacts.map(({ key }) => key));
  const records = (copiesSnapshots ? listSnapshotReferences(manifest) : []).map(({ artifact }) =>
    getSnapshotCopyKey(manifest, parseComponentFromReferenceKey(artifact.key)),
  );
  const stored = new Set(await listKeys(second, prefix));
  return [...files, ...records].every((key) => stored.has(key));
}

/**
 * When a lag raises SECOND_VAULT_BEHIND, in epoch milliseconds. Files get two hours from the oldest missing backup.
 * Snapshots get until the newest copy exceeds the loss limit, and longer while RDS makes progress, within a fixed bound.
 */
export async function findCopyDeadline(vault: Vault, { copiedAt, missing }: CopyLag): Promise<number> {
  const oldest = missing.at(-1);
  if (oldest === undefined) return Infinity;
  const since = Date.parse(oldest.sealedAt);
  const forFiles = since + FILE_COPY_LAG_SECONDS * 1000;
  // If backups expire before they are copied, waiting does not help.
  if (listSnapshotReferences(oldest).length === 0 || (await vault.stat(getTombstoneKey(oldest.node, oldest.seq))))
    return forFiles;
  const copied = Date.parse(copiedAt ?? oldest.sealedAt);
  const lossLimit = copied + getMaxLossSeconds((since - copied) / 1000) * 1000;
  const progress = await mapConcurrent(missing, (manifest) => readLastCopyProgress(vault, manifest));
  const stallLimits = progress.map((at = -Infinity) => at + MAX_STALL_SECONDS * 1000);
  return Math.min(Math.max(forFiles, lossLimit, ...stallLimits), since + MAX_COPY_LAG_SECONDS * 1000);
}
