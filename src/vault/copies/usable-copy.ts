import { buildSnapshotCopyId } from '#core/aws/deployed-names.ts';
import { buildSnapshotCopyOrder, SnapshotCopy } from '#core/copies/copies.ts';
import { ignoreError } from '#core/errors.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import { isInAccountAndRegion, type RdsLocation } from '#core/restore/other-region.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { getSnapshotCopyKey } from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import type { StoredManifest } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readSnapshotReference } from '../sets/snapshot-reference.ts';
import { ArtifactDamaged } from '../transfer/artifact.ts';

/** A component's snapshot, or its copy, that can be restored in a given account and Region. */
export interface UsableSnapshot {
  readonly component: string;
  /** With the name, tags and key of the copy, if it is one. */
  readonly snapshot: SnapshotReference;
  readonly isCopy: boolean;
}

/** Reads the record of where a component's snapshot was copied to. Only a second vault has such records. */
export async function readSnapshotCopyRecord(
  vault: Vault,
  { value }: Pick<StoredManifest, 'value'>,
  component: string,
): Promise<SnapshotCopy | undefined> {
  const reference = value.components
    .find((each) => each.component === component)
    ?.artifacts.find(isSnapshotReferenceKey);
  const owner = reference === undefined ? component : parseComponentFromReferenceKey(reference.key);
  return (await readDocument(vault, getSnapshotCopyKey(value, owner), SnapshotCopy))?.value;
}

/**
 * Finds the snapshots of a set that can be restored in `location`: the originals, or their copies if the originals
 * belong to another account or Region. `uncopied` lists the components without a known copy there.
 */
export async function findSnapshotsRestorableInLocation(
  vault: Vault,
  set: Pick<StoredManifest, 'value'>,
  location: RdsLocation,
): Promise<{ readonly snapshots: readonly UsableSnapshot[]; readonly uncopied: readonly string[] }> {
  const { value: manifest } = set;
  const snapshots: UsableSnapshot[] = [];
  const uncopied: string[] = [];
  for (const { component, end, artifacts } of manifest.components) {
    const artifact = artifacts.find(isSnapshotReferenceKey);
    if (artifact === undefined) continue;
    const original = await readSnapshotReference(vault, artifact);
    if (isInAccountAndRegion(location, original.arn)) {
      snapshots.push({ component, snapshot: original, isCopy: false });
      continue;
    }
    const copy = await readSnapshotCopyRecord(vault, set, component);
    if (copy === undefined || !isInAccountAndRegion(location, copy.arn)) {
      uncopied.push(component);
      continue;
    }
    // Take the name and tags from the signed set, because the copy's own document is not signed.
    const owner = manifest.components.find((each) => each.component === original.component);
    const of = { set: formatSetId(manifest.node, manifest.seq), receipt: (owner?.end ?? end).sha256 };
    const { id, tags } = buildSnapshotCopyOrder(original, artifact.sha256, of);
    const { arn, kmsKey } = copy;
    snapshots.push({ component, snapshot: { ...original, id, arn, kmsKey, tags: { ...tags } }, isCopy: true });
  }
  return { snapshots, uncopied };
}

/** The components that cannot be restored in `location`. A damaged reference is left to the set's verification. */
export async function listUncopiedComponents(
  vault: Vault,
  value: StoredManifest['value'],
  location: RdsLocation | undefined,
): Promise<readonly string[]> {
  if (location === undefined) return [];
  const find = () => findSnapshotsRestorableInLocation(vault, { value }, location);
  return (await readOrAddFinding([], '', find).catch(ignoreError(ArtifactDamaged)))?.uncopied ?? [];
}

/** Whether this vault records a copy of each snapshot of a set, and `available` has their names. */
export async function hasAllCopies(
  vault: Vault,
  value: StoredManifest['value'],
  available: ReadonlySet<string> | undefined,
): Promise<boolean> {
  for (const { component, artifact } of listSnapshotReferences(value)) {
    if (available?.has(buildSnapshotCopyId(value.network, artifact.sha256)) !== true) return false;
    if ((await readSnapshotCopyRecord(vault, { value }, component)) === undefined) return false;
  }
  return true;
}
