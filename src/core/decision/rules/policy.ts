/** The keys of `retention`. */

import { getAddingRules, getAnchoringRules, keepsAll, type RetentionPolicy } from '../../sets/retention-policy.ts';
import { findRecentPause } from '../clock.ts';
import type { Backup } from '../facts.ts';
import { type Selected, selectByDataTime, selectByPolicy, selectCopiesByPolicy } from '../periods.ts';
import {
  isInOrder,
  isReliable,
  isScheduled,
  isSound,
  type KeepRule,
  type Kept,
  keepEach,
  keepOne,
  type View,
} from '../view.ts';

/** Nothing expires until the user has chosen a policy. */
export const keepAllWithoutPolicy: KeepRule = ({ place, policy, counted, undamaged }) => {
  if (!keepsAll(policy)) return [];

  return keepEach(place === 'second-account' ? undamaged : counted, { code: 'no-policy' });
};

/** A node that was removed or renamed has lost its own policy, which may have kept years. A new backup confirms the change. */
export const keepAllWithoutOwnPolicy: KeepRule = ({ hasLostOwnPolicy, undamaged }) =>
  hasLostOwnPolicy ? keepEach(undamaged, { code: 'policy-left-config' }) : [];

/** Extra backups take the place of no other. The newest one stays while it is among the last `keepLast` backups. */
export const keepNewestExtra: KeepRule = ({ policy, counted }) => {
  const extra = counted.slice(0, policy.keepLast ?? 1).find(({ isExtra }) => isExtra);
  return keepOne(extra, { code: 'newest-extra' });
};

/** `keepLast`, `daily` and `weekly`; without any of them, `keepLast: 1`. A period prefers a backup that is in order. */
export const keepRecent: KeepRule = (view) => select(view, getAnchoringRules(view.policy), isInOrder);

/** `within`, `monthly` and `yearly`. A period prefers a sound backup. */
export const keepLongTerm: KeepRule = (view) => select(view, getAddingRules(view.policy), isSound);

/** For a week after a long pause, the days and weeks from before it stay, in case the clock has jumped. */
export const keepRecentBeforePause: KeepRule = (view) =>
  selectBeforePause(view, getAnchoringRules(view.policy), isInOrder);

/** The same for `within`, months and years. */
export const keepLongTermBeforePause: KeepRule = (view) =>
  selectBeforePause(view, getAddingRules(view.policy), isSound);

/** `monthly` and `yearly` also count by the time of the data, which for an imported dump is years before its manifest. */
export const keepByDataTime: KeepRule = ({ place, policy, calendar, trustedNow, undamaged, counted }) => {
  const scheduled = (place === 'second-account' ? counted : undamaged).filter(isScheduled);
  const isPreferred = (backup: Backup): boolean => isSound(backup) && isReliable(backup);

  // A backup whose data time cannot be read may stand for any period.
  const undated = scheduled.filter(({ hasUnknownDataTime }) => hasUnknownDataTime);
  const dated = scheduled.filter(({ hasUnknownDataTime }) => !hasUnknownDataTime);
  const selected = selectByDataTime(dated, { policy, calendar, now: trustedNow }, isPreferred);

  return [...selected.map(toKept), ...keepEach(undated, { code: 'data-time-unknown' })];
};

type Preference = (backup: Backup) => boolean;

const toKept = ([{ seq }, reason]: Selected<Pick<Backup, 'seq'>>): Kept => ({ seq, reason });

function select({ place, counted, calendar }: View, rules: RetentionPolicy, isPreferred: Preference): Kept[] {
  const scheduled = counted.filter(isScheduled);

  // The first account says which backups are extra, so the second counts both with and without them.
  if (place === 'second-account') {
    return [counted, scheduled]
      .map((backups) => backups.flatMap(({ copies = [] }) => copies))
      .flatMap((copies) => selectCopiesByPolicy(copies, rules, calendar).map(toKept));
  }

  // Extra backups count only for `within`.
  const { within, ...counts } = rules;
  return [
    ...selectByPolicy(counted, { within }, calendar, isPreferred),
    ...selectByPolicy(scheduled, counts, calendar, isPreferred),
  ].map(toKept);
}

function selectBeforePause(view: View, rules: RetentionPolicy, isPreferred: Preference): Kept[] {
  const pause = findRecentPause(view.counted, view.now);
  if (pause === undefined || view.place === 'second-account') return [];

  const earlier = view.counted.filter(({ seq }) => seq <= pause.before.seq);
  const selected = select({ ...view, counted: earlier }, { ...rules, keepLast: 0 }, isPreferred);

  // The next pass finds the pause by its two backups.
  return [pause.before, pause.after, ...selected].map(({ seq }) => ({ seq, reason: { code: 'after-pause' } }));
}
