import pLimit, { type LimitFunction } from 'p-limit';
import { type CopyFacts, decidePresence, type FilesLeft } from '#core/decision/presence.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import type { VerifiedChain } from '#core/members/copy-checkpoint.ts';
import type { ManifestUnit } from '#core/members/verify-receipts.ts';
import { formatSetId, type NetworkName, NodeName, Seq } from '#core/names.ts';
import type { Manifest, Tombstone } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { ALWAYS_VERIFIED_MANIFESTS, type Checkpoint, type KnownLog } from '#core/verify/checkpoint.ts';
import { createColdFinding } from '#core/verify/cold.ts';
import {
  createNote,
  createUnknownFinding,
  createViolation,
  type Finding,
  getWorstFindingStatus,
} from '#core/verify/proof.ts';
import type { SeenLog } from '#core/verify/seen.ts';
import type { Limit, MemberReport, SetReport, Status } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { mapNodes } from '../access/concurrency.ts';
import { hasObjects } from '../access/listing.ts';
import { withRequestLimit } from '../access/request-limit.ts';
import type { ChainFileOptions } from '../chain/verify-files.ts';
import { type HistoryReport, type VerifiedManifest, verifyHistory } from '../chain/verify-history.ts';
import { describeNestedVaults, noteObjectsOutsideVaultLayout } from '../files/uncited.ts';
import { resumeFileCheck } from '../files/verify-files.ts';
import { FORMAT_KEY } from '../layout/layout.ts';
import { findNewerFormatMarkers, readVaultFormat } from '../logs/format.ts';
import { withoutAcceptedLosses } from '../logs/gaps.ts';
import { listVaultSubfolderNames, type StoredManifest } from '../logs/manifests.ts';
import { type EvidenceReader, resolveTrustedKeys } from '../logs/trust.ts';
import {
  type CheckpointBaseline,
  type LogEntry,
  readOrAddFinding,
  type VerifiedLog,
  type VerifyContext,
  verifyManifestLog,
} from '../logs/verify-log.ts';
import {
  listMemberHeads,
  verifyMemberDeliveries,
  verifyRegistryOfUndeliveredMembers,
} from '../members/verify-deliveries.ts';
import { readStoredConfigs } from '../records/configs.ts';
import { type FileListing, mayHaveUnreadTombstone, openFileListing } from '../sets/files.ts';
import { verifySnapshotReference } from '../sets/verify-reference.ts';
import { type SetVerification, verifyBackupContents, verifyReceiptContents } from '../sets/verify-set.ts';
import { listSkippedChecks, listUnverifiableClaims, type Unread } from './limits.ts';
import { verifyMembersSinceCheckpoint } from './members-since.ts';
import { verifyStoredReports } from './report-files.ts';
import { verifyArtifactWithoutDecrypting } from './verify-artifacts.ts';
import {
  listSignerNotes,
  verifyDrills,
  verifyLeases,
  verifyPublicKeys,
  verifyRestoreLog,
  verifyUnsignedRecords,
} from './verify-auxiliary.ts';
import { verifyLedgerRecords } from './verify-records.ts';

export interface VerifyOptions extends ChainFileOptions {
  /** PEM, from outside the vault. Without any, no signature can be verified, and the result is `unknown` at best. */
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  /** Ids of the sets to verify; absent: all. The manifests of their nodes are always verified. */
  readonly sets?: readonly string[];
  /** An expired set whose files are all still there, as in a second vault, counts as kept. Default: if `sets` names it. */
  readonly revivesExpired?: boolean;
  /** For a second vault: the first vault's records about a set that has expired there. */
  readonly readCopy?: (manifest: Manifest, tombstone: Tombstone, files: FilesLeft) => Promise<CopyFacts>;
  /** Verifies only the newest set of each node and the newest chain files. Without sets, reads all files. */
  readonly newest?: boolean;
  /** `structure` does not read the artifacts' bytes. */
  readonly depth: 'structure' | 'bytes';
  /** Reads a set's artifacts to their end and compares them with the receipts. Also verifies their bytes. */
  readonly deep?: (proof: SetVerification, manifest: StoredManifest) => Promise<{ findings: Finding[]; bytes: number }>;
  /** Looks for the data of a kept set that is outside the vault. */
  readonly findOutsideData?: (manifest: Manifest) => Promise<readonly Finding[]>;
  /** Digest of a manifest that the vault must have. Finds out whether newer manifests were removed. */
  readonly expectHead?: string;
  /** Reads only what came after this checkpoint. If the result is not `proven`, verify again without it. */
  readonly known?: CheckpointBaseline<Pick<Checkpoint, 'logs' | 'members' | 'signers'>>;
  /** How many of each log's newest manifests the next checkpoint omits, so that they are always verified again. */
  readonly alwaysProved?: number;
}

export interface VerifyReport {
  readonly status: Status;
  /** Undefined if the vault does not say. */
  readonly network: NetworkName | undefined;
  /** Every readable manifest, for each log. */
  readonly trails: readonly SeenLog[];
  readonly heads: readonly { readonly node: string; readonly seq: number; readonly sha256: string }[];
  readonly sets: readonly SetReport[];
  /** Histories of chains. Empty if only some sets were asked for. */
  readonly chains: readonly HistoryReport[];
  /** Results for each member's delivery receipts and read-backs. Empty if chain histories were not verified. */
  readonly members: readonly MemberReport[];
  /** Problems with the manifest logs and the vault as a whole, rather than with one set, chain or member. */
  readonly findings: readonly Finding[];
  /** Claims in documents that verification cannot check. */
  readonly claimed: readonly Limit[];
  /** Checks that were skipped. */
  readonly skipped: readonly Limit[];
  /** The checkpoint that was relied on, and how many objects it is about. Absent: everything was read. */
  readonly checkpoint?: { readonly at: string; readonly objects: number };
  /** The state from which a later verification of the whole vault can resume. */
  readonly reached: ResumeState;
}

interface ResumeState {
  readonly logs: readonly KnownLog[];
  readonly chains: readonly VerifiedChain[];
  readonly signers: readonly string[];
  /** The objects that each chain manifest adds for members. */
  readonly units: readonly ManifestUnit[];
}

/** What the steps of `verifyVault` have found so far. */
interface VerifyState {
  readonly reader: EvidenceReader;
  readonly findings: Finding[];
  readonly trails: SeenLog[];
  readonly signers: Set<string>;
  /** Signers of the newest manifest of each log. */
  readonly newestSigners: Set<string>;
  /** Slots with a manifest, as `<node>/<slot>`. */
  readonly sealed: Set<string>;
  readonly reached: KnownLog[];
  readonly reachedChains: VerifiedChain[];
  /** Manifests of the sets that were asked for, and have not expired. */
  readonly stored: Manifest[];
}

/** Verifies a vault using only its own content and public keys from outside. */
export async function verifyVault(request: VerifyOptions): Promise<VerifyReport> {
  const vault = withRequestLimit(request.vault);
  const options = { ...request, vault };
  const isWhole = options.sets === undefined;
  const memberHeads = isWhole ? await listMemberHeads(vault) : [];
  const findings: Finding[] = [];
  const network = (await readOrAddFinding(findings, FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  // The vault has a newer format, so this version cannot interpret anything in it.
  if (findings.some(({ level }) => level === 'unknown')) return createEmptyReport(findings);
  findings.push(...(await findNewerFormatMarkers(vault)));
  const reader = { vault, network, trust: await resolveTrustedKeys(vault, options.publicKeys) };
  const found: VerifyState = {
    reader,
    findings,
    signers: new Set(options.known?.log.signers),
    trails: [],
    newestSigners: new Set(),
    sealed: new Set(),
    reached: [],
    reachedChains: [],
    stored: [],
  };
  const sets = await verifySets(options, found);
  const newest = options.newest === true && sets.length > 0;
  const { chains, units } = isWhole ? await verifyHistories({ ...options, newest }, found) : { chains: [], units: [] };
  const context = { ...options, ...reader, signers: found.signers };
  const members = await (options.known === undefined
    ? verifyMemberDeliveries(context, memberHeads, units)
    : verifyMembersSinceCheckpoint(context, memberHeads, units, options.known.log.members));
  if (isWhole) findings.push(...(await verifyRegistryOfUndeliveredMembers(reader, memberHeads)));
  const unread = await verifyAuxiliaryObjects(options, found);
  if (sets.length + chains.length === 0) findings.push(await buildNothingToVerifyFinding(vault));
  findings.push(...verifyExpectedManifestPresent(options, found));
  const { trails } = found;
  const status = getWorstFindingStatus(collectAllFindings({ findings, sets, chains, members }));
  const results = { trails, sets, chains, members };
  const depth = options.deep === undefined ? options.depth : 'opened';
  const scope = { depth, chainFiles: options.chainFiles !== false, isWhole, ...unread } as const;
  const limits = {
    claimed: listUnverifiableClaims(results, found.stored, scope),
    skipped: listSkippedChecks(results, scope),
  };
  const reached = { logs: found.reached, chains: found.reachedChains, signers: [...found.signers].sort(), units };
  return { status, network, heads: getLogHeads(trails), ...results, findings, ...limits, reached };
}

const createEmptyReport = (findings: readonly Finding[]): VerifyReport => ({
  status: getWorstFindingStatus(findings),
  network: undefined,
  trails: [],
  heads: [],
  sets: [],
  chains: [],
  members: [],
  findings,
  claimed: [],
  skipped: [],
  reached: { logs: [], chains: [], signers: [], units: [] },
});

const findCheckpointLog = (
  known: VerifyOptions['known'],
  kind: KnownLog['kind'],
  node: string,
): CheckpointBaseline<KnownLog> | undefined => {
  const log = known?.log.logs.find((each) => each.kind === kind && each.node === node);
  return known === undefined || log === undefined ? undefined : { log, isNew: known.isNew };
};

/** Adds a log's manifests, both from the checkpoint and newly verified, to the verification state. */
function addVerifiedLogToState(
  { known, alwaysProved = ALWAYS_VERIFIED_MANIFESTS }: VerifyOptions,
  found: VerifyState,
  { kind, node }: Pick<SeenLog, 'kind' | 'node'>,
  newlyVerifiedManifests: readonly VerifiedManifest[],
): void {
  const before = findCheckpointLog(known, kind, node)?.log.manifests ?? [];
  const seals = [
    ...before.map(({ sha256 }, n) => ({ seq: Seq.parse(n + 1), sha256 })),
    ...newlyVerifiedManifests.map(({ seq, sha256 }) => ({ seq, sha256 })),
  ];
  if (seals.length > 0) found.trails.push({ kind, node, seals });
  for (const { slot } of [...before, ...newlyVerifiedManifests]) found.sealed.add(`${node}/${slot}`);
  const last = newlyVerifiedManifests.at(-1 - alwaysProved);
  // A checkpoint numbers manifests by their position, so it leaves out a log with an accepted gap.
  if (last === undefined || seals.at(-1)?.seq !== seals.length) return;
  const { files, orphaned, head } = last;
  const manifests = [
    ...before,
    ...newlyVerifiedManifests.slice(0, -alwaysProved).map(({ sha256, slot }) => ({ sha256, slot })),
  ];
  found.reached.push({ kind, node: NodeName.parse(node), manifests, files, orphaned, head });
}

/** A node's verified log, and the reports on those of its sets that were asked for. */
interface VerifiedNode {
  readonly node: string;
  readonly log: VerifiedLog;
  readonly wanted: ReadonlySet<LogEntry>;
  readonly reports: readonly SetReport[];
}

/** Verifies the nodes side by side, and reports them in their order. */
async function verifySets(options: VerifyOptions, found: VerifyState): Promise<SetReport[]> {
  const limit = pLimit(getSetConcurrency(options));
  const failed = new AbortController();
  const signal = AbortSignal.any([failed.signal, ...(options.signal ? [options.signal] : [])]);

  const verified = await mapNodes(await listVaultSubfolderNames(options.vault), (node) =>
    verifySetsOfNode({ ...found.reader, node }, { ...options, signal }, limit).catch((error: unknown) => {
      // Otherwise the error would appear only after the other nodes' backups were read, which can take hours.
      failed.abort(error);
      throw error;
    }),
  );

  for (const each of verified) addVerifiedNodeToState(options, found, each);
  return verified.flatMap(({ reports }) => reports);
}

async function verifySetsOfNode(
  context: VerifyContext,
  options: VerifyOptions,
  limit: LimitFunction,
): Promise<VerifiedNode> {
  const { vault, node } = context;
  const log = await verifyManifestLog(context, findCheckpointLog(options.known, 'sets', node));

  const isSetSelectedForVerification = (entry: LogEntry): boolean =>
    (options.newest !== true || entry === log.entries.at(-1)) &&
    (options.sets === undefined || options.sets.includes(formatSetId(node, entry.seq)));
  const wanted = log.entries.filter(isSetSelectedForVerification);

  const stored: StoredBytes = { listing: await openFileListing(vault, node, wanted), read: new Map(), limit };
  const reportOnEntry = (entry: LogEntry) => buildSetReport(formatSetId(node, entry.seq), entry, stored, options);
  return {
    node,
    log,
    wanted: new Set(wanted),
    reports: await mapConcurrent(wanted, reportOnEntry, getSetConcurrency(options)),
  };
}

function addVerifiedNodeToState(options: VerifyOptions, found: VerifyState, { node, log, wanted }: VerifiedNode): void {
  found.findings.push(...log.findings);

  const manifests: VerifiedManifest[] = [];
  for (const entry of log.entries) {
    if (!wanted.has(entry)) found.findings.push(...entry.findings);
    if (entry.manifest === undefined) continue;
    const { sha256, value } = entry.manifest;
    manifests.push({ seq: Seq.parse(entry.seq), sha256, slot: value.slot, files: 0, orphaned: 0, head: null });
    found.signers.add(value.signer);
  }

  for (const { manifest, tombstone } of wanted) if (manifest && !tombstone) found.stored.push(manifest.value);
  const newest = log.entries.at(-1)?.manifest;
  if (newest) found.newestSigners.add(newest.value.signer);
  addVerifiedLogToState(options, found, { kind: 'sets', node }, manifests);
}

/** Verifies the history of every chain. `units`: what the histories add for members. */
async function verifyHistories(options: VerifyOptions, found: VerifyState) {
  // The files of one chain keep all cores busy.
  const queueFiles = pLimit(1);
  const histories = await mapNodes(await listVaultSubfolderNames(options.vault, 'chain'), (node) => {
    const known = findCheckpointLog(options.known, 'chain', node);
    return verifyHistory(node, { ...options, ...found.reader, known, queueFiles });
  });

  const chains: HistoryReport[] = [];
  const units: ManifestUnit[] = [];
  for (const history of histories) {
    const { report, manifests, blocks = null } = history;
    const { node } = report;
    for (const { seq, sha256 } of manifests.slice(-1)) found.reachedChains.push({ node, seq, sha256, blocks });
    // If a chain's first run was interrupted or has not arrived yet, there is nothing to verify.
    if (manifests.length > 0 || report.status !== 'proven') chains.push(report);
    for (const signer of history.signers) found.signers.add(signer);
    for (const signer of history.signers.slice(-1)) found.newestSigners.add(signer);
    for (const unit of history.units) units.push(unit);
    addVerifiedLogToState(options, found, { kind: 'chain', node }, manifests);
  }
  return { chains, units };
}

/** Verifies keys, leases, drills, restores and the format, and finds foreign objects. Returns what it skipped. */
async function verifyAuxiliaryObjects(options: VerifyOptions, found: VerifyState): Promise<Unread> {
  const { vault, publicKeys, known } = options;
  const isNew = known?.isNew ?? (() => true);
  const isRead = options.depth === 'bytes' && options.sets === undefined && options.newest !== true;
  const { findings, signers, newestSigners, reader, sealed } = found;
  const { network, trust } = reader;
  const records = verifyLedgerRecords({ ...options, ...reader, isRead });
  const rest = [
    verifyPublicKeys(vault, trust, signers),
    verifyLeases(vault, sealed, isNew),
    verifyDrills(reader, isNew),
    verifyRestoreLog(vault, trust),
    verifyStoredReports(reader, isNew),
    readStoredConfigs(vault, trust).then((each) => each.findings),
    verifyUnsignedRecords(vault, network),
    records.then((each) => each.findings),
    noteObjectsOutsideVaultLayout(vault),
  ];
  findings.push(...(await withoutAcceptedLosses(reader, (await Promise.all(rest)).flat())));
  findings.push(...listSignerNotes(signers, newestSigners, trust, publicKeys));
  const isKnown = network !== undefined || findings.some(({ about }) => about === FORMAT_KEY);
  if (found.trails.length > 0 && !isKnown) {
    findings.push(createViolation('FORMAT_MISSING', FORMAT_KEY, `${FORMAT_KEY} is missing`));
  }
  return { records: (await records).unread, hasLightning: await hasObjects(vault, 'lightning/') };
}

async function buildNothingToVerifyFinding(vault: Vault): Promise<Finding> {
  const text = `there is no backup here to verify${await describeNestedVaults(vault)}`;
  return createUnknownFinding('NOTHING_TO_PROVE', vault.url, text);
}

function verifyExpectedManifestPresent({ expectHead }: VerifyOptions, { trails }: VerifyState): Finding[] {
  const isPresent = trails.some(({ seals }) => seals.some(({ sha256 }) => sha256 === expectHead));
  if (expectHead === undefined || isPresent) return [];
  const text = `no manifest in this vault has the digest ${expectHead}: the newest manifests were removed or replaced`;
  return [createViolation('HEAD_MISSING', 'sets/', text)];
}

/** Documents are small. Artifacts are read to their end, and `deep` needs much memory for each. */
const getSetConcurrency = ({ depth, deep }: VerifyOptions): number =>
  depth === 'structure' ? 32 : deep === undefined ? 4 : 1;

/** Adds findings about the vault as a whole to a report. */
export function withVaultFindings(report: VerifyReport, extraFindings: readonly Finding[]): VerifyReport {
  const all = { ...report, findings: [...report.findings, ...extraFindings] };
  return { ...all, status: getWorstFindingStatus(collectAllFindings(all)) };
}

const collectAllFindings = (report: Pick<VerifyReport, 'findings' | 'sets' | 'chains' | 'members'>): Finding[] =>
  [report, ...report.sets, ...report.chains, ...report.members].flatMap(({ findings }) => findings);

export const getLogHeads = (trails: readonly SeenLog[]): VerifyReport['heads'] =>
  trails.flatMap(({ node, seals }) => seals.slice(-1).map(({ seq, sha256 }) => ({ node, seq, sha256 })));

/** The listing of a node's stored objects, and cached results of reading them. */
interface StoredBytes {
  readonly listing: FileListing;
  /** By object key: the cached findings from reading that object, because several sets may share it. */
  readonly read: Map<string, Promise<Finding[]>>;
  /** Shared by all nodes, for reading a set's data. */
  readonly limit: LimitFunction;
}

async function buildSetReport(
  setId: string,
  entry: LogEntry,
  stored: StoredBytes,
  options: VerifyOptions,
): Promise<SetReport> {
  options.signal?.throwIfAborted();
  const { manifest } = entry;
  const brief = { set: setId, slot: manifest?.value.slot, sealedAt: manifest?.value.sealedAt };
  if (manifest === undefined) {
    const { findings } = entry;
    return { ...brief, status: getWorstFindingStatus(findings), expired: false, comparisons: [], findings, bytes: 0 };
  }
  const proof = await verifyBackupContents(options.vault, manifest, options.lookupProtocol);
  const { expired, bytes, ...ofFiles } = await verifyFilesOfSet(setId, { ...entry, manifest }, proof, stored, options);
  const findings = [...entry.findings, ...proof.findings, ...verifyReceiptContents(proof), ...ofFiles.findings];

  return {
    ...brief,
    status: getWorstFindingStatus(findings),
    expired,
    comparisons: proof.comparisons,
    findings,
    bytes,
  };
}

async function verifyFilesOfSet(
  setId: string,
  { manifest, tombstone, findings: ofLog }: LogEntry & { readonly manifest: StoredManifest },
  proof: SetVerification,
  stored: StoredBytes,
  options: VerifyOptions,
): Promise<Pick<SetReport, 'expired' | 'findings' | 'bytes'>> {
  const { revivesExpired = options.sets !== undefined, readCopy, findOutsideData } = options;
  const { left, parts, missing, cold } = await stored.listing(proof.artifacts);

  if (tombstone !== undefined) {
    const copy = (await readCopy?.(manifest.value, tombstone.value, left)) ?? {};
    const { answer } = decidePresence({ tombstone: 'expired', files: revivesExpired ? left : 'not-checked', copy });
    const note = createNote('EXPIRED', setId, `${setId} expired: ${tombstone.value.reasons.join('; ')}`);
    if (answer !== 'yes') return { expired: true, findings: [note], bytes: 0 };
  }

  const findings = [...(mayHaveUnreadTombstone(ofLog) ? [] : missing), ...cold.map(createColdFinding)];
  if (missing.length > 0) return { expired: false, findings, bytes: 0 };

  // A set with a cold file cannot be opened, but its other files can still be compared with their digests.
  const warm = parts.filter(({ artifact }) => !cold.includes(artifact.key));
  const { deep: _, ...unopened } = options;
  const depth = cold.length === 0 ? options : unopened;
  const read = await stored.limit(() => verifyArtifactsAtRequestedDepth(proof, warm, manifest, stored, depth));
  findings.push(...read.findings);

  // Data outside the vault is deleted when the first vault's backup expires.
  const isOutsideDue = tombstone === undefined || options.sets !== undefined;
  if (isOutsideDue && findOutsideData) findings.push(...(await stored.limit(findOutsideData, manifest.value)));

  return { expired: false, findings, bytes: read.bytes };
}

async function verifyArtifactsAtRequestedDepth(
  verification: SetVerification,
  parts: SetVerification['artifacts'],
  manifest: StoredManifest,
  { read }: StoredBytes,
  options: VerifyOptions,
): Promise<{ findings: readonly Finding[]; bytes: number }> {
  options.signal?.throwIfAborted();
  if (options.depth === 'structure') return { findings: [], bytes: 0 };
  const { deep, resume } = options;
  let bytes = parts.reduce((sum, { artifact }) => sum + artifact.size, 0);

  if (deep !== undefined) {
    const open = async (): Promise<Finding[]> => {
      const opened = await deep(verification, manifest);
      bytes = opened.bytes;
      return opened.findings;
    };
    const files = parts.map(({ artifact }) => artifact);
    const findings = await (resume?.(options, files, [manifest.sha256, verification.findings], open) ?? open());
    return { findings, bytes };
  }

  const findings: Finding[] = [];
  for (const { component, artifact } of parts) {
    const verifying = read.get(artifact.key) ?? resumeFileCheck(verifyArtifactWithoutDecrypting, artifact, options);
    read.set(artifact.key, verifying);
    findings.push(...(await verifying));
    if (getKindOfArtifact(artifact) === RDS) {
      findings.push(...(await verifySnapshotReference(options.vault, artifact, { ...manifest.value, component })));
    }
  }
  return { findings, bytes };
}
