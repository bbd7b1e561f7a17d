import { expect, test } from '@jest/globals';
import { buildReadBackRows } from '#cli/render/members/members.ts';
import { findNextReadBackPosition, getReadBackDayIndex, type ReadBack } from '#core/members/read-back.ts';
import { Sha256 } from '#core/names.ts';
import { DAY_MS } from '#core/time/day.ts';

test.each([
  ['00000000', 0],
  ['00000008', 1],
  ['ffffffff', 3],
  ['0000000d', 6],
])('each file is verified on one day of the week, chosen by its hash: %s gives day %i', (start, day) => {
  expect(getReadBackDayIndex(Sha256.parse(start.padEnd(64, 'f')))).toBe(day);
});

test.each([2, 3.5, 7])(
  'a read-back that needs %d days for each day’s files reaches them all, and says that it is behind',
  (days) => {
    const weekdays: number[] = [];
    let newest: ReadBack | undefined;
    let now = new Date(0);

    for (let turn = 0; turn < 21; turn += 1) {
      const day = findNextReadBackPosition(newest, now)?.day ?? Number.NaN;
      now = new Date(now.getTime() + days * DAY_MS);
      newest = { day, at: now.toISOString(), whole: true, fault: null, unread: 0 } as ReadBack;
      weekdays.push(day % 7);
    }

    expect(weekdays.slice(-7)).toEqual([0, 1, 2, 3, 4, 5, 6]);
    expect(String(buildReadBackRows({ readBack: newest ?? null }, now))).toContain('over a week behind');
  },
);
