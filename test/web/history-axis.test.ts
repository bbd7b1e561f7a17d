import { expect, test } from '@jest/globals';
import { createHistoryAxis } from '#web/page/history-axis.ts';

const toRange = (after: number, to: number) => ({ after: String(after), to: String(to), first: 'a/1', last: 'a/2' });

test('the bars of different stretches are as long as their ranges, and start where those do', () => {
  const ranges = [toRange(0, 100), toRange(50, 400)];
  const axis = createHistoryAxis(ranges.map((range) => ({ ranges: [range], gaps: [] })));
  expect(ranges.map(axis)).toEqual([
    { left: 0, width: 0.25 },
    { left: 0.125, width: 0.875 },
  ]);
});

test('a long gap from before the first backup is shortened', () => {
  const gap = { cause: 'start', after: null, to: '9000', counts: false, text: '' } as const;
  const axis = createHistoryAxis([{ ranges: [toRange(9000, 9100)], gaps: [gap] }]);
  expect(axis(gap)).toEqual({ left: 0, width: 10 / 110 });
});
