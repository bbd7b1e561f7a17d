import { expect, test } from '@jest/globals';
import { countAffordableJobs, findConnectionShortage, listUnusedDumpJobs } from '#core/sets/dump-jobs.ts';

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
