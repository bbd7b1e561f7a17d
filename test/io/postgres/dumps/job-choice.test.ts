import { expect, test } from '@jest/globals';
import { watchOneConnection, watchReaders } from '#io/postgres/dumps/job-choice.ts';

const MB = 1e6;

/** Plays a dump of 100 GB that always waits, second by second. Returns its change, if it has one in ten minutes. */
function playOneConnection(getSpeed: (second: number) => number) {
  const watch = watchOneConnection(100_000 * MB);
  for (let seconds = 1, bytes = 0; seconds <= 600; seconds += 1) {
    bytes += getSpeed(seconds) * MB;
    const choice = watch({ bytes, seconds, waitedSeconds: seconds });
    if (choice !== undefined) return { seconds, jobs: choice.jobs };
  }
  return undefined;
}

test('a slow connection is left after five seconds', () => {
  expect(playOneConnection(() => 2)).toEqual({ seconds: 5, jobs: 8 });
});

test('a fast start does not hide a slow rest', () => {
  expect(playOneConnection((second) => (second <= 20 ? 200 : 10))).toEqual({ seconds: 40, jobs: 6 });
});

test('a stall of ten seconds does not restart a fast dump', () => {
  expect(playOneConnection((second) => (second > 100 && second <= 110 ? 0.1 : 100))).toBeUndefined();
});

test('readers are judged once, on what the one connection has not read', () => {
  const waits = { bytes: 0, waitedSeconds: 0 };
  const watch = watchReaders({ count: 8, waits }, { jobs: 8, speedAlone: 2 * MB, bytesAlone: 4000 * MB });
  const read = (megabytes: number, waitedSeconds: number) => () => {
    Object.assign(waits, { bytes: waits.bytes + megabytes * MB, waitedSeconds: waits.waitedSeconds + waitedSeconds });
    watch({ ...waits, seconds: 0 });
  };

  // The cached part, then the part that counts, and then a stall.
  for (const step of [read(1, 0), read(3998, 20), read(1, 0), read(80, 40), read(1, 4000)]) expect(step).not.toThrow();
});
