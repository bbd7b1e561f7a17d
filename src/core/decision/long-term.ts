/** Which backups some settings keep for the long term, and which of them other settings would give up. */

import type { RetentionPolicy } from '../sets/retention-policy.ts';
import { withCachedNames } from '../time/cached-names.ts';
import { getAgeMs } from './clock.ts';
import { type Decision, findWantedIfWhole, type KeptSet, listWanted } from './decide.ts';
import type { Backup, NodeFacts } from './facts.ts';
import type { KeepReason } from './keep-reasons.ts';
import { toDamageReason } from './rules/damage.ts';
import { createView, type Kept, keepOne } from './view.ts';

type Code = KeepReason['code'];

/** With these reasons, a backup has data that no later backup replaces. */
const LASTING: readonly Code[] = [
  'no-policy',
  'period',
  'data-time-unknown',
  'history-range',
  'history-range-unknown',
  'history-boundary',
  'history-bound-fell',
];

/** These only serve the long rules for a while, so nobody is told when they end. */
const SUPPORTING: readonly Code[] = ['after-pause', 'history-unread', 'history-long-pause'];

/** These postpone the expiry of a backup that the policy does not want. */
const POSTPONING: readonly Code[] = ['history-unread', 'no-newer-read', 'kept-in-first'];

/** What `monthly`, `yearly` and `history` select. The policy of `facts` must come from `pickLongTermPolicy`. */
export const listSelectedByLongRules = (facts: NodeFacts): Kept[] =>
  listWanted(createView(facts))
    .flat()
    .filter(({ reason }) => LASTING.includes(reason.code));

/**
 * The backups that some settings keep by a long rule, to close a gap, or for lack of a policy. `facts` are stated under
 * these settings, with the policy from `pickLongTermPolicy`, and `policy` is the complete one.
 */
export function listLongTerm(facts: NodeFacts, policy: RetentionPolicy): Kept[] {
  const view = createView({ ...facts, calendar: withCachedNames(facts.calendar) });
  const selected = listWanted(view)
    .flat()
    .filter(({ reason }) => LASTING.includes(reason.code) || SUPPORTING.includes(reason.code));

  // The short rules say between which backups the gaps are closed.
  const closers = listWanted({ ...view, policy })
    .flat()
    .filter(({ reason }) => reason.code === 'closes-gap');

  const wantedIfWhole = findWantedIfWhole(view);
  const damaged = view.damaged
    .filter(({ seq, isGivenUp }) => wantedIfWhole.has(seq) && !isGivenUp)
    .flatMap((backup) => keepOne(backup, toDamageReason(backup)));

  return [...selected, ...closers, ...damaged];
}

/** What earlier settings mean for one node. All numbers are those of backups. */
export interface EarlierEffect {
  /** These stay while the earlier settings apply. */
  readonly kept: readonly number[];
  /** Of those, the ones that today's settings do not keep for the long term. */
  readonly endangered: readonly number[];
  /** Of those, the ones that today's settings do not want at all. A person must be told of these. */
  readonly due: readonly number[];
}

export interface Today {
  readonly decision: Decision<Backup>;
  /** As `listLongTerm` answers for today's settings. */
  readonly longTerm: readonly Kept[];
}

/** `earlier`: as `listLongTerm` answers for the earlier settings. `announced`: the backups that a notification covers. */
export function compareWithEarlier(
  today: Today,
  earlier: readonly Kept[],
  announced: readonly number[],
): EarlierEffect {
  const isLasting = ({ reason }: Kept): boolean => !SUPPORTING.includes(reason.code);
  const safe = new Set(today.longTerm.filter(isLasting).map(({ seq }) => seq));
  const unwanted = new Set(today.decision.sets.filter(isUnwanted).map(({ set }) => set.seq));

  const isReplaced = createReplacementTest(today.decision, unwanted);
  const lasting = earlier.filter((kept) => isLasting(kept) && !isReplaced(kept)).map(({ seq }) => seq);
  const endangered = sortDistinct([...lasting, ...announced]).filter((seq) => !safe.has(seq));

  return {
    kept: sortDistinct([...earlier.map(({ seq }) => seq), ...announced]),
    endangered,
    due: endangered.filter((seq) => unwanted.has(seq)),
  };
}

const sortDistinct = (seqs: readonly number[]): number[] => [...new Set(seqs)].sort((a, b) => a - b);

const isUnwanted = ({ keep, reasons }: KeptSet): boolean =>
  !keep || reasons.every(({ code }) => POSTPONING.includes(code));

/** Today's settings may keep the same transactions in other backups, as after a rule was added. That loses nothing. */
function createReplacementTest({ sets, history: { cover } }: Decision<Backup>, unwanted: ReadonlySet<number>) {
  const wantedNewestFirst = sets.map(({ set }) => set).filter(({ seq }) => !unwanted.has(seq));

  return ({ seq, reason }: Kept): boolean => {
    if (reason.code === 'history-range') return cover?.replacements.has(seq) === true;
    if (reason.code !== 'closes-gap') return false;
    if (cover?.proven.has(seq) === true) return true;

    const newer = wantedNewestFirst.findLast((backup) => backup.seq > seq);
    const older = wantedNewestFirst.find((backup) => backup.seq < seq);
    if (newer === undefined || older === undefined) return false;

    return getAgeMs(older, new Date(newer.sealedAt)) <= reason.hours * 3_600_000;
  };
}
