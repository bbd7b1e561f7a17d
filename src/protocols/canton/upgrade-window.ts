import type { QueryFacts } from '#core/ports.ts';
import { isLaterGeneration, parseGeneration, selectLatestGenerations } from '#core/sets/generations.ts';
import { requireInteger, requireTableRows } from '../shared/tables.ts';
import { readSequencedTimestamps } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';
import { SEQUENCED_EVENT_QUERIES } from './synchronizers.ts';

const LEDGER_ENDS = 'lapi_ledger_end_synchronizer_index';

/**
 * The note of a participant that has moved to a successor, and has no event from it. If a command is rejected in that
 * state, the participant cannot reconnect after a restart (Canton's `SyncEphemeralStateFactory.startingPoints`).
 */
export const AWAITS_SUCCESSOR_NOTE = 'restart.awaitsSuccessor';

/** Empty for any other database. The value is the successor's id. */
export async function queryUpgradeWindowNote(query: QueryFacts): Promise<Record<string, string>> {
  const ends = await query([{ table: LEDGER_ENDS, columns: ['sequencer_timestamp', 'record_time'] }]);
  const isPastLastEvent = readUnlessPositionUnclear(() =>
    requireTableRows(ends, LEDGER_ENDS).some((row) => {
      const readTime = (column: string) => BigInt(requireInteger(row, LEDGER_ENDS, column));
      return row['sequencer_timestamp'] !== null && readTime('record_time') > readTime('sequencer_timestamp');
    }),
  );
  if (isPastLastEvent !== true) return {};

  const facts = await query(SEQUENCED_EVENT_QUERIES);
  const successor = readUnlessPositionUnclear(() => {
    const scopes = readSequencedTimestamps(facts).flatMap(({ scope }) => parseGeneration(scope) ?? []);
    const followed = selectLatestGenerations(scopes);
    const known = requireTableRows(facts, 'common_static_strings').map((row) => parseGeneration(row['string'] ?? ''));
    return known.find((generation) => followed.some((each) => isLaterGeneration(generation, each)));
  });
  return successor === undefined ? {} : { [AWAITS_SUCCESSOR_NOTE]: successor.id };
}
