import { expect, test } from '@jest/globals';
import {
  countAffordableJobs,
  findConnectionShortage,
  getSuggestedJobs,
  isLimitedByConnection,
  listUnusedDumpJobs,
  suggestDumpJobs,
} from '../../../src/core/sets/dump-jobs.ts';

test.each([
  [600, 1000, true],
  [400, 1000, false],
  [2, 2, false],
])('a dump that waits %i of %i seconds is limited by its connection: %s', (waited, total, isLimited) => {
  expect(isLimitedByConnection(waited, total)).toBe(isLimited);
});

test.each([
  ['server', 9, 3, undefined, undefined],
  ['server', 8, 3, undefined, 'it needs 9 free connections, and the server has 8'],
  ['role', -1, 3, undefined, 'it needs 9 free connections, and the role has 0'],
  ['server', 22, 3, { server: 2, role: 0 }, 'the 3 dumps of its wave need 23 free connections, and the server has 22'],
  ['server', 9, 17, { server: 2, role: 0 }, undefined],
  ['role', 9, 3, { server: 2, role: 0 }, undefined],
  ['role', 9, 3, { server: 2, role: 1 }, 'the 2 dumps of its wave need 16 free connections, and the role has 9'],
  ['database', 9, 3, { server: 2, role: 2 }, undefined],
] as const)(
  'four jobs, if the %s has %i free connections and %i of ours, beside %j: %s',
  (scope, free, ours, others, why) => {
    expect(findConnectionShortage([{ scope, free, ours }], 4, others)).toBe(why);
  },
);

test('a backup warns only of the dumps that could not use `dumpJobs`', () => {
  const others = { 'app.dumpJobs': '4', 'mediator.suggestedJobsUnused': 'the server is full' };
  expect(listUnusedDumpJobs({ ...others, 'participant.dumpJobsUnused': 'the server is full' })).toEqual([
    'participant was dumped over one connection, despite `dumpJobs`: the server is full',
  ]);
});

test.each([
  ['one slow connection', 8, { bytes: 400e6, seconds: 200, waitedSeconds: 195 }],
  ['one slow connection, within a minute', 1, { bytes: 100e6, seconds: 50, waitedSeconds: 49 }],
  ['a slow vault', 1, { bytes: 400e6, seconds: 200, waitedSeconds: 20 }],
  ['a connection of 20 MB/s', 3, { bytes: 4e9, seconds: 200, waitedSeconds: 170 }],
  ['overloaded cores', 1, { bytes: 1.6e9, seconds: 75, waitedSeconds: 45 }],
  ['the server’s processor', 1, { bytes: 20e9, seconds: 200, waitedSeconds: 150 }],
  ['eight slow connections', 8, { bytes: 400e6, seconds: 30, waitedSeconds: 25, connectionSeconds: 200 }],
  [
    'the vault, with eight slow connections',
    8,
    { bytes: 400e6, seconds: 50, waitedSeconds: 1, connectionSeconds: 200 },
  ],
  ['eight connections, for about a minute', 8, { bytes: 120e6, seconds: 9, waitedSeconds: 8, connectionSeconds: 58 }],
  ['the vault, with eight fast connections', 1, { bytes: 4e9, seconds: 400, waitedSeconds: 1, connectionSeconds: 200 }],
  [
    'eight connections that have become fast',
    1,
    { bytes: 20e9, seconds: 60, waitedSeconds: 20, connectionSeconds: 200 },
  ],
])('after a dump that was limited by %s, the next one uses %i', (_, jobs, times) => {
  expect(suggestDumpJobs(times)).toBe(jobs);
});

test.each([1.1, 1.5, 1.9])('dumps do not alternate if the vault is %d times as fast as one connection', (ratio) => {
  const bytes = 2e9;
  const connectionSeconds = 200;
  // Buffers hide the vault's time until the vault is the limit.
  const dumpWith = (jobs: number): number => {
    if (jobs === 1) return suggestDumpJobs({ bytes, seconds: connectionSeconds, waitedSeconds: 190 });
    return suggestDumpJobs({ bytes, seconds: connectionSeconds / ratio, waitedSeconds: 1, connectionSeconds });
  };

  expect([dumpWith(1), dumpWith(6), dumpWith(2)]).toEqual([6, 2, 2]);
});

test.each([
  ['4', 4],
  [undefined, 1],
  ['5000', 8],
  ['-3', 1],
  ['2.5', 1],
  ['many', 1],
])('the suggestion %j of a manifest gives %i connections', (note, jobs) => {
  const facts = { 'app.suggestedJobs': '6', ...(note !== undefined && { 'participant.suggestedJobs': note }) };
  expect(getSuggestedJobs(facts, 'participant')).toBe(jobs);
});

test.each([
  [[{ scope: 'server', free: 94, ours: 3 }], undefined, 21],
  [[{ scope: 'server', free: 25, ours: 3 }], undefined, 4],
  [[{ scope: 'server', free: 94, ours: 3 }], { server: 2, role: 0 }, 5],
  [
    [
      { scope: 'server', free: 94, ours: 3 },
      { scope: 'role', free: 17, ours: 3 },
    ],
    { server: 1, role: 0 },
    2,
  ],
] as const)(
  'with the limits %j, beside %j, a quarter of the free connections allows %i readers',
  (limits, others, jobs) => {
    expect(countAffordableJobs(limits, others)).toBe(jobs);
  },
);

test('the dumps of several nodes that start together leave a shared server its last connections', () => {
  const allowed = 60;

  const taken = [1, 2, 3, 4, 5, 8].map((dumps) => {
    // Each has opened its first three connections, and counts before any has opened more.
    const limits = [{ scope: 'server', free: allowed - 3 * dumps, ours: 3 * dumps }] as const;
    const jobs = Math.min(8, countAffordableJobs(limits));
    return jobs < 2 ? dumps * 3 : dumps * (3 + jobs);
  });
  expect(taken).toEqual([11, 22, 27, 24, 15, 24]);
});
