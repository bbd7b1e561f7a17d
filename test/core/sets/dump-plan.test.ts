import { expect, test } from '@jest/globals';
import { isLimitedByConnection, watchOneConnection, watchReaders } from '#core/sets/dump-plan.ts';

const MB = 1e6;

test.each([
  [800, 1000, true],
  [600, 1000, false],
  [2, 2, false],
])('a dump that waits %i of %i seconds is limited by its connection: %s', (waited, total, isLimited) => {
  expect(isLimitedByConnection(waited, total)).toBe(isLimited);
});

/** Plays ten minutes of a dump, second by second. Returns the second and the number of connections of each choice. */
function playOneConnection(getSpeed: (second: number) => number, { megabytes = 100_000, waitShare = 1 } = {}) {
  const watch = watchOneConnection(megabytes * MB);
  const choices: [seconds: number, jobs: number][] = [];
  for (let seconds = 1, bytes = 0; seconds <= 600; seconds += 1) {
    bytes += getSpeed(seconds) * MB;
    const choice = watch({ bytes, waitedSeconds: waitShare * seconds }, seconds);
    if (choice !== undefined) choices.push([seconds, choice.jobs]);
  }
  return choices;
}

const slowDownAt = (at: number, before: number, after: number) => (second: number) => (second <= at ? before : after);

test.each([
  ['a slow connection is replaced by eight after five seconds', () => 2, { megabytes: 400 }, [[5, 8]]],
  ['a faster one is replaced by as many as read 64 MB/s', () => 20, {}, [[5, 3]]],
  ['one of over 32 MB/s stays alone', () => 33, {}, []],
  ['a dump that waits for its vault stays alone', () => 2, { waitShare: 0.7 }, []],
  ['a rest of under a minute is not worth more', () => 2, { megabytes: 129 }, []],
  ['nor is a rest of under four times the time so far', slowDownAt(80, 40, 2), { megabytes: 4600 }, []],
  ['a fast start does not hide a slow rest', slowDownAt(20, 200, 10), {}, [[40, 6]]],
  ['a stall of ten seconds does not restart a fast dump', (at: number) => (at > 100 && at <= 110 ? 0.1 : 100), {}, []],
])('%s', (_, getSpeed, options, choices) => {
  expect(playOneConnection(getSpeed, options)).toEqual(choices);
});

/** Eight readers replace a connection of 2 MB/s. The function adds to their work, and returns the verdict. */
function startReaders(megabytesAlone: number): (megabytes: number, waitedSeconds: number) => boolean {
  const waits = { bytes: 0, waitedSeconds: 0 };
  const gainTooLittle = watchReaders(8, waits, { jobs: 8, bytesPerSecond: 2 * MB, bytes: megabytesAlone * MB });
  return (megabytes, waitedSeconds) => {
    waits.bytes += megabytes * MB;
    waits.waitedSeconds += waitedSeconds;
    return gainTooLittle();
  };
}

test.each([
  ['stay if each has its own limit', 80, 40, false],
  ['end if they share one limit', 10, 40, true],
  ['end if they gain only a fifth', 12, 40, true],
  ['end if each is fast enough alone', 320, 4, true],
  ['stay while they have read too briefly to tell', 1, 39, false],
  ['stay while they stand still', 0, 0, false],
])('readers %s', (_, megabytes, waitedSeconds, gainTooLittle) => {
  const read = startReaders(10);
  expect([read(10, 5), read(megabytes, waitedSeconds)]).toEqual([false, gainTooLittle]);
});

test('readers are judged neither on the cached part, nor a second time', () => {
  const read = startReaders(4000);
  expect([read(1, 0), read(3998, 20), read(1, 0), read(80, 40), read(1, 4000)]).not.toContain(true);
});
