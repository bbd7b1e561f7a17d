import { listSnapshotReferences } from '../../core/kinds/rds.ts';
import { formatSetId } from '../../core/names.ts';
import type { Clock } from '../../core/ports.ts';
import { isInAccountAndRegion, type RdsLocation } from '../../core/restore/other-region.ts';
import { listSetKmsKeys, replaceEncryptionKeys } from '../../core/rotation/node-keys.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { mapNodes } from '../access/concurrency.ts';
import { listUncopiedComponents, readSnapshotCopyRecord } from '../copies/usable-copy.ts';
import { listVaultSubfolderNames, readManifestIfIntact, type StoredManifest } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { listOpenSeqsAndTombstones } from '../sets/kept.ts';

/** The sets that retention keeps, oldest first for each node, as `<node>/<seq>`. */
export interface RetainedSets {
  readonly all: readonly string[];
  /** By KMS key: the sets whose manifests name it, and that would be lost without it. */
  readonly byKey: ReadonlyMap<string, readonly string[]>;
}

/** An hour is fresh enough, because KMS waits at least 7 days before it deletes a key. */
const CACHE_TTL_MS = 3_600_000;

/**
 * Reads which KMS keys the kept sets need. Reads a manifest only once, and looks for new ones once an hour. Sets whose
 * manifest is damaged are in `all` only, as are those whose snapshots were never copied to `place`.
 */
export function createCachedRetainedSetsReader(
  vault: Vault,
  clock: Clock,
  place?: RdsLocation,
): () => Promise<RetainedSets> {
  const keysBySet = new Map<string, readonly string[]>();
  let last: { readonly at: number; readonly kept: RetainedSets } | undefined;
  return async () => {
    const now = clock.now().getTime();
    if (last === undefined || Math.abs(now - last.at) >= CACHE_TTL_MS)
      last = { at: now, kept: await readRetainedSetsByKmsKey(vault, keysBySet, place) };
    return last.kept;
  };
}

async function readRetainedSetsByKmsKey(
  vault: Vault,
  keysBySet: Map<string, readonly string[]>,
  place: RdsLocation | undefined,
): Promise<RetainedSets> {
  const keptByNode = await mapNodes(await listVaultSubfolderNames(vault), async (node) => {
    const { seqs, tombstones } = await listOpenSeqsAndTombstones(vault, node);
    const kept = seqs.filter((seq) => !tombstones.has(seq));
    await mapConcurrent(kept, async (seq) => {
      const id = formatSetId(node, seq);
      if (keysBySet.has(id)) return;
      const manifest = await readManifestIfIntact(vault, node, seq);
      if (manifest !== undefined) keysBySet.set(id, await listNeededKeys(vault, manifest, place));
    });
    return kept.map((seq) => formatSetId(node, seq));
  });

  const all = keptByNode.flat();
  const byKey = new Map<string, string[]>();
  for (const id of all) {
    for (const key of keysBySet.get(id) ?? []) {
      const sets = byKey.get(key) ?? [];
      sets.push(id);
      byKey.set(key, sets);
    }
  }
  return { all, byKey };
}

/** The copy of a snapshot needs its own key, and not the one that the manifest names. */
async function listNeededKeys(
  vault: Vault,
  manifest: StoredManifest,
  place: RdsLocation | undefined,
): Promise<readonly string[]> {
  const copies: [string, string][] = [];
  for (const { component, artifact } of listSnapshotReferences(manifest.value)) {
    const copy = await readOrAddFinding([], artifact.key, () => readSnapshotCopyRecord(vault, manifest, component));
    if (copy !== undefined) copies.push([component, copy.kmsKey]);
  }
  const keys = listSetKmsKeys(replaceEncryptionKeys(manifest.value.facts, copies));
  if (place === undefined || keys.every((key) => isInAccountAndRegion(place, key))) return keys;
  // No key brings back a set that was lost with its account.
  return (await listUncopiedComponents(vault, manifest.value, place)).length > 0 ? [] : keys;
}
