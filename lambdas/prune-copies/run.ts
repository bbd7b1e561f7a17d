import type { Clock, Journal } from '../../src/core/ports.ts';
import { type CopyStore, selectExpiredCopies } from '../../src/core/snapshots/copy-retention.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { createCalendar } from '../../src/core/time/calendar.ts';
import type { CopyRetention, pruneCopies } from './contract.ts';

export interface PruneCopiesPorts {
  readonly copies: CopyStore;
  readonly policy: CopyRetention;
  readonly clock: Clock;
  readonly journal: Journal;
}

/** A copy that RDS cannot delete now, for example during a restore from it, is left for the next hour. */
export async function run(
  _: InputOf<typeof pruneCopies>,
  { copies, policy, clock, journal }: PruneCopiesPorts,
): Promise<OutputOf<typeof pruneCopies>> {
  const all = await copies.list();
  let removed = 0;
  for (const copy of selectExpiredCopies(all, policy.keep, createCalendar(policy.timeZone), clock.now())) {
    const outcome = await copies.remove(copy);
    journal.note('expired', { node: copy.node, seq: copy.seq, copy: copy.id, outcome });
    if (outcome !== 'busy') removed += 1;
  }
  return { kept: all.length - removed, removed };
}
