import { type DrillPlace, drillTarget } from '../src/core/drills/copies.ts';
import { setId } from '../src/core/names.ts';
import type { RdsTarget } from '../src/core/restore/rds.ts';
import { isReference } from '../src/core/snapshots/janitor.ts';
import type { Vault } from '../src/core/vault.ts';
import { sha256 } from '../src/io/digest.ts';
import { NoSuchSet, readManifest } from '../src/vault/manifests.ts';
import { readSnapshotReference } from '../src/vault/sets/snapshot-reference.ts';

/** The copies of a set's snapshots, in the manifest's order. Components that share a snapshot share its copy. */
export async function drillTargets(vault: Vault, node: string, seq: number, place: DrillPlace): Promise<RdsTarget[]> {
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(setId(node, seq), []);
  const cited = manifest.value.components.flatMap((each) => each.artifacts.filter(isReference));
  const artifacts = [...new Map(cited.map((artifact) => [artifact.key, artifact])).values()];
  return Promise.all(
    artifacts.map(async (artifact) => drillTarget(await readSnapshotReference(vault, artifact), place, sha256)),
  );
}
