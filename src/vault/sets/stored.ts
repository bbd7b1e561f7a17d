import { getReadAt, listDamage } from '../../core/evidence/queries.ts';
import { type Evidence, NO_EVIDENCE, type Result } from '../../core/evidence/record.ts';
import { listData } from '../../core/kinds/kinds.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { mapLazilyInGrowingBatches } from '../concurrency.ts';
import { FORMAT_KEY, getAttemptPrefix, getManifestKey, getTombstoneKey } from '../layout.ts';
import { readManifestIfIntact, type StoredSet } from '../manifests.ts';
import { isArtifactKey } from './expire.ts';
import { listOpenSeqs } from './kept.ts';
import { readRetentionSummary } from './summary.ts';

/** Lazily yields the backups that this vault has not deleted itself, newest first. A tombstone may be another vault's. */
export async function* readUndeletedSets(vault: Vault, node: string): AsyncGenerator<Pick<StoredSet, 'manifest'>> {
  const seqs = await listOpenSeqs(vault, node, await readRetentionSummary(vault, node, { isOwnOnly: true }));
  const read = (seq: number) => readManifestIfIntact(vault, node, seq);
  for await (const manifest of mapLazilyInGrowingBatches(seqs.toReversed(), read, 1)) if (manifest) yield { manifest };
}

export interface VaultPair {
  readonly first: Vault;
  readonly second: Vault;
  readonly evidence: Evidence;
}

/**
 * Whether the second vault should still have a backup that has expired in the first, so that a missing file is a loss.
 * Retention records what it deletes in a folder. A bucket's lifecycle rule records nothing, but leaves no file.
 */
export async function isCopyExpected({ first, second, evidence }: VaultPair, manifest: Manifest): Promise<boolean> {
  const { node, seq, components } = manifest;
  const wasThere = getReadAt(evidence, { seq }, 'second') ?? listDamage(evidence, { seq }, 'second')[0];
  if (wasThere === undefined || listData(manifest).some(({ kind }) => kind.outside)) return false;
  for (const { key } of components.flatMap(({ artifacts }) => artifacts)) if (await second.stat(key)) return true;
  // A new disk gets the manifests of expired backups, but has never had their files.
  const copied = second.url.startsWith('file:') ? await second.stat(getManifestKey(node, seq)) : undefined;
  const expired = copied && (await first.stat(getTombstoneKey(node, seq)));
  return Number(copied?.modifiedAt) < Number(expired?.modifiedAt);
}

/** Whether the second vault has or should have a backup that has expired in the first. */
export async function hasCopy(pair: VaultPair, node: string, seq: number): Promise<boolean> {
  const manifest = (await readManifestIfIntact(pair.second, node, seq))?.value;
  if (manifest === undefined) return false;

  const found = await mapConcurrent(listArtifactKeys(manifest), (key) => pair.second.stat(key));
  return !found.includes(undefined) || isCopyExpected(pair, manifest);
}

const listArtifactKeys = ({ components }: Manifest): string[] =>
  components.flatMap(({ artifacts }) => artifacts.map(({ key }) => key));

/** The numbers of the backups that the second vault has or should have, without cold ones, and its cold keys. */
export async function listCopiedSeqs(
  pair: VaultPair,
  node: string,
): Promise<{ seqs: number[]; coldKeys: Set<string> }> {
  const { second, evidence } = pair;
  const keys = new Set<string>();
  const coldKeys = new Set<string>();
  for await (const { key, isArchived } of second.list(`sets/${node}/runs/`)) {
    if (isArchived === true) coldKeys.add(key);
    else if (isArtifactKey(key)) keys.add(key);
  }

  const attempts = new Set([...keys].map((key) => key.slice(0, key.lastIndexOf('/') + 1)));
  const seqs: number[] = [];
  for await (const { manifest } of readUndeletedSets(second, node)) {
    const { seq, slot, fence } = manifest.value;
    const files = listArtifactKeys(manifest.value);
    const isCold = files.some((key) => coldKeys.has(key));
    const isComplete = files.every((key) => keys.has(key));
    if (isComplete || (!isCold && (await isCopyExpected(pair, manifest.value)))) seqs.push(seq);
    attempts.delete(getAttemptPrefix(node, slot, fence));
    if (attempts.size === 0 && seq <= (evidence.read.second[0]?.from ?? seq)) break;
  }
  return { seqs, coldKeys };
}

/** Whether a backup has expired in the first vault, and the second need not have it either. */
export async function hasCopyExpired(pair: VaultPair, node: string, seq: number): Promise<boolean> {
  if ((await pair.first.stat(getTombstoneKey(node, seq))) === undefined) return false;
  const manifest = await readManifestIfIntact(pair.first, node, seq);
  return manifest === undefined || !(await isCopyExpected(pair, manifest.value));
}

/** Ends the damage of expired backups whose damaged file has left the second vault. A loss must be given up. */
export async function listEndedDamage(pair: VaultPair, node: string, givesUp = false): Promise<Result[]> {
  const known = givesUp ? { ...pair, evidence: NO_EVIDENCE } : pair;
  const results: Result[] = [];
  for (const { vault, seq, file } of pair.evidence.damage) {
    if (vault === 'first' || seq === undefined || !(await hasCopyExpired(known, node, seq))) continue;
    // A disk that is not mounted has no file at all.
    if (!(await pair.second.stat(file)) && (await pair.second.stat(FORMAT_KEY)))
      results.push({ kind: 'deleted', vault, seq });
  }
  return results;
}
