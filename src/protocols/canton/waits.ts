import type { FactRow } from '#core/sets/facts.ts';
import type { Wait } from '../protocol.ts';
import { requireInteger, requireTableRows } from '../shared/tables.ts';
import { readSequencedTimestamps } from './positions.ts';
import { SEQUENCED_EVENT_QUERIES } from './synchronizers.ts';
import { toLogicalSynchronizerId } from './upgrades.ts';

/**
 * A restored participant has forgotten the commands submitted since the capture, and would accept duplicates.
 * Deduplication works again once both conditions hold (Canton's manual, "Incomplete Command Deduplication State").
 */
export const deduplicationWaits: readonly Wait[] = [
  {
    id: 'events-processed',
    role: 'participant',
    text: 'submit commands again only after it has processed every event from before its stop',
    seconds: 0,
    queries: [{ table: 'lapi_ledger_end_synchronizer_index', columns: ['synchronizer_id'], max: 'record_time' }],
    readProgress: (facts) => {
      const table = 'lapi_ledger_end_synchronizer_index';
      const source = (row: FactRow) => `synchronizer ${requireInteger(row, table, 'synchronizer_id')} of the ledger`;
      return requireTableRows(facts, table).map((row) => ({
        source: source(row),
        value: requireInteger(row, table, 'record_time'),
      }));
    },
  },
  {
    id: 'later-timestamp',
    role: 'participant',
    text: 'submit commands again only after it has received an event dated more than the ledger-time tolerance after its stop',
    // Canton's default for `ledgerTimeRecordTimeTolerance`.
    seconds: 60,
    queries: SEQUENCED_EVENT_QUERIES,
    readProgress: (facts) => {
      const newest = new Map<string, bigint>();
      for (const { scope = '', value } of readSequencedTimestamps(facts)) {
        // After an upgrade, only the newest physical synchronizer gets new events.
        const source = toLogicalSynchronizerId(scope);
        const before = newest.get(source);
        if (before === undefined || before < BigInt(value)) newest.set(source, BigInt(value));
      }
      return [...newest].map(([source, value]) => ({ source, value: String(value) }));
    },
  },
];
