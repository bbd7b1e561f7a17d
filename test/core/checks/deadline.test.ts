import { expect, test } from '@jest/globals';
import { findAlarmDeadline } from '#core/checks/deadline.ts';

const HOUR = 3_600_000;

test('only a recovery that began within the bound delays a page beyond it', () => {
  const delay = { until: 50 * HOUR, for: 'planned work' };
  const delays = [delay, { ...delay, progressingSince: 2 * HOUR }, { ...delay, progressingSince: 24 * HOUR }];
  const deadlines = delays.map((each) => findAlarmDeadline(0, [each], 24 * HOUR)?.until);
  expect(deadlines).toEqual([undefined, 50 * HOUR, undefined]);
});
