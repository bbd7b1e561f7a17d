import { expect, test } from '@jest/globals';
import { createReadQueue, type DueRead, NO_TURNS } from '#core/read-back/queue.ts';
import { DAY_MS } from '#core/time/day.ts';

const NOW = new Date('2027-01-01T00:00:00Z');
const inDays = (days: number): number => NOW.getTime() + days * DAY_MS;

const due = (seq: number, unreadDays: number, more: Partial<DueRead> = {}): DueRead => ({
  role: 'first',
  seq,
  createdMs: inDays(-unreadDays),
  readMs: undefined,
  expiresMs: Infinity,
  isNewest: false,
  isNeeded: false,
  isDamaged: false,
  isOnlyCopy: false,
  ...more,
});

/** The numbers in the order of their reads, each of 10 bytes. */
function drain(reads: readonly DueRead[], budget = Infinity): number[] {
  const queue = createReadQueue(reads, NO_TURNS, NOW);
  const order: number[] = [];
  for (let read = queue.take(budget); read !== undefined; read = queue.take(budget - 10 * order.length)) {
    queue.charge(read, 10);
    order.push(read.seq);
  }
  return order;
}

test('a backup that expires tomorrow comes last, unless it is nearly overdue', () => {
  const tomorrow = { expiresMs: inDays(1) };
  expect(drain([due(1, 30, tomorrow), due(2, 20, tomorrow), due(3, 6)])).toEqual([1, 3, 2]);
});

test('the reads that retention waits for come first, but share with backups that have waited two weeks', () => {
  const needed = [5, 6, 7].map((seq) => due(seq, 1, { isNeeded: true }));
  expect(drain([due(1, 15), due(2, 10), ...needed, due(8, 0)])).toEqual([5, 1, 6, 7, 8, 2]);
});

test('a damaged backup is read more often than the others, but does not block them', () => {
  const damaged = due(3, 50, { isDamaged: true, readMs: inDays(-1) });
  expect(drain([due(1, 9), due(2, 6), damaged])).toEqual([1, 3, 2]);
});

test('backups that only the second vault keeps leave half of the budget', () => {
  const copies = [1, 2, 3, 4].map((seq) => due(seq, 20, { role: 'second', isOnlyCopy: true }));
  expect(drain(copies, 40)).toEqual([1, 2]);
});
