import { expect, test } from '@jest/globals';
import { keptFor, listKept, PINNED, plain, type Sample, type Terms } from '../../support/decision/facts.ts';

const FOREVER: Terms = { policy: { history: 'forever' } };
const withSecond = (second: Sample): Sample[] => [
  { range: [0, 10] },
  { range: [0, 20], ...second },
  { range: [20, 30] },
];

test('keepHistory: the fewest backups whose ranges connect stay', () => {
  expect(keptFor('history-range', withSecond({}), FOREVER)).toEqual([2, 3]);
  expect(listKept(withSecond({}))).toEqual([3]);
});

test.each<Sample>([
  { participant: { hasFailedRestore: true } },
  { participant: { isWhole: { notChecked: 'no answer' } } },
  { ofLedger: { opens: false } },
  { ofLedger: { hasDamagedReceipt: true } },
])('in the history, a backup with %j stays for its own range, and replaces no other', (doubt) => {
  expect(keptFor('history-range', withSecond(doubt), FOREVER)).toEqual([1, 2, 3]);
});

test('in the history, a backup for new recipients replaces an older one only once a key has opened it', () => {
  expect(listKept(withSecond({ recipients: 'new', ofLedger: { opens: { notChecked: 'untried' } } }), FOREVER)).toEqual([
    1, 2, 3,
  ]);
  expect(listKept(withSecond({ recipients: 'new' }), FOREVER)).toEqual([2, 3]);
});

test('keepUntilReplacementIsRead: a backup waits for the read-back of the one that has its range', () => {
  expect(keptFor('history-unread', withSecond({ participant: { isRead: false } }), FOREVER)).toEqual([1]);
  expect(listKept(withSecond({}), FOREVER)).toEqual([2, 3]);
});

test('keepGapClosers: the fewest backups close the gap after a pin, but not after a hold', () => {
  expect(keptFor('closes-gap', [PINNED, ...plain(6)], { maxGapHours: 48 })).toEqual([3, 5]);
  expect(listKept([{}, PINNED, ...plain(2)], { maxGapHours: 1 })).toEqual([2, 3, 4]);
  expect(listKept([{ holds: ['audit'] }, ...plain(6)], { maxGapHours: 48 })).toEqual([1, 7]);
  expect(keptFor('closes-gap', [PINNED, {}, { day: 7 }], { maxGapHours: 24 })).toEqual([2]);
  expect(listKept([PINNED, ...plain(6)])).toEqual([1, 7]);
});

test('a backup that has failed a test closes a gap only if no other can', () => {
  const failed = { hasFailedTest: true };
  expect(listKept([PINNED, {}, failed, {}, {}], { maxGapHours: 48 })).toEqual([1, 2, 4, 5]);
  expect(listKept([PINNED, failed, failed, failed, {}], { maxGapHours: 48 })).toEqual([1, 3, 5]);
  expect(keptFor('closes-gap', [PINNED, {}, {}, {}, failed], { maxGapHours: 48 })).toContain(2);
});

test('in the first vault, no gap is closed where ranges prove the history', () => {
  const terms = { ...FOREVER, maxGapHours: 48 };
  const backups = plain(7).map((_, index): Sample => ({ range: [0, 10 + index], pinned: index === 0 }));

  expect(listKept(backups, terms)).toEqual([1, 7]);
  expect(listKept(backups, { ...terms, place: 'second-vault' })).toEqual([1, 3, 5, 7]);

  const unknown = backups.with(1, { range: ['unknown', 11] });
  expect(keptFor('closes-gap', unknown, terms)).toEqual([3, 5]);
  expect(keptFor('closes-gap', unknown.with(3, { range: [0, 13], holds: ['audit'] }), terms)).toEqual([3]);
});
