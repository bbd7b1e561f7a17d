import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { narrowRangeNotes } from '#core/history/range.ts';
import type { Facts } from '#core/sets/facts.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import { buildPruningNotes, isPruning, queryPruningNotes } from '#protocols/canton/pruning.ts';
import { recognizeDatabase } from '#protocols/canton/recognize.ts';
import { buildAppFacts, buildLedgerFacts, buildRows, loadRecordedFacts } from '../../support/sets/canton-facts.ts';

const BOUND = 'lapi_parameters.participant_pruned_up_to_inclusive';
const pruned = (offset: string | null): Facts => ({
  [BOUND]: buildRows({ participant_pruned_up_to_inclusive: offset }),
});
const started = (offset: string): Facts => ({ par_pruning_operation: buildRows({ started_up_to_inclusive: offset }) });
const UNREADABLE = [{ schema: 'public', status: 'no-such-column', column: 'any' }] as const;

test.each<[string, Facts, string]>([
  ['has never pruned', pruned(null), 'never'],
  ['has pruned', { ...pruned('40'), ...started('40') }, '40'],
  ['is pruning', { ...pruned('40'), ...started('70') }, '70'],
  ['has begun its first pruning', { ...pruned(null), ...started('9') }, '9'],
  [
    'prunes only its internal stores',
    {
      ...pruned(null),
      ...started('9'),
      par_pruning_schedules: buildRows({ retention: '60', prune_internally_only: 't' }),
    },
    'never',
  ],
  ['has a bound that cannot be read', { [BOUND]: UNREADABLE }, 'unknown'],
  ['has an operation that cannot be read', { ...pruned('40'), par_pruning_operation: UNREADABLE }, 'unknown'],
])('the range of a participant that %s', (_, more, prunedUpTo) => {
  const facts = buildLedgerFacts('100', more);
  expect(buildPruningNotes(facts)).toMatchObject({ prunedUpTo, historyEnd: '100' });
  expect(isPruning(facts)).toBe(/\d/.test(prunedUpTo));
});

const V3_4 = { lapi_events_deactivate_contract: buildRows() };
const V3_5 = { ...V3_4, lapi_pruning_contract_candidate: buildRows() };
const INTERNAL = { par_pruning_schedules: buildRows({ retention: '60', prune_internally_only: 't' }) };

test.each<[string, Facts, object]>([
  ['3.5 by command', V3_5, { prunedUpTo: '5' }],
  ['3.5 by schedule', { ...V3_5, ...INTERNAL }, { prunedUpTo: '5' }],
  ['3.4 by command', V3_4, { prunedUpTo: '9' }],
  ['3.4 by schedule', { ...V3_4, ...INTERNAL }, { prunedUpTo: '9', pruningSeconds: '60' }],
])('internal pruning counts only where it deletes contracts: %s', (_, more, notes) => {
  const facts = buildLedgerFacts('100', { ...pruned('5'), ...started('9'), ...more });
  expect(buildPruningNotes(facts)).toEqual({ ...notes, historyEnd: '100', internallyPrunedUpTo: '9' });
});

test('a sequencer’s range has its synchronizer, and a mediator and an app have none', () => {
  const { sequencer, mediator } = loadRecordedFacts('a');
  expect(buildPruningNotes({ ...sequencer, sequencer_lower_bound: buildRows({ ts: '5' }) })).toEqual({
    prunedUpTo: '5',
    historyEnd: expect.stringMatching(/^\d{16}$/),
    historyScope: expect.stringContaining('::'),
  });
  expect([mediator, buildAppFacts(['0', null])].map(buildPruningNotes)).toEqual([{}, {}]);
});

test('init learns from a participant’s database that it prunes', () => {
  const { participant } = loadRecordedFacts('a');
  expect(recognizeDatabase({ ...participant, ...pruned(null) })).not.toHaveProperty('prunes');
  expect(recognizeDatabase({ ...participant, ...pruned('5') })).toMatchObject({ role: 'participant', prunes: true });
});

test('a physical backup claims only what the server had both before and after it', () => {
  const before = { prunedUpTo: 'never', historyEnd: '100' };
  expect(narrowRangeNotes(before, { prunedUpTo: '30', historyEnd: '120' })).toEqual({ ...before, prunedUpTo: '30' });
  expect(narrowRangeNotes(before, {})).toEqual({ ...before, prunedUpTo: 'unknown' });
});

const fixtures = process.env['LEDGERHOLD_FIXTURES'];

(fixtures === undefined ? test.skip : test).each(['participant', 'sequencer'])(
  'the recorded dump of a real %s says that it has never pruned (needs LEDGERHOLD_FIXTURES)',
  async (role) => {
    const file = join(fixtures ?? '', 'canton', `a-${role}.dump`);
    const notes = await queryPruningNotes(
      async (queries) => (await summarizeDump('pg_dump-custom', createReadStream(file), queries)).facts,
    );
    expect(notes).toMatchObject({ prunedUpTo: 'never', historyEnd: expect.stringMatching(/^\d+$/) });
  },
);
