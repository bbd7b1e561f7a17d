import { defineError } from '#core/errors.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { Manifest, Tombstone } from '#core/sets/manifest.ts';
import { getReadingWithMembers } from '#core/sets/noted-members.ts';
import type { ComponentReading } from '#core/sets/positions.ts';
import { EndReceipt, StartReceipt } from '#core/sets/receipts.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { listFolderNames } from '../access/listing.ts';
import { getManifestKey, getManifestsPrefix, getTombstoneKey, parseKeyNumber } from '../layout/layout.ts';
import { type Document, NotADocument, readDocument, readIfIntact, UnknownFormat } from './documents.ts';
import { findHeadSeq, SETS } from './manifest-log.ts';

export type StoredManifest = Document<Manifest>;

/**
 * The vault does not have the requested set. `known` lists its sets, if the caller has read them. `candidates` lists
 * the matches if `selector` is ambiguous.
 */
export const NoSuchSet = defineError(
  'NoSuchSet',
  { kind: 'usage', means: 'absent' },
  (selector: string, known: readonly string[] = [], candidates: readonly string[] = []) => {
    if (candidates.length > 0) {
      return [
        `${selector} may mean any of these backups: ${candidates.join(', ')}`,
        'Name one of them; `restore` takes it with --set.',
      ];
    }
    const some =
      known.length === 0 ? '' : `It has ${known.slice(-5).join(', ')}${known.length > 5 ? ' and older ones' : ''}. `;
    return [`this vault has no backup ${selector}`, `${some}\`ledgerhold list\` lists what it has.`];
  },
);

/** The names in a top folder of the vault, sorted: nodes under `sets` and `chain`, members under the others. */
export const listVaultSubfolderNames = (
  vault: Vault,
  topFolder: 'sets' | 'chain' | 'deliveries' | 'proofs' | 'members' = 'sets',
): Promise<string[]> => listFolderNames(vault, topFolder);

/** The chains that a member may choose: those in the config, and those that have a history in the vault. */
export const listKnownChains = async (vault: Vault, configured: readonly string[]): Promise<string[]> => [
  ...new Set([...configured, ...(await listVaultSubfolderNames(vault, 'chain'))]),
];

/** Numbers of a node's manifests, ascending. With `after`, only the higher ones. */
export async function listManifestSeqs(vault: Vault, node: string, after?: number): Promise<number[]> {
  const keys = vault.list(getManifestsPrefix(node), after === undefined ? undefined : getManifestKey(node, after));
  return (await Array.fromAsync(keys)).flatMap(({ key }) => parseKeyNumber(key) ?? []);
}

/** Number of the newest manifest; 0 if there is none. */
export const findNewestSetSeq = (vault: Vault, node: string): Promise<number> => findHeadSeq(vault, SETS, node);

/** Lazily yields the numbers of a node's manifests, newest first. */
export async function* listManifestSeqsNewestFirst(vault: Vault, node: string): AsyncGenerator<number> {
  const newest = await findNewestSetSeq(vault, node);
  if (newest > 0) yield newest;
  for (let last = newest - 1, size = 64; last > 0; last -= size, size *= 4) {
    const seqs: number[] = [];
    for await (const { key } of vault.list(getManifestsPrefix(node), getManifestKey(node, Math.max(0, last - size)))) {
      const seq = parseKeyNumber(key);
      if (seq !== undefined && seq > last) break;
      if (seq !== undefined) seqs.push(seq);
    }
    yield* seqs.toReversed();
  }
}

export const readManifest = (vault: Vault, node: string, seq: number): Promise<StoredManifest | undefined> =>
  readDocument(vault, getManifestKey(node, seq), Manifest);

export const readManifestIfIntact = (vault: Vault, node: string, seq: number): Promise<StoredManifest | undefined> =>
  readIfIntact(vault, getManifestKey(node, seq), Manifest);

export const readTombstone = (vault: Vault, node: string, seq: number): Promise<Document<Tombstone> | undefined> =>
  readDocument(vault, getTombstoneKey(node, seq), Tombstone);

/** One set as it is stored. Nothing is verified. */
export interface StoredSet {
  readonly id: string;
  readonly manifest: StoredManifest;
  readonly tombstone: Document<Tombstone> | undefined;
}

/** A set with a document that cannot be read, and why. */
export interface UnreadableSet {
  readonly id: string;
  readonly fault: NotADocument | UnknownFormat | ColdObject;
}

export const isReadable = (set: StoredSet | UnreadableSet): set is StoredSet => !('fault' in set);

/** A node's sets (default: all), oldest first, including those that cannot be read. */
export async function* readSetsIncludingUnreadable(
  vault: Vault,
  node: string,
  seqs?: readonly number[],
): AsyncIterable<StoredSet | UnreadableSet> {
  const readSetOrCaptureError = (seq: number): Promise<StoredSet | UnreadableSet> =>
    readSet(vault, node, seq).catch((error: unknown) => {
      if (!(error instanceof NotADocument || error instanceof UnknownFormat || error instanceof ColdObject))
        throw error;
      return { id: formatSetId(node, seq), fault: error };
    });
  yield* mapLazilyInGrowingBatches(seqs ?? (await listManifestSeqs(vault, node)), readSetOrCaptureError);
}

/** Like `readSetsIncludingUnreadable`, but rejects with `NotADocument` or `UnknownFormat` if a set cannot be read. */
export async function* readAllSetsOrThrow(
  vault: Vault,
  node: string,
  seqs?: readonly number[],
): AsyncIterable<StoredSet> {
  yield* mapLazilyInGrowingBatches(seqs ?? (await listManifestSeqs(vault, node)), (seq) => readSet(vault, node, seq));
}

async function readSet(vault: Vault, node: string, seq: number): Promise<StoredSet> {
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(formatSetId(node, seq), []);
  return { id: formatSetId(node, seq), manifest, tombstone: await readTombstone(vault, node, seq) };
}

/**
 * Finds a set by what a person types: `<node>/<seq>`, or, if the vault has one node, `<seq>`, a slot or `latest`.
 * Rejects with `NoSuchSet`.
 */
export async function requireSetBySelector(vault: Vault, selector: string, node?: string): Promise<StoredSet> {
  const [first, second, third] = selector.split('/');
  if (third !== undefined) throw new NoSuchSet(selector, []);
  const owner = second === undefined ? node : first;
  const nodes = owner === undefined ? await listVaultSubfolderNames(vault) : [owner];
  const rest = second ?? selector;
  const found: StoredSet[] = [];
  for (const each of nodes) {
    const seq =
      rest === 'latest' ? await findNewestSetSeq(vault, each) : /^\d{1,8}$/.test(rest) ? Number(rest) : undefined;
    if (seq === undefined) {
      for await (const set of readSetsIncludingUnreadable(vault, each))
        if (isReadable(set) && set.manifest.value.slot === rest) found.push(set);
    } else if ((await vault.stat(getManifestKey(each, seq))) !== undefined) found.push(await readSet(vault, each, seq));
  }
  const [only, another] = found;
  if (only !== undefined && another === undefined) return only;
  const candidates = found.map(({ id }) => id);
  if (another !== undefined) throw new NoSuchSet(selector, [], candidates);
  const known: string[] = [];
  for (const each of nodes) for (const seq of await listManifestSeqs(vault, each)) known.push(formatSetId(each, seq));
  throw new NoSuchSet(node === undefined || selector.includes('/') ? selector : `${selector} of ${node}`, known);
}

export interface StoredReceipts {
  readonly start: Document<StartReceipt>;
  readonly end: Document<EndReceipt>;
}

/** Both receipts of a component; undefined if missing. */
export async function readReceipts(
  vault: Vault,
  keys: { readonly start: string; readonly end: string },
): Promise<{ start: Document<StartReceipt> | undefined; end: Document<EndReceipt> | undefined }> {
  return {
    start: await readDocument(vault, keys.start, StartReceipt),
    end: await readDocument(vault, keys.end, EndReceipt),
  };
}

/** Returns the ledger position that a component's end receipt records. */
export const toRecordedPosition = (
  { component, role }: { readonly component: string; readonly role: string },
  end: EndReceipt | undefined,
): ComponentReading => ({
  component,
  role,
  reading: getReadingWithMembers(end),
  ...(end?.physical && { physical: end.physical }),
  ...(end?.reading === undefined &&
    end?.artifacts.map(getKindOfArtifact).includes(RDS) === true && { inSnapshot: true }),
  ...(end?.artifacts.some(isAbsentIdentitiesArtifact) === true && { absent: true }),
});
