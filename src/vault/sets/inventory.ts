import { findTimeForHolds } from '#core/decision/clock.ts';
import { assessBackup, type BackupAnswers, type Observations } from '#core/decision/condition.ts';
import { decidePresence, type FilesLeft, findFilesLeft, type Presence } from '#core/decision/presence.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { listDamage } from '#core/evidence/queries.ts';
import type { Result, VaultRole } from '#core/evidence/record.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import type { Fact, NotChecked } from '#core/restore/faults.ts';
import { type AcceptedLoss, isLossAccepted } from '#core/sets/accepted-loss.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { StoredLock, Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Inspections } from '../files/inspect-files.ts';
import { readBackupLock } from '../files/locks.ts';
import { readChunksOrAddFinding } from '../files/verify-files.ts';
import { getSnapshotCopyKey } from '../layout/layout.ts';
import { readVaultFormat } from '../logs/format.ts';
import { withListedTombstones } from '../logs/listed-tombstones.ts';
import type { StoredSet } from '../logs/manifests.ts';
import type { Trust } from '../logs/trust.ts';
import { type LogEntry, type VerifiedLog, verifyLogEntry, withoutAcceptedGaps } from '../logs/verify-log.ts';
import { readEvidence, type StoredEvidence } from '../records/evidence.ts';
import { omitRepaired, readAcceptedLosses, selectAboutCopy } from './accepted-losses.ts';
import { type Catalogue, openCatalogue } from './catalogue.ts';
import { hasColdTombstone, listArtifacts } from './files.ts';
import { readHoldStatements } from './hold-statements.ts';
import { isRestoreHold, readHolders, readPlainHolds } from './holds.ts';
import { listOpenSeqs } from './kept.ts';
import { readOrAdaptSummary } from './moved-summary.ts';
import { listSetObjects, type SetObjects, verifyOpenLog } from './open-log.ts';
import { lookUpOutside, type OutsideListings, toUnseenInRds } from './outside.ts';
import { type CopyReader, createCopyReader, describeTombstone, hasDataOutside } from './presence.ts';
import { listReleasedSlots, listUserHolds, type UserHold } from './user-holds.ts';

export interface InventoryRequest extends OutsideListings {
  readonly vault: Vault;
  /** Given if `vault` is the second vault. The evidence and the users' holds are read from it. */
  readonly firstVault?: Vault | undefined;
  /** Whether Ledgerhold's retention is known to delete in that second vault. */
  readonly hasRetention?: boolean | undefined;
  readonly node: string;
  readonly trust: Trust;
  readonly now: Date;
  /** `open`, the default, leaves out the backups that a retention summary shows as expired. A list has only those. */
  readonly scope?: 'open' | 'all' | readonly number[] | undefined;
  /** Also verifies that each manifest cites the one before it. This may double the manifests to read. */
  readonly verifiesLinks?: boolean | undefined;
  /** By backup number: what reading every byte has just shown. */
  readonly inspected?: Inspections | undefined;
  /** What reading some backups has just shown, and is not on record yet. */
  readonly fileResults?: readonly Result[] | undefined;
  /** What pgBackRest has just verified. If given, its earlier good results do not count. */
  readonly repositoryResults?: readonly Result[] | undefined;
}

/** One backup in one vault. spec/formats/evidence-v1.md defines the answers. */
export interface BackupRow extends BackupAnswers {
  readonly seq: number;
  readonly manifest: Manifest;
  readonly stored: StoredSet;
  /** From verifying its manifest and tombstone. */
  readonly findings: readonly Finding[];
  /** Whether these are only notes. If not, nobody vouches for what the manifest says. */
  readonly isVerified: boolean;
  /** From looking for its data outside the vault. */
  readonly outside: readonly Finding[];
  readonly files: FilesLeft;
  readonly presence: Presence;
  /** False once it has expired and left this vault. If true, each of its `defects` is a loss. */
  readonly shouldExist: boolean;
  /** Whether a person has accepted all of its defects. */
  readonly isGivenUp: boolean;
  /** Whether this vault records copies of all its RDS snapshots in another account or Region. */
  readonly hasSnapshotCopies: boolean;
  /** Not checked until `withHolds`. */
  readonly holds: Fact<Holds>;
  /** Of its files in the vault. Not checked until `withLocks`. Data whose kind is `outside` cannot be locked. */
  readonly lock: Fact<StoredLock | 'none'>;
}

export interface Holds {
  readonly users: readonly UserHold[];
  /** The restore, restore test or rollback that needs the backup. */
  readonly neededBy?: string | undefined;
  /** Whether a user has ended the pin that its reason gives it. */
  readonly isReleased: boolean;
}

/** What one vault should have of one node, and what it has. */
export interface Inventory {
  readonly request: InventoryRequest;
  readonly role: VaultRole;
  /** The network that the vault belongs to. Undefined while it is empty. */
  readonly network: string | undefined;
  /** Oldest first. */
  readonly rows: readonly BackupRow[];
  /** Also has the numbers whose manifest is missing or cannot be read. These have no row. */
  readonly log: VerifiedLog;
  /** The summary whose expired backups were not read. */
  readonly summary: RetentionSummary | undefined;
  readonly objects: SetObjects;
  readonly evidence: StoredEvidence;
  readonly catalogue: Catalogue;
}

/**
 * Compares a node's signed records with the listings of the vault and of the places outside it. Rejects if the vault
 * cannot be listed. A listing outside it that fails gives answers that are not checked, with the cause.
 */
export async function takeInventory(request: InventoryRequest): Promise<Inventory> {
  const { vault, firstVault, node, trust, now, scope = 'open' } = request;
  const role = firstVault === undefined ? 'first' : 'second';
  const network = (await readVaultFormat(vault))?.network;
  // A second vault may still have backups that another vault's summary and tombstones call expired.
  const summary = scope === 'open' ? await readOrAdaptSummary(vault, node, trust) : undefined;
  const log = await readLog(request, network, summary);
  const objects = await listSetObjects(vault, node, log.entries);
  const evidence = addFreshResults(
    await readEvidence({ vault: firstVault ?? vault, network, trust }, node, now),
    request,
  );

  const pair = firstVault && { ...request, first: firstVault, second: vault, evidence };
  const listed = { request, role, objects, evidence, readCopy: pair && createCopyReader(pair, node) } as const;
  const found = (await mapConcurrent(log.entries, (entry) => readRow(entry, listed))).flatMap((row) => row ?? []);

  const hasLoss = found.some((row) => row.presence.answer !== 'no' && row.isWhole === false);
  const accepted = hasLoss ? omitRepaired(await readAcceptedLosses(firstVault ?? vault, node, trust), evidence) : [];
  const aboutFirst = accepted.filter((statement) => statement.vault !== 'second');
  const rows = found.map((row) =>
    role === 'first' ? markAcceptedLosses(row, aboutFirst) : markAcceptedInCopy(row, accepted, evidence),
  );

  const catalogue = openCatalogue(node, { vault, now, readEvidence: async () => evidence });
  return { request, role, network, rows, log, summary, objects, evidence, catalogue };
}

/** A loss in both vaults that was accepted before the backup expired stays accepted, but does not give up the copy. */
function markAcceptedInCopy(row: BackupRow, accepted: readonly AcceptedLoss[], evidence: StoredEvidence): BackupRow {
  const tombstone = row.stored.tombstone?.value;
  if (tombstone === undefined || accepted.length === 0) return row;

  const marked = markAcceptedLosses(row, selectAboutCopy(accepted, tombstone, evidence));
  const known = listDamage(evidence, { seq: row.seq }, 'second')
    .filter(({ at }) => Date.parse(at) < Date.parse(tombstone.expiredAt))
    .filter(({ file }) => isLossAccepted(accepted, row.seq, file));
  const defects = marked.defects.map((defect) =>
    known.some(({ file }) => file === defect.about) ? { ...defect, isAccepted: true } : defect,
  );

  return { ...marked, defects };
}

function markAcceptedLosses(row: BackupRow, accepted: readonly AcceptedLoss[]): BackupRow {
  if (accepted.length === 0 || row.defects.length === 0) return row;
  const byPerson = accepted.filter(({ by }) => by !== undefined);
  return {
    ...row,
    defects: row.defects.map((each) => ({ ...each, isAccepted: isLossAccepted(accepted, row.seq, each.about) })),
    isGivenUp: row.defects.every(({ about }) => isLossAccepted(byPerson, row.seq, about)),
  };
}

async function readLog(request: InventoryRequest, network: string | undefined, summary: RetentionSummary | undefined) {
  const { node, trust, scope } = request;
  const named = typeof scope === 'object' ? scope : undefined;
  const vault =
    named === undefined ? await withListedTombstones(request.vault, node, findFirstRecentSeq(summary)) : request.vault;
  const context = { vault, node, network, trust };
  if (named === undefined && request.verifiesLinks === true) return verifyOpenLog(context, summary);
  const seqs = named?.toSorted((a, b) => a - b) ?? (await listOpenSeqs(request.vault, node, summary));
  const entries = await mapConcurrent(seqs, (seq) => verifyLogEntry(context, seq));
  return withoutAcceptedGaps(context, { entries, findings: [] });
}

/** With their signatures, the tombstones of this many backups fill less than one page of a listing. */
const LISTED_BEFORE_SUMMARY = 200;

/** The oldest backup whose tombstone is worth a listing. */
function findFirstRecentSeq(summary: RetentionSummary | undefined): number {
  const { seq = 0, open = [] } = summary ?? {};
  return open.find((each) => each > seq - LISTED_BEFORE_SUMMARY) ?? seq + 1;
}

function addFreshResults(onRecord: StoredEvidence, { fileResults = [], repositoryResults, now }: InventoryRequest) {
  const withFiles = fileResults.length === 0 ? onRecord : addResults(onRecord, fileResults, toInstant(now));
  if (repositoryResults === undefined) return withFiles;
  return addResults({ ...withFiles, repositoryRead: [] }, repositoryResults, toInstant(now));
}

type Listed = Pick<Inventory, 'request' | 'role' | 'objects' | 'evidence'> & {
  readonly readCopy: CopyReader | undefined;
};

const HOLDS_UNREAD: NotChecked = { notChecked: 'its holds were not read' };
const LOCK_UNREAD: NotChecked = { notChecked: 'the store was not asked for its lock' };
const LOCK_UNKNOWN: NotChecked = { notChecked: 'the store gives no answer: it may deny s3:GetObjectRetention' };

async function readRow(entry: LogEntry, listed: Listed): Promise<BackupRow | undefined> {
  if (entry.manifest === undefined) return undefined;
  const { request, role, objects, evidence } = listed;
  const { seq, tombstone, findings } = entry;
  const manifest = entry.manifest.value;

  // Data outside the vault is deleted with the original, whichever vault the tombstone is from.
  const hasLeft = tombstone !== undefined && hasDataOutside(manifest);
  const hasSnapshotCopies = areSnapshotsCopied(manifest, objects);
  const outside = await lookUpOutside(manifest, hasLeft ? {} : request);
  for (const { id } of hasSnapshotCopies ? listData(manifest, 'aws') : [])
    if (outside.has(id))
      outside.set(id, toUnseenInRds(id, 'this vault has copies of them, which its workflow watches'));

  const chunks: Chunks = hasLeft ? new Map() : await readChunks(request.vault, manifest, objects);
  const inspection = request.inspected?.get(seq);
  const damagedNow = inspection === 'cold' ? undefined : inspection?.damaged.map(({ key }) => key);
  const answers = assessBackup(manifest, { ...objects, role, evidence, outside, chunks, damagedNow });

  const listedChunks = [...chunks.values()].flatMap((each) => (each === 'damaged' ? [] : each));
  const files = findFilesLeft(listArtifacts(manifest), listedChunks, objects.sizes, answers.isWhole === false);
  const presence = decidePresence({
    tombstone: hasColdTombstone(findings) ? 'expired' : describeTombstone(tombstone),
    files,
    sharesDataWithFirst: hasLeft,
    copy: tombstone && (await listed.readCopy?.(seq, files)),
  });

  return {
    ...answers,
    seq,
    manifest,
    stored: { id: formatSetId(request.node, seq), manifest: entry.manifest, tombstone },
    findings,
    isVerified: findings.every(({ level }) => level === 'note'),
    outside: [...outside.values()],
    files,
    presence,
    // Retention soon records the removal of a vanished copy that it does not want.
    shouldExist: presence.answer === 'yes' || presence.answer === 'if-wanted',
    isGivenUp: false,
    hasSnapshotCopies,
    holds: HOLDS_UNREAD,
    lock: LOCK_UNREAD,
  };
}

function areSnapshotsCopied(manifest: Manifest, { sizes }: SetObjects): boolean {
  const references = listData(manifest, 'aws');
  const isCopied = (key: string) => sizes.has(getSnapshotCopyKey(manifest, parseComponentFromReferenceKey(key)));
  return references.length > 0 && references.every(({ key }) => sizes.has(key) && isCopied(key));
}

type Chunks = NonNullable<Observations['chunks']>;

async function readChunks(vault: Vault, manifest: Manifest, { sizes }: SetObjects): Promise<Chunks> {
  const chunks = new Map<string, Awaited<ReturnType<typeof readChunksOrAddFinding>> | 'damaged'>();
  for (const artifact of listArtifacts(manifest).filter(({ key, size }) => sizes.get(key) === size)) {
    const found: Finding[] = [];
    const listed = await readChunksOrAddFinding(vault, artifact, found);
    chunks.set(artifact.key, found.every(isColdFinding) ? listed : 'damaged');
  }
  return chunks;
}

/** Answers who holds each backup. Rejects if a hold cannot be read, because nobody knows which backup it protects. */
export async function withHolds(inventory: Inventory): Promise<Inventory> {
  const { vault, firstVault, node, trust, now, scope } = inventory.request;
  const manifests = inventory.rows.flatMap((row) => (row.isVerified && row.shouldExist ? row.manifest : []));
  // Some named backups do not show whether the clock has jumped.
  const at = typeof scope === 'object' ? now : findTimeForHolds(manifests, now);
  const statements = await readHoldStatements(firstVault ?? vault, node, trust);
  const plain = await readPlainHolds(vault, node, at, inventory.summary);
  const holders = await readHolders(vault, node, plain.filter(isRestoreHold));
  const all = inventory.rows.map(({ manifest }) => manifest);
  const users = Map.groupBy(listUserHolds({ statements, plain }, all, at), ({ seq }) => seq);
  const released = listReleasedSlots(statements);
  const rows = inventory.rows.map((row) => ({
    ...row,
    holds: {
      users: users.get(row.seq) ?? [],
      neededBy: holders.get(row.seq),
      isReleased: released.has(row.manifest.slot),
    },
  }));
  return { ...inventory, rows };
}

/** Each backup takes a request for each of its files, and these are made together. */
const LOCK_CONCURRENCY = 4;

/** Asks the store for the lock of each backup that should exist, or of those among them that the caller picks. */
export async function withLocks(inventory: Inventory, isPicked = (_: BackupRow) => true): Promise<Inventory> {
  const { vault, now } = inventory.request;
  const addLock = async (row: BackupRow): Promise<BackupRow> => {
    if (!row.shouldExist || !isPicked(row)) return row;
    return { ...row, lock: (await readBackupLock(vault, row.manifest, now)) ?? LOCK_UNKNOWN };
  };
  return { ...inventory, rows: await mapConcurrent(inventory.rows, addLock, LOCK_CONCURRENCY) };
}
