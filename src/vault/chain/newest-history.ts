import { ChainManifest, isFull } from '../../core/chain/chain.ts';
import { slotBehind } from '../../core/chain/settings.ts';
import type { Vault } from '../../core/vault.ts';
import { type Document, readDocument } from '../documents.ts';
import { chainManifestKey, chainManifestsPrefix } from '../layout.ts';
import { newestNumber } from '../numbered.ts';
import { orFinding } from '../prove-links.ts';
import { hasSlot, newestGood } from '../sets/newest.ts';
import type { Trust } from '../trust.ts';

/** A chain's manifests, newest first. Skips damaged ones, and proves nothing. */
export async function* newestManifests(vault: Vault, node: string): AsyncIterable<Document<ChainManifest>> {
  const numbered = { prefix: chainManifestsPrefix(node), keyOf: (n: number) => chainManifestKey(node, n) };
  for (let seq = await newestNumber(vault, numbered); seq > 0; seq--) {
    const key = chainManifestKey(node, seq);
    const manifest = await orFinding([], key, () => readDocument(vault, key, ChainManifest));
    if (manifest !== undefined) yield manifest;
  }
}

/** Whether the history has a manifest for a scheduled slot. */
export const isInHistory = (vault: Vault, node: string, slot: string): Promise<boolean> =>
  hasSlot(newestManifests(vault, node), slot);

/** The newest manifest that was sealed after `since` and is signed by a trusted key. */
export const newestSigned = (
  vault: Vault,
  node: string,
  trust: Trust,
  since: Date,
): Promise<Document<ChainManifest> | undefined> => newestGood(vault, newestManifests(vault, node), trust, since);

/** The slot that continues the newest run if that run exported as much as one run may. Otherwise undefined. */
export async function unfinishedSlot(vault: Vault, node: string): Promise<Date | undefined> {
  for await (const { value } of newestManifests(vault, node)) return isFull(value) ? slotBehind(value) : undefined;
  return undefined;
}
