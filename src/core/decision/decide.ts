/** The third question: must a backup stay? */

import { withCachedNames } from '../time/cached-names.ts';
import { DAY_MS } from '../time/day.ts';
import { sortNewestFirst } from './clock.ts';
import type { Backup, NodeFacts } from './facts.ts';
import type { RetainedHistory } from './history.ts';
import type { KeepReason } from './keep-reasons.ts';
import { KEEP_RULES, RULES_AGAINST_FORGETTING } from './keep-rules.ts';
import { type DamageView, toDamageReason } from './rules/damage.ts';
import { listCovering, listWaiting } from './rules/ledger.ts';
import { createView, isDamaged, isReliable, type KeepRule, type Kept, type View } from './view.ts';

/** The answer for one backup. If it goes, its reason is `no-rule`, `damaged` or `forgotten`. */
export interface KeptSet<B = Pick<Backup, 'seq'>> {
  readonly set: B;
  readonly keep: boolean;
  readonly reasons: readonly KeepReason[];
}

export interface Decision<B extends Backup> {
  /** Newest first. */
  readonly sets: readonly KeptSet<B>[];
  /** The damaged backups that a person gives up, as far as the safeguards allow. Their remains may stay. */
  readonly givenUp: readonly B[];
  /** The damaged backups of the first vault that would have expired by now. They stay, but their alarm ends. */
  readonly outlived: readonly B[];
  readonly history: RetainedHistory;
  /** A fact that was not checked, and could keep a backup. The caller must read it and ask again before it deletes. */
  readonly needs: 'chosenByRestore' | undefined;
}

/** A backup stays if any rule keeps it, and otherwise goes. */
export function decideBackups<B extends Backup>(facts: NodeFacts<B>): Decision<B> {
  if (facts.forgotten !== undefined) return decideForgotten(facts, facts.forgotten);

  const base = createView({ ...facts, calendar: withCachedNames(facts.calendar) });
  const view: DamageView = { ...base, wanted: findWantedIfWhole(base) };

  const ordinary = [...listWanted(view), applyRules(KEEP_RULES.damage, view)];
  const reasons = collectReasons([
    ...ordinary,
    applyRules(KEEP_RULES.firstVault, view),
    applyRules(KEEP_RULES.safeguards, view),
  ]);
  const remains = collectReasons([applyRules(KEEP_RULES.remains, view)]);

  const sets = sortNewestFirst(facts.backups).map((set): KeptSet<B> => {
    const own = reasons.get(set.seq);
    if (own !== undefined) return { set, keep: true, reasons: own };
    if (!isDamaged(set)) return { set, keep: false, reasons: [{ code: 'no-rule' }] };

    const needed = remains.get(set.seq) ?? [];
    return { set, keep: needed.length > 0, reasons: [toDamageReason(set), ...needed] };
  });

  const damaged = facts.backups.filter(isDamaged);
  const reliesOnSafeguards = toSeqs(ordinary.flat()).size < sets.length;
  return {
    sets,
    givenUp: damaged.filter(({ seq, isGivenUp }) => isGivenUp && !reasons.has(seq)),
    outlived: damaged.filter((backup) => reasons.has(backup.seq) && hasOutlivedPolicy(backup, view)),
    history: view.history,
    needs: reliesOnSafeguards && facts.chosenByRestore === 'not-checked' ? 'chosenByRestore' : undefined,
  };
}

function decideForgotten<B extends Backup>(facts: NodeFacts<B>, named: ReadonlySet<number>): Decision<B> {
  const view = createView(facts);
  const reasons = collectReasons([applyRules(RULES_AGAINST_FORGETTING, assumeWhole(view, named))]);

  const sets = sortNewestFirst(facts.backups).map((set): KeptSet<B> => {
    if (!named.has(set.seq)) return { set, keep: true, reasons: [{ code: 'not-named' }] };

    return { set, keep: reasons.has(set.seq), reasons: reasons.get(set.seq) ?? [{ code: 'forgotten' }] };
  });

  return { sets, givenUp: [], outlived: [], history: view.history, needs: undefined };
}

/** The undamaged backups that are wanted for their own sake, in groups. */
export function listWanted(view: View): Kept[][] {
  // A backup that no key opens, or whose data was not checked, replaces no other. So the policy also applies without it.
  const reliable = view.undamaged.filter(isReliable);
  const isAllReliable = reliable.length === view.undamaged.length;
  const withoutUnreliable = { ...view, undamaged: reliable, counted: view.counted.filter(isReliable) };

  return [
    applyPolicyRules(view),
    isAllReliable ? [] : applyPolicyRules(withoutUnreliable),
    applyRules(KEEP_RULES.byReceipts, view),
    isAllReliable ? [] : applyRules(KEEP_RULES.byReceipts, withoutUnreliable),
    applyRules(KEEP_RULES.waiting, view),
  ];
}

function applyPolicyRules(view: View): Kept[] {
  const anchors = applyRules(KEEP_RULES.anchors, view);
  const kept = [...anchors, ...applyRules(KEEP_RULES.additions, view)];

  // The second account also closes the gaps up to the backups that its safeguards keep.
  if (view.place === 'second-account') anchors.push(...applyRules(KEEP_RULES.safeguards, view));

  return [...kept, ...applyRules(KEEP_RULES.gaps, { ...view, anchors: toSeqs(anchors), kept: toSeqs(kept) })];
}

const applyRules = <Input extends View>(rules: Readonly<Record<string, KeepRule<Input>>>, view: Input): Kept[] =>
  Object.values(rules).flatMap((rule) => rule(view));

const toSeqs = (kept: readonly Pick<Kept, 'seq'>[]): Set<number> => new Set(kept.map(({ seq }) => seq));

/** A backup is shown with the reasons of the first group that keeps it. The order decides nothing else. */
function collectReasons(groups: readonly (readonly Kept[])[]): Map<number, KeepReason[]> {
  const reasons = new Map<number, KeepReason[]>();

  for (const group of groups) {
    for (const [seq, own] of Map.groupBy(group, (kept) => kept.seq)) {
      if (reasons.has(seq)) continue;

      const distinct = new Map(own.map(({ reason }) => [JSON.stringify(reason), reason]));
      reasons.set(seq, [...distinct.values()]);
    }
  }

  return reasons;
}

/** The node as it would be if these backups had no damage. */
export function assumeWhole(view: View, seqs: ReadonlySet<number>): View {
  const backups = view.backups.map((backup): Backup => {
    if (!seqs.has(backup.seq)) return backup;

    const ledger = backup.ledger && {
      ...backup.ledger,
      hasDefect: false,
      hasDamagedReceipt: false,
      components: backup.ledger.components.map((component) => ({ ...component, isWhole: true })),
    };
    return { ...backup, condition: 'whole', hasFailedTest: false, ledger };
  });

  return createView({ ...view, backups, standstills: view.standstillsIfWhole ?? view.standstills });
}

/** Each round applies all rules to all backups. This bounds the time if thousands of backups are damaged. */
const MAX_BACKUPS_IN_ALL_ROUNDS = 24_000;

/** The damaged backups that would stay if they were whole, and those of which the history needs a whole component. */
export function findWantedIfWhole(view: View): Set<number> {
  const { damaged, history } = view;
  const wanted = toSeqs([...listCovering(damaged, history.cover), ...listWaiting(damaged, history.cover)]);
  const undecided = toSeqs(damaged);
  const maxRounds = MAX_BACKUPS_IN_ALL_ROUNDS / view.backups.length;

  // One damaged backup must not replace another, so those that a round keeps count as damaged again in the next.
  for (let round = 0; round < maxRounds && undecided.size > 0; round += 1) {
    const repaired = assumeWhole(view, undecided);
    const kept = [...listWanted(repaired).flat(), ...applyRules(KEEP_RULES.safeguards, repaired)];

    const newlyKept = kept.filter(({ seq }) => undecided.has(seq));
    if (newlyKept.length === 0) return wanted;

    for (const { seq } of newlyKept) {
      wanted.add(seq);
      undecided.delete(seq);
    }
  }

  // In doubt, a backup stays.
  return new Set([...wanted, ...undecided]);
}

/** A loss raises its alarm at least this long, even if no rule has a use for the backup. */
const LEAST_ALARM_MS = 7 * DAY_MS;

function hasOutlivedPolicy({ seq, alarmSinceMs = Infinity }: Backup, { place, wanted, now }: DamageView): boolean {
  const hasAlarmLasted = now.getTime() - alarmSinceMs >= LEAST_ALARM_MS;
  return place === 'first-vault' && hasAlarmLasted && !wanted.has(seq);
}
