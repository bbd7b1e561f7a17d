import { type BlockRef, type ChainAgreement, type ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import type { ManifestUnit } from '#core/members/verify-receipts.ts';
import { Seq } from '#core/names.ts';
import type { Json } from '#core/parsing/json.ts';
import type { KnownLog } from '#core/verify/checkpoint.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import type { Seal } from '#core/verify/seen.ts';
import type { ChainReport } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { noteStrayChainObjects } from '../files/uncited.ts';
import { getChainPrefix, getRecordKey } from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { HISTORY } from '../logs/manifest-log.ts';
import { listDocumentNumbers } from '../logs/numbered.ts';
import type { EvidenceReader } from '../logs/trust.ts';
import {
  type CheckpointBaseline,
  mapSlotsToSeqs,
  readOrAddFinding,
  reportManifestNumberZero,
  type VerifyContext,
  verifyManifestLink,
  verifyManifestOrigin,
} from '../logs/verify-log.ts';
import { verifyGenesisVersions } from './genesis.ts';
import { buildManifestObjectList, fillObjectSizes } from './shared-objects.ts';
import {
  noteOmittedValidators,
  noteReplacedFinalBlocks,
  verifyAgreement,
  verifyRecordEvidence,
} from './verify-evidence.ts';
import {
  type ChainFileOptions,
  type ChainFilesResult,
  type RecordWithManifestSeq,
  verifyChainFiles,
} from './verify-files.ts';

interface HistoryOptions extends EvidenceReader, ChainFileOptions {
  /** Makes the check of the files wait for its turn among several chains. */
  readonly queueFiles?: (verify: () => Promise<ChainFilesResult>) => Promise<ChainFilesResult>;
  /** The checkpoint of an earlier verification. Only what was added since then is read. */
  readonly known?: CheckpointBaseline<KnownLog> | undefined;
  /** The manifest that `branch` ends with. Default: the newest. Later ones are verified all the same. */
  readonly branchSeq?: number | undefined;
}

export type HistoryReport = Json<typeof ChainReport>;

/** A manifest, with the history's file counts and head block as of that manifest. */
export interface VerifiedManifest extends Seal, Pick<KnownLog, 'files' | 'orphaned' | 'head'> {
  readonly slot: ChainManifest['slot'];
}

interface VerifiedHistory {
  readonly report: HistoryReport;
  readonly manifests: readonly VerifiedManifest[];
  /** What each manifest adds for members. */
  readonly units: readonly ManifestUnit[];
  readonly signers: readonly string[];
  /** The manifest `branchSeq`, and the records that were part of the chain then. Lacks what a checkpoint covers. */
  readonly branch: { readonly head: Document<ChainManifest> | undefined; readonly records: readonly ChainRecord[] };
  readonly blocks: ChainFilesResult['blocks'];
}

/**
 * Verifies a chain's history: every manifest is signed and cites the one before it, every record is unchanged, the
 * files are complete, and the blocks follow each other from genesis on. Other objects in the folder, such as files
 * whose manifest has not arrived yet, are reported as notes.
 */
export async function verifyHistory(node: string, options: HistoryOptions): Promise<VerifiedHistory> {
  const { vault, network, trust } = options;
  const known = options.known?.log ?? { manifests: [], files: 0, orphaned: 0, head: null };
  const context: VerifyContext = { vault, node, network, trust };
  const slots = mapSlotsToSeqs(known.manifests);
  const findings: Finding[] = [];
  const knownRecords = new Map<string, RecordWithManifestSeq>();
  /** Records that are part of the chain so far. */
  const canonical: RecordWithManifestSeq[] = [];
  const countFiles = () => ({
    files: known.files + canonical.length,
    orphaned: known.orphaned + knownRecords.size - canonical.length,
  });
  const manifests: VerifiedManifest[] = [];
  const signers = new Set<string>();
  const units: ManifestUnit[] = [];
  let before: Pick<Document<ChainManifest>, 'sha256'> | undefined = known.manifests.at(-1);
  let agreed: ChainAgreement | undefined;
  let branch: VerifiedHistory['branch'] = { head: undefined, records: [] };
  const all = await listDocumentNumbers(vault, HISTORY.getPrefix(node));
  findings.push(...reportManifestNumberZero(all, HISTORY.getKey(node, 0)));
  const seqs = all.filter((seq) => seq > known.manifests.length);
  const entries = await mapConcurrent(seqs, async (seq) => ({ seq, ...(await readManifestWithRecords(context, seq)) }));
  const { branchSeq = Number.POSITIVE_INFINITY } = options;
  const branchHead = entries.findLast(({ seq, manifest }) => seq <= branchSeq && manifest !== undefined)?.manifest;
  const { coldUpTo, isKnownAt } = findColdStretch(entries);
  for (const { seq, manifest, findings: own, records, agreement } of entries) {
    findings.push(...own, ...verifyManifestLink(slots, manifest, seq, before));
    before = manifest;
    if (manifest === undefined) continue;
    const { value, sha256 } = manifest;
    signers.add(value.signer);
    const applied = applyManifestRecords(context, value, records, knownRecords, canonical);
    if (manifest === branchHead) branch = { head: manifest, records: canonical.map(({ record }) => record.value) };
    const isSequenceKnown = isKnownAt(seq, value);
    findings.push(...applied.findings.filter(({ code }) => isSequenceKnown || code !== 'RECORD_UNKNOWN'));
    findings.push(...agreement.findings);
    for (const { record } of records) {
      if (record) findings.push(...verifyRecordEvidence(record.key, record.value, agreement.agreement));
    }
    if (agreement.agreement !== undefined) {
      findings.push(...noteOmittedValidators(manifest.key, agreed, agreement.agreement));
      agreed = agreement.agreement;
    }
    const added = value.records.flatMap((record) => knownRecords.get(record.sha256)?.record.value ?? []);
    units.push(buildManifestObjectList(manifest, added));
    if (isSequenceKnown) findings.push(...verifyBlockContinuity(manifest, canonical, applied.changedFrom, known.head));
    manifests.push({
      seq: Seq.parse(seq),
      sha256,
      slot: value.slot,
      head: value.head,
      ...countFiles(),
    });
  }
  const objects = await Array.fromAsync(vault.list(getChainPrefix(node)));
  const sizes = new Map(objects.map(({ key, size }) => [key, size]));
  const genesis = await verifyGenesisVersions(context, sizes, getNewestManifest(entries));
  findings.push(...genesis.findings);
  const chain = { node, network, storedGenesis: genesis.text };
  const verifyFiles = () => verifyChainFiles(chain, [...knownRecords.values()], { objects, sizes, coldUpTo }, options);
  const read = await (options.queueFiles ? options.queueFiles(verifyFiles) : verifyFiles());
  for (const finding of read.findings) findings.push(finding);
  const isNew = options.known?.isNew ?? (() => true);
  const cited = new Set(units.flatMap((unit) => unit.objects.map(({ key }) => key)));
  if (coldUpTo === undefined) findings.push(...noteStrayChainObjects(node, [...sizes.keys()].filter(isNew), cited));
  const head = canonical.at(-1)?.record.value.end ?? known.head;
  const report = {
    node,
    status: getWorstFindingStatus(findings),
    ...countFiles(),
    head,
    filesSkipped: read.filesSkipped + countFilesSkippedByCheckpoint(options),
    bytes: read.bytes,
    findings,
  };
  return {
    report,
    manifests,
    units: fillObjectSizes(units, sizes),
    signers: [...signers],
    branch,
    blocks: read.blocks,
  };
}

function countFilesSkippedByCheckpoint({ known, newest, depth, chainFiles }: HistoryOptions): number {
  const readsOnlyNewest = newest === true && depth === 'bytes' && chainFiles !== false;
  return readsOnlyNewest && known !== undefined ? known.log.files + known.log.orphaned : 0;
}

interface ReadRecord {
  readonly record: Document<ChainRecord> | undefined;
  readonly findings: readonly Finding[];
}

const hasColdDocument = (entry: Pick<ReadRecord, 'findings'> & { readonly records: readonly ReadRecord[] }): boolean =>
  [entry, ...entry.records].some(({ findings }) => findings.some(isColdFinding));

/** Reads a manifest, its records and its agreement. */
async function readManifestWithRecords(context: VerifyContext, seq: number) {
  const link = await verifyManifestOrigin(context, HISTORY, seq);
  const value = link.manifest?.value;
  if (value === undefined) return { ...link, records: [], agreement: { agreement: undefined, findings: [] } };
  const readRecord = async ({ key }: ChainManifest['records'][number]): Promise<ReadRecord> => {
    const findings: Finding[] = [];
    return {
      record: await readOrAddFinding(findings, key, () => readDocument(context.vault, key, ChainRecord)),
      findings,
    };
  };
  const records = await mapConcurrent(value.records, readRecord);
  return { ...link, records, agreement: await verifyAgreement(context.vault, value) };
}

/** Adds the manifest's new `records` to the canonical list, and removes the records that it orphans. */
function applyManifestRecords(
  { node, network }: VerifyContext,
  value: ChainManifest,
  records: readonly ReadRecord[],
  knownRecords: Map<string, RecordWithManifestSeq>,
  canonical: RecordWithManifestSeq[],
): { readonly findings: readonly Finding[]; readonly changedFrom: number } {
  const findings: Finding[] = [];
  let changedFrom = canonical.length;
  const orphanedRecords = value.orphaned.flatMap(({ sha256 }) => knownRecords.get(sha256)?.record.value ?? []);
  findings.push(...noteReplacedFinalBlocks(value, orphanedRecords));
  for (const { key, sha256 } of value.orphaned) {
    const entry = knownRecords.get(sha256);
    const at = entry === undefined ? -1 : canonical.lastIndexOf(entry);
    if (entry === undefined)
      findings.push(createViolation('RECORD_UNKNOWN', key, `${key} was removed, but never added`));
    if (at === -1) continue;
    canonical.splice(at, 1);
    changedFrom = Math.min(changedFrom, at);
  }
  for (const [index, { key, sha256 }] of value.records.entries()) {
    const { record, findings: ofRecord = [] } = records[index] ?? {};
    findings.push(...ofRecord);
    if (record === undefined) {
      if (!ofRecord.some(isColdFinding)) findings.push(createViolation('RECORD_MISSING', key, `${key} is missing`));
      continue;
    }
    const { value: own } = record;
    const foreign = own.node !== node || (network !== undefined && own.network !== network);
    if (record.sha256 !== sha256 || foreign || getRecordKey(node, own.file.name) !== key) {
      findings.push(createViolation('RECORD_CHANGED', key, `${key} is not the record that was signed`));
    }
    const entry = { record, seq: value.seq };
    // Move a re-added record to the end: a file's block signatures count only if no later file has the same blocks.
    knownRecords.delete(sha256);
    knownRecords.set(sha256, entry);
    canonical.push(entry);
  }
  return { findings, changedFrom };
}

/**
 * Checks that the canonical files cover all blocks after `from` (null: from genesis) up to the manifest's head, and that
 * each file continues the previous one.
 */
function verifyBlockContinuity(
  { key: manifestKey, value: { head } }: Document<ChainManifest>,
  canonical: readonly RecordWithManifestSeq[],
  firstChangedIndex: number,
  from: BlockRef | null,
): Finding[] {
  const findings: Finding[] = [];
  let before: BlockRef | null = canonical[firstChangedIndex - 1]?.record.value.end ?? from;
  for (const { record } of canonical.slice(firstChangedIndex)) {
    const { start, end } = record.value;
    const expected: number = (before?.number ?? -1) + 1;
    if (start.number !== expected) {
      const text = `${record.key} begins with block ${start.number}, but block ${expected} was expected`;
      findings.push(createViolation('HISTORY_GAP', record.key, text));
    } else if (before !== null && start.parentHash !== before.hash) {
      const text = `${record.key} follows ${start.parentHash}, but block ${before.number} is ${before.hash}`;
      findings.push(createViolation('HISTORY_BROKEN', record.key, text));
    }
    before = end;
  }
  if (before?.hash === head?.hash && before?.number === head?.number) return findings;
  const text = `${manifestKey} says that the chain ends with block ${head?.number ?? 'none'}, but its records end with ${before?.number ?? 'none'}`;
  return [...findings, createViolation('HISTORY_HEAD_WRONG', manifestKey, text)];
}

type NumberedEntry = Awaited<ReturnType<typeof readManifestWithRecords>> & { readonly seq: number };

const getNewestManifest = (entries: readonly NumberedEntry[]): ChainManifest | undefined =>
  entries.at(-1)?.manifest?.value;

/** Up to the last cold manifest or record, the sequence of blocks is unknown. It resumes with the next record. */
function findColdStretch(entries: readonly NumberedEntry[]) {
  const coldUpTo = entries.findLast(hasColdDocument)?.seq;
  const resumesAt = entries.find(({ seq, records }) => seq > (coldUpTo ?? 0) && records.length > 0)?.seq ?? Infinity;

  const isKnownAt = (seq: number, { orphaned }: ChainManifest): boolean =>
    coldUpTo === undefined || (seq > resumesAt && orphaned.length === 0);
  return { coldUpTo, isKnownAt };
}
