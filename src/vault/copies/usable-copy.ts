import { setId } from '../../core/names.ts';
import { isIn, type RdsPlace } from '../../core/restore/other-region.ts';
import { copyOrder, SnapshotCopy } from '../../core/snapshots/copies.ts';
import { isReference, madeFor } from '../../core/snapshots/janitor.ts';
import type { SnapshotReference } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import { readDocument } from '../documents.ts';
import { copyKey } from '../layout.ts';
import type { StoredManifest } from '../manifests.ts';
import { readSnapshotReference } from '../sets/snapshot-reference.ts';

/** A component's snapshot, as a restore in one place can use it. */
export interface UsableSnapshot {
  readonly component: string;
  /** With the name, tags and key of the copy, if it is one. */
  readonly snapshot: SnapshotReference;
  readonly isCopy: boolean;
}

/** Where the copy of a component's snapshot is. Only a second vault knows. */
export async function knownCopy(
  vault: Vault,
  { value }: Pick<StoredManifest, 'value'>,
  component: string,
): Promise<SnapshotCopy | undefined> {
  const reference = value.components.find((each) => each.component === component)?.artifacts.find(isReference);
  const owner = reference === undefined ? component : madeFor(reference.key);
  return (await readDocument(vault, copyKey(value, owner), SnapshotCopy))?.value;
}

/**
 * The snapshots of a set that can be restored in this place: the originals, or their copies if the originals belong to another
 * account or Region. `uncopied`: components without a known copy there.
 */
export async function usableSnapshots(
  vault: Vault,
  set: Pick<StoredManifest, 'value'>,
  place: RdsPlace,
): Promise<{ readonly snapshots: readonly UsableSnapshot[]; readonly uncopied: readonly string[] }> {
  const { value: manifest } = set;
  const snapshots: UsableSnapshot[] = [];
  const uncopied: string[] = [];
  for (const { component, end, artifacts } of manifest.components) {
    const artifact = artifacts.find(isReference);
    if (artifact === undefined) continue;
    const original = await readSnapshotReference(vault, artifact);
    if (isIn(place, original.arn)) {
      snapshots.push({ component, snapshot: original, isCopy: false });
      continue;
    }
    const copy = await knownCopy(vault, set, component);
    if (copy === undefined || !isIn(place, copy.arn)) {
      uncopied.push(component);
      continue;
    }
    // The set proves the name and the tags. The copy's own document proves nothing.
    const owner = manifest.components.find((each) => each.component === original.component);
    const of = { set: setId(manifest.node, manifest.seq), receipt: (owner?.end ?? end).sha256 };
    const { id, tags } = copyOrder(original, artifact.sha256, of);
    const { arn, kmsKey } = copy;
    snapshots.push({ component, snapshot: { ...original, id, arn, kmsKey, tags: { ...tags } }, isCopy: true });
  }
  return { snapshots, uncopied };
}
