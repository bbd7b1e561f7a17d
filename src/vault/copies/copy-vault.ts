import pLimit from 'p-limit';
import type { Tombstone } from '../../core/sets/manifest.ts';
import type { StoredObject, Vault } from '../../core/vault.ts';
import { type Document, NotADocument } from '../documents.ts';
import { FORMAT_KEY, getChainManifestsPrefix, getManifestKey, getTombstoneKey, parseKeyNumber } from '../layout.ts';
import {
  listManifestSeqs,
  listVaultSubfolderNames,
  readManifest,
  readTombstone,
  type StoredManifest,
} from '../manifests.ts';
import {
  assertCopiesMatch,
  CopiesDiffer,
  type CopyContext,
  CopyRefused,
  copyObjectOrMarkDamaged,
  copySignatureAndDocument,
  type LargeCopy,
} from './copy-object.ts';

export { CopiesDiffer, CopyRefused, type LargeCopy } from './copy-object.ts';

interface CopyOptions {
  readonly signal?: AbortSignal;
  /** Called after each copied object; `size` in bytes. */
  readonly onObject?: (key: string, size: number) => void;
  /** How to copy large objects. Default: through this process, like all others. */
  readonly large?: LargeCopy;
}

export interface Copied {
  readonly objects: number;
  readonly bytes: number;
}

/**
 * Copies everything that `to` lacks, except files of attempts that no manifest cites. Manifests come last, oldest
 * first, each after its tombstone: a reader of the copy never sees an incomplete set. Objects that a manifest cites are
 * hashed on the way. May be repeated, interrupted or run twice at once; copies one object at a time. Rejects with
 * `CopyRefused` if objects in `from` are damaged, after copying all others, and with `CopiesDiffer` as soon as `to` has
 * other bytes under a key.
 */
export async function copyMissingVaultObjects(from: Vault, to: Vault, options: CopyOptions = {}): Promise<Copied> {
  const total = { objects: 0, bytes: 0 };
  const onObject = (key: string, size: number): void => {
    total.objects += 1;
    total.bytes += size;
    options.onObject?.(key, size);
  };
  const { signal = AbortSignal.any([]) } = options;
  const context: CopyContext = { from, to, signal, onObject, damaged: new Set(), large: options.large };
  // Read before the listings, so that the listings have everything that these sets cite.
  const nodes = await readSetsOfAllNodes(context);
  await assertSameFormatAndManifests(context, nodes);
  const chainManifestKeys = await listChainManifestKeys(from);
  const cited = new Map(nodes.flatMap(({ sets }) => sets.flatMap(listCitedObjects)));
  const held = await copyObjectsExceptSetManifests(context, cited, chainManifestKeys);
  for (const { sets } of nodes) await copySetTombstonesAndManifests(context, sets, held);
  if (context.damaged.size > 0) throw new CopyRefused([...context.damaged]);
  return total;
}

interface SealedSet {
  readonly manifest: StoredManifest;
  readonly tombstone: Document<Tombstone> | undefined;
}

interface NodeSets {
  readonly node: string;
  /** Oldest first. */
  readonly sets: readonly SealedSet[];
}

/** Documents to read at once: a node with hourly backups has 17,520 manifests and tombstones after a year. */
const READ_CONCURRENCY = 16;

async function readSetsOfAllNodes({ from, damaged }: CopyContext): Promise<NodeSets[]> {
  const nodes: NodeSets[] = [];
  for (const node of await listVaultSubfolderNames(from)) {
    const limit = pLimit(READ_CONCURRENCY);
    const readManifestAndTombstone = async (seq: number) => ({
      manifest: await readOrMarkDamaged(damaged, getManifestKey(node, seq), readManifest(from, node, seq)),
      tombstone: await readOrMarkDamaged(damaged, getTombstoneKey(node, seq), readTombstone(from, node, seq)),
    });
    const sets = await Promise.all(
      (await listManifestSeqs(from, node)).map((seq) => limit(readManifestAndTombstone, seq)),
    );
    nodes.push({ node, sets: sets.filter((set): set is SealedSet => set.manifest !== undefined) });
  }
  return nodes;
}

/** Resolves to the document, or adds its key to `damaged` and resolves to undefined. */
async function readOrMarkDamaged<T>(
  damaged: Set<string>,
  key: string,
  reading: Promise<T | undefined>,
): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (!(error instanceof NotADocument)) throw error;
    damaged.add(key);
    return undefined;
  }
}

/** Throws `CopiesDiffer` if `to` belongs to another network, or has other manifests of a node. */
async function assertSameFormatAndManifests(context: CopyContext, nodes: readonly NodeSets[]): Promise<void> {
  const { from, to } = context;
  const [ours, theirs] = await Promise.all([from.get(FORMAT_KEY), to.get(FORMAT_KEY)]);
  if (theirs !== undefined && ours !== undefined) await assertCopiesMatch(context, FORMAT_KEY);
  for (const { node, sets } of nodes) {
    const copied = new Set(await listManifestSeqs(to, node));
    // Each manifest has the digest of the one before, so comparing the last common one is enough.
    const last = sets.findLast(({ manifest }) => copied.has(manifest.value.seq))?.manifest;
    const copy = last === undefined ? undefined : await to.get(last.key);
    if (last === undefined || copy === undefined || Buffer.compare(last.bytes, copy) === 0) continue;
    throw new CopiesDiffer(last.key, from, to);
  }
}

/** Key and digest of everything that must be in a vault before the set's manifest. */
function listCitedObjects({ manifest, tombstone }: SealedSet): (readonly [key: string, sha256: string])[] {
  const gone = new Set(tombstone?.value.removed.map(({ key }) => key));
  return manifest.value.components
    .flatMap(({ start, end, artifacts }) => [start, end, ...artifacts])
    .filter(({ key }) => !gone.has(key))
    .map(({ key, sha256 }) => [key, sha256]);
}

/** Manifests of chain histories that are sealed now. The listings that follow have everything that they cite. */
async function listChainManifestKeys(from: Vault): Promise<ReadonlySet<string>> {
  const keys = new Set<string>();
  for (const node of await listVaultSubfolderNames(from, 'chain')) {
    for await (const { key } of from.list(getChainManifestsPrefix(node)))
      if (parseKeyNumber(key) !== undefined) keys.add(key);
  }
  return keys;
}

const HISTORY_MANIFEST = /^chain\/[^/]+\/manifests\/\d+\.json$/;
const SET_LOG = /^sets\/[^/]+\/(?:manifests|tombstones)\//;
const SET_RUN = /^sets\/[^/]+\/runs\//;

interface CopyScanResult {
  /** Keys of the set manifests and tombstones that the target vault already has. */
  readonly held: ReadonlySet<string>;
  /** Cited keys that neither vault has. */
  readonly missing: ReadonlySet<string>;
}

/** Copies everything except sets' manifests and tombstones. Of chain manifests, copies only the given ones, last. */
async function copyObjectsExceptSetManifests(
  context: CopyContext,
  citedDigestsByKey: ReadonlyMap<string, string>,
  chainManifestKeys: ReadonlySet<string>,
): Promise<CopyScanResult> {
  const last: StoredObject[] = [];
  const held = new Set<string>();
  const missing = new Set(citedDigestsByKey.keys());
  for await (const { key, ours, theirs } of mergeListings(context)) {
    context.signal.throwIfAborted();
    if (theirs !== undefined) {
      missing.delete(key);
      if (SET_LOG.test(key)) held.add(key);
      if (ours !== undefined && ours.size !== theirs.size)
        await assertCopiesMatch(context, key, citedDigestsByKey.get(key));
    } else if (ours !== undefined && HISTORY_MANIFEST.test(key)) {
      if (chainManifestKeys.has(key)) last.push(ours);
    } else if (ours !== undefined && (citedDigestsByKey.has(key) || !(SET_LOG.test(key) || SET_RUN.test(key)))) {
      if (await copyObjectOrMarkDamaged(context, ours, citedDigestsByKey.get(key))) missing.delete(key);
    }
  }
  for (const manifest of last) await copyObjectOrMarkDamaged(context, manifest, undefined);
  return { held, missing };
}

async function copySetTombstonesAndManifests(
  context: CopyContext,
  sets: readonly SealedSet[],
  { held, missing }: CopyScanResult,
): Promise<void> {
  const { from, signal, damaged } = context;
  for (const set of sets) {
    signal.throwIfAborted();
    const { key, value } = set.manifest;
    const absent = listCitedObjects(set).flatMap(([cited]) => (missing.has(cited) ? [cited] : []));
    // Retention may have added a tombstone and removed the artifacts since the set was read.
    const late = absent.length === 0 ? undefined : await readTombstone(from, value.node, value.seq);
    const tombstone = set.tombstone ?? late;
    const gone = new Set(tombstone?.value.removed.map((artifact) => artifact.key));
    for (const each of absent) if (!gone.has(each)) damaged.add(each);
    if (tombstone !== undefined && !held.has(tombstone.key)) await copySignatureAndDocument(context, tombstone);
    if (!held.has(key)) await copySignatureAndDocument(context, set.manifest);
  }
}

interface ListingPair {
  readonly key: string;
  readonly ours: StoredObject | undefined;
  readonly theirs: StoredObject | undefined;
}

/** Merges the listings of both vaults by key, in constant memory. */
async function* mergeListings({ from, to }: CopyContext): AsyncGenerator<ListingPair> {
  const left = from.list('')[Symbol.asyncIterator]();
  const right = to.list('')[Symbol.asyncIterator]();
  let ours = await readNextObject(left);
  let theirs = await readNextObject(right);
  for (;;) {
    const [key] = [ours, theirs].flatMap((object) => (object === undefined ? [] : [object.key])).sort();
    if (key === undefined) return;
    const pair = { key, ours: ours?.key === key ? ours : undefined, theirs: theirs?.key === key ? theirs : undefined };
    yield pair;
    if (pair.ours !== undefined) ours = await readNextObject(left);
    if (pair.theirs !== undefined) theirs = await readNextObject(right);
  }
}

async function readNextObject(listing: AsyncIterator<StoredObject>): Promise<StoredObject | undefined> {
  const step = await listing.next();
  return step.done === true ? undefined : step.value;
}
