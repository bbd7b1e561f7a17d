import { describe, expect, test } from '@jest/globals';
import type { FactRow, Facts } from '#core/sets/facts.ts';
import { describeSynchronizerUpgradeSinceSet } from '#protocols/canton/upgrades.ts';
import { deduplicationWaits } from '#protocols/canton/waits.ts';

const old = 'sync::1220aa::34-0';
const current = 'sync::1220aa::35-1';
const other = 'other::1220bb::34-4';

describe('an upgrade of a synchronizer', () => {
  test('a Canton restore reports that the node’s network (synchronizer) was upgraded since the backup', () => {
    expect(describeSynchronizerUpgradeSinceSet([old, other], [old, current, other])).toContain(
      `from ${old} to ${current}`,
    );
  });

  test('a Canton restore reports no network upgrade that predates the backup or concerns another network', () => {
    expect(describeSynchronizerUpgradeSinceSet([old, current], [current])).toBeUndefined();
    expect(describeSynchronizerUpgradeSinceSet([other], [old, current, other])).toBeUndefined();
  });
});

describe('a restored participant’s progress', () => {
  const facts = (tables: Readonly<Record<string, FactRow[]>>): Facts =>
    Object.fromEntries(
      Object.entries(tables).map(([name, rows]) => [name, [{ schema: 'public', status: 'rows', rows }]]),
    );
  const reached = (id: string, tables: Readonly<Record<string, FactRow[]>>) =>
    deduplicationWaits.find((each) => each.id === id)?.readProgress(facts(tables));

  test('the time of a restored Canton node’s last processed event is read from its database, per network', () => {
    const rows = [{ synchronizer_id: '3', record_time: '1795245949660855' }];
    expect(reached('events-processed', { lapi_ledger_end_synchronizer_index: rows })).toEqual([
      { source: 'synchronizer 3 of the ledger', value: '1795245949660855' },
    ]);
  });

  test('after a Canton network upgrade, a restored node’s last event time comes from the upgraded network', () => {
    const found = reached('later-timestamp', {
      common_static_strings: [old, current, other].map((string, id) => ({ id: String(id), string })),
      common_sequenced_events: ['7', '9', '5'].map((ts, index) => ({ physical_synchronizer_idx: String(index), ts })),
    });
    expect(found).toEqual([
      { source: 'sync::1220aa', value: '9' },
      { source: 'other::1220bb', value: '5' },
    ]);
  });
});
