import { expect, test } from '@jest/globals';
import { areJobsUseful, countUsefulJobs } from '#core/sets/dump-plan.ts';

const MB = 1e6;

test.each([
  ['a slow connection gets eight', 2, 1, 5, 400, 8],
  ['a faster one gets as many as read 64 MB/s', 20, 1, 5, 4000, 3],
  ['one of over 32 MB/s stays alone', 33, 1, 5, 400_000, 1],
  ['a dump that waits for its vault stays alone', 2, 0.7, 5, 400, 1],
  ['a rest of under a minute is not worth it', 2, 1, 5, 119, 1],
  ['nor is a rest of under four times the work so far', 2, 1, 160, 1279, 1],
  ['a dump that has outgrown its estimate continues', 2, 1, 5, -10, 1],
])('%s', (_, megabytesPerSecond, waitShare, secondsSoFar, megabytesLeft, jobs) => {
  const recent = { bytes: 5 * megabytesPerSecond * MB, seconds: 5, waitedSeconds: 5 * waitShare };
  expect(countUsefulJobs(recent, secondsSoFar, megabytesLeft * MB)).toBe(jobs);
});

test.each([
  ['each has its own limit', 80, 40, true],
  ['they share one limit', 10, 40, false],
  ['they gain a fifth', 12, 40, false],
  ['each is fast enough alone', 320, 4, false],
  ['they have read too briefly to tell', 1, 39, undefined],
  ['they have not read at all', 0, 0, undefined],
])('eight readers replace one of 2 MB/s, and %s', (_, megabytes, waitedSeconds, areUseful) => {
  expect(areJobsUseful({ bytes: megabytes * MB, waitedSeconds }, 8, 2 * MB)).toBe(areUseful);
});
