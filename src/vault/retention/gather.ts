import { findTimeForHolds, sortNewestFirst } from '#core/decision/clock.ts';
import type { Backup, NodeFacts, UnlistedData } from '#core/decision/facts.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { isDamaged, isInOrder } from '#core/decision/view.ts';
import { getIfChecked, listFaults } from '#core/restore/faults.ts';
import { GAP_ACCEPTED } from '#core/sets/gap.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { listIdentities } from '#core/sets/node-identities.ts';
import { findPruningWindowHours, type PruningWindows } from '#core/sets/pruning-windows.ts';
import { keepsAll, OWN_RETENTION_FACT, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { pickLongRules } from '#core/sets/retention-state.ts';
import { type VolumeListing, wasLocationListed } from '#core/sets/volumes.ts';
import type { ManagedSnapshot } from '#core/snapshots/janitor.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { withBorrowedDocuments } from '../access/cold.ts';
import {
  type CopiedBackups,
  readCopiedBackups,
  type SecondAddress,
  withoutDamagedCopies,
} from '../copies/copied-backups.ts';
import { listRecoveries } from '../history/backups.ts';
import type { Trust } from '../logs/trust.ts';
import type { BackupRow, Inventory, InventoryRequest } from '../sets/inventory.ts';
import { readGivenUpIdentities } from '../sets/rollbacks.ts';
import { loadCitedReceipts } from '../sets/verify-set.ts';
import type { LiveSet } from './candidates.ts';
import type { GatheredNode, Waits } from './decide.ts';
import { describeBackup } from './describe.ts';
import { readDataTime, readStandstills } from './receipts.ts';
import { addReceivedSlots } from './received.ts';

/** With `inspected`, damaged sets expire too, as far as the safeguards allow. */
export interface RetentionRequest
  extends Waits,
    Pick<InventoryRequest, 'inspected' | 'fileResults' | 'repositoryResults'> {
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
  /** `publicKeys` and the keys that they endorse, if the caller has resolved them. */
  readonly trust?: Trust | undefined;
  readonly now: Date;
  /** The node's snapshots in RDS. Absent if RDS cannot be reached; then sets with snapshots are kept. */
  readonly snapshots?: readonly ManagedSnapshot[];
  /** The node's snapshots of volumes. Absent if the config names no such volume; then sets with them are kept. */
  readonly volumes?: VolumeListing;
  /** The longest gap between kept sets that a protocol allows. Retention makes no gap longer than that. */
  readonly maxGapHours?: (protocol: string) => number | undefined;
  /** For a preview: the number of a set whose holds and pin count as released. */
  readonly released?: number | undefined;
  /** The backups of a retired node that a person removes. All others then stay. */
  readonly forgotten?: ReadonlySet<number> | undefined;
  /** The config's own limits. The shorter one counts. */
  readonly pruningWindows?: PruningWindows | undefined;
  /** The age up to which a standstill keeps backups. Default: `maxGapHours`. */
  readonly maxSetAgeHours?: number | undefined;
  /** Given if `vault` is the first vault, and has a second. */
  readonly second?: SecondVaultSettings | undefined;
  /** Settings that a running `serve` has replaced. A backup goes only if they drop it too. */
  readonly replaced?: readonly RetentionSettings[] | undefined;
  /** For a preview of the second vault: the backups that the first keeps. All others count as expired there. */
  readonly keptInFirst?: ReadonlySet<number> | undefined;
}

interface SecondVaultSettings {
  /** Its own policy. Without one, no backup waits for it. */
  readonly keep: RetentionPolicy;
  /** Undefined if it cannot be opened. No copy counts then, because it may be in another vault. */
  findAddress(): Promise<SecondAddress>;
}

export function getSettings(request: Pick<RetentionRequest, SettingName>): RetentionSettings {
  const { node, keep, timeZone, firstVault, maxSetAgeHours } = request;
  const hours = findPruningWindowHours(request.pruningWindows, node);
  const secondRules = pickLongRules(request.second?.keep ?? {});

  return {
    policy: keep,
    timeZone,
    role: firstVault === undefined ? 'first' : 'second',
    pruningWindows: hours === undefined ? {} : { [node]: hours },
    maxSetAgeHours,
    secondRules: keepsAll(secondRules) ? undefined : secondRules,
  };
}

type SettingName = 'node' | 'keep' | 'timeZone' | 'firstVault' | 'pruningWindows' | 'maxSetAgeHours' | 'second';

/** A backup with its facts, and with what deleting it takes. */
export interface GatheredSet extends Backup, LiveSet {}

/** Reads the facts of a node in a vault. `live` is oldest first. */
export async function gatherNode(
  request: RetentionRequest,
  inventory: Inventory,
  live: readonly LiveSet[],
): Promise<GatheredNode<GatheredSet>> {
  const { vault, node, second } = request;
  const settings = getSettings(request);
  const facts = await gatherFacts(request, inventory, live);
  const backups = facts.backups.map((backup) => ({ ...backup, manifest: backup.row.manifest }));
  const newest = backups.findLast(({ row }) => row.isWhole !== false)?.manifest;

  const restate = async (other: RetentionSettings): Promise<NodeFacts> => ({
    ...(await restateFacts({ vault, node, catalogue: inventory.catalogue }, { ...facts, backups }, settings, other)),
    place: other.role === 'first' ? 'first-vault' : 'second-vault',
    maxGapHours: getMaxGapHours({ ...request, pruningWindows: other.pruningWindows }, newest),
  });

  return {
    node,
    settings,
    facts,
    restate,
    readChosenByRestore: () => findChosenByRestore(vault, inventory, backups),
    hasSecondVault: second !== undefined,
    readCopied: async () => withoutDamagedCopies(await readCopied(request), inventory.evidence),
  };
}

async function readCopied({ vault, node, second }: RetentionRequest): Promise<CopiedBackups | undefined> {
  if (second === undefined) return readCopiedBackups(vault, node, undefined);

  const address = await second.findAddress();
  return address && readCopiedBackups(vault, node, address);
}

interface FactSource extends Pick<Inventory, 'catalogue'> {
  readonly vault: Vault;
  readonly node: string;
}

/** Restates the facts that depend on the policy and the time zone. Reads receipts only if `today` did not need the same. */
export async function restateFacts(
  { vault, node, catalogue }: FactSource,
  facts: NodeFacts<Backup & { readonly manifest: Manifest | undefined }>,
  today: RetentionSettings,
  { policy, timeZone, pruningWindows }: RetentionSettings,
): Promise<NodeFacts> {
  const calendar = createCalendar(timeZone);
  const hasDataTimes = timeZone === today.timeZone && (today.policy.monthly ?? today.policy.yearly) !== undefined;

  const backups = await mapConcurrent(facts.backups, async (backup): Promise<Backup> => {
    if (hasDataTimes || backup.manifest === undefined) return backup;

    const { value: dataTime } = await catchCold(readDataTime({ vault, keep: policy, calendar }, backup.manifest));
    return { ...backup, dataTime, hasUnknownDataTime: dataTime === undefined };
  });

  const recoveries = policy.history === undefined ? [] : listRecoveries(node, await catalogue.readRestoreLog());
  return { ...facts, backups, policy, calendar, recoveries, pruningWindows };
}

async function gatherFacts(
  request: RetentionRequest,
  inventory: Inventory,
  live: readonly LiveSet[],
): Promise<NodeFacts<GatheredSet>> {
  const { node, keep: policy, timeZone, now, pruningWindows, forgotten } = request;
  const { role, evidence, catalogue, log } = inventory;

  const all = live.map(({ row }) => row.manifest);
  const undamaged = live.flatMap(({ row }) => (row.isWhole === false ? [] : row.manifest));
  const newest = undamaged.at(-1);
  const maxAgeHours = request.maxSetAgeHours ?? (newest && request.maxGapHours?.(newest.protocol));

  // A damaged backup may be the only one from before a standstill, but must not hide one either.
  const searched = all.length === undamaged.length ? [all] : [undamaged, all];
  const search = (manifests: readonly Manifest[]) =>
    readStandstills(withWarmReceipts(request), manifests, {
      policy,
      maxAgeHours,
      now: findTimeForHolds(manifests, now),
    });
  // No standstill keeps a backup that a person names.
  const standstills = await catchCold(mapConcurrent(forgotten === undefined ? searched : [], search, 1));

  const ofLog = [...log.findings, ...log.entries.flatMap(({ findings }) => findings)];
  const hadOwnPolicy = all.at(-1)?.facts[OWN_RETENTION_FACT] !== undefined;
  return {
    place: role === 'first' ? 'first-vault' : 'second-vault',
    backups: await addReceivedSlots(await gatherBackups(request, inventory, live), request),
    policy,
    calendar: createCalendar(timeZone),
    now,
    maxGapHours: getMaxGapHours(request, newest),
    maxAgeHours,
    standstills: standstills.value?.[0] ?? [],
    standstillsIfWhole: standstills.value?.flat() ?? [],
    recoveries: policy.history === undefined ? [] : listRecoveries(node, await catalogue.readRestoreLog()),
    pruningWindows,
    hasAcceptedGap: ofLog.some(({ code }) => code === GAP_ACCEPTED),
    hasLostOwnPolicy: role === 'first' && request.isOwnPolicy === false && hadOwnPolicy,
    unreadableEvidence: evidence.unreadable,
    coldRecord: ofLog.find(isColdFinding)?.about ?? standstills.coldKey,
    forgotten,
    chosenByRestore: 'not-checked',
  };
}

async function gatherBackups(
  request: RetentionRequest,
  inventory: Inventory,
  live: readonly LiveSet[],
): Promise<GatheredSet[]> {
  const { vault, firstVault = vault, keep, timeZone, now, inspected, keptInFirst } = request;
  const ownLimits = { ...request, pruningWindows: undefined };
  const { role, evidence, catalogue } = inventory;
  const manifests = live.map(({ row }) => row.manifest);
  const givenUpIdentities = await readGivenUpIdentities(firstVault, manifests);

  return mapConcurrent(live, async (set): Promise<GatheredSet> => {
    const { row, stored } = set;
    const { users = [], neededBy, isReleased = false } = getIfChecked(row.holds) ?? {};
    const dataTime = await catchCold(readDataTime({ vault, keep, calendar: createCalendar(timeZone) }, row.manifest));
    const { discarded } = await catalogue.describe(row.manifest, HELD_ANYWAY);
    const inspection = inspected?.get(set.seq);

    return {
      ...set,
      ...describeBackup(row, { evidence, role, now }),
      // Each has its own ledger's limit, so that a machine cannot widen the gaps by naming another ledger later.
      ...(request.machine && { pruningWindowHours: getMaxGapHours(ownLimits, row.manifest) }),
      dataTime: dataTime.value,
      hasUnknownDataTime: dataTime.value === undefined,
      hasTombstone: stored.tombstone !== undefined || keptInFirst?.has(set.seq) === false,
      isOfUndoneRestore: getIfChecked(discarded) !== undefined,
      isGivenUp: (inspected !== undefined && inspection !== 'cold') || row.isGivenUp,
      isWholeElsewhere: inspection === 'cold' ? undefined : inspection?.isWholeElsewhere,
      holds: users.map(({ text }) => text),
      neededBy,
      isReleased,
      unlisted: findUnlistedData(row, request),
      identityIds: listIdentities(row.manifest, givenUpIdentities),
    };
  });
}

/** The first vault keeps the receipts of expired backups too, and a manifest names their digests. */
const withWarmReceipts = ({ vault, firstVault }: RetentionRequest): Vault =>
  firstVault === undefined ? vault : withBorrowedDocuments(vault, firstVault);

async function catchCold<T>(reading: Promise<T>): Promise<{ readonly value?: T; readonly coldKey?: string }> {
  try {
    return { value: await reading };
  } catch (error) {
    if (error instanceof ColdObject) return { coldKey: error.key };
    throw error;
  }
}

function findUnlistedData(
  { components }: BackupRow,
  { snapshots, volumes }: RetentionRequest,
): UnlistedData | undefined {
  const isListed = (id: string): boolean => volumes !== undefined && wasLocationListed(volumes, id);
  const unlisted = components.find(({ kind, id }) => kind.keptBy === 'janitor' && !isListed(id));
  if (unlisted !== undefined) return { code: 'place-unlisted', id: unlisted.id };

  const isInRds = components.some(({ kind }) => kind.keptBy === 'aws');
  return isInRds && snapshots === undefined ? { code: 'rds-unlisted' } : undefined;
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

export const HELD_ANYWAY = { replaced: { notChecked: 'a replaced source puts all earlier backups on hold' } };

/** Neither the config nor a backup's age counts here. Reads receipts, which a listing cannot vouch for. */
export async function findChosenByRestore(
  vault: Vault,
  { role, catalogue }: Pick<Inventory, 'role' | 'catalogue'>,
  backups: readonly (Backup & { readonly manifest: Manifest | undefined })[],
): Promise<number | undefined> {
  for (const backup of sortNewestFirst(backups)) {
    const { manifest, condition } = backup;
    if (manifest === undefined || isDamaged(backup) || condition === 'cold' || !isInOrder(backup)) continue;

    // Damage on record is dated. A backup that is whole in spite of it has just been read again.
    const faults = listFaults(await catalogue.describe(manifest, { role, ...HELD_ANYWAY }));
    if (faults.some(({ at }) => at === undefined)) continue;

    const findings: Finding[] = [];
    await loadCitedReceipts(vault, manifest, findings);
    if (findings.length === 0) return backup.seq;
  }

  return undefined;
}
