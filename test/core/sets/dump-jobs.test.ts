import { expect, test } from '@jest/globals';
import { findConnectionShortage, isLimitedByConnection, listUnusedDumpJobs } from '../../../src/core/sets/dump-jobs.ts';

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
  expect(listUnusedDumpJobs({ 'app.dumpJobs': '4', 'participant.dumpJobsUnused': 'the server is full' })).toEqual([
    'participant was dumped over one connection, despite `dumpJobs`: the server is full',
  ]);
});
