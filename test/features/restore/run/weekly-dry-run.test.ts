import { expect, test } from '@jest/globals';
import { getDryRunOutcome } from '#core/restore/weekly-dry-run.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';
import { WORLDS } from '#test/support/restore/recovery-kinds.ts';

const { runWeeklyDryRun } = await import('#features/restore/run/weekly-dry-run.ts');
const { NetworkWouldFork } = await import('#features/restore/survey/other-nodes.ts');
const { NotTheOwner, PlanOutdated, SnapshotGone } = await import('#features/restore/shared/errors.ts');
const { IdentityNeeded } = await import('#vault/transfer/artifact.ts');

const check = ({ ctx }: CantonWorld) => runWeeklyDryRun(ctx, { node: 'bank', last: undefined, seconds: 600 });

/** The check of the backup throws these errors, one at each attempt. */
function failVerification(world: CantonWorld, ...errors: Error[]): void {
  const createRun = world.createRun.bind(world);
  const verify = async () => {
    const error = errors.shift();
    if (error !== undefined) throw error;
  };
  world.createRun = (notes) => ({ ...createRun(notes), verify });
}

test.each(Object.entries(WORLDS))('a running node passes, and nothing changes: %s', async (_, create) => {
  await using world = await create();
  world.start();
  const keys = [...world.vault.objects.keys()];

  const result = await check(world);

  expect(result && [getDryRunOutcome(result), result.failure]).toEqual(['passed', undefined]);
  expect([world.acts, [...world.vault.objects.keys()], await world.isPaused()]).toEqual([[], keys, false]);
});

const GONE = new SnapshotGone('s', 'it was deleted');

test.each([
  ['a lasting refusal fails', [GONE, GONE], { failure: { check: 'verify', remedy: GONE.remedy } }],
  ['a refusal that is not repeated passes', [GONE], { unchecked: [] }],
  ['a reader that is ahead is left out', [new NetworkWouldFork('bank', 'bank/2', ['ahead'])], { unchecked: [] }],
  ['a missing key is not checked', [new IdentityNeeded('k', 'age')], { unchecked: [{ isLasting: true }] }],
  ['a missing right is not checked', [new NotTheOwner('p', {} as never)], { unchecked: [{ isLasting: true }] }],
  ['a newer backup is not checked', [new PlanOutdated('newer')], { unchecked: [{ isLasting: false }] }],
  ['a bug does not end the scheduler', [new TypeError('bug')], { unchecked: [{ check: 'verify' }] }],
])('%s', async (_, errors, expected) => {
  await using world = await WORLDS.dump();
  failVerification(world, ...errors);

  const result = await check(world);

  expect(result).toMatchObject(expected);
  expect(result?.failure !== undefined).toBe('failure' in expected);
});

test.each([
  ['fails', {}, { failure: { name: 'DeploymentUnusable' } }],
  ['is not checked if only this user has it', { isLocal: true }, { unchecked: [{ check: 'deployment' }] }],
])('an obstacle to stopping the node %s', async (_, more, expected) => {
  await using world = await WORLDS.dump();
  world.obstacles.push({ level: 'fail', problem: 'UNIT_MISSING', text: 'no such unit', remedy: 'Add it.', ...more });

  expect(await check(world)).toMatchObject(expected);
});

test('a connected SQL console refuses a dry run, but not the weekly one', async () => {
  await using world = await WORLDS.dump();
  const connect = world.connect.bind(world);
  const listClients = async () => [{ text: 'psql', program: 'psql', mayWrite: true, ours: false }];
  world.connect = (address) => ({ ...connect(address), listClients }) as never;

  await expect(world.run({ dryRun: true })).rejects.toMatchObject({ name: 'ConditionFailed' });
  expect(await check(world)).toEqual({ at: expect.any(String), unchecked: [] });
});

test('none is made during a recovery, which then continues', async () => {
  await using world = await WORLDS['dump without a deployment']();
  world.start();
  expect(await world.run()).toMatchObject({ status: 'WAITING' });

  expect(await check(world)).toBeUndefined();
  expect(await world.run()).toMatchObject({ status: 'WAITING' });
});
