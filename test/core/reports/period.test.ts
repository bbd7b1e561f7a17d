import { expect, test } from '@jest/globals';
import { measureLoss } from '#core/reports/loss.ts';
import { getLastCompletePeriod } from '#core/reports/period.ts';

test.each([
  ['day', '2026-10-26T06:00Z', 'Europe/Zurich', '2026-10-24T22:00Z', '2026-10-25T23:00Z'],
  ['week', '2026-11-01T12:00Z', 'UTC', '2026-10-19T00:00Z', '2026-10-26T00:00Z'],
  ['week', '2026-11-02T00:00Z', 'UTC', '2026-10-26T00:00Z', '2026-11-02T00:00Z'],
  ['month', '2026-12-31T22:00Z', 'Asia/Tokyo', '2026-11-30T15:00Z', '2026-12-31T15:00Z'],
  ['quarter', '2027-02-15T00:00Z', 'UTC', '2026-10-01T00:00Z', '2027-01-01T00:00Z'],
] as const)(
  'an audit report covers the last full %s before %s in the time zone %s',
  (unit, now, timeZone, from, to) => {
    expect(getLastCompletePeriod(unit, new Date(now), timeZone)).toEqual({
      from: Date.parse(from),
      to: Date.parse(to),
    });
  },
);

test('the compliance report measures possible data loss from one backup’s data to the next backup’s end', () => {
  const points = [
    { dataAt: 0, sealedAt: 0 },
    { dataAt: 4, sealedAt: 7 },
    // Its data is older, as of a chain with a backlog.
    { dataAt: 2, sealedAt: 9 },
  ];
  const { worst, gaps } = measureLoss(points, [{ since: -Infinity, maxLoss: 6 }], { from: 0, to: 12 });
  expect(worst).toEqual({ loss: 8, after: points[1] });
  expect(gaps.map(({ from, to }) => [from, to])).toEqual([
    [6, 7],
    [10, 12],
  ]);
});
