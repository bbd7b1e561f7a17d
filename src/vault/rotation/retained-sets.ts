import { isDeepStrictEqual } from 'node:util';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { formatSetId, parseSetSeq } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { isInAccountAndRegion, type RdsLocation } from '#core/restore/other-region.ts';
import { listSetKmsKeys, replaceEncryptionKeys } from '#core/rotation/node-keys.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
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

/**
 * Like the cached reader, in few requests: the sets between two that need the same keys are taken to need them too.
 * So it misses a key that was in use only for a while, until the earlier one came back.
 */
export const sampleRetainedSets = (vault: Vault, place?: RdsLocation): Promise<RetainedSets> =>
  readRetainedSetsByKmsKey(vault, new Map(), place, readKeysByBisection);

/** The keys of only these sets, given by their ids. */
export async function readKeysOfSets(
  vault: Vault,
  sets: readonly string[],
  place?: RdsLocation,
): Promise<RetainedSets> {
  const readKeys = async (id: string) =>
    [id, (await readNeededKeys(vault, id.split('/')[0] ?? '', parseSetSeq(id), place)) ?? []] as const;
  return groupByKey(sets, new Map(await mapConcurrent(sets, readKeys)));
}

/** Undefined for a set whose manifest is damaged. */
type Keys = readonly string[] | undefined;

/** Resolves to the keys of each of a node's sets, in their order. */
type KeySearch = (seqs: readonly number[], read: (seq: number) => Promise<Keys>) => Promise<Keys[]>;

const readKeysByBisection: KeySearch = async (seqs, read) => {
  if (seqs.length <= MAX_SETS_WITHOUT_BISECTION) return mapConcurrent(seqs, read);

  const [first, last] = await mapConcurrent([seqs[0] ?? 0, seqs.at(-1) ?? 0], read);
  if (first !== undefined && isDeepStrictEqual(first, last)) return seqs.map(() => first);

  const middle = Math.floor(seqs.length / 2);
  const older = await readKeysByBisection(seqs.slice(0, middle), read);
  return [...older, ...(await readKeysByBisection(seqs.slice(middle), read))];
};

const MAX_SETS_WITHOUT_BISECTION = 4;

async function readRetainedSetsByKmsKey(
  vault: Vault,
  keysBySet: Map<string, readonly string[]>,
  place: RdsLocation | undefined,
  search: KeySearch = mapConcurrent,
): Promise<RetainedSets> {
  const keptByNode = await mapNodes(await listVaultSubfolderNames(vault), async (node) => {
    const { seqs, tombstones } = await listOpenSeqsAndTombstones(vault, node);
    const kept = seqs.filter((seq) => !tombstones.has(seq));
    const ids = kept.map((seq) => formatSetId(node, seq));

    const read = memoize(
      async (seq: number) => keysBySet.get(formatSetId(node, seq)) ?? readNeededKeys(vault, node, seq, place),
    );
    const found = await search(kept, read);
    for (const [index, id] of ids.entries()) if (found[index] !== undefined) keysBySet.set(id, found[index]);
    return ids;
  });
  return groupByKey(keptByNode.flat(), keysBySet);
}

function groupByKey(all: readonly string[], keysBySet: ReadonlyMap<string, readonly string[]>): RetainedSets {
  const byKey = new Map<string, string[]>();
  for (const id of all) {
    for (const key of keysBySet.get(id) ?? []) byKey.getOrInsert(key, []).push(id);
  }
  return { all, byKey };
}

async function readNeededKeys(vault: Vault, node: string, seq: number, place: RdsLocation | undefined): Promise<Keys> {
  const manifest = await readManifestIfIntact(vault, node, seq);
  return manifest && listNeededKeys(vault, manifest, place);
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
