import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { BlockFile, type ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getChainFileKey, getLeasesPrefix, getRecordKey } from '../layout/layout.ts';
import {
  type Document,
  putDocumentIfAbsent,
  putSigned,
  readIfCited,
  readIfIntact,
  UnknownFormat,
} from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { isSignedByTrustedKey, resolveGivenOrOwnKeys } from '../logs/trust.ts';
import { type VerifyContext, verifyManifestOrigin } from '../logs/verify-log.ts';
import {
  computeListingDigest,
  FIRST_SUMMARIZED_RUN,
  findNewestListedSeq,
  type HistoryListing,
  isListingUnchanged,
  listChainFiles,
  listHistoryDocuments,
} from './listings.ts';
import { verifyAgreement, verifyRecordEvidence } from './verify-evidence.ts';

/** Every 16th run has an index, so a reader verifies fewer than that many runs itself. */
const RUNS_PER_INDEX = 16;
/** A page is 250 kB. Five years have 15, and only the last one is written again. */
const FILES_PER_PAGE = 512;
/** Runs that are in memory at once. A record has an answer of each validator. */
const RUNS_AT_ONCE = 64;

const IndexedFile = BlockFile.extend({ record: Sha256 });
type IndexedFile = z.infer<typeof IndexedFile>;

const IndexPage = z.strictObject({ format: z.literal('ledgerhold/chain-index-page/1'), files: z.array(IndexedFile) });

/** The files that are part of a chain as of one manifest. Its signer has verified all runs up to that one. */
const FileIndex = z.strictObject({
  format: z.literal('ledgerhold/chain-index/1'),
  manifest: Sha256,
  pages: z.array(z.strictObject({ key: z.string(), sha256: Sha256 })),
  /** As in a summary. */
  listing: Sha256,
  /** The keys that have signed the manifests. */
  signers: z.array(Sha256),
  signer: Sha256,
});
type FileIndex = z.infer<typeof FileIndex>;

/** A verified history up to `head`. */
interface Branch {
  head: Document<ChainManifest> | undefined;
  readonly files: IndexedFile[];
  readonly signers: Set<string>;
  /** The pages that are stored already. */
  readonly pages: FileIndex['pages'];
}

const getIndexedSeq = (seq: number): number => seq - (seq % RUNS_PER_INDEX);

/** Beside the summaries. */
const getIndexKey = ({ value, sha256: digest }: Document<ChainManifest>): string =>
  `${getLeasesPrefix(value.node, value.slot)}summary-index-${digest.slice(0, 16)}.json`;

/**
 * Reads the files of a history from an index and the runs after it. Undefined if there is no index, or if anything is
 * wrong, untrusted or has been written to since: `verifyHistory` then says what.
 */
export async function readIndexedHistory(
  context: VerifyContext,
  lastSeq = Number.POSITIVE_INFINITY,
): Promise<{ readonly head: Document<ChainManifest>; readonly records: readonly BlockFile[] } | undefined> {
  const { vault, node } = context;
  const listing = await listHistoryDocuments(vault, node);
  const seq = Math.min(lastSeq, findNewestListedSeq(listing));

  const branch = await readNewestIndex(context, listing, seq);
  if (branch === undefined || !(await addRuns(context, branch, seq)) || branch.head === undefined) return undefined;

  const { sizes } = await listChainFiles(vault, node);
  const isComplete = branch.files.every(({ file }) => sizes.get(getChainFileKey(node, file.name)) === file.size);
  return isComplete && branch.files.length > 0 ? { head: branch.head, records: branch.files } : undefined;
}

/** Stores the index that is due, unless it exists or a run does not verify. Rejects with the vault's errors. */
export async function putFileIndexIfDue(
  vault: Vault,
  signer: Signer,
  node: string,
  listing: HistoryListing,
): Promise<void> {
  const seq = getIndexedSeq(findNewestListedSeq(listing));
  const manifest = seq < FIRST_SUMMARIZED_RUN ? undefined : await readSealedManifest(vault, HISTORY, node, seq);
  if (manifest === undefined || (await vault.stat(getIndexKey(manifest))) !== undefined) return;

  // A reader decides whether it trusts the keys that the index names.
  const context = { vault, node, network: manifest.value.network, trust: await resolveGivenOrOwnKeys(vault, []) };
  const empty: Branch = { head: undefined, files: [], signers: new Set(), pages: [] };
  const own = { ...context, trust: new Map([[await signer.fingerprint(), await signer.publicKeyPem()]]) };
  const branch = (await readNewestIndex(own, listing, seq - 1, context.trust)) ?? empty;
  if (!(await addRuns(context, branch, seq))) return;

  const index = FileIndex.parse({
    format: 'ledgerhold/chain-index/1',
    manifest: manifest.sha256,
    pages: await putPages(vault, manifest.value, branch),
    listing: computeListingDigest(listing, manifest.value),
    signers: [...branch.signers],
    signer: await signer.fingerprint(),
  });
  await putSigned(vault, signer, getIndexKey(manifest), index);
}

async function putPages(vault: Vault, { node, slot }: ChainManifest, { files, pages }: Branch) {
  const cited: FileIndex['pages'] = [];
  for (let first = 0; first < files.length; first += FILES_PER_PAGE) {
    const page = { format: 'ledgerhold/chain-index-page/1', files: files.slice(first, first + FILES_PER_PAGE) };
    const digest = sha256(toCanonicalBytes(page));

    const stored = pages.find((each) => each.sha256 === digest);
    const key = stored?.key ?? `${getLeasesPrefix(node, slot)}summary-index-page-${digest.slice(0, 16)}.json`;
    if (stored === undefined) await putDocumentIfAbsent(vault, key, page);
    cited.push({ key, sha256: digest });
  }
  return cited;
}

const ignoreUnreadable = <T>(reading: Promise<T>) =>
  reading.catch(ignoreError(ColdObject, UnknownFormat)).catch(ignoreViolation);

/** The newest index up to a manifest, or the one before it: its run may have been killed after its seal. */
async function readNewestIndex(
  context: VerifyContext,
  listing: HistoryListing,
  lastSeq: number,
  manifestKeys = context.trust,
): Promise<Branch | undefined> {
  const newest = getIndexedSeq(lastSeq);

  for (const seq of [newest, newest - RUNS_PER_INDEX].filter((each) => each >= FIRST_SUMMARIZED_RUN)) {
    const branch = await ignoreUnreadable(readIndex(context, listing, seq));
    if (branch !== undefined && [...branch.signers].every((each) => manifestKeys.has(each))) return branch;
  }
  return undefined;
}

async function readIndex(context: VerifyContext, listing: HistoryListing, seq: number): Promise<Branch | undefined> {
  const { vault, node, network, trust } = context;
  const head = await readSealedManifest(vault, HISTORY, node, seq);
  if (head?.value.node !== node || head.value.network !== (network ?? head.value.network)) return undefined;

  const stored = await vault.stat(getIndexKey(head));
  const index = stored && (await readIfIntact(vault, stored.key, FileIndex));
  if (stored === undefined || index?.value.manifest !== head.sha256) return undefined;

  const { pages, signers, listing: digest } = index.value;
  const isCurrent = isListingUnchanged(listing, head.value, digest, stored.modifiedAt);
  if (!isCurrent || !(await isSignedByTrustedKey(vault, trust, index))) return undefined;

  const read = await mapConcurrent(pages, (page) => readIfCited(vault, page, IndexPage), 4);
  if (read.includes(undefined)) return undefined;
  return { head, files: read.flatMap((page) => page?.files ?? []), signers: new Set(signers), pages };
}

/** Continues a branch up to a manifest. Resolves to false if a run does not verify. */
async function addRuns(context: VerifyContext, branch: Branch, lastSeq: number): Promise<boolean> {
  for (let first = (branch.head?.value.seq ?? 0) + 1; first <= lastSeq; first += RUNS_AT_ONCE) {
    const seqs = Array.from({ length: Math.min(RUNS_AT_ONCE, lastSeq - first + 1) }, (_, n) => first + n);
    const runs = await mapConcurrent(seqs, (seq) => ignoreUnreadable(readRun(context, seq, seq === lastSeq)));

    for (const run of runs) if (run === undefined || !addRun(branch, run.manifest, run.files)) return false;
  }
  return true;
}

/** The newest agreement covers all blocks before its own, so an earlier one may be lost. */
async function readRun(context: VerifyContext, seq: number, isNewest: boolean) {
  const { vault, node } = context;
  const { manifest, findings } = await verifyManifestOrigin(context, HISTORY, seq);
  if (manifest === undefined || findings.length > 0) return undefined;

  const { agreement, findings: ofAgreement } = await verifyAgreement(vault, manifest.value);
  const isExcused = async () => !isNewest && (await vault.stat(manifest.value.agreement.key)) === undefined;
  if (ofAgreement.length > 0 && !(await isExcused())) return undefined;

  const files: IndexedFile[] = [];
  for (const cited of manifest.value.records) {
    const record = await readIfCited(vault, cited, ChainRecord);
    const isOwn = record?.node === node && getRecordKey(node, record.file.name) === cited.key;
    if (!isOwn || verifyRecordEvidence(cited.key, record, agreement).length > 0) return undefined;

    const { file, start, end, client } = record;
    files.push({ node: record.node, file, start, end, client, record: cited.sha256 });
  }
  return { manifest, files };
}

function addRun(branch: Branch, manifest: Document<ChainManifest>, added: readonly IndexedFile[]): boolean {
  const { files } = branch;
  const { previous, orphaned, head, signer } = manifest.value;
  if (previous !== (branch.head?.sha256 ?? null)) return false;

  // A reorganisation takes the newest files out of the chain.
  const removed = files.splice(files.length - orphaned.length);
  if (!orphaned.every(({ sha256: digest }) => removed.some(({ record }) => record === digest))) return false;

  for (const file of added) {
    const before = files.at(-1)?.end;
    const follows = file.start.number === (before?.number ?? -1) + 1;
    if (!follows || file.start.parentHash !== (before?.hash ?? file.start.parentHash)) return false;
    files.push(file);
  }

  branch.head = manifest;
  branch.signers.add(signer);
  return files.at(-1)?.end.hash === head?.hash;
}
