import { randomUUID } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { type RdsNetwork, startRdsNetwork } from '#test/support/restore/rds-network.ts';

const HOUR = 3_600_000;

let network: RdsNetwork;

beforeAll(async () => {
  network = await startRdsNetwork();
  await network.backup('bank', network.clock.now - 3 * HOUR);
  await network.backup('sync', network.clock.now - 2 * HOUR);
});
afterAll(async () => network[Symbol.asyncDispose]());

/** Whether the node's plan is marked as one to the end of the logs, and whether it says so. */
async function planBank(choice: '--node' | '--lost', ...args: string[]) {
  const out = join(network.folder, randomUUID());
  expect(await network.cli(['restore', 'plan', choice, 'bank', ...args, '--out', out])).toMatchObject({ exit: 0 });

  const name = choice === '--node' ? '' : (await readdir(out)).find((each) => each.startsWith('bank-'));
  const { isToLogEnd, components } = RestorePlan.parse(JSON.parse(await readFile(join(out, name ?? ''), 'utf8')));
  const hasNotice = components.some(({ notices = [] }) => notices.some(({ code }) => code === 'LOG_END'));
  return { isToLogEnd, hasNotice };
}

test.each(['--node', '--lost'] as const)('the planner marks a plan to the end of the logs: %s', async (choice) => {
  expect(await planBank(choice, '--at', 'latest')).toEqual({ isToLogEnd: true, hasNotice: true });
});

test('the planner marks no plan to a chosen time or backup', async () => {
  const unmarked = { isToLogEnd: undefined, hasNotice: false };

  expect(await planBank('--node', '--at', formatIsoSeconds(network.clock.now - HOUR))).toEqual(unmarked);
  expect(await planBank('--node', '--set', 'latest')).toEqual(unmarked);
});
