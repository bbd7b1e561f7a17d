import { type BlockRef, type ChainAgreement, type ChainManifest, ChainRecord } from '../../core/chain/chain.ts';
import type { KnownLog } from '../../core/checkpoint.ts';
import type { Unit } from '../../core/members/delivery-proof.ts';
import { Seq } from '../../core/names.ts';
import { type Finding, statusOf, violation } from '../../core/proof.ts';
import type { Seal } from '../../core/seen.ts';
import { type Document, readDocument } from '../documents.ts';
import { chainFileKey, chainPrefix, recordKey } from '../layout.ts';
import { numbersToProve } from '../numbered.ts';
import { type BytesOptions, proveBytes } from '../prove-bytes.ts';
import {
  type Known,
  orFinding,
  type ProofContext,
  proveFirst,
  proveManifest,
  provePlace,
  slotsOf,
} from '../prove-links.ts';
import { proveSize, sizesUnder } from '../prove-size.ts';
import { sideBySide } from '../side-by-side.ts';
import type { Trust } from '../trust.ts';
import { findUncited } from '../uncited.ts';
import { HISTORY } from './history.ts';
import { noteLeftOut, noteReplaced, proveAgreement, proveRecordEvidence } from './prove-evidence.ts';
import { sized, unitOf } from './shared-objects.ts';

interface HistoryOptions extends BytesOptions {
  readonly network: string | undefined;
  readonly trust: Trust;
  /** `structure` does not read the files' bytes. */
  readonly depth: 'structure' | 'bytes';
  /** False: ignores the files and proves everything else. */
  readonly chainFiles?: boolean;
  /** Reads only the files of the newest manifest. */
  readonly newest?: boolean;
  /** Reads every block of these files and returns what is wrong. */
  readonly deepChain?: (records: readonly ChainRecord[]) => Promise<Finding[]>;
  /** Reads only what came after it. */
  readonly known?: Known<KnownLog> | undefined;
}

/** The result for one chain's history. */
export interface HistoryReport {
  readonly node: string;
  readonly status: 'proven' | 'violated' | 'unknown';
  /** Files that are part of the chain. `orphaned` counts those that a reorganisation removed; they are proved too. */
  readonly files: number;
  readonly orphaned: number;
  /** The last block; null while there is none. */
  readonly head: BlockRef | null;
  /** Files that were not read, because only the newest ones were asked for. */
  readonly filesSkipped: number;
  /** File bytes read. */
  readonly bytes: number;
  readonly findings: readonly Finding[];
}

/** A manifest, and what the history has with it. */
export interface ProvenManifest extends Seal, Pick<KnownLog, 'files' | 'orphaned' | 'head'> {
  readonly slot: ChainManifest['slot'];
}

interface ProvenHistory {
  readonly report: HistoryReport;
  readonly manifests: readonly ProvenManifest[];
  /** What each manifest adds for members. */
  readonly units: readonly Unit[];
  readonly signers: readonly string[];
}

interface Held {
  readonly record: Document<ChainRecord>;
  readonly seq: number;
}

/**
 * Proves a chain's history: every manifest is signed and cites the one before it, every record is unchanged, the files
 * are complete, and the blocks follow each other from genesis on. Other objects in the folder, such as files whose
 * manifest has not arrived yet, are reported as notes.
 */
export async function proveHistory(node: string, options: HistoryOptions): Promise<ProvenHistory> {
  const { vault, network, trust } = options;
  const known = options.known?.log ?? { manifests: [], files: 0, orphaned: 0, head: null };
  const context: ProofContext = { vault, node, network, trust, slots: slotsOf(known.manifests) };
  const findings: Finding[] = [];
  const held = new Map<string, Held>();
  /** Records that are part of the chain so far. */
  const line: Held[] = [];
  const counts = () => ({
    files: known.files + line.length,
    orphaned: known.orphaned + held.size - line.length,
  });
  const manifests: ProvenManifest[] = [];
  const signers = new Set<string>();
  const units: Unit[] = [];
  let before: Pick<Document<ChainManifest>, 'sha256'> | undefined = known.manifests.at(-1);
  let agreed: ChainAgreement | undefined;
  const all = await numbersToProve(vault, HISTORY.prefixOf(node));
  findings.push(...proveFirst(all, HISTORY.keyOf(node, 0)));
  const seqs = all.filter((seq) => seq > known.manifests.length);
  const entries = await sideBySide(seqs, async (seq) => ({ seq, ...(await readWhole(context, seq)) }));
  for (const { seq, manifest, findings: own, records, agreement } of entries) {
    findings.push(...own, ...provePlace(context, manifest, seq, before));
    before = manifest;
    if (manifest === undefined) continue;
    const { value, sha256 } = manifest;
    signers.add(value.signer);
    const taken = takeIn(context, value, records, { held, line });
    findings.push(...taken.findings, ...agreement.findings);
    for (const { record } of records) {
      if (record) findings.push(...proveRecordEvidence(record.key, record.value, agreement.agreement));
    }
    if (agreement.agreement !== undefined) {
      findings.push(...noteLeftOut(manifest.key, agreed, agreement.agreement));
      agreed = agreement.agreement;
    }
    units.push(
      unitOf(
        manifest,
        value.records.flatMap((record) => held.get(record.sha256)?.record.value ?? []),
      ),
    );
    findings.push(
      ...proveLine(HISTORY.keyOf(node, seq), line, taken.changedFrom, { from: known.head, to: value.head }),
    );
    manifests.push({ seq: Seq.parse(seq), sha256, slot: value.slot, head: value.head, ...counts() });
  }
  const sizes = await sizesUnder(vault, chainPrefix(node));
  const read = await proveFiles(node, [...held.values()], sizes, options, findings);
  const isNew = options.known?.isNew ?? (() => true);
  const cited = new Set(units.flatMap(({ objects }) => objects.map(({ key }) => key)));
  findings.push(...findUncited(node, [...sizes.keys()].filter(isNew), cited));
  const head = line.at(-1)?.record.value.end ?? known.head;
  const report = { node, status: statusOf(findings), ...counts(), head, ...read, findings };
  return { report, manifests, units: sized(units, sizes), signers: [...signers] };
}

interface ReadRecord {
  readonly record: Document<ChainRecord> | undefined;
  readonly findings: readonly Finding[];
}

/** Reads a manifest, its records and its agreement. */
async function readWhole(context: ProofContext, seq: number) {
  const link = await proveManifest(context, HISTORY, seq);
  const value = link.manifest?.value;
  if (value === undefined) return { ...link, records: [], agreement: { agreement: undefined, findings: [] } };
  const readRecord = async ({ key }: ChainManifest['records'][number]): Promise<ReadRecord> => {
    const findings: Finding[] = [];
    return { record: await orFinding(findings, key, () => readDocument(context.vault, key, ChainRecord)), findings };
  };
  const records = await sideBySide(value.records, readRecord);
  return { ...link, records, agreement: await proveAgreement(context.vault, value) };
}

/** Adds the manifest's new records, and takes orphaned ones out of `line`. `records` are the new ones, as they were read. */
function takeIn(
  { node, network }: ProofContext,
  value: ChainManifest,
  records: readonly ReadRecord[],
  { held, line }: { readonly held: Map<string, Held>; readonly line: Held[] },
): { readonly findings: readonly Finding[]; readonly changedFrom: number } {
  const findings: Finding[] = [];
  let changedFrom = line.length;
  const left = value.orphaned.flatMap(({ sha256 }) => held.get(sha256)?.record.value ?? []);
  findings.push(...noteReplaced(value, left));
  for (const { key, sha256 } of value.orphaned) {
    const entry = held.get(sha256);
    const at = entry === undefined ? -1 : line.lastIndexOf(entry);
    if (entry === undefined) findings.push(violation('RECORD_UNKNOWN', key, `${key} was removed, but never added`));
    if (at === -1) continue;
    line.splice(at, 1);
    changedFrom = Math.min(changedFrom, at);
  }
  for (const [index, { key, sha256 }] of value.records.entries()) {
    const { record, findings: ofRecord = [] } = records[index] ?? {};
    findings.push(...ofRecord);
    if (record === undefined) {
      findings.push(violation('RECORD_MISSING', key, `${key} is missing`));
      continue;
    }
    const { value: own } = record;
    const foreign = own.node !== node || (network !== undefined && own.network !== network);
    if (record.sha256 !== sha256 || foreign || recordKey(node, own.file.name) !== key) {
      findings.push(violation('RECORD_CHANGED', key, `${key} is not the record that was sealed`));
    }
    const entry = { record, seq: value.seq };
    // A record that comes back goes to the end: the seals of a file count only if no later one has the same blocks.
    held.delete(sha256);
    held.set(sha256, entry);
    line.push(entry);
  }
  return { findings, changedFrom };
}

/**
 * Checks the blocks after one manifest: without a gap from the end `from` on (null: from genesis on), up to `to`, each file
 * following the one before it.
 */
function proveLine(
  about: string,
  line: readonly Held[],
  changedFrom: number,
  { from, to: head }: { readonly from: BlockRef | null; readonly to: BlockRef | null },
): Finding[] {
  const findings: Finding[] = [];
  let before: BlockRef | null = line[changedFrom - 1]?.record.value.end ?? from;
  for (const { record } of line.slice(changedFrom)) {
    const { start, end } = record.value;
    const expected: number = (before?.number ?? -1) + 1;
    if (start.number !== expected) {
      const text = `${record.key} begins with block ${start.number}, but block ${expected} was expected`;
      findings.push(violation('HISTORY_GAP', record.key, text));
    } else if (before !== null && start.parentHash !== before.hash) {
      const text = `${record.key} follows ${start.parentHash}, but block ${before.number} is ${before.hash}`;
      findings.push(violation('HISTORY_BROKEN', record.key, text));
    }
    before = end;
  }
  if (before?.hash === head?.hash && before?.number === head?.number) return findings;
  const text = `${about} says that the chain ends with block ${head?.number ?? 'none'}, but its records end with ${before?.number ?? 'none'}`;
  return [...findings, violation('HISTORY_HEAD_WRONG', about, text)];
}

/** Most files are small: waiting for the answer takes as long as reading. */
const FILES_AT_ONCE = 8;

/**
 * Proves every file, also those that a reorganisation removed: members have them. Resolves to what was read.
 */
async function proveFiles(
  node: string,
  held: readonly Held[],
  sizes: ReadonlyMap<string, number>,
  options: HistoryOptions,
  findings: Finding[],
): Promise<Pick<HistoryReport, 'filesSkipped' | 'bytes'>> {
  if (options.chainFiles === false) return { filesSkipped: 0, bytes: 0 };
  const newest = held.reduce((highest, { seq }) => Math.max(highest, seq), 0);
  const proveFile = async ({ record: { value }, seq }: Held) => {
    const { name, size, sha256 } = value.file;
    const artifact = { key: chainFileKey(node, name), size, sha256 };
    const missing = proveSize(artifact, sizes);
    if (missing.length > 0 || options.depth === 'structure') return { found: missing, read: [] };
    if (options.newest === true && seq !== newest) return { found: [], read: [], isSkipped: true };
    options.signal?.throwIfAborted();
    return { found: await proveBytes(artifact, options), read: [value] };
  };
  const proved = await sideBySide(held, proveFile, FILES_AT_ONCE);
  for (const { found } of proved) findings.push(...found);
  const whole = proved.flatMap(({ read }) => read);
  const bytes = whole.reduce((sum, { file }) => sum + file.size, 0);
  findings.push(...tellNone(node, held, sizes));
  if (options.deepChain !== undefined) findings.push(...(await options.deepChain(whole)));
  const { files = 0, orphaned = 0 } = options.known?.log ?? {};
  const older = options.newest === true && options.depth === 'bytes' ? files + orphaned : 0;
  return { filesSkipped: older + proved.filter(({ isSkipped }) => isSkipped === true).length, bytes };
}

/**
 * Tells a member that takes no chain files how to leave them out. Each file is still reported as missing, because
 * somebody may have deleted them all.
 */
function tellNone(node: string, held: readonly Held[], sizes: ReadonlyMap<string, number>): Finding[] {
  if (held.length === 0 || held.some(({ record }) => sizes.has(chainFileKey(node, record.value.file.name)))) return [];
  const text = `no chain file of ${node} is here. If this copy takes no chain files, run \`verify --no-chain-files\``;
  return [{ level: 'note', code: 'NO_CHAIN_FILES', about: chainPrefix(node), text }];
}
