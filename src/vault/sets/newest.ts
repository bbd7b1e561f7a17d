import { getSetBytes } from '#core/sets/chunks.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { getManifestKey } from '../layout/layout.ts';
import { listManifestSeqsNewestFirst, readManifest, type StoredManifest } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

/** Lazily yields a node's manifests, newest first. Adds damaged ones to `damaged`. Verifies no signature or link. */
export async function* readManifestsNewestFirst(
  vault: Vault,
  node: string,
  damaged: Finding[] = [],
  upTo = Number.POSITIVE_INFINITY,
): AsyncGenerator<StoredManifest, undefined> {
  for await (const seq of listManifestSeqsNewestFirst(vault, node)) {
    if (seq > upTo) continue;
    const manifest = await readOrAddFinding(damaged, getManifestKey(node, seq), () => readManifest(vault, node, seq));
    if (manifest !== undefined) yield manifest;
  }
}

/** The newest readable manifest that passes `accepts`. Verifies no signature. */
export async function findNewestManifest(
  vault: Vault,
  node: string,
  accepts: (manifest: Manifest) => boolean = () => true,
): Promise<Manifest | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) if (accepts(value)) return value;
  return undefined;
}

/** What the newest set has added to the vault, in bytes: about as much as the next set needs. Undefined if there is no set. */
export async function readBytesAddedByNewestSet(vault: Vault, node: string): Promise<number | undefined> {
  const newest = await findNewestManifest(vault, node);
  return newest && getSetBytes(newest, 'bytesAdded');
}
