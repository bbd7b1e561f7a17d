import * as z from 'zod';
import { ChainManifest, type ChainRecord } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { Seq, Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getChainManifestKey, getLeasesPrefix } from '../layout/layout.ts';
import { type Document, putSigned, readIfIntact } from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { isSignedByTrustedKey, resolveTrustedKeys } from '../logs/trust.ts';
import { putFileIndexIfDue } from './file-index.ts';
import { readCitedRecord, readHistory } from './history.ts';
import {
  computeListingDigest,
  FIRST_SUMMARIZED_RUN,
  findNewestListedSeq,
  type HistoryListing,
  isListingUnchanged,
  listHistoryDocuments,
} from './listings.ts';

/** A chain's history, added up. */
export interface ChainState {
  /** The newest manifest. */
  readonly head: Document<ChainManifest> | undefined;
  /** The number and the stored size of the files that are part of the chain. */
  readonly files: number;
  readonly bytes: number;
  readonly orphaned: number;
  /** The first and the last record that are part of the chain. A cold first record has no `value`. */
  readonly first: (Partial<Document<ChainRecord>> & z.infer<typeof RecordRef>) | undefined;
  readonly last: Document<ChainRecord> | undefined;
  /** The manifests that took records out of the chain, oldest first. */
  readonly reorganisations: readonly ChainManifest[];
}

export interface ListedChainState extends ChainState {
  /** Of all stored records, also those that no manifest cites. */
  readonly recordKeys: readonly string[];
}

const RecordRef = z.strictObject({ key: z.string(), sha256: Sha256 });

/** The totals of a chain's history up to one manifest, so that readers need not add up all runs. */
const ChainSummary = z.strictObject({
  format: z.literal('ledgerhold/chain-summary/1'),
  /** Digest of the manifest. */
  manifest: Sha256,
  /** The number and the stored size of the files that are part of the chain. */
  files: z.int().min(0),
  bytes: z.int().min(0),
  orphaned: z.int().min(0),
  /** The first and the last record that are part of the chain; null if there is none. */
  first: RecordRef.nullable(),
  last: RecordRef.nullable(),
  /** Numbers of the manifests that orphan records. */
  reorganisations: z.array(Seq),
  /** Digest of the keys and sizes of the manifests, their signatures and the records so far. */
  listing: Sha256,
  signer: Sha256,
});

/** How many of the newest runs are searched for a summary. Runs of older releases have none. */
const MAX_RUNS_SEARCHED = 8;

/**
 * Reads a chain's state from its newest summary and the runs after it. Older manifests and records are only listed. If
 * one is missing or was written to since, or no summary fits, reads them all. Rejects like `readHistory`.
 */
export async function readChainState(vault: Vault, node: string): Promise<ListedChainState> {
  const listing = await listHistoryDocuments(vault, node);
  return { ...(await readListedState(vault, node, listing)), recordKeys: listing.records.map(({ key }) => key) };
}

/**
 * Stores the summary of the history up to its newest manifest, and the index of its files if one is due. May be
 * repeated. Rejects like `readHistory`.
 */
export async function putChainSummary(vault: Vault, signer: Signer, node: string): Promise<void> {
  const listing = await listHistoryDocuments(vault, node);
  const { head, first, last, reorganisations, ...totals } = await readListedState(vault, node, listing);
  if (head === undefined) return;
  const toRef = (record: ChainState['first']) => (record ? { key: record.key, sha256: record.sha256 } : null);
  const summary = ChainSummary.parse({
    format: 'ledgerhold/chain-summary/1',
    manifest: head.sha256,
    ...totals,
    first: toRef(first),
    last: toRef(last),
    reorganisations: reorganisations.map(({ seq }) => seq),
    listing: computeListingDigest(listing, head.value),
    signer: await signer.fingerprint(),
  });
  await putSigned(vault, signer, getSummaryKey(head), summary);
  await putFileIndexIfDue(vault, signer, node, listing);
}

/** Beside the run's leases: every step may write there, no member gets it, and no release verifies it. */
const getSummaryKey = ({ value, sha256: digest }: Document<ChainManifest>): string =>
  `${getLeasesPrefix(value.node, value.slot)}summary-${digest.slice(0, 16)}.json`;

async function readListedState(vault: Vault, node: string, listing: HistoryListing): Promise<ChainState> {
  const newest = findNewestListedSeq(listing);
  const later: Document<ChainManifest>[] = [];
  for (let seq = newest; seq >= FIRST_SUMMARIZED_RUN && later.length < MAX_RUNS_SEARCHED; seq -= 1) {
    const manifest = await readSealedManifest(vault, HISTORY, node, seq);
    if (manifest === undefined) break;
    const state = await readSummarizedState(vault, manifest, listing);
    if (state !== undefined) return addRuns(vault, state, later);
    // Which record is the last one after a reorganisation shows only in the whole history.
    if (manifest.value.orphaned.length > 0) break;
    later.unshift(manifest);
  }
  return readWholeState(vault, node);
}

/** Undefined unless the manifest's own key has signed a summary of the documents that are there now. */
async function readSummarizedState(
  vault: Vault,
  head: Document<ChainManifest>,
  listing: HistoryListing,
): Promise<ChainState | undefined> {
  const stored = await vault.stat(getSummaryKey(head));
  const summary = stored && (await readIfIntact(vault, stored.key, ChainSummary));
  if (stored === undefined || summary?.value.manifest !== head.sha256) return undefined;
  const { files, bytes, orphaned, first, last, reorganisations, listing: digest } = summary.value;
  if (!isListingUnchanged(listing, head.value, digest, stored.modifiedAt)) return undefined;
  const { node, signer } = head.value;
  if (!(await isSignedByTrustedKey(vault, await resolveTrustedKeys(vault, [signer]), summary))) return undefined;
  const manifests = await mapConcurrent(reorganisations, (seq) =>
    readIfIntact(vault, getChainManifestKey(node, seq), ChainManifest),
  );
  if (manifests.includes(undefined)) return undefined;
  return {
    head,
    files,
    bytes,
    orphaned,
    first: first
      ? ((await readCitedRecord(vault, first.key, first.sha256).catch(ignoreError(ColdObject))) ?? first)
      : undefined,
    last: last ? await readCitedRecord(vault, last.key, last.sha256) : undefined,
    reorganisations: manifests.flatMap((manifest) => manifest?.value ?? []),
  };
}

/** Adds runs that orphan nothing, oldest first. */
async function addRuns(vault: Vault, state: ChainState, runs: readonly Document<ChainManifest>[]): Promise<ChainState> {
  const cited = runs.flatMap(({ value }) => value.records);
  const records = await mapConcurrent(cited, ({ key, sha256: digest }) => readCitedRecord(vault, key, digest));
  return addRecords({ ...state, head: runs.at(-1) ?? state.head }, records);
}

async function readWholeState(vault: Vault, node: string): Promise<ChainState> {
  const { entries, head, reorganisations } = await readHistory(vault, node);
  const records = entries.filter(({ canonical }) => canonical).map(({ record }) => record);
  const empty = { head, files: 0, bytes: 0, first: undefined, last: undefined, reorganisations };
  return addRecords({ ...empty, orphaned: entries.length - records.length }, records);
}

const addRecords = (state: ChainState, records: readonly Document<ChainRecord>[]): ChainState => ({
  ...state,
  files: state.files + records.length,
  bytes: records.reduce((sum, { value }) => sum + value.file.size, state.bytes),
  first: state.first ?? records[0],
  last: records.at(-1) ?? state.last,
});
