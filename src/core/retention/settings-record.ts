/** The record of the settings by which a vault was kept, and how it changes from one pass to the next. */

import * as z from 'zod';
import { joinRanges, Ranges } from '../audit/audit.ts';
import { isSameJson } from '../canonical.ts';
import type { EarlierEffect } from '../decision/long-term.ts';
import { RetentionSettings } from '../decision/settings.ts';
import { Instant, toInstant } from '../names.ts';
import { extendPolicy, judgeWeek, type LongRules, type VaultState } from '../sets/retention-state.ts';
import { MachineSchedule } from './machine-schedule.ts';

/** Settings that no longer decide alone, but may still keep backups. */
const EarlierSettings = z.strictObject({
  settings: RetentionSettings,
  /**
   * If the earlier settings are not known, they count as "no policy".
   * - `unreadable`: their record is damaged, forged or of a later release.
   * - `inherited`: there is no record, but the vault has backups that had expired in another vault.
   */
  origin: z.enum(['recorded', 'unreadable', 'inherited']),
  /** When the change was seen. Null once the settings apply only to `backups`, and no longer to new ones. */
  since: Instant.nullable(),
  /** The `at` of the notification in `RetentionState`, whose record begins the week. Null until a backup is due. */
  announcedAt: Instant.nullable(),
  /** The number of the record that has that notification. A pass on another second disk may have ended it since. */
  announcedIn: z.int().min(1).optional(),
  /** By node: the backups that only these settings keep for the long term. */
  backups: z.record(z.string(), Ranges),
  /** The backups that waited for their copy when the change was seen. */
  awaitingCopy: z.array(z.int()).optional(),
});
export type EarlierSettings = z.infer<typeof EarlierSettings>;

export const SettingsRecord = z.strictObject({
  settings: RetentionSettings.nullable(),
  earlier: z.array(EarlierSettings),
  /** The backups that stay only because they have no copy. */
  awaitingCopy: z.array(z.int()),
  /** Only for a node that a stack's machine backs up, or did. */
  machine: MachineSchedule.optional(),
});
export type SettingsRecord = z.infer<typeof SettingsRecord>;

export const NO_SETTINGS_RECORD: SettingsRecord = { settings: null, earlier: [], awaitingCopy: [] };

export interface RecordedFacts {
  readonly record: SettingsRecord;
  /** `record` is an older one, or none, because the newest cannot be used. */
  readonly isUnreadable: boolean;
  /** Release 0.9.0 writes only this, so it may be newer than the record. */
  readonly state: VaultState;
}

/** All settings besides today's by which a pass must decide. */
export function listEarlierSettings(
  { record, isUnreadable, state }: RecordedFacts,
  today: RetentionSettings,
  now: Date,
): EarlierSettings[] {
  const last = record.settings ?? today;
  const recordWith = (rules: LongRules, since: Instant, announcedAt: Instant | null): EarlierSettings => {
    const settings = { ...last, policy: extendPolicy(last.policy, rules) };
    return { settings, origin: 'recorded', since, announcedAt, backups: {}, awaitingCopy: record.awaitingCopy };
  };

  const released = state.earlier
    .filter(({ at }) => !record.earlier.some(({ announcedAt }) => announcedAt === at))
    .map(({ rules, at }) => recordWith(rules, at, at));
  const known = [...record.earlier, ...released, recordWith(state.rules, toInstant(now), null)];
  const earlier = known.filter(({ settings }) => !isSameJson(settings, today));

  const assume = (origin: EarlierSettings['origin']): EarlierSettings[] => [
    ...earlier,
    { settings: { ...today, policy: {} }, origin, since: null, announcedAt: null, backups: {} },
  ];
  if (isUnreadable) return assume('unreadable');

  return record.settings === null && today.role === 'first' ? assume('inherited') : earlier;
}

/** What one entry of earlier settings has meant in a pass, by node. */
export type NodeEffects = ReadonlyMap<string, EarlierEffect>;

export const countBackups = (effects: NodeEffects, list: keyof EarlierEffect): number =>
  [...effects.values()].reduce((sum, effect) => sum + effect[list].length, 0);

/**
 * The entry after a pass, or undefined if it has ended. The notification waits until a backup is due, so a change that
 * drops nothing notifies nobody. `isComplete`: every node was decided.
 */
export function advanceEarlierSettings(
  entry: EarlierSettings,
  effects: NodeEffects,
  { now, isComplete }: { readonly now: Date; readonly isComplete: boolean },
): EarlierSettings | undefined {
  const toRanges = ({ endangered }: EarlierEffect): Ranges => joinRanges(endangered.map((seq) => [seq, seq]));
  const found = Object.fromEntries([...effects].map(([node, effect]) => [node, toRanges(effect)]));
  const mayKeepAny = countBackups(effects, 'endangered') > 0 || !isComplete;

  if (entry.announcedAt !== null && mayKeepAny) return { ...entry, backups: { ...found, ...entry.backups } };

  const backups = { ...entry.backups, ...found };
  if (countBackups(effects, 'due') > 0) return { ...entry, announcedAt: toInstant(now), backups };

  const silent = { ...entry, announcedAt: null };
  const week = entry.since === null ? 'over' : judgeWeek(new Date(entry.since), now);
  if (week === 'doubtful') return { ...silent, since: toInstant(now) };
  if (week === 'running') return silent;

  return mayKeepAny ? { ...silent, since: isComplete ? null : entry.since, backups } : undefined;
}
