import { expect, test } from '@jest/globals';
import type { FactRow } from '#core/sets/facts.ts';
import { parseKeyMapping } from '#protocols/canton/announced-keys.ts';
import { getNotedKeyHistory, selectKeyHistory } from '#protocols/canton/key-history.ts';
import { listSnapshotTransactions, TOPOLOGY } from '#protocols/canton/topology.ts';
import {
  BEFORE_ROTATION,
  backUp,
  omitSerials,
  ROTATED,
  ROTATED_ID,
  SEQUENCER,
} from '#test/support/sets/rotated-participant.ts';

const ROWS = ROTATED[TOPOLOGY] ?? [];
const STORES = ROTATED['common_static_strings'] ?? [];

const listIds = (rows: readonly FactRow[], stores = STORES) =>
  selectKeyHistory(rows, stores, ROTATED_ID)?.rows.map(({ id }) => Number(id));

/** The synchronizer's rows up to a serial, as those of another store. */
const copyStore = (store: string, lastSerial: number): FactRow[] =>
  ROWS.filter((row) => row['store_id'] === '3' && Number(row['serial_counter']) <= lastSerial).map((row) => ({
    ...row,
    store_id: store,
    id: String(100 + Number(row['id'])),
  }));

test('a history is the namespace’s delegation, and then the synchronizer’s whole chain of key mappings', () => {
  expect(listIds(ROWS)).toEqual([1, 18, 28, 29, 30, 31]);
});

test('the own store is the history if it has every change, as up to Canton 3.6', () => {
  const synchronizer = ROWS.filter((row) => row['store_id'] === '3');

  expect(listIds(BEFORE_ROTATION[TOPOLOGY] ?? [])).toEqual([1, 2]);
  expect(listIds([...synchronizer, ...copyStore('1', 5)])).toEqual([117, 118, 128, 129, 130, 131]);
});

test('mappings from before the participant joined its synchronizer come from the own store', () => {
  expect(listIds(ROWS.filter(({ id }) => id !== '18'))).toEqual([1, 2, 28, 29, 30, 31]);
});

test.each([
  ['two::1220ff::38-0', 5],
  ['global-domain::1220ff::38-0', 3],
])('of several synchronizers, the global one counts, or else the one with most changes: %s', (string, serial) => {
  const stores = [...STORES, { id: '9', string, source: '3' }];

  expect(selectKeyHistory([...copyStore('9', 3), ...ROWS], stores, ROTATED_ID)?.serial).toBe(serial);
});

test('a backup notes the history, unless there was no change or a part is missing', async () => {
  const note = async (tables: typeof ROTATED) => getNotedKeyHistory((await backUp(tables)).facts, 'participant');
  const { serial, snapshot = Buffer.alloc(0) } = await note(ROTATED);

  expect(serial).toBe(5);
  expect(listSnapshotTransactions(snapshot).flatMap((each) => parseKeyMapping(each)?.serial ?? [])).toEqual([
    1, 2, 3, 4, 5,
  ]);
  expect(await note(BEFORE_ROTATION)).toEqual({ serial: 1, snapshot: undefined, isIncomplete: false });
  expect(await note(omitSerials(ROTATED, 3))).toEqual({ serial: 5, snapshot: undefined, isIncomplete: true });
  expect((await note(SEQUENCER)).serial).toBeUndefined();
});
