import { expect, test } from '@jest/globals';
import {
  type Counterparty,
  countCounterparties,
  isLasting,
  toUnreadCommitments,
  updateMismatches,
} from '#core/sets/commitments.ts';

const HOUR = 3_600_000;
const at = (hours: number) => new Date(hours * HOUR);
const party = (
  id: string,
  lastMatch?: number,
  mismatch?: readonly [number, number],
  synchronizer = 1,
): Counterparty => ({
  id,
  synchronizer,
  ...(lastMatch !== undefined && { lastMatch: lastMatch * HOUR }),
  ...(mismatch && { mismatch: { since: mismatch[0] * HOUR, until: mismatch[1] * HOUR } }),
});
const { open } = updateMismatches([], { counterparties: [party('a', 1, [2, 3])] }, at(3));

test.each<[string, Counterparty[], number[]]>([
  ['its rows are pruned', [], [2]],
  ['only an earlier match is left', [party('a', 1)], [2]],
  ['its first rows are pruned', [party('a', undefined, [5, 6])], [2]],
  ['another synchronizer has a match', [party('a', 5, undefined, 2)], [2]],
  ['it matches a day later on a new synchronizer', [party('a', 1, [2, 3]), party('a', 27, undefined, 2)], []],
  ['a later period matches', [party('a', 4)], []],
  ['a match is followed by a new mismatch', [party('a', 4, [5, 6])], [5]],
])('only a later match ends a mismatch: %s', (_, counterparties, starts) => {
  expect(updateMismatches(open, { counterparties }, at(6)).open.map(({ since }) => since / HOUR)).toEqual(starts);
});

test('a mismatch lasts once a reading two hours after its start has no later match', () => {
  const lastsAt = (hours: number) => updateMismatches(open, { counterparties: [] }, at(hours)).open.some(isLasting);
  expect([3.9, 4].map(lastsAt)).toEqual([false, true]);
});

test('a table that cannot be read neither ends nor prolongs a mismatch', () => {
  expect(updateMismatches(open, toUnreadCommitments('gone'), at(9))).toEqual({ open, unread: 'gone' });
});

test('after a recovery, only periods that end after the restart count, and each counterparty once', () => {
  const rows = [party('a', 11), party('b', 10), party('c', 5, [6, 7]), party('d', 11), party('d', 5, [6, 11], 2)];
  expect(countCounterparties(rows, at(10))).toMatchObject({ agree: 1, disagree: 1, unanswered: 2 });
});
