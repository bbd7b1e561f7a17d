import { expect, test } from '@jest/globals';
import { chooseJobs, parseCores } from '#io/postgres/servers/capacity.ts';

test.each([
  ['one more than the cores of the server', undefined, 6, 90, 1, 2, 7],
  ['few on a small server', undefined, 2, 90, 1, 64, 3],
  ['based on this machine if the server’s cores are unknown', undefined, undefined, 90, 1, 8, 9],
  ['limited by this machine’s cores', undefined, 32, 90, 1, 1, 4],
  ['at most 16 by default', undefined, 96, 90, 1, 96, 16],
  ['what was asked for', 24, 2, 90, 1, 2, 24],
  ['limited by the free connections', 24, 2, 13, 3, 2, 3],
  ['one on a full server', 24, 2, 0, 1, 2, 1],
])(
  'the number of parallel jobs that a restore chooses is %s',
  (_, requested, cores, freeConnections, databases, localCores, jobs) => {
    expect(chooseJobs(requested, { cores, freeConnections }, databases, localCores)).toBe(jobs);
  },
);

test.each([
  ['0-7', '', 8],
  ['0,2-3,8-11', 'max 100000\n', 7],
  ['0-63', '250000 100000\n', 3],
  ['0-1', '800000 100000\n', 2],
])('a database server with the CPU list %s and the cgroup quota %j is counted as %i cores', (list, quota, cores) => {
  expect(parseCores(`Name:\tpostgres\nCpus_allowed:\tff\nCpus_allowed_list:\t${list}\n`, quota)).toBe(cores);
});

test('a server’s core count is unknown if its CPU and quota files are missing', () => {
  expect(parseCores('', '')).toBeUndefined();
});
