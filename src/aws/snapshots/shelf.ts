import type { RDSClient } from '@aws-sdk/client-rds';
import { snapshotId, snapshotPrefix } from '../../core/deployed-names.ts';
import { sha256 } from '../../io/digest.ts';
import { attemptOf, manualSnapshots } from './janitor.ts';

/** The manual snapshots of a Region that are ours. */
export interface SnapshotShelf {
  /** Ids (`snapshotId`) of those that are complete. */
  readonly available: ReadonlySet<string>;
  /** ARNs of the keys that they are encrypted with. */
  readonly keys: ReadonlySet<string>;
}

/** Rejects with `SnapshotsUnavailable`. */
export async function snapshotShelf(client: RDSClient, network: string): Promise<SnapshotShelf> {
  const [available, keys] = [new Set<string>(), new Set<string>()];
  for await (const found of manualSnapshots(client)) {
    if (found.id?.startsWith(snapshotPrefix(network)) !== true) continue;
    if (found.key !== undefined) keys.add(found.key);
    const attempt = attemptOf(found);
    if (attempt !== undefined && found.status === 'available') available.add(snapshotId(attempt, sha256));
  }
  return { available, keys };
}
