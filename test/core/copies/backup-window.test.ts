import { expect, test } from '@jest/globals';
import { findBackupWindowEnd } from '#core/copies/backup-window.ts';

test.each([
  ['03:00-03:30', '01T02:29', undefined],
  ['03:00-03:30', '01T02:30', '01T03:30'],
  ['03:00-03:30', '01T03:29', '01T03:30'],
  ['03:00-03:30', '01T03:30', undefined],
  ['03:00-09:00', '01T03:30', undefined],
  ['23:50-00:20', '01T23:30', '02T00:20'],
  ['23:50-00:20', '02T00:10', '02T00:20'],
  ['00:10-00:40', '01T23:45', '02T00:40'],
  ['', '01T00:00', undefined],
])('with the backup window %s, a copy at %s waits until %s', (window, now, end) => {
  const toDate = (time: string) => new Date(`2026-11-${time}:00Z`);

  expect(findBackupWindowEnd(window, toDate(now))).toEqual(end && toDate(end));
});
