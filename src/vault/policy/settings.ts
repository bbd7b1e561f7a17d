/**
 * Reads and writes the settings by which a vault was kept. Their record lies in that vault. The notifications lie in the
 * retention's state, where the checks and release 0.9.0 read them, and a week begins when the store receives one.
 */

import { isSameJson } from '#core/canonical.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import {
  advanceEarlierSettings,
  countBackups,
  type EarlierSettings,
  listEarlierSettings,
  NO_SETTINGS_RECORD,
  type NodeEffects,
  SettingsRecord,
} from '#core/retention/settings-record.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { ALL_NODES, type EarlierRules, judgeWeek, pickLongRules } from '#core/sets/retention-state.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';
import { openRetentionLog, type RetentionLog, updateVaultState } from './state.ts';

export interface SettingsLogs {
  readonly role: VaultRole;
  readonly record: TaskState<SettingsRecord>;
  readonly state: RetentionLog;
  /** Read if there is no record: a first vault may have been that of a second account. */
  readonly former?: TaskState<SettingsRecord>;
  /** A user's policy for a second bucket may not allow the record. Without one, the state guards the long rules. */
  readonly isRecordOptional?: boolean;
}

type Keys = Exclude<StatePlace['keys'], string>;

const openRecord = (place: StatePlace) => openTaskState(place, SettingsRecord, NO_SETTINGS_RECORD);

/** Below the one prefix that the second account's retention can write, and the first account cannot. */
const openAccountRecord = (vault: Vault) =>
  openRecord({ vault, name: `${ALL_NODES}.retention/settings`, keys: COPY_DRILLS_PREFIX });

/** `firstVault` is given if `vault` is the second vault. */
export function openSettingsLogs(vault: Vault, firstVault: Vault | undefined, node: string, keys: Keys): SettingsLogs {
  const record = openRecord({ vault, name: `${node}.settings`, keys });
  const state = openRetentionLog(firstVault ?? vault, node, keys);

  if (firstVault !== undefined) return { role: 'second', record, state, isRecordOptional: true };
  return { role: 'first', record, state, former: openAccountRecord(vault) };
}

/** The second account has one record for all nodes, and trusts no other. */
export const openAccountSettingsLogs = (vault: Vault): SettingsLogs => ({
  role: 'second',
  record: openAccountRecord(vault),
  state: openRetentionLog(vault, ALL_NODES, COPY_DRILLS_PREFIX),
});

export interface Changes {
  readonly earlier: readonly EarlierSettings[];
  /** The notifications whose week is running. */
  readonly announced: readonly EarlierRules[];
}

/** Compares today's settings with the records, and writes nothing. */
export async function readChanges(logs: SettingsLogs, today: RetentionSettings, now: Date): Promise<Changes> {
  const own = await logs.record.read();
  const record = own.settings === null ? ((await logs.former?.read()) ?? own) : own;
  const state = (await logs.state.read())[logs.role];
  const isUnreadable = await logs.record.isNewestUnusable();

  return { earlier: listEarlierSettings({ record, isUnreadable, state }, today, now), announced: state.earlier };
}

/** Leaves out the earlier settings whose week is over. A week that is in doubt, or has lost its notification, starts again. */
export async function omitFinishedWeeks(logs: SettingsLogs, changes: Changes, now: Date): Promise<Changes> {
  const announced = await addEndedNotifications(logs, changes);
  const weeks = await judgeWeeks(logs.state, announced, now);

  const earlier = changes.earlier.flatMap((entry): EarlierSettings[] => {
    if (entry.announcedAt === null) return [entry];

    const week = weeks.get(entry.announcedAt);
    if (week === 'running') return [entry];
    if (week === 'over') return [];

    // Release 0.9.0 may have ended the wait long ago, so the backups since then are no business of these settings.
    return [{ ...entry, announcedAt: toInstant(now), since: week === undefined ? null : entry.since }];
  });

  return { earlier, announced: announced.filter(({ at }) => weeks.get(at) === 'running') };
}

/** Two disks in turn share one state, so a pass on one ends the notifications of the other. */
async function addEndedNotifications({ state, role }: SettingsLogs, changes: Changes): Promise<EarlierRules[]> {
  const announced = [...changes.announced];

  for (const { announcedAt, announcedIn } of changes.earlier) {
    const isOwn = ({ at }: EarlierRules): boolean => at === announcedAt;
    if (announcedIn === undefined || announced.some(isOwn)) continue;

    const then = await state.readRecord(announcedIn);
    announced.push(...(then?.[role].earlier.filter(isOwn) ?? []));
  }

  return announced;
}

/** This machine's clock only decides when to ask the store for its time. */
async function judgeWeeks(state: RetentionLog, announced: readonly EarlierRules[], now: Date) {
  const starts = new Map<string, Date | undefined>();
  for (const { at, record } of announced) starts.set(at, await state.readWriteTime(record));

  const areAllRunning = [...starts.values()].every((began) => judgeWeek(began, now) === 'running');
  const time = areAllRunning ? now : await state.readStoreTime();

  return new Map([...starts].map(([at, began]) => [at, judgeWeek(began, time)]));
}

/** What a pass has decided. */
export interface DecidedChanges extends Changes, Pick<SettingsRecord, 'machine'> {
  readonly today: RetentionSettings;
  /** For each entry of `earlier`. */
  readonly effects: readonly NodeEffects[];
  readonly isComplete: boolean;
  readonly awaitingCopy: readonly number[];
}

export const NO_CHANGES = { earlier: [], announced: [], effects: [], isComplete: true } as const;

/** Call it before anything is deleted. The record comes first: a notification that is then missing is made again. */
export async function recordSettings(logs: SettingsLogs, decided: DecidedChanges, now: Date): Promise<void> {
  const { today, isComplete, awaitingCopy, machine } = decided;
  const entries = decided.earlier.flatMap((before, index): Entry[] => {
    const effects = decided.effects[index] ?? new Map();
    const entry = advanceEarlierSettings(before, effects, { now, isComplete });
    return entry === undefined ? [] : [{ entry, effects }];
  });

  const notifications = listNotifications(entries, decided.announced, await logs.state.readNextNumber());
  const earlier = entries.map(({ entry }) => ({
    ...entry,
    announcedIn: notifications.find(({ at }) => at === entry.announcedAt)?.record,
  }));
  const isRecorded = await writeRecord(logs, { settings: today, earlier, awaitingCopy: [...awaitingCopy], machine });
  const remembered = isRecorded ? entries : entries.map((each) => announceIfEndangered(each, now));

  await updateVaultState(logs.state, logs.role, (state, n) => ({
    ...state,
    // Release 0.9.0 compares a policy that follows a time without any with the last one.
    rules: keepsAll(today.policy) ? state.rules : pickLongRules(today.policy),
    earlier: listNotifications(remembered, decided.announced, n),
  }));
}

interface Entry {
  readonly entry: EarlierSettings;
  readonly effects: NodeEffects;
}

/** Without a record, only a notification remembers the earlier rules, so it cannot wait until a backup is due. */
function announceIfEndangered({ entry, effects }: Entry, now: Date): Entry {
  const isNeeded = entry.announcedAt === null && countBackups(effects, 'endangered') > 0;
  return { entry: isNeeded ? { ...entry, announcedAt: toInstant(now) } : entry, effects };
}

/** Entries that are announced in one pass share a notification. `record`: the number of the state's next record. */
function listNotifications(
  entries: readonly Entry[],
  running: readonly EarlierRules[],
  record: number,
): EarlierRules[] {
  return [...Map.groupBy(entries, ({ entry }) => entry.announcedAt)].flatMap(([at, own]): EarlierRules[] => {
    if (at === null) return [];

    const rules = pickLongRules(...own.map(({ entry }) => entry.settings.policy));
    const counts = own.map(({ effects }) => countBackups(effects, 'due') || countBackups(effects, 'endangered'));
    return [running.find((each) => each.at === at) ?? { rules, record, at, backups: Math.max(...counts) }];
  });
}

/** Resolves to false if the store has refused a record that is optional. */
async function writeRecord({ record, isRecordOptional }: SettingsLogs, next: SettingsRecord): Promise<boolean> {
  const before = await record.read();
  if (isSameJson(before, next) && !(await record.isNewestUnusable())) return true;

  try {
    await record.replace(next);
    return true;
  } catch (error) {
    const mayGoOn = isRecordOptional === true && before.settings === null && !(await record.isNewestUnusable());
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result says that nothing was recorded
    if (!(mayGoOn && error instanceof VaultUnavailable)) throw error;

    return false;
  }
}

/** Ends the weeks that were announced, so that the next pass deletes. A change that nobody was told of still waits. */
export async function endAnnouncedWeeks(logs: SettingsLogs): Promise<void> {
  const before = await logs.record.read();
  const earlier = before.earlier.filter(({ announcedAt }) => announcedAt === null);
  if (earlier.length < before.earlier.length) await logs.record.replace({ ...before, earlier });

  await updateVaultState(logs.state, logs.role, (state) => ({ ...state, earlier: [] }));
}
