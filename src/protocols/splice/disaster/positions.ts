import type { FactQuery, Facts } from '../../../core/sets/facts.ts';
import { sequencedEvents } from '../../canton/positions.ts';
import { logicalOf } from '../../canton/upgrades.ts';
import type { VerbPorts } from '../../ledger-verb.ts';
import { PositionUnclear } from '../../tables.ts';

type OrUnknown<T> = T | { readonly unknown: string };

/** Every version of Canton has this column. */
const RECEIVED: FactQuery = { table: 'common_sequenced_events', as: 'received', columns: [], max: 'ts' };

/** The newest event that the participant has received from the network, or why it is unknown. */
export async function newestEvent({ ask }: VerbPorts): Promise<OrUnknown<{ readonly at: Date }>> {
  const answer = await ask('participant', [RECEIVED]);
  if ('unknown' in answer) return answer;
  const at = newestIn(answer.facts);
  return at === undefined ? { unknown: 'the participant’s database does not show what it has received' } : { at };
}

function newestIn({ received = [] }: Facts): Date | undefined {
  const values = received.flatMap((answer) =>
    answer.status === 'rows' ? answer.rows.map(({ ts }) => Number(ts)) : [],
  );
  const newest = Math.max(...values.filter((value) => value > 0));
  return Number.isFinite(newest) ? timeOf(newest) : undefined;
}

/** Canton counts microseconds since 1970. */
const timeOf = (microseconds: number): Date => new Date(microseconds / 1000);

const BY_SYNCHRONIZER: readonly FactQuery[] = [
  { table: 'common_static_strings', columns: ['id', 'string'] },
  { table: 'common_sequenced_events', columns: ['physical_synchronizer_idx'], max: 'ts' },
];

/** The physical synchronizer that the participant follows. */
export interface Followed {
  /** `name::namespace::<protocol version>-<serial>` */
  readonly synchronizer: string;
  readonly newest: Date;
  /** The same in microseconds: more than a `Date` tells apart. */
  readonly microseconds: string;
}

/**
 * The synchronizer with the newest event. A participant can follow several networks: that of `successor` counts, if it
 * follows it.
 */
export async function followed({ ask }: VerbPorts, successor?: string): Promise<OrUnknown<Followed>> {
  const answer = await ask('participant', BY_SYNCHRONIZER);
  if ('unknown' in answer) return answer;
  try {
    const events = sequencedEvents(answer.facts).toSorted((a, b) => Number(b.value) - Number(a.value));
    const isMeant = ({ scope = '' }) => successor !== undefined && logicalOf(scope) === logicalOf(successor);
    const newest = events.find(isMeant) ?? events[0];
    if (newest?.scope === undefined) return { unknown: 'the participant has not received any event yet' };
    return { synchronizer: newest.scope, newest: timeOf(Number(newest.value)), microseconds: newest.value };
  } catch (error) {
    if (error instanceof PositionUnclear) return { unknown: error.message };
    throw error;
  }
}
