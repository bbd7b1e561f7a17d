/** Compares backups' files with a listing, for the readers that need no evidence, holds or data outside the vault. */

import { type FilesLeft, findFilesLeft } from '#core/decision/presence.ts';
import { ignoreError } from '#core/errors.ts';
import { isChunked } from '#core/sets/chunks.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { listArtifactsWithTheirChunks, verifySize } from '../files/verify-files.ts';
import { getAttemptPrefix, getChunksPrefix } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { readManifestIfIntact, type StoredSet } from '../logs/manifests.ts';
import type { LogEntry } from '../logs/verify-log.ts';
import { listOpenSeqs } from './kept.ts';
import { listObjects, listSetObjects, type SetObjects } from './open-log.ts';
import { readRetentionSummary } from './summary.ts';
import type { SetVerification } from './verify-set.ts';

type Parts = SetVerification['artifacts'];

export interface ListedFiles {
  readonly left: FilesLeft;
  /** The artifacts and their chunks. */
  readonly parts: Parts;
  /** For each file that is missing or has another size, and each list of chunks that is damaged. */
  readonly missing: readonly Finding[];
  /** The keys of the files in an archive class. */
  readonly cold: readonly string[];
}

export type FileListing = (artifacts: Parts) => Promise<ListedFiles>;

/** Lists the files of these backups once. `head`: the number of the node's newest backup. */
export async function openFileListing(
  vault: Vault,
  node: string,
  entries: readonly LogEntry[],
  head = 0,
): Promise<FileListing> {
  const objects = await listSetObjects(vault, node, entries, head);
  return (artifacts) => compareFiles(vault, artifacts, objects);
}

export async function listOwnFiles(
  vault: Vault,
  { node, slot, fence }: Manifest,
  artifacts: Parts,
): Promise<ListedFiles> {
  const hasChunks = artifacts.some(({ artifact }) => isChunked(artifact));
  const prefixes = [getAttemptPrefix(node, slot, fence), ...(hasChunks ? [getChunksPrefix(node)] : [])];

  return compareFiles(vault, artifacts, await listObjects(vault, prefixes));
}

async function compareFiles(vault: Vault, artifacts: Parts, { sizes, archived }: SetObjects): Promise<ListedFiles> {
  const own = artifacts.map(({ artifact }) => artifact);
  const unread: Finding[] = [];
  const isAnyListed = own.some(({ key }) => sizes.has(key));
  const parts = isAnyListed ? await listArtifactsWithTheirChunks(vault, artifacts, unread) : artifacts;

  const files = parts.map(({ artifact }) => artifact);
  const damagedLists = unread.filter((finding) => !isColdFinding(finding));
  const coldLists = unread.filter(isColdFinding).map(({ about }) => about);

  return {
    left: findFilesLeft(own, files, sizes, damagedLists.length > 0),
    parts,
    missing: [...damagedLists, ...files.flatMap((file) => verifySize(file, sizes))],
    cold: [...new Set([...coldLists, ...files.map(({ key }) => key).filter((key) => archived.has(key))])],
  };
}

export const hasColdTombstone = (ofLog: readonly Finding[]): boolean =>
  ofLog.some((finding) => isColdFinding(finding) && isKeyOfKind(finding.about, 'tombstone'));

/** A tombstone that is cold, or has a newer format, may explain why files are missing. */
export const mayHaveUnreadTombstone = (ofLog: readonly Finding[]): boolean =>
  hasColdTombstone(ofLog) || ofLog.some(({ code }) => code === 'FORMAT_UNKNOWN');

export const listArtifacts = ({ components }: Manifest): Pick<Artifact, 'key' | 'size' | 'sha256'>[] =>
  components.flatMap(({ artifacts }) => artifacts);

/** Lazily yields the backups that this vault has not deleted itself, newest first. A tombstone may be another vault's. */
export async function* readUndeletedSets(vault: Vault, node: string): AsyncGenerator<Pick<StoredSet, 'manifest'>> {
  const seqs = await listOpenSeqs(vault, node, await readRetentionSummary(vault, node, { isOwnOnly: true }));
  const read = (seq: number) => readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject));
  for await (const manifest of mapLazilyInGrowingBatches(seqs.toReversed(), read, 1)) if (manifest) yield { manifest };
}

/** Compares the artifacts of a node's backups, newest first, down to the oldest that has any, and at least to `downTo`. */
export async function listStoredBackups(vault: Vault, node: string, downTo = Infinity) {
  const { sizes, archived } = await listObjects(vault, [`sets/${node}/runs/`]);
  const warm = [...sizes.keys()].filter((key) => isKeyOfKind(key, 'artifact') && !archived.has(key));
  const attempts = new Set(warm.map((key) => key.slice(0, key.lastIndexOf('/') + 1)));

  const backups: { manifest: Manifest; files: FilesLeft; isCold: boolean }[] = [];
  for await (const stored of readUndeletedSets(vault, node)) {
    const manifest = stored.manifest.value;
    const artifacts = listArtifacts(manifest);
    const isCold = artifacts.some(({ key }) => archived.has(key));
    backups.push({ manifest, files: findFilesLeft(artifacts, [], sizes), isCold });

    attempts.delete(getAttemptPrefix(node, manifest.slot, manifest.fence));
    if (attempts.size === 0 && manifest.seq <= downTo) break;
  }

  return { backups, coldKeys: archived };
}
