import { hasNumber } from '#core/audit/audit.ts';
import { formatBackup, type StoredCopy } from '#core/copies/copy-retention.ts';
import { sortNewestFirst } from '#core/decision/clock.ts';
import { assessBackup, type BackupAnswers } from '#core/decision/condition.ts';
import type { Backup, NodeFacts } from '#core/decision/facts.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { isDamaged, isUsable } from '#core/decision/view.ts';
import { type Evidence, NO_EVIDENCE, type RestoreTest } from '#core/evidence/record.ts';
import { listData } from '#core/kinds/kinds.ts';
import { parseSetSeq, toInstant } from '#core/names.ts';
import type { Journal } from '#core/ports.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { findMachineSchedule, type MachineSchedules } from '#core/retention/machine-schedule.ts';
import { RELEASE_DELAY_DAYS, RELEASE_RECEIVED } from '#core/sets/hold.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { listIdentities } from '#core/sets/node-identities.ts';
import { findPruningWindowHours } from '#core/sets/pruning-windows.ts';
import type { PolicyReason } from '#core/sets/retention-policy.ts';
import { createCalendar } from '#core/time/calendar.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { CopiedFiles } from '#vault/copies/copied-files.ts';
import { readCopyDrillsNewestFirst } from '#vault/copies/copy-drills.ts';
import { listRecoveries, type ReadRecord } from '#vault/history/backups.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { GatheredNode } from '#vault/retention/decide.ts';
import { describeBackup } from '#vault/retention/describe.ts';
import { findChosenByRestore, HELD_ANYWAY, restateFacts } from '#vault/retention/gather.ts';
import { readDataTime, readStandstills } from '#vault/retention/receipts.ts';
import { addReceivedSlots } from '#vault/retention/received.ts';
import { type Catalogue, openCatalogue } from '#vault/sets/catalogue.ts';
import { readHoldStatements } from '#vault/sets/hold-statements.ts';
import { isRestoreHold, readHolders, readPlainHolds } from '#vault/sets/holds.ts';
import { openOwnRemovalLog } from '#vault/sets/removals.ts';
import { readGivenUpIdentities } from '#vault/sets/rollbacks.ts';
import { listReleasedSlots, listUserHolds } from '#vault/sets/user-holds.ts';

export type Copy = StoredCopy | CopiedFiles;

export interface CopiesRequest {
  readonly vault: Vault;
  readonly now: Date;
  readonly journal: Journal;
  readonly settings: RetentionSettings;
  readonly machines?: MachineSchedules | undefined;
  /** What `selectCopiesByPolicy` says about a backup under some settings, among the copies of all nodes. */
  findAmongAllCopies(settings: RetentionSettings, backup: string): PolicyReason | undefined;
}

export interface CopiedBackup extends Backup {
  /** The files come last, because they name the snapshots. */
  readonly copies: readonly Copy[];
  readonly manifest: Manifest | undefined;
}

/** Reads the facts of one node in the second account. The first account's evidence and acceptances do not count. */
export async function gatherCopies(
  node: string,
  copies: readonly Copy[],
  request: CopiesRequest,
): Promise<GatheredNode<CopiedBackup>> {
  const { vault, now, settings } = request;
  const { policy, pruningWindows, maxSetAgeHours: maxAgeHours } = settings;
  const evidence = await readOwnTests(vault, node);
  const catalogue = openCatalogue(node, { vault, now, readEvidence: async () => evidence });

  const bySeq = Map.groupBy(copies, ({ seq }) => seq);
  const described = await mapConcurrent(bySeq, async ([seq, own]) =>
    describeCopy(seq, own, (await readManifest(vault, node, seq))?.value, { evidence, role: 'second', now }),
  );
  const machine = findMachineSchedule(request.machines, node);
  const dated = await addReceivedSlots(described, { vault, node, now, machine });
  const backups = await addRecords(node, dated, catalogue, request);

  const usable = sortNewestFirst(backups.filter(isUsable)).flatMap(({ manifest }) => manifest ?? []);
  const withSelection = <B extends Backup>(all: readonly B[], under: RetentionSettings): B[] =>
    all.map((backup) => {
      const keptAmongAllCopies = request.findAmongAllCopies(under, formatBackup({ node, seq: backup.seq }));
      return { ...backup, keptAmongAllCopies };
    });

  const facts: NodeFacts<CopiedBackup> = {
    place: 'second-account',
    backups: withSelection(backups, settings),
    policy,
    calendar: createCalendar(settings.timeZone),
    now,
    maxGapHours: findPruningWindowHours(pruningWindows, node, usable[0]),
    maxAgeHours,
    standstills: await readStandstills(vault, usable, { policy, now, maxAgeHours }),
    recoveries: policy.history === undefined ? [] : listRecoveries(node, await catalogue.readRestoreLog()),
    pruningWindows,
    chosenByRestore: 'not-checked',
  };

  const restate = async (other: RetentionSettings): Promise<NodeFacts> => {
    const restated = await restateFacts({ vault, node, catalogue }, facts, settings, other);
    const maxGapHours = findPruningWindowHours(other.pruningWindows, node, usable[0]);
    return { ...restated, backups: withSelection(restated.backups, other), maxGapHours };
  };

  const readChosenByRestore = () => findChosenByRestore(vault, { role: 'second', catalogue }, backups);
  return {
    node,
    settings,
    facts,
    restate,
    readChosenByRestore,
    hasSecondVault: false,
    readCopied: async () => undefined,
  };
}

function describeCopy(
  seq: number,
  copies: readonly Copy[],
  manifest: Manifest | undefined,
  record: ReadRecord,
): CopiedBackup {
  if (manifest === undefined) {
    const sealedAt = toInstant(record.now);
    return {
      seq,
      copies,
      manifest,
      sealedAt,
      reason: 'schedule',
      verdict: 'unknown',
      condition: 'missing',
      hasNoManifest: true,
    };
  }

  // This account cannot read dumps or repositories, so no rule may wait for a read. Snapshots prove no history.
  const { ledger, ...backup } = describeBackup({ ...assessCopy(manifest, copies, record.evidence), manifest }, record);
  const asRead = ledger && { ...ledger, components: ledger.components.map((each) => ({ ...each, isRead: true })) };
  const isInRds = listData(manifest, 'aws').length > 0;

  return { ...backup, copies, manifest, readers: [], ledger: isInRds ? undefined : asRead };
}

async function addRecords(
  node: string,
  backups: readonly CopiedBackup[],
  catalogue: Catalogue,
  request: CopiesRequest,
): Promise<CopiedBackup[]> {
  const { vault, now, settings } = request;
  const periods = { vault, keep: settings.policy, calendar: createCalendar(settings.timeZone) };
  const manifests = backups.flatMap(({ manifest }) => manifest ?? []);
  const givenUpIdentities = await readGivenUpIdentities(vault, manifests);
  const removals = backups.some(isDamaged) ? await openOwnRemovalLog(vault, node).read() : undefined;

  const plain = await readPlainHolds(vault, node, now);
  const holders = await readHolders(vault, node, plain.filter(isRestoreHold));
  const statements = await readEffectiveStatements(request, node, manifests);
  const holds = listUserHolds({ statements, plain }, manifests, now);
  const released = listReleasedSlots(statements);

  return mapConcurrent(backups, async (backup): Promise<CopiedBackup> => {
    const { seq, manifest } = backup;
    if (manifest === undefined) return backup;

    const { discarded } = await catalogue.describe(manifest, HELD_ANYWAY);
    const dataTime = await readDataTime(periods, manifest);
    return {
      ...backup,
      dataTime,
      hasUnknownDataTime: dataTime === undefined,
      isOfUndoneRestore: getIfChecked(discarded) !== undefined,
      isPartlyRemoved: isDamaged(backup) && hasNumber(removals?.removed, seq),
      holds: holds.filter((hold) => hold.seq === seq).map(({ text }) => text),
      neededBy: holders.get(seq),
      isReleased: released.has(manifest.slot),
      identityIds: listIdentities(manifest, givenUpIdentities),
    };
  });
}

/** All holds, and the releases that S3 received long enough ago. Logs those of the last day, which raises an alarm. */
async function readEffectiveStatements(
  { vault, now, journal }: CopiesRequest,
  node: string,
  manifests: readonly Manifest[],
) {
  const trust = await resolveTrustedKeys(vault, [...new Set(manifests.map(({ signer }) => signer))]);
  const statements = await readHoldStatements(vault, node, trust);
  const getAgeDays = (receivedAt: Date) => (now.getTime() - receivedAt.getTime()) / 86_400_000;
  for (const { act, seq, by, reason, receivedAt } of statements)
    if (act === 'release' && getAgeDays(receivedAt) < 1)
      journal.note(RELEASE_RECEIVED, { backup: formatBackup({ node, seq }), by, reason });
  return statements.filter(({ act, receivedAt }) => act === 'hold' || getAgeDays(receivedAt) >= RELEASE_DELAY_DAYS);
}

/** The newest result of this account's restore tests for each backup, oldest first. */
async function readOwnTests(vault: Vault, node: string): Promise<Evidence> {
  const tests = new Map<number, RestoreTest>();
  for await (const { record } of readCopyDrillsNewestFirst(vault, node)) {
    if (record === undefined) continue;
    const seq = parseSetSeq(record.set);
    const test = {
      seq,
      at: record.endedAt,
      ...(record.outcome === 'failed' && { failure: 'its restore test failed' }),
    };
    if (!tests.has(seq)) tests.set(seq, test);
  }
  return { ...NO_EVIDENCE, restores: [...tests.values()].reverse() };
}

/** The inventory's answers from what this account has seen itself: the first account's evidence does not count. */
function assessCopy(manifest: Manifest, parts: readonly Copy[], evidence: Evidence): BackupAnswers {
  const sizes = parts.find((part) => part.kind === 'files')?.sizes;
  const references = new Set(listData(manifest, 'aws').map(({ id }) => id));
  const uncopied = parts.filter(({ kind }) => kind !== 'files').length < references.size ? [...references] : [];
  return assessBackup(manifest, {
    role: 'second',
    evidence,
    sizes: sizes ?? new Map(),
    archived: new Set(),
    outside: new Map(uncopied.map((id) => [id, { level: 'violation', text: 'a snapshot has no copy here' }])),
  });
}
