import {
  CheckpointMismatch,
  COPY_CHECKPOINT_FORMAT,
  type CopyCheckpoint,
  RECHECK_DAYS,
  type VerifiedObject,
} from '#core/members/copy-checkpoint.ts';
import { Sha256, toInstant } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { getVaultId, type StoredObject, type Vault } from '#core/vault.ts';
import { FILE_CODES, getWorstFindingStatus } from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { forwardVault } from '../access/forward.ts';
import { hasObjects } from '../access/listing.ts';
import type { HistoryReport } from '../chain/verify-history.ts';
import { getChainPrefix } from '../layout/layout.ts';
import { resolveTrustedKeys } from '../logs/trust.ts';
import { createCachedDocumentListing } from './listing.ts';
import { type Recheck, recheckObjects } from './recheck.ts';
import { type VerifyOptions, type VerifyReport, verifyVault, withVaultFindings } from './verify.ts';

export interface CopyCheckRequest {
  readonly previous: CopyCheckpoint | undefined;
  readonly now: Date;
  /** The version of this software. */
  readonly version: string;
  /** Called before a full check, with the reason why `previous` cannot be used. */
  readonly onMismatch: (reason: string) => void;
}

export interface CopyCheckResult {
  readonly report: VerifyReport;
  /** Undefined unless the copy is intact. */
  readonly next: CopyCheckpoint | undefined;
}

interface CopyCheck extends CopyCheckRequest {
  readonly options: VerifyOptions;
  readonly listed: ReadonlyMap<string, StoredObject>;
  /** By key. No document has the digest of a signature, so it is taken when the signature is read. */
  readonly signatureDigests: ReadonlyMap<string, Sha256>;
}

/** What the next checkpoint takes over from the previous one. */
type Inherited = Pick<CopyCheckpoint, 'logs' | 'files' | 'documents'>;

/**
 * Verifies a member's copy like `verifyVault`. With a checkpoint that matches the copy, reads only what is new in its
 * chains, and a share of the older objects.
 */
export async function verifyCopyUsingCheckpoint(
  base: VerifyOptions,
  request: CopyCheckRequest,
): Promise<CopyCheckResult> {
  const listing = await createCachedDocumentListing(base.vault);
  const listed = new Map(listing.objects.map((object) => [object.key, object]));
  const signatureDigests = new Map<string, Sha256>();
  // The newest manifest is read again, because the next one's validators are compared with its own.
  const options = { ...base, vault: withSignatureDigests(listing.vault, signatureDigests), alwaysProved: 1 };
  const check: CopyCheck = { ...request, options, listed, signatureDigests };

  try {
    if (request.previous !== undefined) return await verifySinceCheckpoint(check, request.previous);
  } catch (error) {
    if (!(error instanceof CheckpointMismatch)) throw error;
    request.onMismatch(error.message);
  }

  const report = await verifyVault(options);
  return { report, next: buildCheckpoint(check, report, { logs: [], files: [], documents: [] }) };
}

/** No object has this time, so every check reads one that is listed with it. */
const DAMAGED_TIME_MS = -1;

/** Makes later checks read the objects that a report names as damaged, out of turn. Undefined if it names none. */
export function markDamagedObjects(checkpoint: CopyCheckpoint, report: VerifyReport): CopyCheckpoint | undefined {
  const findings = [report, ...report.chains].flatMap((each) => each.findings);
  const damaged = new Set(findings.filter(({ level }) => level === 'violation').map(({ about }) => about));
  const { files, documents } = checkpoint;
  if (![...files, ...documents].some(({ key }) => damaged.has(key))) return undefined;

  const mark = (object: VerifiedObject): VerifiedObject =>
    damaged.has(object.key) ? { ...object, modifiedAtMs: DAMAGED_TIME_MS } : object;
  return { ...checkpoint, files: files.map(mark), documents: documents.map(mark) };
}

function withSignatureDigests(vault: Vault, digests: Map<string, Sha256>): Vault {
  return {
    ...forwardVault(vault),
    async get(key, limit) {
      const bytes = await vault.get(key, limit);
      if (bytes !== undefined && key.endsWith('.sig')) digests.set(key, sha256(bytes));
      return bytes;
    },
  };
}

/** Rejects with `CheckpointMismatch`. */
async function verifySinceCheckpoint(check: CopyCheck, previous: CopyCheckpoint): Promise<CopyCheckResult> {
  const { options, listed, now } = check;
  await assertCheckpointApplies(check, previous);

  const elapsedMs = now.getTime() - Date.parse(previous.at);
  const documents = await recheckObjects(previous.documents, listed, elapsedMs, options);
  const [changed] = documents.findings;
  if (changed !== undefined) throw new CheckpointMismatch(changed.text);

  const ofNew = await verifyNewObjects(options, previous);
  assertContinuesCheckpoint(ofNew, previous);

  const files = await recheckObjects(previous.files, listed, elapsedMs, options);
  const report = addRechecksToReport(ofNew, previous, files, documents);
  const requeue = ({ unread, read }: Recheck): VerifiedObject[] => [...unread, ...read];
  const inherited = { logs: previous.logs, files: requeue(files), documents: requeue(documents) };
  return { report, next: buildCheckpoint(check, report, inherited) };
}

async function assertCheckpointApplies({ options, version }: CopyCheck, previous: CopyCheckpoint): Promise<void> {
  const { vault, publicKeys, chainFiles = true } = options;
  if (previous.vault !== formatAddress(vault)) throw new CheckpointMismatch(`it belongs to ${previous.vault}`);
  if (previous.version !== version) throw new CheckpointMismatch(`Ledgerhold ${previous.version} wrote it`);
  if (previous.filesRead !== chainFiles)
    throw new CheckpointMismatch(`it was made ${previous.filesRead ? 'with' : 'without'} chain files`);

  const trust = await resolveTrustedKeys(vault, publicKeys);
  const untrusted = previous.signers.find((signer) => !trust.has(signer));
  if (untrusted !== undefined) throw new CheckpointMismatch(`it relies on another key, ${untrusted}`);
}

async function verifyNewObjects(options: VerifyOptions, previous: CopyCheckpoint): Promise<VerifyReport> {
  const skippingOldFiles = { ...options, verifiedChains: previous.chains };
  // The operator's own vault has receipts, which are compared with every manifest.
  if (await hasObjects(options.vault, 'deliveries/')) return verifyVault(skippingOldFiles);

  const verifiedKeys = listKeys(previous);
  const known = { log: { ...previous, members: [] }, isNew: (key: string) => !verifiedKeys.has(key) };
  return verifyVault({ ...skippingOldFiles, known });
}

function assertContinuesCheckpoint({ network, trails, chains }: VerifyReport, previous: CopyCheckpoint): void {
  if (network !== previous.network) throw new CheckpointMismatch(`it belongs to the network ${previous.network}`);

  for (const { node, seq, sha256: digest } of previous.chains) {
    const trail = trails.find((each) => each.kind === 'chain' && each.node === node);
    const isSameHistory = trail?.seals[seq - 1]?.sha256 === digest;
    if (!isSameHistory) throw new CheckpointMismatch(`it belongs to another history of ${node}`);
  }

  for (const { node, status, findings } of chains) {
    // A full check would take hours to name the same file. Other findings may need the older records.
    const hasDamagedFile = findings.some(({ code }) => FILE_CODES.test(code));
    if (status !== 'proven' && !hasDamagedFile)
      throw new CheckpointMismatch(`the new backups of ${node} cannot be verified from it`);
  }
}

function addRechecksToReport(
  report: VerifyReport,
  { at }: CopyCheckpoint,
  files: Recheck,
  documents: Recheck,
): VerifyReport {
  const chains = report.chains.map((chain) => addRecheckedFiles(chain, files));
  const objects = files.unread.length + documents.unread.length;
  const unread = `${formatCount(files.unread.length, 'chain file')} and ${formatCount(documents.unread.length, 'document')}`;
  const text = `the contents of ${unread} that earlier checks have verified. Each is read again within ${RECHECK_DAYS} days, or now without \`--checkpoint\`.`;
  const skipped = objects === 0 ? report.skipped : [...report.skipped, { code: 'SINCE_CHECKPOINT', text }];

  return withVaultFindings({ ...report, chains, skipped, checkpoint: { at, objects } }, []);
}

function addRecheckedFiles(chain: HistoryReport, files: Recheck): HistoryReport {
  const isOfChain = (key: string): boolean => key.startsWith(getChainPrefix(chain.node));
  const findings = [...files.findings.filter(({ about }) => isOfChain(about)), ...chain.findings];

  return {
    ...chain,
    status: getWorstFindingStatus(findings),
    filesSkipped: files.unread.filter(({ key }) => isOfChain(key)).length,
    bytes: files.read.filter(({ key }) => isOfChain(key)).reduce((sum, { size }) => sum + size, chain.bytes),
    findings,
  };
}

function buildCheckpoint(check: CopyCheck, report: VerifyReport, inherited: Inherited): CopyCheckpoint | undefined {
  const { status, network, reached } = report;
  if (status !== 'proven' || network === undefined) return undefined;

  return {
    format: COPY_CHECKPOINT_FORMAT,
    vault: formatAddress(check.options.vault),
    network,
    at: toInstant(check.now),
    version: check.version,
    filesRead: check.options.chainFiles !== false,
    signers: reached.signers.map((signer) => Sha256.parse(signer)),
    logs: selectResumableLogs(report, inherited),
    chains: reached.chains,
    ...appendNewObjects(check, report, inherited),
  };
}

function selectResumableLogs({ chains, reached }: VerifyReport, inherited: Inherited): Inherited['logs'] {
  // A log that has not grown is not among those reached.
  const logs = [...inherited.logs, ...reached.logs];

  return chains.flatMap(({ node, orphaned }) => {
    const log = logs.findLast((each) => each.kind === 'chain' && each.node === node);
    // If the newest manifest orphans records, the next check needs the older documents to verify it.
    return log?.orphaned === orphaned ? [log] : [];
  });
}

function appendNewObjects(check: CopyCheck, { reached }: VerifyReport, inherited: Inherited): Omit<Inherited, 'logs'> {
  const files = [...inherited.files];
  const documents = [...inherited.documents];
  const keys = listKeys(inherited);

  for (const { key, kind, sha256: cited } of reached.units.flatMap(({ objects }) => objects)) {
    const isUnread = kind === 'file' && check.options.chainFiles === false;
    const stored = check.listed.get(key);
    const digest = cited ?? check.signatureDigests.get(key);
    if (isUnread || keys.has(key) || stored === undefined || digest === undefined) continue;

    const queue = kind === 'file' ? files : documents;
    queue.push({ key, size: stored.size, modifiedAtMs: stored.modifiedAt.getTime(), sha256: digest });
    keys.add(key);
  }

  return { files, documents };
}

const listKeys = ({ files, documents }: Inherited): Set<string> =>
  new Set([...files, ...documents].map(({ key }) => key));

const formatAddress = (vault: Vault): string => getVaultId(vault).trim();
