import { listData } from '#core/kinds/kinds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { ExternalSnapshot, SetWithSnapshots } from '../sets/expire.ts';
import type { BackupRow } from '../sets/inventory.ts';
import { getRdsSnapshotId } from '../sets/outside.ts';

/** A row of the inventory, with what deleting it takes. */
export interface LiveSet extends SetWithSnapshots {
  readonly seq: number;
  readonly row: BackupRow;
  /** Size of the set's artifacts when the set was sealed. */
  readonly bytes: number;
}

/** `snapshots`: the node's, in RDS and of volumes. */
export function toLiveSet(row: BackupRow, snapshots: readonly ExternalSnapshot[]): LiveSet {
  const { manifest, stored } = row;
  const { seq, components } = manifest;
  return {
    seq,
    row,
    stored,
    snapshots: matchSnapshots(manifest, snapshots),
    bytes: components.flatMap(({ artifacts }) => artifacts).reduce((sum, { size }) => sum + size, 0),
  };
}

/** By the key of its reference: each snapshot that this backup's own attempt has taken. */
function matchSnapshots(manifest: Manifest, snapshots: readonly ExternalSnapshot[]) {
  const matched = new Map<string, ExternalSnapshot>();
  for (const { kind, id, key } of listData(manifest).filter((each) => each.kind.outside)) {
    const name = kind.keptBy === 'aws' ? getRdsSnapshotId(manifest, key) : id;
    const own = snapshots.find(
      (each) => each.id === name && each.slot === manifest.slot && each.fence === manifest.fence,
    );
    if (own !== undefined) matched.set(key, own);
  }
  return matched;
}
