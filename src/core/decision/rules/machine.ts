/**
 * A stack's machine signs its own manifests, so it can forge their dates, their number and their identities. It cannot
 * forge when the store received one, nor change an earlier one. Without a `receivedInSlot`, these rules keep nothing.
 */

import { getAddingRules, getAnchoringRules, type RetentionPolicy } from '../../sets/retention-policy.ts';
import type { Backup } from '../facts.ts';
import { selectByPolicy } from '../periods.ts';
import {
  isDamaged,
  isInOrder,
  isScheduled,
  isSound,
  type KeepRule,
  type Kept,
  keepEach,
  keepOne,
  type View,
} from '../view.ts';
import { keepGapClosers } from './ledger.ts';
import { keepInUse, keepPinned } from './needed.ts';

export const isOfMachine = ({ isOfMachine }: Backup): boolean => isOfMachine === true;

const getSlot = ({ receivedInSlot, sealedAt }: Backup): string => receivedInSlot ?? sealedAt;

/** Backups that count as one, and stay or go together. */
interface Group {
  readonly sealedAt: string;
  readonly backups: readonly Backup[];
}

/** The policy also applies to the slots of the schedule, so that no number of backups is faster than the schedule. */
export const keepByReceivedSlot: KeepRule = (view) => {
  const ofMachine = new Set(view.undamaged.filter(isOfMachine).map(({ seq }) => seq));
  if (ofMachine.size === 0) return [];

  const slots = [...Map.groupBy(view.undamaged, getSlot)].map(([sealedAt, backups]) => ({ sealedAt, backups }));
  const timelines = [slots, ...slots.filter(hasOlderData).map((slot) => splitByDataTime(slot, slots))];
  const select = (rules: RetentionPolicy): Kept[] => timelines.flatMap((groups) => selectGroups(groups, rules, view));

  const recent = select(getAnchoringRules(view.policy));
  const kept = [...recent, ...select(getAddingRules(view.policy)), ...closeGaps(view, recent)];

  return kept.filter(({ seq }) => ofMachine.has(seq));
};

const getDataTime = ({ dataTime, sealedAt }: Backup): string => dataTime ?? sealedAt;

/** An imported dump is older than its slot, and so is every backup that came with a moved vault. */
const hasOlderData = ({ sealedAt, backups }: Group): boolean =>
  backups.some((backup) => Date.parse(getDataTime(backup)) < Date.parse(sealedAt));

/** Believes the dates of one slot's backups. The dates of other slots then still displace none of them. */
const splitByDataTime = (slot: Group, slots: readonly Group[]): Group[] => [
  ...slots.filter((other) => other !== slot),
  ...slot.backups.map((backup) => ({ sealedAt: getDataTime(backup), backups: [backup] })),
];

/** The machine also says which backups are extra, and which have failed a test. So both count with and without that. */
function selectGroups(groups: readonly Group[], rules: RetentionPolicy, { calendar }: View): Kept[] {
  const newestFirst = groups.toSorted((a, b) => Date.parse(b.sealedAt) - Date.parse(a.sealedAt));
  const scheduled = newestFirst.filter(({ backups }) => backups.some(isScheduled));

  const selected = [newestFirst, scheduled].flatMap((counted) =>
    [isInOrder, isSound].flatMap((isPreferred) =>
      selectByPolicy(counted, rules, calendar, ({ backups }) => backups.some(isPreferred)),
    ),
  );
  return selected.flatMap(([{ backups }, reason]) =>
    keepEach(backups, reason.code === 'period' ? reason : { code: 'machine-schedule' }),
  );
}

/** The ranges of the ledger are the machine's word too, so they excuse no gap. */
function closeGaps(view: View, recent: readonly Kept[]): readonly Kept[] {
  // The machine also records damage, so a damaged backup still anchors a gap.
  const asUndamaged = { ...view, undamaged: view.backups };
  const anchors = new Set([...recent, ...keepPinned(asUndamaged), ...keepInUse(asUndamaged)].map(({ seq }) => seq));
  const counted = view.backups
    .filter((backup) => !isDamaged(backup) || anchors.has(backup.seq))
    .map((backup) => ({ ...backup, sealedAt: getSlot(backup) }));

  return keepGapClosers({ ...view, counted, anchors, kept: anchors, history: { facts: view.history.facts } });
}

/** A later backup may only claim to have the identities, so they stay as long as a backup that lacks them. */
export const keepIdentitiesOfLater: KeepRule = ({ backups, undamaged }) =>
  backups
    .filter((backup) => isOfMachine(backup) && backup.identities === 'missing')
    .flatMap((lacking) => {
      const holder = undamaged.find(({ seq, identities }) => seq < lacking.seq && identities === 'held');
      return keepOne(holder, { code: 'identities-of-later' });
    });

/** A later backup that claims an earlier identity again does not replace the last one from before the change. */
export const keepBeforeIdentityChange: KeepRule = ({ backups }) => {
  if (!backups.some(isOfMachine)) return [];

  const oldestFirst = backups.toReversed().map((backup) => ({ backup, ids: new Set(backup.identityIds) }));
  let seen = new Set<string>();

  return oldestFirst.flatMap(({ backup, ids }, index) => {
    seen = seen.union(ids);
    // A backup with only some of these identities could not read the others, and shows no change.
    const isPartial = (other: ReadonlySet<string>): boolean => other.size < ids.size && other.isSubsetOf(ids);
    const next = oldestFirst.find((later, at) => at > index && !isPartial(later.ids))?.ids ?? ids;

    const hasChanged = !ids.isSubsetOf(next) || (ids.size > 0 && !next.difference(ids).isDisjointFrom(seen));
    return hasChanged && isOfMachine(backup) ? keepOne(backup, { code: 'earlier-identity' }) : [];
  });
};
