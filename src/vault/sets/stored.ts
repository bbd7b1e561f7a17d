/** The read-back's questions about the backups that only a second vault has. */

import { decidePresence, type FilesLeft, findFilesLeft } from '#core/decision/presence.ts';
import { ignoreError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { FORMAT_KEY, getTombstoneKey } from '../layout/layout.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { listArtifacts, listStoredBackups } from './files.ts';
import { type CopyReader, createCopyReader, hasDataOutside, type VaultPair } from './presence.ts';

/** References to snapshots are read for as long as they are all there, because the snapshots' copies need them. */
async function shouldBeRead(manifest: Manifest, files: FilesLeft, readCopy: CopyReader): Promise<boolean> {
  const sharesDataWithFirst = files !== 'whole' && hasDataOutside(manifest);
  const copy = await readCopy(manifest.seq, files);

  return decidePresence({ tombstone: 'expired', files, sharesDataWithFirst, copy }).answer === 'yes';
}

async function lookForCopy(pair: VaultPair, manifest: Manifest): Promise<boolean> {
  const artifacts = listArtifacts(manifest);
  const sizes = new Map<string, number>();
  await mapConcurrent(artifacts, async ({ key }) => {
    const found = await pair.second.stat(key);
    if (found !== undefined) sizes.set(key, found.size);
  });

  return shouldBeRead(manifest, findFilesLeft(artifacts, [], sizes), createCopyReader(pair, manifest.node));
}

/** Whether the second vault has or should have a backup that has expired in the first. */
export async function hasCopy(pair: VaultPair, node: string, seq: number): Promise<boolean> {
  const manifest = await readManifestIfIntact(pair.second, node, seq).catch(ignoreError(ColdObject));
  return manifest !== undefined && lookForCopy(pair, manifest.value);
}

/** The numbers of the backups that the second vault has or should have, without cold ones, and its cold keys. */
export async function listCopiedSeqs(
  pair: VaultPair,
  node: string,
): Promise<{ seqs: number[]; coldKeys: ReadonlySet<string> }> {
  const { backups, coldKeys } = await listStoredBackups(pair.second, node, pair.evidence.read.second[0]?.from);
  const readCopy = createCopyReader(pair, node);

  const warm = backups.filter(({ isCold }) => !isCold);
  const expected = await filterConcurrent(warm, ({ manifest, files }) => shouldBeRead(manifest, files, readCopy));

  return { seqs: expected.map(({ manifest }) => manifest.seq), coldKeys };
}

/** Whether a backup has expired in the first vault, and the second need not have it either. */
export async function hasCopyExpired(pair: VaultPair, node: string, seq: number): Promise<boolean> {
  if ((await pair.first.stat(getTombstoneKey(node, seq))) === undefined) return false;

  try {
    const manifest = await readManifestIfIntact(pair.first, node, seq);
    return manifest === undefined || !(await lookForCopy(pair, manifest.value));
  } catch (error) {
    // A record that cannot be read ends no alarm.
    if (error instanceof ColdObject) return false;
    throw error;
  }
}

/** Ends the damage of the backups that have rightly left the second vault, with their damaged file. */
export async function listEndedDamage(pair: VaultPair, node: string): Promise<Result[]> {
  const results: Result[] = [];
  for (const { vault, seq, file } of pair.evidence.damage) {
    if (vault === 'first' || seq === undefined || !(await hasCopyExpired(pair, node, seq))) continue;

    // A disk that is not mounted has no file at all.
    if (!(await pair.second.stat(file)) && (await pair.second.stat(FORMAT_KEY)))
      results.push({ kind: 'deleted', vault, seq });
  }

  return results;
}
