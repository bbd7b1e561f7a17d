import { expect, test } from '@jest/globals';
import {
  addSetback,
  type DumpPlan,
  type DumpTimes,
  FIRST_DUMP_PLAN,
  getDumpPlan,
  planNextDump,
  toPlanNotes,
} from '#core/sets/dump-plan.ts';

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
  expect(planNextDump(FIRST_DUMP_PLAN, times).jobs).toBe(jobs);
});

/** The connections of a series of dumps, which know of each other only by their notes. */
function listJobs(count: number, getNextPlan: (plan: DumpPlan, index: number) => DumpPlan): number[] {
  let plan = FIRST_DUMP_PLAN;

  return Array.from({ length: count }, (_, index) => {
    const { jobs } = plan;
    const notes = Object.entries(toPlanNotes(getNextPlan(plan, index)));
    plan = getDumpPlan(Object.fromEntries(notes.map(([name, value]) => [`app.${name}`, value])), 'app');
    return jobs;
  });
}

const listRangedDumps = (jobs: readonly number[]): number[] => jobs.flatMap((each, index) => (each > 1 ? index : []));

/** A dump of 2 GB over connections of 10 MB/s, which share a link. */
function timeDump(jobs: number, linkSpeed = Infinity): DumpTimes {
  const bytes = 2e9;
  const seconds = bytes / Math.min(jobs * 10e6, linkSpeed);
  return { bytes, seconds, waitedSeconds: 0.95 * seconds, connectionSeconds: jobs > 1 ? jobs * seconds : undefined };
}

test.each([1.3, 1.5, 1.9])('dumps do not alternate if the vault is %d times as fast as one connection', (ratio) => {
  // Buffers hide the vault's time until the vault is the limit.
  const ranged = { bytes: 2e9, seconds: 200 / ratio, waitedSeconds: 1, connectionSeconds: 200 };
  const jobs = listJobs(5, (plan) => planNextDump(plan, plan.jobs === 1 ? timeDump(1) : ranged));

  expect(jobs).toEqual([1, 6, 2, 2, 2]);
});

test('ranges that always fail are tried again after 1, 8, 64 and then every 512 dumps', () => {
  const jobs = listJobs(1200, (plan) => (plan.jobs > 1 ? addSetback(plan) : planNextDump(plan, timeDump(1))));
  expect(listRangedDumps(jobs)).toEqual([1, 3, 12, 77, 590, 1103]);
});

test('failures with a success between them cost one dump each', () => {
  const jobs = listJobs(8, (plan, index) =>
    index === 1 || index === 4 ? addSetback(plan) : planNextDump(plan, timeDump(plan.jobs)),
  );
  expect(jobs).toEqual([1, 6, 1, 6, 6, 1, 6, 6]);
});

test('connections that share the limit of one are tried as rarely as those that fail', () => {
  const jobs = listJobs(100, (plan) => planNextDump(plan, timeDump(plan.jobs, 10e6)));
  expect(listRangedDumps(jobs)).toEqual([1, 3, 12, 77]);
});

test('connections that slow each other down are no reason for more', () => {
  expect(listJobs(4, (plan) => planNextDump(plan, timeDump(plan.jobs, 20e6)))).toEqual([1, 6, 6, 6]);
});

test.each([
  ['4', 4, 4],
  [undefined, 1, 0],
  ['5000', 8, 512],
  ['-3', 1, 0],
  ['2.5', 1, 0],
  ['many', 1, 0],
])('the note %j in a manifest gives %i connections, or a pause of %i', (note, jobs, pause) => {
  const facts: Record<string, string> = { 'app.suggestedJobs': '6' };
  if (note !== undefined) Object.assign(facts, { 'participant.suggestedJobs': note, 'participant.rangePause': note });

  expect(getDumpPlan(facts, 'participant')).toMatchObject({ jobs, pause });
});
