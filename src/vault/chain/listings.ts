import type { ChainManifest } from '#core/chain/chain.ts';
import type { Sha256 } from '#core/names.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import {
  getChainManifestKey,
  getChainManifestsPrefix,
  getChainPrefix,
  getRecordsPrefix,
  parseBlockRange,
  parseKeyNumber,
} from '../layout/layout.ts';

/** A shorter history gets no summaries, and is always read whole. */
export const FIRST_SUMMARIZED_RUN = 32;

export interface HistoryListing {
  readonly manifests: readonly StoredObject[];
  readonly records: readonly StoredObject[];
}

/** Manifests come first, so that the records of each listed manifest are listed too. */
export const listHistoryDocuments = async (vault: Vault, node: string): Promise<HistoryListing> => ({
  manifests: await Array.fromAsync(vault.list(getChainManifestsPrefix(node))),
  records: await Array.fromAsync(vault.list(getRecordsPrefix(node))),
});

/** The manifests up to this one with their signatures, and the records that end at or before its last block. */
function selectDocumentsUpTo({ manifests, records }: HistoryListing, { node, seq, head }: ChainManifest) {
  const lastKey = getChainManifestKey(node, seq);

  return [
    ...manifests.filter(({ key }) => key <= lastKey),
    ...records.filter(({ key }) => (parseBlockRange(key)?.[1] ?? 0) <= (head?.number ?? -1)),
  ];
}

export function computeListingDigest(listing: HistoryListing, manifest: ChainManifest): Sha256 {
  const lines = selectDocumentsUpTo(listing, manifest).map(({ key, size }) => `${key} ${size}\n`);
  return sha256(Buffer.from(lines.join('')));
}

/** Whether the documents up to a manifest are those that had this digest, and none was written to after `since`. */
export const isListingUnchanged = (
  listing: HistoryListing,
  manifest: ChainManifest,
  digest: string,
  since: Date,
): boolean =>
  computeListingDigest(listing, manifest) === digest &&
  selectDocumentsUpTo(listing, manifest).every(({ modifiedAt }) => modifiedAt <= since);

export function findNewestListedSeq({ manifests }: HistoryListing): number {
  const newestKey = manifests.findLast(({ key }) => parseKeyNumber(key) !== undefined)?.key;
  return parseKeyNumber(newestKey ?? '') ?? 0;
}

export const CHAIN_FILE = /-block-\d+-\d+(?:-\d+)?\.rlp(?:\.gz|\.zst)?$/;

/** Lists the files directly in the chain's folder, and jumps over its subfolders, which have several objects a run. */
export async function listChainFiles(vault: Vault, node: string) {
  const archived: string[] = [];
  const prefix = getChainPrefix(node);
  const sizes = new Map<string, number>();
  let startAfter: string | undefined;
  do {
    const objects = vault.list(prefix, startAfter);
    startAfter = undefined;
    for await (const { key, size, isArchived } of objects) {
      if (isArchived === true && CHAIN_FILE.test(key)) archived.push(key);
      const slash = key.indexOf('/', prefix.length);
      if (slash !== -1) {
        startAfter = `${key.slice(0, slash)}/~~~~`;
        if (key < startAfter) break;
        startAfter = undefined;
      } else sizes.set(key, size);
    }
  } while (startAfter !== undefined);
  return { sizes, archived };
}
