import { type BackupStore, listDeletionRefusals, NO_NEWER_READ } from '../../core/deletion-gate.ts';
import { buildSnapshotId } from '../../core/deployed-names.ts';
import { defineError } from '../../core/errors.ts';
import { addResults } from '../../core/evidence/add-results.ts';
import { getRecipients } from '../../core/evidence/recipients.ts';
import { type Result, SNAPSHOT_MISSING } from '../../core/evidence/record.ts';
import { WAITING_FOR } from '../../core/history/cover.ts';
import type { BackupKind } from '../../core/kinds/kind.ts';
import { findBase, getKindOfId, isInRepository, listData } from '../../core/kinds/kinds.ts';
import { formatSetId, toInstant } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import { type BackupFacts, getIfChecked, listFaults, listRecordedFaults } from '../../core/restore/faults.ts';
import { getIdentitiesState } from '../../core/sets/absent-identities.ts';
import { isExtraBackup } from '../../core/sets/extra-backup.ts';
import { formatGap, GAP_ACCEPTED } from '../../core/sets/gap.ts';
import type { Hold } from '../../core/sets/hold.ts';
import { type Leftover, SWEEP_GRACE_HOURS } from '../../core/sets/leftovers.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { listIdentities } from '../../core/sets/node-identities.ts';
import { findPruningWindowHours, type PruningWindows } from '../../core/sets/pruning-windows.ts';
import type { Artifact } from '../../core/sets/receipts.ts';
import { decideRetention, findTimeForHolds, type KeptSet, type RetainableSet } from '../../core/sets/retention.ts';
import { OWN_RETENTION_FACT, type RetentionPolicy } from '../../core/sets/retention-policy.ts';
import type { RetentionSummary } from '../../core/sets/summary.ts';
import {
  listWithRetained,
  type ManagedVolumeSnapshot,
  type VolumeListing,
  wasLocationListed,
} from '../../core/sets/volumes.ts';
import {
  isSnapshotAvailable,
  type ManagedSnapshot,
  parseComponentFromReferenceKey,
} from '../../core/snapshots/janitor.ts';
import { createCalendar } from '../../core/time/calendar.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { UnknownFormat } from '../documents.ts';
import { readEvidence } from '../evidence.ts';
import { readVaultFormat } from '../format.ts';
import { listGaps } from '../gaps.ts';
import { recordNewGaps } from '../history/new-gaps.ts';
import { keepIfWaiting, planHistory, type RetainedHistory, withHistory } from '../history/retain.ts';
import type { InspectedFiles } from '../inspect-files.ts';
import { getAttemptPrefix, getChunksPrefix, getSnapshotCopyKey, parseKeyNumber } from '../layout.ts';
import { readTombstone, type StoredManifest, type StoredSet } from '../manifests.ts';
import { readGivenUpIdentities } from '../rollbacks.ts';
import { resolveTrustedKeys, type Trust } from '../trust.ts';
import { readChunksOrAddFinding } from '../verify-chunks.ts';
import { SIGNER_UNTRUSTED } from '../verify-log.ts';
import { openCatalogue } from './catalogue.ts';
import {
  type AttemptContents,
  type ExpirePorts,
  type ExternalSnapshot,
  expireSet,
  findLeftoversOfUnsealedAttempts,
  isArtifactKey,
  type SetWithSnapshots,
  sweepLeftovers,
} from './expire.ts';
import { readHoldStatements } from './hold-statements.ts';
import { isRestoreHold, readActiveHolds, readHolders, readPlainHolds } from './holds.ts';
import { withListedTombstones } from './listed-tombstones.ts';
import { listSetObjects, type SetObjects, verifyOpenLog } from './open-log.ts';
import { areExpiredDocumentsUntouched, isSummaryDue, putRetentionSummary } from './put-summary.ts';
import { DAY_MS, listSlotObjectsSince } from './slots.ts';
import { isCopyExpected } from './stored.ts';
import { readRetentionSummary } from './summary.ts';
import { deleteUnreferencedChunks, getChunkRunPrefix } from './sweep-chunks.ts';
import { listReleasedSlots, listUserHolds } from './user-holds.ts';
import { loadCitedReceipts } from './verify-set.ts';

export interface RetentionRequest {
  readonly vault: Vault;
  /** Given if `vault` is the second vault. There a set goes only once it has expired in the first, and by `keep`. */
  readonly firstVault?: Vault;
  readonly network: string;
  readonly node: string;
  readonly keep: RetentionPolicy;
  /** False if `keep` is the network's policy. */
  readonly isOwnPolicy?: boolean;
  /** By set number: what reading every byte has shown. If given, damaged sets expire too, as far as the gate allows. */
  readonly inspected?: ReadonlyMap<number, InspectedFiles>;
  /** What pgBackRest has just verified. If given, its earlier good results do not count. */
  readonly repositoryResults?: readonly Result[];
  /** What reading some backups has just shown, and is not on record yet. */
  readonly fileResults?: readonly Result[];
  readonly timeZone: string;
  /** PEM. Only manifests signed by these keys count, so nobody can make us delete sets with a forged manifest. */
  readonly publicKeys: readonly string[];
  readonly now: Date;
  /** The node's snapshots in RDS. Absent if RDS cannot be reached; then sets with snapshots are kept. */
  readonly snapshots?: readonly ManagedSnapshot[];
  /** The node's snapshots of volumes. Absent if the config names no such volume; then sets with them are kept. */
  readonly volumes?: VolumeListing;
  /** The longest gap between kept sets that a protocol allows. Retention makes no gap longer than that. */
  readonly maxGapHours?: (protocol: string) => number | undefined;
  /** For a preview: the number of a set whose holds and pin count as released. */
  readonly released?: number | undefined;
  /** The config's own limits. The shorter one counts. */
  readonly pruningWindows?: PruningWindows | undefined;
}

/** A set that has not expired, or that this vault still has whole. */
export interface LiveSet extends RetainableSet, SetWithSnapshots {
  /** Size of the set's artifacts when the set was sealed. */
  readonly bytes: number;
}

/** What retention would delete, and why. Nothing is deleted yet. */
export interface RetentionPlan {
  readonly node: string;
  /** Newest first. */
  readonly sets: readonly KeptSet<LiveSet>[];
  /**
   * Sets with missing or changed artifacts, or snapshots of volumes (`key` is then `ManagedVolumeSnapshot.id`). They stay: a tombstone
   * would hide the damage.
   */
  readonly damaged: readonly { readonly set: LiveSet; readonly key: string; readonly isRecorded?: boolean }[];
  /** Sets that expired in an interrupted run, and still have artifacts. */
  readonly unfinished: readonly SetWithSnapshots[];
  readonly leftovers: readonly Leftover<AttemptContents>[];
  readonly hasChunks: boolean;
  readonly history: RetainedHistory;
  /** Whether the evidence has a failure of retention, which a finished one ends. */
  readonly hasFailedBefore: boolean;
  /** The summary whose expired sets were not read. */
  readonly summary: RetentionSummary | undefined;
  /** What the next summary is made of, if one is due. */
  readonly nextSummary?: {
    readonly manifests: readonly StoredManifest[];
    /** The sets that will have nothing left to delete, once the plan is carried out. */
    readonly finishing: readonly number[];
  };
}

/** The node's manifests are damaged, so they cannot decide what to delete. */
export const RetentionRefused = defineError('RetentionRefused', 'violation');

/**
 * Decides for every set of a node whether it is kept. Sets signed by an unknown key are kept, and do not count for the
 * others. Rejects with `RetentionRefused` if the manifests have any other problem, and with `ForeignVault`.
 */
export async function planRetention(request: RetentionRequest): Promise<RetentionPlan> {
  const { vault, node, publicKeys } = request;
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const summary = await readRetentionSummary(vault, node, { trust, isOwnOnly: true });
  const plan = await planRetentionSinceSummary(request, trust, summary);
  // Another process may have expired a set between the reading of its manifest and the listing of its files.
  for (const { set } of plan.damaged)
    if ((await readTombstone(vault, node, set.seq)) !== undefined) return planRetention(request);
  if (summary === undefined) return plan;
  const isStale =
    plan.leftovers.some(mayBelongToExpiredSet) ||
    (plan.nextSummary !== undefined && !(await areExpiredDocumentsUntouched(vault, summary)));
  return isStale ? planRetentionSinceSummary(request, trust, undefined) : plan;
}

/** Whether a plan would give up a full pgBackRest backup if the newer ones are sound. */
export function dependsOnRepositoryRead({ sets }: RetentionPlan): boolean {
  const { going = [], staying = [] } = Object.groupBy(sets, ({ keep, reasons }) =>
    !keep || reasons.every((each) => each === NO_NEWER_READ || each.startsWith(WAITING_FOR)) ? 'going' : 'staying',
  );
  const listBases = ({ set }: KeptSet<LiveSet>) => getData(set.stored).flatMap(({ id }) => findBase(id) ?? []);
  const needed = new Set(staying.flatMap(listBases));
  return going.flatMap(listBases).some((base) => !needed.has(base));
}

/** Files or snapshots of a sealed attempt that no kept set cites: they may have come back after their set expired. */
const mayBelongToExpiredSet = ({ run: { lease, fence, keys, snapshots } }: Leftover<AttemptContents>): boolean =>
  lease?.state === 'sealed' && lease.fence === fence && (snapshots.length > 0 || keys.some(isArtifactKey));

async function planRetentionSinceSummary(
  request: RetentionRequest,
  trust: Trust,
  summary: RetentionSummary | undefined,
): Promise<RetentionPlan> {
  const { vault, node, now, snapshots = [] } = request;
  const store = { name: vault.url, network: (await readVaultFormat(vault))?.network };
  const { proven, foreign, entries } = await partitionSetsByTrust(request, store.network, trust, summary);
  const live = proven.flatMap(({ manifest, tombstone }) => (tombstone === undefined ? manifest.value : []));
  const volumes = request.volumes === undefined ? [] : await listWithRetained(request.volumes, live);
  const { sizes, archived } = await listSetObjects(vault, node, entries);
  const { all = [], copies = [] } = Object.groupBy(
    proven.map((set) => attachSnapshots(set, snapshots, volumes)),
    (set) => (hasOnlySnapshotCopies(set, sizes) ? 'copies' : 'all'),
  );
  const { decided, ...found } = await decideSets(request, { all, sizes, archived, store, trust, summary });
  const decidedSets = new Set(decided.map(({ set }) => set.stored));
  // Leave out sets that have expired already.
  const unknown = foreign
    .filter((set) => getSetArtifacts(set).some(({ key }) => sizes.has(key)))
    .map((set) => ({
      set: toLiveSet(attachSnapshots(set, [], [])),
      keep: true,
      reasons: [`signed by ${set.manifest.value.signer}, an unknown key`],
    }));
  const copied = copies.map((set) => ({
    set: toLiveSet(set),
    keep: true,
    reasons: ['its snapshots were copied here from another account or Region'],
  }));
  const manifests = entries.flatMap(({ manifest }) => manifest ?? []);
  // Later sets may share a set's chunks, and only its manifest shows that they are no leftovers of a running attempt.
  const chunkKeys = [...sizes.keys()].filter((key) => key.startsWith(getChunksPrefix(node)));
  const runsWithChunks = new Set(chunkKeys.map((key) => getChunkRunPrefix(node, key)));
  const finishing = [
    ...all.map(({ stored }) => stored).filter((set) => set.tombstone !== undefined && !decidedSets.has(set)),
    ...decided.filter((each) => !each.keep).map(({ set }) => set.stored),
  ].flatMap(({ manifest }) => (runsWithChunks.has(getRunPrefix(manifest)) ? [] : manifest.value.seq));
  const isDue = isSummaryDue(summary, { head: entries.at(-1)?.seq ?? 0, expired: finishing.length }, now);
  const search = {
    now,
    cited: new Set(manifests.map(getRunPrefix)),
    keys: await listPossibleLeftoverKeys(request, summary, isDue),
    snapshots: [...snapshots, ...volumes],
  };
  return {
    node,
    summary,
    ...(isDue && { nextSummary: { manifests, finishing } }),
    sets: [...decided, ...unknown, ...copied].sort((a, b) => b.set.seq - a.set.seq),
    ...found,
    hasChunks: chunkKeys.length > 0,
    unfinished: all.filter(
      (set) =>
        set.stored.tombstone !== undefined &&
        !decidedSets.has(set.stored) &&
        (set.snapshots.size > 0 || set.stored.tombstone.value.removed.some(({ key }) => sizes.has(key))),
    ),
    leftovers: await findLeftoversOfUnsealedAttempts(vault, node, search),
  };
}

/**
 * True in a second vault that has become the first. The originals are missing, and a tombstone is the lost vault's,
 * but a restore of the copies needs the set's files.
 */
function hasOnlySnapshotCopies({ stored, snapshots }: SetWithSnapshots, sizes: StoredSets['sizes']): boolean {
  const references = getData(stored, 'aws');
  const isCopied = ({ key }: Pick<Artifact, 'key'>) =>
    sizes.has(key) && sizes.has(getSnapshotCopyKey(stored.manifest.value, parseComponentFromReferenceKey(key)));
  return snapshots.size === 0 && references.length > 0 && references.every(isCopied);
}

/** One node's sets in one vault. */
interface StoredSets extends SetObjects {
  /** The trusted ones, oldest first. */
  readonly all: readonly SetWithSnapshots[];
  readonly store: BackupStore;
  readonly trust: Trust;
  readonly summary: RetentionSummary | undefined;
}

/** Applies the policy to the whole sets, and asks the gate about each set that would go. */
async function decideSets(request: RetentionRequest, { all, sizes, archived, store, trust, summary }: StoredSets) {
  const { vault, firstVault, network, node, keep, timeZone, now, inspected } = request;
  const role = firstVault === undefined ? 'first' : 'second';
  const onRecord = await readEvidence({ vault: firstVault ?? vault, network, trust }, node, now);
  const { repositoryResults, fileResults = [] } = request;
  const recorded = fileResults.length === 0 ? onRecord : addResults(onRecord, fileResults, toInstant(now));
  const evidence =
    repositoryResults === undefined
      ? recorded
      : addResults({ ...recorded, repositoryRead: [] }, repositoryResults, toInstant(now));
  // A chunk that is recorded as damaged for one set is damaged for all that share it.
  const trustedSizes = new Map(sizes);
  for (const damage of evidence.damage) if (damage.vault === role) trustedSizes.delete(damage.file);
  const catalogue = openCatalogue(node, { vault, now, readEvidence: async () => evidence });
  const known = new Map<number, BackupFacts>();
  const intact: LiveSet[] = [];
  const faulty = new Set<number>();
  /** Damaged, and only in the second vault. Their other files may be whole, so they stay as long as they would have. */
  const lastCopies: LiveSet[] = [];
  const damaged: RetentionPlan['damaged'][number][] = [];
  const statements = await readHoldStatements(firstVault ?? vault, node, trust);
  const releasedSlots = listReleasedSlots(statements);
  for (const present of all.filter(({ stored }) => !hasLeftVault(stored))) {
    const { seq, slot } = present.stored.manifest.value;
    const set = { ...toLiveSet(present), isReleased: seq === request.released || releasedSlots.has(slot) };
    const files = inspected?.get(set.seq);
    const facts = await catalogue.describe(set.stored.manifest.value, { role, replaced: HELD_ANYWAY });
    known.set(set.seq, { ...facts, archived: facts.files.filter((key) => archived.has(key)) });
    const recordedFaults = listRecordedFaults(evidence, { ...facts, files: [] });
    const faults = recordedFaults.flatMap(({ about }) => about ?? []);
    const changed = files === undefined ? faults.find((id) => !isInRepository(id)) : files.damaged[0]?.key;
    const inRepository = role === 'first' ? faults.find(isInRepository) : undefined;
    const key =
      (await findMissingKey(request, set, files === undefined ? trustedSizes : sizes)) ?? changed ?? inRepository;
    if (key === undefined && recordedFaults.length > 0) faulty.add(set.seq);
    if (key === undefined) intact.push(set);
    else if (set.stored.tombstone === undefined)
      damaged.push({ set, key, ...(key === inRepository && { isRecorded: true }) });
    else if (firstVault !== undefined) {
      const hasAll = getSetArtifacts(set.stored).every((each) => sizes.has(each.key)) && sizes.has(key);
      const pair = { first: firstVault, second: vault, evidence };
      if (hasAll || (await isCopyExpected(pair, set.stored.manifest.value))) lastCopies.push(set);
    }
  }
  const live = [...intact, ...damaged.map(({ set }) => set), ...lastCopies];
  const holdsAt = findTimeForHolds(live, now);
  const plain = await readPlainHolds(vault, node, holdsAt, summary);
  const inUse = await findReasonsBlockingSetDeletion(request, live, plain.filter(isRestoreHold));
  const manifests = live.map(({ stored }) => stored.manifest.value);
  const held = listUserHolds({ statements, plain }, manifests, holdsAt)
    .filter(({ seq }) => seq !== request.released)
    .map(({ seq, text }) => [seq, text] as const);
  const guards = {
    inUse,
    faulty,
    added: [...held, ...(role === 'first' ? listSetsWithoutTheirPolicy(request, manifests) : [])],
    maxGapHours: getMaxGapHours(request, intact.at(-1)?.stored.manifest.value),
  };
  const history = await planHistory(
    { ...request, evidence, role, readLog: catalogue.readRestoreLog },
    live.map(({ seq, stored }, index) => [
      stored.manifest.value,
      index >= intact.length ? 'damaged' : faulty.has(seq) ? 'doubtful' : 'good',
    ]),
  );
  const decide = (sets: readonly LiveSet[]) =>
    decideRetention(sets, { ...keep, ...createCalendar(timeZone) }, now, withHistory(guards, history)).map((each) =>
      keepIfWaiting(history, each),
    );
  const wanted = [
    ...decide(intact),
    ...(lastCopies.length === 0
      ? []
      : decide([...intact, ...lastCopies]).filter(({ set }) => lastCopies.includes(set))),
    ...damaged.map(({ set, key }) => ({
      set,
      keep: inspected === undefined || inUse.has(set.seq) || held.some(([seq]) => seq === set.seq),
      reasons: [
        `damaged: ${key}${getKindOfId(key).keptBy === 'aws' ? ', or its snapshot,' : ''} is missing or changed`,
      ],
    })),
  ];
  // Only the first vault's retention looks for physical backups.
  const isTakenOnTrust = role === 'second' && !evidence.failures.some(({ name }) => name === SNAPSHOT_MISSING);
  const givenUp = await readGivenUpIdentities(firstVault ?? vault, manifests);
  const chosen = wanted.every(({ keep }) => keep) ? undefined : await findSetThatRestoreChooses(vault, intact, known);
  const backups = live.map((set, index) => ({
    seq: set.seq,
    isWhole: index < intact.length,
    isVerified: set.verdict === 'proven' && (isTakenOnTrust || findUnlistedBackup(set.stored, request) === undefined),
    data: getData(set.stored),
    discarded: getIfChecked(known.get(set.seq)?.discarded),
    isChosen: set === chosen,
    identities: listIdentities(set.stored.manifest.value, givenUp),
    recipients: getRecipients(set.stored.manifest.value),
    isWholeElsewhere: inspected?.get(set.seq)?.isWholeElsewhere,
  }));
  const refusals = listDeletionRefusals({ network, store: { ...store, role }, backups, evidence });
  const decided = wanted.map((each): KeptSet<LiveSet> => {
    const { seq, stored } = each.set;
    const isKeptInFirst = role === 'second' && stored.tombstone === undefined;
    const reasons = isKeptInFirst ? ['the first vault keeps it'] : refusals.get(seq);
    return each.keep || reasons === undefined ? each : { ...each, keep: true, reasons };
  });
  return {
    decided,
    history,
    damaged: damaged.filter(({ set }) => decided.some((each) => each.set === set && each.keep)),
    hasFailedBefore: evidence.failures.some(({ task }) => task === 'retention'),
  };
}

/** A node that was removed or renamed has lost its own policy, which may have kept years. Only a new backup shows that it was meant. */
function listSetsWithoutTheirPolicy({ isOwnPolicy }: RetentionRequest, manifests: readonly Manifest[]) {
  const newest = manifests.toSorted((a, b) => a.seq - b.seq).at(-1);
  if (isOwnPolicy !== false || newest?.facts[OWN_RETENTION_FACT] === undefined) return [];
  return manifests.map(
    ({ seq }) => [seq, 'the node’s own `retention` has left the config since its last backup'] as const,
  );
}

const HELD_ANYWAY = { notChecked: 'a replaced source puts all earlier backups on hold' };

/** Neither the config nor a backup's age counts here. Reads receipts, which a listing cannot vouch for. */
async function findSetThatRestoreChooses(
  vault: Vault,
  intact: readonly LiveSet[],
  known: ReadonlyMap<number, BackupFacts>,
): Promise<LiveSet | undefined> {
  for (const set of intact.filter(({ verdict }) => verdict === 'proven').toReversed()) {
    const facts = known.get(set.seq);
    // Damage on record is dated. A set that is intact in spite of it has just been read again.
    if (facts === undefined || listFaults(facts).some(({ at }) => at === undefined)) continue;
    const findings: Finding[] = [];
    await loadCitedReceipts(vault, set.stored.manifest.value, findings);
    if (findings.length === 0) return set;
  }
  return undefined;
}

/**
 * A tombstone may be another vault's, also in a second vault that has become the first. So it ends a whole set only if
 * that has snapshots: those are deleted with the original.
 */
const hasLeftVault = (stored: StoredSet): boolean =>
  stored.tombstone !== undefined && getData(stored).some(({ kind }) => kind.outside);

/** The key of a set's first missing or incomplete file, or the id of such a snapshot of a volume. */
async function findMissingKey(request: RetentionRequest, set: LiveSet, sizes: StoredSets['sizes']) {
  const isDamaged = ({ key, size }: KeyAndSize): boolean =>
    sizes.get(key) !== size || (shouldSnapshotBeInListing(set.stored, key, request) && !hasCompleteSnapshot(set, key));
  const wrong = getSetArtifacts(set.stored).find(isDamaged);
  if (wrong === undefined) return findDamagedChunkKey(request.vault, set.stored, isDamaged);
  // If the reference file has the right size, the damage is in the volume snapshot that it refers to.
  return (
    (sizes.get(wrong.key) === wrong.size ? getPhysicalBackupIds(set.stored).get(wrong.key) : undefined) ?? wrong.key
  );
}

const getRunPrefix = ({ value }: StoredManifest): string => getAttemptPrefix(value.node, value.slot, value.fence);

/** Lists `runs/`. Slots from well before the summary were searched then, and are searched again before the next one. */
async function listPossibleLeftoverKeys(
  { vault, node, now }: RetentionRequest,
  summary: RetentionSummary | undefined,
  isSearchComplete: boolean,
): Promise<string[]> {
  const prefix = `sets/${node}/runs/`;
  const listAll = () => Array.fromAsync(vault.list(prefix), ({ key }) => key);
  if (summary === undefined) return listAll();
  const since = new Date(Math.min(now.getTime(), Date.parse(summary.at)) - 2 * DAY_MS);
  const { objects, start } = await listSlotObjectsSince(vault, prefix, since);
  const skipped = isSearchComplete && start !== undefined ? (await listAll()).filter(isArtifactKey) : [];
  // Expired sets keep the records of their snapshots' copies.
  return [...new Set([...objects.map(({ key }) => key), ...skipped])].filter((key) => !key.includes('/copies/'));
}

export interface RetentionResult {
  /** Ids of the sets that expired, oldest first. */
  readonly expired: readonly string[];
  /** Size of the artifacts removed from sets, with the chunks that no other set needs. */
  readonly bytes: number;
  /** Number of removed objects that belonged to no set. */
  readonly swept: number;
  /** Names of the deleted snapshots, of sets and of interrupted runs. */
  readonly snapshots: readonly string[];
  /** Names of snapshots that cannot be deleted now. */
  readonly busy: readonly string[];
}

/** Age at which temporary files of interrupted writes are deleted: the same grace period as for unsealed attempts. */
const UNFINISHED_WRITE_MS = SWEEP_GRACE_HOURS * 3_600_000;

/**
 * Carries out a plan. May be repeated, and interrupted at any time. Deletes files that need no tombstone first: on a
 * full disk, this makes room for the tombstones.
 */
export async function applyRetention(
  plan: RetentionPlan,
  ports: ExpirePorts,
  signal?: AbortSignal,
): Promise<RetentionResult> {
  const dropped = plan.sets.filter(({ keep }) => !keep).toReversed();
  const work = [
    ...plan.unfinished.map((set) => ({ set, reasons: [] })),
    ...dropped.map(({ set, reasons }) => ({ set, reasons })),
  ];
  const sweptWrites = await ports.janitor.sweepUnfinished(new Date(ports.clock.now().getTime() - UNFINISHED_WRITE_MS));
  const swept = await sweepLeftovers(plan.leftovers, ports);
  let bytes = 0;
  const snapshots: string[] = [];
  const busy: string[] = [];
  const expired: string[] = [];
  const remaining = new Set<number>(work.map(({ set }) => set.stored.manifest.value.seq));
  for (const { set, reasons } of work) {
    signal?.throwIfAborted();
    // A restore may have begun since the plan. In a second vault, a set with a tombstone can still be whole.
    const holds = plan.unfinished.includes(set)
      ? undefined
      : await readActiveHolds(ports.vault, plan.node, ports.clock.now(), plan.summary);
    if (holds?.has(set.stored.manifest.value.seq) === true) continue;
    const gone = await expireSet(set, reasons, ports);
    if (gone.busy.length === 0) remaining.delete(set.stored.manifest.value.seq);
    if (set.stored.tombstone === undefined) expired.push(set.stored.id);
    bytes += gone.bytes;
    snapshots.push(...gone.snapshots);
    busy.push(...gone.busy);
  }
  const kept = new Set(plan.sets.flatMap(({ set, keep }) => (keep ? set.seq : [])));
  const { vault, janitor, signer, clock } = ports;
  if (plan.hasChunks)
    bytes += await deleteUnreferencedChunks(vault, janitor, plan.node, clock.now(), plan.summary, kept);
  if (plan.nextSummary !== undefined) {
    const { manifests, finishing } = plan.nextSummary;
    const finished = new Set(finishing.filter((seq) => !remaining.has(seq)));
    const content = { previous: plan.summary, manifests, finished };
    await putRetentionSummary(vault, signer, content, clock.now());
  }
  if (plan.history.recordsGaps) await recordNewGaps(vault, plan.node, plan.history.facts, clock.now());
  const goneLater = await findExpiredWithDependents(busy, plan.node, ports);
  return {
    expired,
    bytes,
    busy: [...new Set(busy)].filter((id) => !goneLater.has(id)),
    swept: sweptWrites + swept.objects,
    snapshots: [...goneLater, ...snapshots, ...swept.snapshots],
  };
}

/** A pgBackRest backup that was busy goes with the last one that depends on it. */
async function findExpiredWithDependents(busy: readonly string[], node: string, { volumes }: ExpirePorts) {
  if (volumes === undefined || !busy.some(findBase)) return new Set<string>();
  const { snapshots } = await volumes.list(node);
  return new Set(busy.filter((id) => findBase(id) !== undefined && !snapshots.some((each) => each.id === id)));
}

/** `foreign` has the sets signed by an unknown key. Rejects with `RetentionRefused` for any other problem. */
async function partitionSetsByTrust(
  { vault, node }: RetentionRequest,
  network: string | undefined,
  trust: Trust,
  summary: RetentionSummary | undefined,
) {
  const listed = await withListedTombstones(vault, node, summary);
  const { entries, findings } = await verifyOpenLog({ vault: listed, node, network, trust }, summary);
  const isUntrustedSignerFinding = ({ code }: Finding): boolean => code === SIGNER_UNTRUSTED;
  const [problem] = [...findings, ...entries.flatMap((entry) => entry.findings)].filter(
    (finding) => !isUntrustedSignerFinding(finding) && finding.code !== GAP_ACCEPTED,
  );
  if (problem?.code === 'FORMAT_UNKNOWN')
    throw new UnknownFormat(`nothing of ${node} expires: ${problem.text}`, 'Use a newer version of ledgerhold.');
  if (problem !== undefined) {
    const seq = problem.code === 'MANIFEST_MISSING' ? (parseKeyNumber(problem.about) ?? 0) : 0;
    const gap = (await listGaps(vault, node)).find(({ from, to }) => from <= seq && seq <= to);
    const remedy =
      gap === undefined
        ? 'Run `ledgerhold verify --all --quick` and repair what it names. Until then nothing expires.'
        : `Find out what deletes files, such as a lifecycle rule, and put them back from the second vault or an older version. If no copy is left, run \`ledgerhold prune --accept-gap ${formatGap(gap)}\`.`;
    throw new RetentionRefused(
      `nothing of ${node} expires, because its manifests could not be verified: ${problem.text}`,
      remedy,
    );
  }
  const proven: StoredSet[] = [];
  const foreign: StoredSet[] = [];
  for (const { seq, manifest, tombstone, findings: ofEntry } of entries) {
    if (manifest === undefined) continue;
    (ofEntry.some(isUntrustedSignerFinding) ? foreign : proven).push({
      id: formatSetId(node, seq),
      manifest,
      tombstone,
    });
  }
  return { proven, foreign, entries };
}

type KeyAndSize = Pick<Artifact, 'key' | 'size'>;

const getData = ({ manifest }: StoredSet, keptBy?: BackupKind['keptBy']) => listData(manifest.value, keptBy);

const getSetArtifacts = ({ manifest }: StoredSet) => manifest.value.components.flatMap(({ artifacts }) => artifacts);

/** Returns the key of the first damaged chunk, or of a chunk list that cannot be read. */
async function findDamagedChunkKey(
  vault: Vault,
  stored: StoredSet,
  isDamaged: (chunk: KeyAndSize) => boolean,
): Promise<string | undefined> {
  for (const artifact of getSetArtifacts(stored)) {
    const found: Finding[] = [];
    const wrong = (await readChunksOrAddFinding(vault, artifact, found)).find(isDamaged);
    if (wrong !== undefined || found.length > 0) return (wrong ?? artifact).key;
  }
  return undefined;
}

const hasCompleteSnapshot = ({ snapshots }: SetWithSnapshots, referenceKey: string): boolean => {
  const snapshot = snapshots.get(referenceKey);
  return snapshot !== undefined && (snapshot.kind === 'volume' ? snapshot.isReady : isSnapshotAvailable(snapshot));
};

/** Maps the vault key of each artifact that refers to a volume snapshot or pgBackRest backup to its id. */
const getPhysicalBackupIds = (stored: StoredSet): ReadonlyMap<string, string> =>
  new Map(getData(stored, 'janitor').map(({ key, id }) => [key, id]));

/** The id of a physical backup in a place that was not listed. It may have vanished. */
const findUnlistedBackup = ({ manifest }: StoredSet, { volumes }: RetentionRequest): string | undefined =>
  listData(manifest.value, 'janitor').find(({ id }) => volumes === undefined || !wasLocationListed(volumes, id))?.id;

/** Whether the artifact with this key refers to a snapshot that should be in the request's RDS or volume listing. */
const shouldSnapshotBeInListing = (
  stored: StoredSet,
  referenceKey: string,
  { snapshots, volumes }: RetentionRequest,
): boolean => {
  const volume = getPhysicalBackupIds(stored).get(referenceKey);
  if (volume !== undefined) return volumes !== undefined && wasLocationListed(volumes, volume);
  return snapshots !== undefined && getKindOfId(referenceKey).keptBy === 'aws';
};

/** Matches a set with its snapshots. Their names follow from the manifest, so no artifact is read. */
function attachSnapshots(
  stored: StoredSet,
  rdsSnapshots: readonly ManagedSnapshot[],
  volumeSnapshots: readonly ManagedVolumeSnapshot[],
): SetWithSnapshots {
  const { network, node, slot, fence } = stored.manifest.value;
  const snapshots = new Map<string, ExternalSnapshot>();
  for (const [key, id] of getPhysicalBackupIds(stored)) {
    const volume = volumeSnapshots.find((each) => each.id === id && each.slot === slot && each.fence === fence);
    if (volume !== undefined) snapshots.set(key, volume);
  }
  for (const { component, key } of getData(stored, 'aws')) {
    const id = buildSnapshotId({ network, node, slot, fence, component }, sha256);
    const snapshot = rdsSnapshots.find((each) => each.id === id && each.slot === slot && each.fence === fence);
    if (snapshot !== undefined) snapshots.set(key, snapshot);
  }
  return { stored, snapshots };
}

/** By set number: why the set must stay. Either it is on hold, or its snapshots cannot be deleted from here. */
async function findReasonsBlockingSetDeletion(
  request: RetentionRequest,
  sets: readonly LiveSet[],
  holds: readonly Hold[],
) {
  const { vault, node, snapshots } = request;
  const users = new Map(await readHolders(vault, node, holds));
  for (const { seq, stored } of sets) {
    if (snapshots === undefined && getData(stored, 'aws').length > 0)
      users.set(seq, 'it has snapshots in RDS, which only retention on AWS can delete');
    const elsewhere = findUnlistedBackup(stored, request);
    if (elsewhere !== undefined)
      users.set(
        seq,
        `it has a ${getKindOfId(elsewhere).title}, ${elsewhere}, and the config does not name this place any more`,
      );
  }
  return users;
}

/** The limit of the gap rule: the shortest of the ledger's, the config's, and what the newest set has noted. */
export function getMaxGapHours(
  { node, maxGapHours, pruningWindows }: Pick<RetentionRequest, 'node' | 'maxGapHours' | 'pruningWindows'>,
  newest: Manifest | undefined,
): number | undefined {
  const ofLedger = newest === undefined ? undefined : maxGapHours?.(newest.protocol);
  const own = findPruningWindowHours(pruningWindows, node, newest);
  return own === undefined ? ofLedger : Math.min(own, ofLedger ?? own);
}

function toLiveSet({ stored, snapshots }: SetWithSnapshots): LiveSet {
  const { seq, sealedAt, reason, verdict } = stored.manifest.value;
  const bytes = getSetArtifacts(stored).reduce((sum, { size }) => sum + size, 0);
  const identities = getIdentitiesState(stored.manifest.value)?.state;
  const isExtra = isExtraBackup(stored.manifest.value);
  return { seq, sealedAt, reason, verdict: verdict.status, identities, isExtra, stored, snapshots, bytes };
}
