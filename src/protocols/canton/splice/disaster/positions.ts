import type { FactQuery } from '#core/sets/facts.ts';
import type { LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { PositionUnclear } from '#protocols/shared/tables.ts';
import { readSequencedTimestamps } from '../../positions.ts';
import { SEQUENCED_EVENT_QUERIES } from '../../synchronizers.ts';
import { toLogicalSynchronizerId } from '../../upgrades.ts';

type OrUnknown<T> = T | { readonly unknown: string };

/** Queries the time of the newest event that the participant received. Every Canton version has this column. */
const NEWEST_EVENT_TIME_QUERY: FactQuery = { table: 'common_sequenced_events', as: 'received', columns: [], max: 'ts' };

/** The newest event that the participant has received from the network, or why it is unknown. */
export async function queryNewestEventTime({
  queryFacts,
}: LedgerCommandPorts): Promise<OrUnknown<{ readonly at: Date }>> {
  const result = await queryFacts('participant', [NEWEST_EVENT_TIME_QUERY]);
  if ('unknown' in result) return result;
  const { received = [] } = result.facts;
  const rows = received.flatMap((answer) => (answer.status === 'rows' ? answer.rows : []));
  const newest = Math.max(...rows.map(({ ts }) => Number(ts)).filter((value) => value > 0));
  if (Number.isFinite(newest)) return { at: convertMicrosecondsToDate(newest) };
  return { unknown: 'the participant’s database does not show what it has received' };
}

/** Canton counts microseconds since 1970. */
const convertMicrosecondsToDate = (microseconds: number): Date => new Date(microseconds / 1000);

/** The physical synchronizer that the participant follows. */
export interface ActiveSynchronizer {
  /** The physical synchronizer's id: `name::namespace::<protocol version>-<serial>`. */
  readonly synchronizer: string;
  readonly newest: Date;
  /** Time of the newest received event in microseconds since 1970, more precise than the `Date` in `newest`. */
  readonly microseconds: string;
}

/**
 * Returns the synchronizer with the participant's newest event. A participant can be on several networks; the network
 * of `successorSynchronizerId` is preferred.
 */
export async function queryActiveSynchronizer(
  { queryFacts }: LedgerCommandPorts,
  successorSynchronizerId?: string,
): Promise<OrUnknown<ActiveSynchronizer>> {
  const result = await queryFacts('participant', SEQUENCED_EVENT_QUERIES);
  if ('unknown' in result) return result;
  try {
    const events = readSequencedTimestamps(result.facts).toSorted((a, b) => Number(b.value) - Number(a.value));
    const isSameNetwork = ({ scope = '' }) =>
      successorSynchronizerId !== undefined &&
      toLogicalSynchronizerId(scope) === toLogicalSynchronizerId(successorSynchronizerId);
    const newest = events.find(isSameNetwork) ?? events[0];
    if (newest?.scope === undefined) return { unknown: 'the participant has not received any event yet' };
    return {
      synchronizer: newest.scope,
      newest: convertMicrosecondsToDate(Number(newest.value)),
      microseconds: newest.value,
    };
  } catch (error) {
    if (error instanceof PositionUnclear) return { unknown: error.message };
    throw error;
  }
}
