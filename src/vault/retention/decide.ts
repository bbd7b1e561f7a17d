import { listDeletionRefusals, type StoredBackup } from '../../core/deletion-gate.ts';
import { getRecipients } from '../../core/evidence/recipients.ts';
import { SNAPSHOT_MISSING } from '../../core/evidence/record.ts';
import { listOnlyCopies } from '../../core/history/cover.ts';
import { selectBackupsInPeriod } from '../../core/history/facts.ts';
import { hasOpenLoss } from '../../core/inventory.ts';
import type { Finding } from '../../core/proof.ts';
import { getIfChecked, listFaults } from '../../core/restore/faults.ts';
import { selectKeptIfWhole, withoutDefects } from '../../core/retention/if-whole.ts';
import type { KeepReason } from '../../core/retention/keep-reasons.ts';
import {
  decideRetention,
  findTimeForHolds,
  type KeptSet,
  type RetentionGuards,
} from '../../core/retention/retention.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { listIdentities } from '../../core/sets/node-identities.ts';
import { findPruningWindowHours, type PruningWindows } from '../../core/sets/pruning-windows.ts';
import { OWN_RETENTION_FACT, type RetentionPolicy } from '../../core/sets/retention-policy.ts';
import { type VolumeListing, wasLocationListed } from '../../core/sets/volumes.ts';
import type { ManagedSnapshot } from '../../core/snapshots/janitor.ts';
import { createCalendar } from '../../core/time/calendar.ts';
import { DAY_MS } from '../../core/time/day.ts';
import type { Vault } from '../../core/vault.ts';
import { keepIfWaiting, planHistory, type RetainedHistory, withHistory } from '../history/retain.ts';
import { listFurtherKept } from '../policy/further-kept.ts';
import { readGivenUpIdentities } from '../rollbacks.ts';
import type { BackupRow, Inventory, InventoryRequest } from '../sets/inventory.ts';
import { loadCitedReceipts } from '../sets/verify-set.ts';
import type { LiveSet } from './candidates.ts';

/** With `inspected`, damaged sets expire too, as far as the gate allows. */
export interface RetentionRequest extends Pick<InventoryRequest, 'inspected' | 'fileResults' | 'repositoryResults'> {
  readonly vault: Vault;
  /** Given if `vault` is the second vault. There a set goes only once it has expired in the first, and by `keep`. */
  readonly firstVault?: Vault;
  readonly network: string;
  readonly node: string;
  readonly keep: RetentionPolicy;
  /** False if `keep` is the network's policy. */
  readonly isOwnPolicy?: boolean;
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
  /** The age up to which a standstill keeps backups. Default: `maxGapHours`. */
  readonly maxSetAgeHours?: number | undefined;
}

type Decision = KeptSet<LiveSet>;

/** What every step of the decision reads. */
interface Basis {
  readonly request: RetentionRequest;
  readonly inventory: Inventory;
  /** The trusted backups that should exist, oldest first. */
  readonly live: readonly LiveSet[];
  /** Those of them without a defect. */
  readonly intact: readonly LiveSet[];
}

/**
 * Decides about each backup in four steps: the policy chooses among the intact ones, the damaged ones stay unless they
 * are given up, the gate is asked about each that would go, and a given-up one stays while a part of it is needed.
 */
export async function decideBackups(request: RetentionRequest, inventory: Inventory, live: readonly LiveSet[]) {
  const { intact = [], damaged = [], lastCopies = [] } = Object.groupBy(live, classify);
  const basis = { request, inventory, live, intact };
  const rows = live.map(({ row }) => row);
  const history = await planHistoryOf(basis, rows);
  const wanted = [
    ...(await applyPolicy(basis, history, intact)),
    ...(await decideLastCopies(basis, history, lastCopies)),
    ...damaged.map((set) => decideDamaged(set, request)),
  ];
  const allowed = await askGate(basis, wanted);
  const givenUp = allowed.flatMap(({ set, keep }) => (!keep && damaged.includes(set) ? set : []));
  const wantedIfWhole = await listWantedIfWhole(basis, history, damaged);
  const decided = allowed.map((each): Decision => {
    const { set, reasons } = each;
    if (!givenUp.includes(set)) return each;
    const needs = [...listHoldReasons(set.row), ...(wantedIfWhole.has(set) ? listHistoryNeeds(history, set.seq) : [])];
    return { set, keep: needs.length > 0, reasons: [...reasons, ...needs] };
  });
  const outlived = damaged.filter(
    (set) => !wantedIfWhole.has(set) && !givenUp.includes(set) && hasAlarmLasted(set.row, inventory),
  );
  return {
    decided,
    history,
    givenUp,
    outlived: inventory.role === 'first' ? outlived.filter(({ row }) => hasOpenLoss(row)) : [],
  };
}

/** `lastCopies` are damaged, and only in the second vault. */
function classify({ row }: LiveSet): 'intact' | 'damaged' | 'lastCopies' {
  if (row.isWhole !== false) return 'intact';
  return row.stored.tombstone === undefined ? 'damaged' : 'lastCopies';
}

const planHistoryOf = ({ request, inventory: { evidence, role, catalogue } }: Basis, rows: readonly BackupRow[]) =>
  planHistory({ ...request, evidence, role, readLog: catalogue.readRestoreLog }, rows);

/** What the policy decides if these are all of the node's backups. */
async function applyPolicy(basis: Basis, history: RetainedHistory, sets: readonly LiveSet[]): Promise<Decision[]> {
  const { keep, timeZone, now } = basis.request;
  const policy = { ...keep, ...createCalendar(timeZone) };
  const guards = withHistory(buildGuards(basis), history);
  const further = await listKeptByReceipts(basis, sets);
  // A backup that cannot replace another must not take its place, so the policy is also applied without it.
  const reliable = sets.filter(({ row }) => row.opens !== false && isKnownWhole(row, basis.inventory));
  const amongReliable = reliable.length === sets.length ? [] : decideRetention(reliable, policy, now, guards);
  const kept = new Map(amongReliable.filter((each) => each.keep).map((each) => [each.set, each]));
  return decideRetention(sets, policy, now, guards).map((each) => {
    if (each.keep) return each;
    const reason = further.get(each.set.seq);
    return kept.get(each.set) ?? (reason ? { ...each, keep: true, reasons: [reason] } : keepIfWaiting(history, each));
  });
}

/** The backups that the policy would keep without their damage, and those whose whole components its history needs. */
async function listWantedIfWhole(basis: Basis, history: RetainedHistory, damaged: readonly LiveSet[]) {
  if (damaged.length === 0) return new Set<LiveSet>();
  const undamaged = basis.live.map((set) => (damaged.includes(set) ? withoutDefects(set.row) : set.row));
  const decided = await applyPolicy(basis, await planHistoryOf(basis, undamaged), [...basis.intact, ...damaged]);
  const isWanted = ({ set, keep }: Decision) => keep || history.cover?.kept.has(set.seq) === true;
  return new Set(decided.filter(isWanted).map(({ set }) => set));
}

/** A damaged last copy stays, with its alarm, for as long as the policy would keep it whole. */
async function decideLastCopies(
  basis: Basis,
  history: RetainedHistory,
  lastCopies: readonly LiveSet[],
): Promise<Decision[]> {
  const wanted = await selectKeptIfWhole(lastCopies, (sets) => listWantedIfWhole(basis, history, sets));

  return lastCopies.map((set) => {
    const awaitsReplacement = history.cover?.waiting.has(set.seq) === true;
    return { set, keep: wanted.has(set) || awaitsReplacement, reasons: explainDamage(set.row) };
  });
}

const explainDamage = ({ defects }: BackupRow): KeepReason[] =>
  defects.slice(0, 1).map(({ about }) => ({ code: 'damaged', about }));

function listKeptByReceipts({ request, inventory, intact }: Basis, sets: readonly LiveSet[]) {
  const { vault, keep, timeZone, now, maxGapHours, maxSetAgeHours } = request;
  const newest = intact.at(-1)?.row.manifest;
  const maxAgeHours = maxSetAgeHours ?? (newest && maxGapHours?.(newest.protocol));
  const backups = sets.map(({ verdict, row }) => ({
    manifest: row.manifest,
    isSound: verdict === 'proven' && !row.hasFailedTest && row.opens !== false && isKnownWhole(row, inventory),
  }));
  const calendar = createCalendar(timeZone);
  return listFurtherKept({ vault, keep, calendar, maxAgeHours, now: findTimeForHolds(sets, now) }, backups);
}

/** Only the first vault's retention looks for data outside the vault. The second relies on what it has recorded. */
function isKnownWhole({ isWhole }: BackupRow, { role, evidence }: Inventory): boolean {
  if (typeof isWhole === 'boolean') return isWhole;
  return role === 'second' && !evidence.failures.some(({ name }) => name === SNAPSHOT_MISSING);
}

function buildGuards({ request, inventory, live, intact }: Basis): RetentionGuards {
  const inUse = new Map<number, KeepReason>();
  const added: [number, KeepReason][] = [];
  for (const { seq, row } of live) {
    const reason = explainInUse(row, request);
    if (reason !== undefined) inUse.set(seq, reason);
    for (const hold of listHoldReasons(row)) added.push([seq, hold]);
  }
  if (inventory.role === 'first' && hasLostOwnPolicy(request, live))
    for (const { seq } of live) added.push([seq, { code: 'policy-left-config' }]);
  const faulty = new Set(intact.flatMap(({ seq, row }) => (row.hasFailedTest ? seq : [])));
  return { inUse, added, faulty, maxGapHours: getMaxGapHours(request, intact.at(-1)?.row.manifest) };
}

const listHoldReasons = ({ holds }: BackupRow): KeepReason[] =>
  (getIfChecked(holds)?.users ?? []).map(({ text }) => ({ code: 'on-hold', statement: text }));

/** Its data cannot be deleted from here, or a restore needs it. */
function explainInUse(
  { components, holds }: BackupRow,
  { snapshots, volumes }: RetentionRequest,
): KeepReason | undefined {
  const isListed = (id: string) => volumes !== undefined && wasLocationListed(volumes, id);
  const unlisted = components.find(({ kind, id }) => kind.keptBy === 'janitor' && !isListed(id));
  if (unlisted !== undefined) return { code: 'place-unlisted', id: unlisted.id };
  if (snapshots === undefined && components.some(({ kind }) => kind.keptBy === 'aws')) return { code: 'rds-unlisted' };
  const by = getIfChecked(holds)?.neededBy;
  return by === undefined ? undefined : { code: 'in-use', by };
}

/** A node that was removed or renamed has lost its own policy, which may have kept years. Only a new backup shows that it was meant. */
const hasLostOwnPolicy = ({ isOwnPolicy }: RetentionRequest, live: readonly LiveSet[]): boolean =>
  isOwnPolicy === false && live.at(-1)?.row.manifest.facts[OWN_RETENTION_FACT] !== undefined;

/** The limit of the gap rule: the shortest of the ledger's, the config's, and what the newest set has noted. */
export function getMaxGapHours(
  { node, maxGapHours, pruningWindows }: Pick<RetentionRequest, 'node' | 'maxGapHours' | 'pruningWindows'>,
  newest: Manifest | undefined,
): number | undefined {
  const ofLedger = newest === undefined ? undefined : maxGapHours?.(newest.protocol);
  const own = findPruningWindowHours(pruningWindows, node, newest);
  return own === undefined ? ofLedger : Math.min(own, ofLedger ?? own);
}

/** A tombstone would hide the damage, so the backup goes only when a person gives it up. */
function decideDamaged(set: LiveSet, request: RetentionRequest): Decision {
  const { row } = set;
  const isGivenUp = request.inspected !== undefined || row.isGivenUp;
  return { set, keep: !isGivenUp || explainInUse(row, request) !== undefined, reasons: explainDamage(row) };
}

/** Keeps each backup that would go, but is the last good copy of something. */
async function askGate(basis: Basis, wanted: readonly Decision[]): Promise<Decision[]> {
  const { request, inventory, live } = basis;
  const { vault, firstVault, network, inspected } = request;
  const { role, evidence, catalogue } = inventory;
  const manifests = live.map(({ row }) => row.manifest);
  const givenUp = await readGivenUpIdentities(firstVault ?? vault, manifests);
  const chosen = wanted.every(({ keep }) => keep) ? undefined : await findSetThatRestoreChooses(basis);
  const backups: StoredBackup[] = [];
  for (const { seq, verdict, row } of live) {
    backups.push({
      seq,
      isWhole: row.isWhole !== false,
      isVerified: verdict === 'proven' && isKnownWhole(row, inventory),
      data: row.components,
      discarded: getIfChecked((await catalogue.describe(row.manifest, HELD_ANYWAY)).discarded),
      isChosen: row === chosen,
      identities: listIdentities(row.manifest, givenUp),
      recipients: getRecipients(row.manifest),
      isWholeElsewhere: inspected?.get(seq)?.isWholeElsewhere,
    });
  }
  const store = { name: vault.url, network: inventory.network, role };
  const refusals = listDeletionRefusals({ network, store, backups, evidence });
  return wanted.map((each): Decision => {
    const { seq, stored } = each.set;
    if (each.keep) return each;
    if (role === 'second' && stored.tombstone === undefined)
      return { ...each, keep: true, reasons: [{ code: 'kept-in-first' }] };
    const reasons = refusals.get(seq);
    return reasons === undefined ? each : { ...each, keep: true, reasons };
  });
}

const HELD_ANYWAY = { replaced: { notChecked: 'a replaced source puts all earlier backups on hold' } };

/** Neither the config nor a backup's age counts here. Reads receipts, which a listing cannot vouch for. */
async function findSetThatRestoreChooses({ request, inventory, intact }: Basis): Promise<BackupRow | undefined> {
  const { role, catalogue, objects } = inventory;
  for (const { row } of intact.filter(({ verdict }) => verdict === 'proven').toReversed()) {
    const facts = await catalogue.describe(row.manifest, { role, ...HELD_ANYWAY });
    const archived = facts.files.filter((key) => objects.archived.has(key));
    // Damage on record is dated. A set that is intact in spite of it has just been read again.
    if (listFaults({ ...facts, archived }).some(({ at }) => at === undefined)) continue;
    const findings: Finding[] = [];
    await loadCitedReceipts(request.vault, row.manifest, findings);
    if (findings.length === 0) return row;
  }
  return undefined;
}

/** Why the history needs a damaged backup: a whole component of it has a range, or its date ends the period. */
function listHistoryNeeds({ facts, cover }: RetainedHistory, seq: number): KeepReason[] {
  if (cover === undefined) return listOnlyCopies(facts).get(seq) ?? [];
  const reasons = [...(cover.kept.get(seq) ?? []), cover.waiting.get(seq) ?? []].flat();
  const codes = ['history-range', 'history-range-unknown', 'history-unread'];
  if (!selectBackupsInPeriod(facts).some(({ manifest }) => manifest.seq === seq)) codes.push('history-long-pause');
  return reasons.filter(({ code }) => codes.includes(code));
}

/** A loss raises its alarm at least this long, even if the policy has no use for the backup. */
const LEAST_ALARM_MS = 7 * DAY_MS;

function hasAlarmLasted({ seq }: BackupRow, { evidence, request }: Inventory): boolean {
  const records = [
    ...evidence.damage.filter((each) => each.vault === 'first' && each.seq === seq),
    ...evidence.failures.filter(({ name }) => name === SNAPSHOT_MISSING),
  ];
  return records.length > 0 && records.every(({ at }) => request.now.getTime() - Date.parse(at) >= LEAST_ALARM_MS);
}
