import { describe, expect, test } from '@jest/globals';
import type { Reading } from '#core/sets/positions.ts';
import { assertNoWrites, NotQuiet, type WriteActivity } from '#core/sets/quiesce.ts';

const reading = (value: string): Reading => ({
  status: 'known',
  role: 'sequencer',
  identity: null,
  counters: [{ name: 'block-height', value, unit: 'block', source: 'seq_block_height' }],
});
const quiet: WriteActivity = { writers: [], rowsChanged: 7, reading: reading('231') };

describe('a database whose writers were stopped', () => {
  test('a stopped node’s database passes the no-writes check if it is unchanged between two readings', () => {
    expect(() => assertNoWrites('sequencer', quiet, { ...quiet, reading: reading('231') })).not.toThrow();
  });

  test.each<[string, Partial<WriteActivity>, Partial<WriteActivity>]>([
    ['connected, and may write: canton (user c)', { writers: ['canton (user c)'] }, {}],
    ['connected, and may write: canton (user c)', {}, { writers: ['canton (user c)'] }],
    ['2 rows were changed', {}, { rowsChanged: 9 }],
    ['the server does not say how many rows were changed', { rowsChanged: undefined }, {}],
    ['the server does not say how many rows were changed', {}, { rowsChanged: undefined }],
    ['its position has changed', {}, { reading: reading('232') }],
  ])('a backup of a stopped node fails if its database is not idle: %s', (why, before, after) => {
    const judge = () => assertNoWrites('sequencer', { ...quiet, ...before }, { ...quiet, ...after });
    expect(judge).toThrow(NotQuiet);
    expect(judge).toThrow(`sequencer was not quiet while the writers were stopped: ${why}; no backup was made`);
  });
});
