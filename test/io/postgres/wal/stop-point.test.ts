import { expect, test } from '@jest/globals';
import { findStopPoint } from '#io/postgres/wal/stop-point.ts';
import { openStoredLog } from '#io/postgres/wal/stored-log.ts';
import { buildSegment } from '#test/support/postgres/fake-backrest.ts';
import { createSeededRandom } from '#test/support/seeded-random.ts';

const at = (seconds: number): number => Date.UTC(2026, 0, 1) + Math.round(seconds * 1000);

/** Takes and returns seconds. `commits`: by segment. */
async function find(commits: readonly (readonly number[])[], time: number, getStoredAt: (index: number) => number) {
  const reads: number[] = [];
  const segments = commits.map((times, index) => ({
    name: String(index),
    storedAt: at(getStoredAt(index)),
    read: async () => {
      reads.push(index);
      return buildSegment(`1:${index}`, times.map(at), 8192);
    },
  }));

  const { lastWanted: found } = await findStopPoint(openStoredLog(segments), 0, at(time));
  return { last: found && (found.time - at(0)) / 1000, reads };
}

/** Segment N has commits at 10 N + 2 and 10 N + 7 seconds. */
const STEADY = Array.from({ length: 1000 }, (_, index) => [index * 10 + 2, index * 10 + 7]);
const onTime = (index: number): number => index * 10 + 8;

test('only the segments around the time are read', async () => {
  expect(await find(STEADY, 5005, onTime)).toEqual({ last: 5002, reads: [500] });
  expect(await find(STEADY, 5000, onTime)).toEqual({ last: 4997, reads: [500, 499] });
});

test.each([
  ['the archiver has lagged', (index: number) => onTime(index) + 3000],
  ['the repository’s clock is behind', (index: number) => onTime(index) - 3000],
  ['the repository was copied', () => 99_999],
])('the search stays short if %s', async (_, getStoredAt) => {
  const { last, reads } = await find(STEADY, 5005, getStoredAt);
  expect(last).toBe(5002);
  expect(reads.length).toBeLessThanOrEqual(20);
});

test('a wanted commit that follows a later one is given up', async () => {
  expect(await find([[1, 9.8, 10.1], [9.9, 10.2], [20]], 10, (index) => index * 10)).toMatchObject({ last: 9.8 });
});

test.each<[string, number[][], (index: number) => number]>([
  ['in the segment of the time', [[1], [5, 11, 2], [3], [4], [9, 12]], (index) => index * 12],
  ['between the segments around it', [[1], [5, 11], [9.5], [12]], (index) => index * 4 - 2],
  ['in the times of the files', [[1], [5, 101, -80], [-50], [2], [7, 12]], (index) => [1, -79, -49, 3, 13][index] ?? 0],
])('the first later commit counts, if a clock step shows %s', async (_, commits, getStoredAt) => {
  expect(await find(commits, 10, getStoredAt)).toMatchObject({ last: 5 });
});

test('the result is that of reading the whole log, whatever the files’ times are', async () => {
  const random = createSeededRandom(1);
  for (let round = 0; round < 300; round += 1) {
    let now = 0;
    const nextCommit = () => (now += 1 + random.below(3));
    const commits = Array.from({ length: 1 + random.below(12) }, () =>
      Array.from({ length: random.below(3) }, nextCommit),
    );
    const time = random.below(now + 2);

    const { last } = await find(commits, time, () => random.below(now + 2));
    expect(last).toBe(commits.flat().findLast((commit) => commit <= time));
  }
});
