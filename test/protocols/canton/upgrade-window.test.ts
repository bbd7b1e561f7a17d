import { expect, test } from '@jest/globals';
import { queryUpgradeWindowNote } from '#protocols/canton/upgrade-window.ts';
import { queryRows } from '../../support/sets/row-facts.ts';

/** A participant that knows a successor. `events`: the indexes of the generations from which it has events. */
const readNote = (lastEvent: string, recordTime: string, events: readonly string[]) =>
  queryUpgradeWindowNote(
    queryRows(() => ({
      lapi_ledger_end_synchronizer_index: [{ sequencer_timestamp: lastEvent, record_time: recordTime }],
      common_static_strings: ['0', '1'].map((serial) => ({ id: serial, string: `net::1220::35-${serial}` })),
      common_sequenced_events: events.map((index) => ({ physical_synchronizer_idx: index, ts: lastEvent })),
    })),
  );

test('a participant awaits its successor from the upgrade time until its first event there', async () => {
  expect(await readNote('90', '90', ['0'])).toEqual({});
  expect(await readNote('90', '100', ['0'])).toEqual({ 'restart.awaitsSuccessor': 'net::1220::35-1' });
  expect(await readNote('110', '120', ['0', '1'])).toEqual({});
});
