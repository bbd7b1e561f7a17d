/** The first vault keeps a backup without a copy, if the second vault's long rules would keep it. */

import type { Backup, NodeFacts } from './facts.ts';
import type { KeepReason } from './keep-reasons.ts';
import { listSelectedByLongRules } from './long-term.ts';
import { isDamaged } from './view.ts';

/** Without a bound, a second vault that stays away would fill the first. */
export const MAX_AWAITING_COPY = 10;

/** Snapshots and pgBackRest's backups never wait, so an outage uses up no quota. */
export const mayAwaitCopy = (backup: Backup): boolean =>
  !isDamaged(backup) && backup.readers?.every((reader) => reader === 'vault') === true;

const YEAR_NAME = /^\d{4}$/;

/** A year's backup has no substitute for the longest time, and then a month's. */
function getRank(reason: KeepReason): number {
  if (reason.code !== 'period') return 2;
  return YEAR_NAME.test(reason.period) ? 0 : 1;
}

/**
 * Of the `uncopied` backups, those that the second vault would keep, the most important first. Among equals the oldest
 * comes first, so that the backups beyond the bound leave one gap. `facts` are stated under the second vault's long rules.
 */
export function listAwaited(facts: NodeFacts, uncopied: ReadonlySet<number>): number[] {
  const wanted = listSelectedByLongRules(facts)
    .filter(({ seq }) => uncopied.has(seq))
    .sort((a, b) => getRank(a.reason) - getRank(b.reason) || a.seq - b.seq);

  return [...new Set(wanted.map(({ seq }) => seq))];
}
