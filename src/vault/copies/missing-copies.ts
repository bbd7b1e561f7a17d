import { ComponentName, NodeName } from '../../core/names.ts';
import type { UncopiedSnapshot } from '../../core/snapshots/copies.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { getSnapshotCopyKey } from '../layout.ts';
import { listManifestSeqs, listVaultSubfolderNames, readManifest } from '../manifests.ts';

/**
 * Lists up to `limit` snapshots of sets in `from` that have no copy in `to`, newest first for each node. Expired
 * snapshots have no reference, so they are not listed.
 */
export async function listUncopiedSnapshots(from: Vault, to: Vault, limit: number): Promise<UncopiedSnapshot[]> {
  const missing: UncopiedSnapshot[] = [];
  for (const node of await listVaultSubfolderNames(from))
    missing.push(...(await listUncopiedSnapshotsOfNode(from, to, node, limit - missing.length)));
  return missing;
}

async function listUncopiedSnapshotsOfNode(
  from: Vault,
  to: Vault,
  node: string,
  limit: number,
): Promise<UncopiedSnapshot[]> {
  const missing: UncopiedSnapshot[] = [];
  const uncopied = await listUncopiedReferences(from, to, node);
  // Uncopied snapshots are usually new, so few manifests are read. Only leftovers of failed runs make this read them
  // all.
  for (const seq of (await listManifestSeqs(from, node)).toReversed()) {
    if (uncopied.size === 0) break;
    const { components = [] } = (await readManifest(from, node, seq))?.value ?? {};
    for (const { key } of components.flatMap(({ artifacts }) => artifacts.filter(isSnapshotReferenceKey))) {
      if (missing.length >= limit) return missing;
      if (uncopied.delete(key)) missing.push(toUncopiedSnapshot(node, seq, parseComponentFromReferenceKey(key)));
    }
  }
  return missing;
}

const toUncopiedSnapshot = (node: string, seq: number, component: string): UncopiedSnapshot => ({
  node: NodeName.parse(node),
  seq: seq as UncopiedSnapshot['seq'],
  component: ComponentName.parse(component),
});

/** Keys of snapshot references in `from` that have no copy in `to`. */
async function listUncopiedReferences(from: Vault, to: Vault, node: string): Promise<Set<string>> {
  const uncopied = new Map<string, string>();
  const runs = `sets/${node}/runs/`;
  for await (const { key } of from.list(runs)) {
    const [, , , slot = '', fence = '', name = '', further] = key.split('/');
    if (further !== undefined || !isSnapshotReferenceKey({ key })) continue;
    uncopied.set(getSnapshotCopyKey({ node, slot, fence: Number(fence) }, parseComponentFromReferenceKey(name)), key);
  }
  if (uncopied.size === 0) return new Set();
  for await (const { key } of to.list(runs)) uncopied.delete(key);
  return new Set(uncopied.values());
}
