import { expect, test } from '@jest/globals';
import { advanceAges } from '#web/page/format.ts';

test.each([
  ['from a-1/5, taken 14 s ago.', 'from a-1/5, taken 12 min ago.'],
  ['taken 1 day 2 h ago, and 3 h 55 min ago', 'taken 1 day 2 h ago, and 4 h 7 min ago'],
  ['it loses 14 s', 'it loses 14 s'],
])('12 minutes later, "%s" reads "%s"', (text, later) => {
  expect(advanceAges(text, 720)).toBe(later);
});
