import { ChainManifest, hasReachedFilesPerRunLimit } from '#core/chain/chain.ts';
import { getCatchUpSlot } from '#core/chain/settings.ts';
import type { Vault } from '#core/vault.ts';
import { getChainManifestsPrefix } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { readLogNewestFirst, toLog } from '../logs/numbered.ts';

/** Yields a chain's manifests, newest first. Skips damaged ones, and does not verify signatures or links. */
export const readChainManifestsNewestFirst = (vault: Vault, node: string): AsyncIterable<Document<ChainManifest>> =>
  readLogNewestFirst(vault, toLog(getChainManifestsPrefix(node)), ChainManifest);

/** Whether the history has a manifest for a scheduled slot. Stops at older ones. */
export async function hasChainManifestForSlot(vault: Vault, node: string, slot: string): Promise<boolean> {
  for await (const { value } of readChainManifestsNewestFirst(vault, node)) {
    if (value.slot === slot) return true;
    if (Date.parse(value.sealedAt) < Date.parse(slot)) return false;
  }
  return false;
}

/** If the newest run stopped at the files-per-run limit, returns the slot time for a run that exports the rest. */
export async function findCatchUpSlotIfFileLimitReached(vault: Vault, node: string): Promise<Date | undefined> {
  const newest = await findNewestChainManifest(vault, node);
  return newest && hasReachedFilesPerRunLimit(newest) ? getCatchUpSlot(newest) : undefined;
}

export async function findNewestChainManifest(vault: Vault, node: string): Promise<ChainManifest | undefined> {
  for await (const { value } of readChainManifestsNewestFirst(vault, node)) return value;
  return undefined;
}
