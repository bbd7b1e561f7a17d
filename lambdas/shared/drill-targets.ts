import { buildIsolatedRestoreTarget, type DrillNetwork } from '#core/drills/copies.ts';
import { formatSetId } from '#core/names.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { isSnapshotReferenceKey } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { NoSuchSet, readManifest } from '#vault/logs/manifests.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';

/** Returns one restore target per snapshot of the set, in manifest order. Components may share a snapshot. */
export async function loadDrillTargets(
  vault: Vault,
  node: string,
  seq: number,
  drillNetwork: DrillNetwork,
): Promise<RdsTarget[]> {
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(formatSetId(node, seq), []);
  const cited = manifest.value.components.flatMap((each) => each.artifacts.filter(isSnapshotReferenceKey));
  const artifacts = [...new Map(cited.map((artifact) => [artifact.key, artifact])).values()];
  return Promise.all(
    artifacts.map(async (artifact) =>
      buildIsolatedRestoreTarget(await readSnapshotReference(vault, artifact), drillNetwork, sha256),
    ),
  );
}
