import { createHash } from 'node:crypto';
import { Sha256, toInstant } from '#core/names.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import type { Checkpoint } from '#core/verify/checkpoint.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type CachedView, createCachedView } from '../access/cached-view.ts';
import { listSorted } from '../access/listing.ts';
import {
  getChainManifestsPrefix,
  getChainPrefix,
  getDeliveriesPrefix,
  getManifestsPrefix,
  getReadBacksPrefix,
  getTombstonesPrefix,
} from '../layout/layout.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';

/** A one-time listing of all documents that a full verification reads. */
export interface Listing {
  /** A wrapper of the vault that serves `list` calls for these documents from this listing. */
  readonly vault: CachedView;
  /** In the order of their keys. */
  readonly objects: readonly StoredObject[];
}

/**
 * Lists the documents of a vault. The vault may grow meanwhile, so citing documents are listed before cited ones. This
 * ensures that everything a listed document cites is in the listing too.
 */
export async function createCachedDocumentListing(vault: Vault): Promise<Listing> {
  const objects: StoredObject[] = [];
  const collectObjectsUnderPrefix = async (prefix: string, after?: string, end?: string): Promise<void> => {
    for await (const each of vault.list(prefix, after)) {
      if (end !== undefined && each.key > end) return;
      objects.push(each);
    }
  };
  const collectObjectsUnderPrefixes = (prefixes: readonly string[]) =>
    mapConcurrent(prefixes, (prefix) => collectObjectsUnderPrefix(prefix));
  const collectMemberDocuments = async () => {
    await collectObjectsUnderPrefixes((await listVaultSubfolderNames(vault, 'proofs')).map(getReadBacksPrefix));
    await collectObjectsUnderPrefixes((await listVaultSubfolderNames(vault, 'deliveries')).map(getDeliveriesPrefix));
  };
  await Promise.all([collectObjectsUnderPrefixes(['leases/', 'drills/']), collectMemberDocuments()]);
  const [nodes, chains] = await Promise.all([listVaultSubfolderNames(vault), listVaultSubfolderNames(vault, 'chain')]);
  await collectObjectsUnderPrefixes(['members/', ...nodes.map(getTombstonesPrefix)]);
  await collectObjectsUnderPrefixes([...nodes.map(getManifestsPrefix), ...chains.map(getChainManifestsPrefix)]);
  await mapConcurrent(chains, async (node) => {
    const all = getChainPrefix(node);
    const manifests = getChainManifestsPrefix(node);
    await Promise.all([
      collectObjectsUnderPrefix(all, undefined, manifests),
      // '0' is the byte after '/', so this skips the manifests.
      collectObjectsUnderPrefix(all, `${manifests.slice(0, -1)}0`),
    ]);
  });
  objects.sort((a, b) => (a.key < b.key ? -1 : 1));
  const list: Vault['list'] = (prefix, after) =>
    LISTED.test(prefix) ? listSorted(objects, prefix, after) : vault.list(prefix, after);
  return { vault: createCachedView(vault, { list }), objects };
}

const LISTED = /^(leases|drills|members|deliveries|proofs|chain)\/|^sets\/[^/]+\/(manifests|tombstones)\//;

/** Hashes the names, sizes and times of the documents modified up to a time (default: all). Undefined if none. */
export function computeListingDigest(
  { objects }: Pick<Listing, 'objects'>,
  latestModifiedAt?: string,
): Checkpoint['listed'] | undefined {
  const getNewestTime = () => objects.reduce((last, { modifiedAt }) => Math.max(last, modifiedAt.getTime()), 0);
  const last = latestModifiedAt === undefined ? getNewestTime() : Date.parse(latestModifiedAt);
  const hash = createHash('sha256');
  let count = 0;
  for (const { key, size, modifiedAt } of objects) {
    if (modifiedAt.getTime() > last) continue;
    count += 1;
    hash.update(`${key} ${size} ${modifiedAt.toISOString()}\n`);
  }
  if (count === 0) return undefined;
  return {
    upTo: toInstant(new Date(last)),
    objects: count,
    sha256: Sha256.parse(hash.digest('hex')),
  };
}
