/**
 * A provider's nodes in one account, in virtual time: the workflows of backups, restore tests and retention, the read-back
 * and the watchdog, against an RDS that throttles and has exactly the quota that `plan` asks for.
 */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { listSeeds, testInLongRun } from '../support/seeds.ts';
import { bundleWorker } from '../support/simulation/bundle.ts';
import type { Fleet, FleetOutcome } from '../support/simulation/fleet-worker.ts';

const BUNDLE = join(import.meta.dirname, `../../node_modules/.cache/simulation/${randomUUID()}.mjs`);
const TIMEOUT_MS = 3_600_000;

let worker: Worker;
beforeAll(async () => {
  await bundleWorker(BUNDLE, 'fleet-worker.ts');
  worker = new Worker(BUNDLE, { resourceLimits: { maxYoungGenerationSizeMb: 192 } });
});
afterAll(async () => {
  await worker.terminate();
  await rm(BUNDLE);
});

async function play(fleet: Pick<Fleet, 'nodes' | 'days'> & Partial<Fleet>): Promise<FleetOutcome> {
  const [seed = 1] = listSeeds(1);
  worker.postMessage({ seed, sharing: 0, snapshotMinutes: 2, testEveryDays: 1, ...fleet } satisfies Fleet);
  const [outcome] = await once(worker, 'message');
  return outcome;
}

function expectHealthy(outcome: FleetOutcome, backupsOfEach: number): void {
  expect(outcome).toMatchObject({ failures: [], alarms: [] });
  expect(new Set(outcome.backups)).toEqual(new Set([backupsOfEach]));
  expect(outcome.longestGapHours).toBeLessThan(6);
  expect(outcome.mostSnapshots).toBeLessThanOrEqual(outcome.planned);
  expect(outcome.throttled).toBeGreaterThan(0);
}

test('a fleet with restore tests misses no backup, raises no alarm, and needs most of its budget', async () => {
  const outcome = await play({ nodes: 4, sharing: 2, days: 2, retention: { keepLast: 1 } });

  expectHealthy(outcome, 12);
  expect(outcome.tests).toEqual(Array(8).fill('passed'));
  expect(outcome.mostSnapshots).toBeGreaterThan(0.8 * outcome.planned);
});

test('nodes whose turns on one server take hours all get their backups', async () => {
  expectHealthy(
    await play({ nodes: 6, sharing: 6, days: 0.5, snapshotMinutes: 25, retention: { keepLast: 3, daily: 2 } }),
    3,
  );
});

test('the failed runs of one node leave the quota to the others', async () => {
  const outcome = await play({ nodes: 2, days: 1.5, failingHours: 32, retention: { keepLast: 1 } });

  expect(outcome.backups).toEqual([1, 9]);
  expect(outcome.failures).toEqual([expect.stringContaining('KMS key that participant-0')]);
  expect(outcome.mostSnapshots).toBeLessThanOrEqual(outcome.planned);
});

test('RDS calls and listed snapshots grow linearly with the nodes', async () => {
  const small = await play({ nodes: 3, days: 1 / 3 });
  const large = await play({ nodes: 12, days: 1 / 3 });

  expect(large.calls).toBeLessThan(5 * small.calls);
  expect(large.listedSnapshots).toBeLessThan(5 * small.listedSnapshots);
});

testInLongRun(
  '40 nodes run for 35 days within the quota that plan asks for',
  async () => {
    const outcome = await play({
      nodes: 40,
      sharing: 10,
      days: 35,
      snapshotMinutes: 4,
      testEveryDays: 7,
      retention: { keepLast: 1 },
    });

    expectHealthy(outcome, 35 * 6);
    expect(new Set(outcome.tests)).toEqual(new Set(['passed']));
    expect(outcome.tests.length).toBeGreaterThanOrEqual(40 * 5);
  },
  TIMEOUT_MS,
);
