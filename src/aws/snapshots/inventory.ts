import type { RDSClient } from '@aws-sdk/client-rds';
import { buildSnapshotCopyId, buildSnapshotId, getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import type { SnapshotInventory } from '#core/copies/copies.ts';
import { isOriginalComplete } from '#core/snapshots/rds.ts';
import type { RdsRef } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listManualSnapshots, parseAttemptFromTags } from './janitor.ts';

/** Looks only at `servers`, if they are given. Rejects with `SnapshotsUnavailable`. */
export async function readSnapshotInventory(
  client: RDSClient,
  network: string,
  servers?: readonly RdsRef[],
): Promise<SnapshotInventory> {
  const available = new Set<string>();
  const copies = new Set<string>();
  const keys = new Set<string>();
  for await (const found of listManualSnapshots(client, servers)) {
    if (found.status === 'available' && found.id?.startsWith(buildSnapshotCopyId(network, '')) === true)
      copies.add(found.id);
    if (found.id?.startsWith(getSnapshotPrefix(network)) !== true) continue;
    if (found.key !== undefined) keys.add(found.key);
    const attempt = parseAttemptFromTags(found);
    if (attempt !== undefined && isOriginalComplete(found.status)) available.add(buildSnapshotId(attempt, sha256));
  }
  return { available, copies, keys };
}
