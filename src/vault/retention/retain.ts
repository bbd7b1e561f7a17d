/**
 * The plan for one node in one vault, and its deletions. `planRetention` writes nothing, so a preview is the same call.
 * `pass.ts` adds the recorded settings.
 */

import type { KeptSet } from '#core/decision/decide.ts';
import type { RetainedHistory } from '#core/decision/history.ts';
import { describeKeepReason, type KeepReason } from '#core/decision/keep-reasons.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { defineError } from '#core/errors.ts';
import { findBase } from '#core/kinds/kinds.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { coversSeq, formatGap, GAP_ACCEPTED } from '#core/sets/gap.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { listWithRetained } from '#core/sets/volumes.ts';
import { isSnapshotAvailable } from '#core/snapshots/janitor.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import type { Vault } from '#core/vault.ts';
import { COLD, isColdFinding } from '#core/verify/cold.ts';
import { assertNotCached } from '../access/cached-view.ts';
import { removeUnfinishedWrites } from '../files/remove.ts';
import { recordNewGaps } from '../history/new-gaps.ts';
import { parseKeyNumber } from '../layout/layout.ts';
import { UnknownFormat } from '../logs/documents.ts';
import { listGaps } from '../logs/gaps.ts';
import { readTombstone } from '../logs/manifests.ts';
import { resolveTrustedKeys, type Trust } from '../logs/trust.ts';
import { SIGNER_UNTRUSTED } from '../logs/verify-log.ts';
import { acceptLoss } from '../sets/accepted-losses.ts';
import { type ExpirePorts, expireSet, sweepLeftovers } from '../sets/expire.ts';
import { readHoldStatements } from '../sets/hold-statements.ts';
import { readActiveHolds } from '../sets/holds.ts';
import { type BackupRow, type Inventory, takeInventory, withHolds } from '../sets/inventory.ts';
import { putRetentionSummary } from '../sets/put-summary.ts';
import { openRemovalLog, recordRemovals } from '../sets/removals.ts';
import { deleteUnreferencedChunks } from '../sets/sweep-chunks.ts';
import { listUserHolds } from '../sets/user-holds.ts';
import { type LiveSet, toLiveSet } from './candidates.ts';
import { type Cleanup, isSummaryStale, planCleanup } from './cleanup.ts';
import { decideNode, type NodeDecision } from './decide.ts';
import { type GatheredSet, gatherNode, type RetentionRequest } from './gather.ts';
import { keepForReplacedSettings, type ReplacedEffect } from './replaced.ts';

export type { RetentionRequest };

/** What retention would delete, and why. Nothing is deleted yet. */
export interface RetentionPlan extends Cleanup, Pick<NodeDecision<GatheredSet>, 'changes' | 'awaitingCopy'> {
  readonly node: string;
  readonly settings: RetentionSettings;
  /** Newest first. */
  readonly sets: readonly KeptSet<LiveSet>[];
  /** The kept sets with a loss that raises an alarm. `key` is what its first defect is about. */
  readonly damaged: readonly { readonly set: LiveSet; readonly key: string }[];
  /** The damaged sets that a person gives up, as far as the safeguards allow. Some may stay for a hold or a whole part. */
  readonly givenUp: readonly LiveSet[];
  /** The damaged sets that the policy would have dropped. They stay, but their alarm ends. */
  readonly outlived: readonly LiveSet[];
  readonly history: RetainedHistory;
  readonly replaced: readonly ReplacedEffect[];
  /** It carries out `prune --forget`, and applies no policy. */
  readonly isForgetting: boolean;
  /** The backups that are on hold or in use, even if they have expired. None of their files is deleted. */
  readonly held: readonly Manifest[];
  /** Whether new gaps of the history are recorded. */
  readonly recordsGaps: boolean;
  /** Set for a second vault: where its removals are recorded. */
  readonly removals: { readonly firstVault: Vault; readonly trust: Trust } | undefined;
  /** The key of a cold document, because of which nothing expires. */
  readonly coldRecord: string | undefined;
  /** Whether the evidence has a failure of retention, which a finished one ends. */
  readonly hasFailedBefore: boolean;
  /** The summary whose expired sets were not read. */
  readonly summary: RetentionSummary | undefined;
}

/** The node's manifests are damaged, so they cannot decide what to delete. */
export const RetentionRefused = defineError('RetentionRefused', 'violation');

/**
 * Decides for every set of a node whether it is kept. Sets signed by an unknown key are kept, and do not count for the
 * others. Rejects with `RetentionRefused` if the manifests have any other problem, and with `ForeignVault`.
 */
export async function planRetention(request: RetentionRequest, scope: 'open' | 'all' = 'open'): Promise<RetentionPlan> {
  const inventory = await takeVerifiedInventory(request, scope);
  const plan = await planFromInventory(request, inventory);
  // Another process may have expired a set between the reading of its manifest and the listing of its files.
  for (const { set } of plan.damaged)
    if ((await readTombstone(request.vault, request.node, set.seq)) !== undefined) return planRetention(request);
  return (await isSummaryStale(inventory, plan)) ? planRetention(request, 'all') : plan;
}

async function takeVerifiedInventory(request: RetentionRequest, scope: 'open' | 'all'): Promise<Inventory> {
  const { vault, publicKeys, snapshots, volumes } = request;
  const available = snapshots && new Set(snapshots.filter(isSnapshotAvailable).map(({ id }) => id));
  const inventory = await takeInventory({
    ...request,
    scope,
    trust: request.trust ?? (await resolveTrustedKeys(vault, publicKeys)),
    verifiesLinks: true,
    hasRetention: true,
    listAvailable: available && (async () => available),
    listPlaces: volumes && (async () => [volumes]),
  });
  await assertLogVerified(inventory);
  assertStoreOfNetwork({ name: vault.url, network: inventory.network }, request.network);

  return withHolds(inventory);
}

/** Rejects for any problem of the manifests but an unknown signer, an accepted gap or a cold document. */
async function assertLogVerified({ request: { vault, node }, log }: Inventory): Promise<void> {
  const findings = [...log.findings, ...log.entries.flatMap((entry) => entry.findings)];
  const problem = findings.find(({ code }) => code !== SIGNER_UNTRUSTED && code !== GAP_ACCEPTED && code !== COLD);
  if (problem === undefined) return;
  if (problem.code === 'FORMAT_UNKNOWN') throw new UnknownFormat(`nothing of ${node} expires: ${problem.text}`);
  const seq = problem.code === 'MANIFEST_MISSING' ? (parseKeyNumber(problem.about) ?? 0) : 0;
  const gap = (await listGaps(vault, node)).find((each) => coversSeq(each, seq));
  const remedy =
    gap === undefined
      ? 'Run `ledgerhold verify --all --quick` and repair what it names. Until then nothing expires.'
      : `Find out what deletes files, such as a lifecycle rule, and put them back from the second vault or an older version. If no copy is left, run \`ledgerhold prune --accept-gap ${formatGap(gap)}\`.`;
  throw new RetentionRefused(
    `nothing of ${node} expires, because its manifests could not be verified: ${problem.text}`,
    remedy,
  );
}

async function planFromInventory(request: RetentionRequest, inventory: Inventory): Promise<RetentionPlan> {
  const { rows, summary, evidence } = inventory;
  const unexpired = rows.flatMap(({ isVerified, shouldExist, manifest }) =>
    isVerified && shouldExist ? manifest : [],
  );
  const volumes = request.volumes === undefined ? [] : await listWithRetained(request.volumes, unexpired);
  const snapshots = [...(request.snapshots ?? []), ...volumes];
  const all = rows.map((row) =>
    toLiveSet(row.seq === request.released ? withoutUserHolds(row) : row, row.isVerified ? snapshots : []),
  );
  const { live = [], expired = [], foreign = [], copied = [] } = Object.groupBy(all, classify);

  const gathered = await gatherNode(request, inventory, live);
  const { givenUp, outlived, history, changes, awaitingCopy, ...decision } = await decideNode(gathered, request);
  const { sets: judged, replaced } = await keepForReplacedSettings(request, gathered, decision.sets);
  const { decided = [], interrupted = [] } = Object.groupBy(judged, ({ set, keep }) =>
    !keep && inventory.role === 'first' && !set.row.shouldExist ? 'interrupted' : 'decided',
  );

  const keepFor = (set: LiveSet, reason: KeepReason) => ({ set, keep: true, reasons: [reason] });
  const sets = [
    ...decided,
    ...foreign.filter(({ row }) => row.files !== 'none').map((set) => keepFor(set, explainUnverified(set.row))),
    ...copied.map((set) => keepFor(set, { code: 'snapshots-copied' })),
  ];

  // Without all of its documents, nobody knows which files and chunks a backup still needs.
  const { coldRecord } = gathered.facts;
  const leaving = [...expired, ...interrupted.map(({ set }) => set)];
  const cleanup =
    coldRecord === undefined ? await planCleanup(inventory, { expired: leaving, decided, snapshots }) : NO_CLEANUP;

  const alarming = decided
    .flatMap(({ set, keep }) => (keep && set.stored.tombstone === undefined ? set : []))
    .filter((set) => !givenUp.includes(set) && !outlived.includes(set) && !request.forgotten?.has(set.seq));
  const listFirstLoss = ({ row }: LiveSet) => row.defects.filter(({ isAccepted }) => isAccepted !== true).slice(0, 1);
  const { firstVault, forgotten } = request;
  const isCompletePass = coldRecord === undefined && forgotten === undefined;

  return {
    node: request.node,
    settings: gathered.settings,
    sets: sets.sort((a, b) => b.set.seq - a.set.seq),
    damaged: alarming.flatMap((set) => listFirstLoss(set).map(({ about }) => ({ set, key: about }))),
    givenUp,
    outlived,
    history,
    changes,
    replaced,
    awaitingCopy,
    isForgetting: forgotten !== undefined,
    held: all.filter(isHeld).map(({ row }) => row.manifest),
    recordsGaps: isCompletePass && history.cover !== undefined,
    removals: firstVault && { firstVault, trust: inventory.request.trust },
    coldRecord,
    hasFailedBefore: evidence.failures.some(({ task }) => task === 'retention'),
    summary,
    ...cleanup,
  };
}

const NO_CLEANUP: Cleanup = { unfinished: [], leftovers: [], hasChunks: false };

function isHeld({ row }: LiveSet): boolean {
  const { users = [], neededBy } = getIfChecked(row.holds) ?? {};
  return users.length > 0 || neededBy !== undefined;
}

function explainUnverified({ findings, manifest }: BackupRow): KeepReason {
  const cold = findings.find(isColdFinding);
  return cold ? { code: 'record-cold', key: cold.about } : { code: 'unknown-signer', signer: manifest.signer };
}

/**
 * `copied` are in a second vault that has become the first. The original snapshots are missing, and a tombstone is the
 * lost vault's, but a restore of the copies needs the set's files.
 */
function classify({ row, snapshots }: LiveSet): 'live' | 'expired' | 'foreign' | 'copied' {
  if (!row.isVerified) return 'foreign';
  if (row.hasSnapshotCopies && snapshots.size === 0) return 'copied';

  return row.presence.answer === 'no' ? 'expired' : 'live';
}

const withoutUserHolds = (row: BackupRow): BackupRow => ({
  ...row,
  holds: { ...row.holds, users: [], isReleased: true },
});

/** Whether a backup stays only until the backups that replace it in the history are read back. */
export const isWaitingForReadBack = ({ reasons }: KeptSet): boolean =>
  reasons.some(({ code }) => code === 'history-unread');

/** Whether a plan would give up a full pgBackRest backup if the newer ones are sound. */
export function dependsOnRepositoryRead({ sets }: RetentionPlan): boolean {
  const mayGo = (each: KeptSet) =>
    !each.keep || isWaitingForReadBack(each) || each.reasons.every(({ code }) => code === 'no-newer-read');
  const listBases = ({ set }: KeptSet<LiveSet>) => set.row.components.flatMap(({ id }) => findBase(id) ?? []);
  const needed = new Set(sets.filter((each) => !mayGo(each)).flatMap(listBases));
  return sets
    .filter(mayGo)
    .flatMap(listBases)
    .some((base) => !needed.has(base));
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

/**
 * Carries out a plan. May be repeated, and interrupted at any time. Deletes files that need no tombstone first: on a
 * full disk, this makes room for the tombstones.
 */
export async function applyRetention(
  plan: RetentionPlan,
  ports: ExpirePorts,
  signal?: AbortSignal,
): Promise<RetentionResult> {
  assertNotCached(ports.vault);
  if (await ports.isPlanOutdated?.()) return { expired: [], bytes: 0, swept: 0, snapshots: [], busy: [] };

  const dropped = plan.sets.filter(({ keep }) => !keep).toReversed();
  const held = [...plan.held];
  const work = [
    ...plan.unfinished.map((set) => ({ set, reasons: [] })),
    ...dropped.map(({ set, reasons }) => ({ set, reasons: reasons.map(describeKeepReason) })),
  ];
  const sweptWrites = await removeUnfinishedWrites(ports.janitor, ports.clock.now());
  const swept = await sweepLeftovers(plan.leftovers, ports, held);
  let bytes = 0;
  const snapshots: string[] = [];
  const busy: string[] = [];
  const expired: string[] = [];
  const remaining = new Set<number>(work.map(({ set }) => set.stored.manifest.value.seq));
  const recordRemoval = createRemovalRecorder(plan, ports);

  for (const { set, reasons } of work) {
    signal?.throwIfAborted();
    const manifest = set.stored.manifest.value;
    if (!plan.unfinished.includes(set) && (await isHeldSincePlan(plan, manifest, ports))) held.push(manifest);
    if (held.includes(manifest)) continue;
    if (await ports.isPlanOutdated?.()) return { expired, bytes, swept: sweptWrites + swept.objects, snapshots, busy };

    await recordRemoval(set.stored.manifest.value.seq);
    const gone = await expireSet(set, reasons, ports, held);
    if (gone.busy.length === 0) remaining.delete(set.stored.manifest.value.seq);
    if (set.stored.tombstone === undefined) expired.push(set.stored.id);
    bytes += gone.bytes;
    snapshots.push(...gone.snapshots);
    busy.push(...gone.busy);
  }

  const kept = new Set([...plan.sets.flatMap(({ set, keep }) => (keep ? set.seq : [])), ...held.map(({ seq }) => seq)]);
  const { node, summary, removals } = plan;
  const { vault, janitor, signer, clock } = ports;
  if (plan.hasChunks)
    bytes += await deleteUnreferencedChunks(vault, janitor, { node, now: clock.now(), summary, kept, held });
  if (plan.nextSummary !== undefined) {
    const { manifests, finishing } = plan.nextSummary;
    const finished = new Set(finishing.filter((seq) => !remaining.has(seq)));
    const content = { previous: plan.summary, manifests, finished };
    await putRetentionSummary(vault, signer, content, clock.now());
  }
  for (const { row } of plan.outlived) await acceptLoss(ports, row, 'first');
  if (plan.recordsGaps)
    await recordNewGaps(
      removals?.firstVault ?? vault,
      node,
      plan.history.facts,
      clock.now(),
      removals ? 'second' : 'first',
    );
  const goneLater = await findExpiredWithDependents(busy, plan.node, ports);
  return {
    expired,
    bytes,
    busy: [...new Set(busy)].filter((id) => !goneLater.has(id)),
    swept: sweptWrites + swept.objects,
    snapshots: [...goneLater, ...snapshots, ...swept.snapshots],
  };
}

/** A restore may have begun since the plan, or a user has placed a hold. That is in the first vault until the next copy. */
async function isHeldSincePlan(
  plan: RetentionPlan,
  manifest: Manifest,
  { vault, clock }: ExpirePorts,
): Promise<boolean> {
  const { node, summary, removals } = plan;
  if ((await readActiveHolds(vault, node, clock.now(), summary)).has(manifest.seq)) return true;
  if (removals === undefined) return false;

  const statements = await readHoldStatements(removals.firstVault, node, removals.trust);
  return listUserHolds({ statements, plain: [] }, [manifest], clock.now()).length > 0;
}

/** In the first vault, the tombstone is the record. */
function createRemovalRecorder({ removals, node, sets }: RetentionPlan, { signer }: ExpirePorts) {
  const log = removals && openRemovalLog(removals.firstVault, node, { trust: removals.trust, signer });
  const staying = sets.flatMap(({ set, keep }) => (keep && set.row.files === 'whole' ? set.seq : []));

  return async (seq: number): Promise<void> => log && recordRemovals(log, [seq], staying);
}

/** A pgBackRest backup that was busy goes with the last one that depends on it. */
async function findExpiredWithDependents(busy: readonly string[], node: string, { volumes }: ExpirePorts) {
  if (volumes === undefined || !busy.some(findBase)) return new Set<string>();
  const { snapshots } = await volumes.list(node);
  return new Set(busy.filter((id) => findBase(id) !== undefined && !snapshots.some((each) => each.id === id)));
}
