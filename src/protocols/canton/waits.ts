import type { FactRow } from '../../core/sets/facts.ts';
import type { Wait } from '../protocol.ts';
import { rowsOf, wholeIn } from '../tables.ts';
import { sequencedEvents } from './positions.ts';
import { logicalOf } from './upgrades.ts';

/**
 * After a restore a participant does not know the commands that it had sent since the capture, and would accept them
 * again. It does from when both of these hold (Canton's manual, "Incomplete Command Deduplication State").
 */
export const deduplicationWaits: readonly Wait[] = [
  {
    id: 'events-processed',
    role: 'participant',
    text: 'submit commands again only after it has processed every event from before its stop',
    seconds: 0,
    queries: [{ table: 'lapi_ledger_end_synchronizer_index', columns: ['synchronizer_id'], max: 'record_time' }],
    reached: (facts) => {
      const table = 'lapi_ledger_end_synchronizer_index';
      const source = (row: FactRow) => `synchronizer ${wholeIn(row, table, 'synchronizer_id')} of the ledger`;
      return rowsOf(facts, table).map((row) => ({ source: source(row), value: wholeIn(row, table, 'record_time') }));
    },
  },
  {
    id: 'later-timestamp',
    role: 'participant',
    text: 'submit commands again only after it has seen a time of the synchronizer that is later than its stop by more than the ledger-time tolerance',
    // Canton's default for `ledgerTimeRecordTimeTolerance`.
    seconds: 60,
    queries: [
      { table: 'common_static_strings', columns: ['id', 'string'] },
      { table: 'common_sequenced_events', columns: ['physical_synchronizer_idx'], max: 'ts' },
    ],
    reached: (facts) => {
      const newest = new Map<string, bigint>();
      for (const { scope = '', value } of sequencedEvents(facts)) {
        // After an upgrade, only the newest of a synchronizer's physical ones has new events.
        const source = logicalOf(scope);
        const before = newest.get(source);
        if (before === undefined || before < BigInt(value)) newest.set(source, BigInt(value));
      }
      return [...newest].map(([source, value]) => ({ source, value: String(value) }));
    },
  },
];
