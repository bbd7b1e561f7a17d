import { describe, expect, test } from '@jest/globals';
import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildExecutionName, type Executions, isExecutionArn } from '#core/aws/executions.ts';
import { Fence } from '#core/names.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { type FakeStepFunctions, startFakeStepFunctions } from '../../fakes/aws/step-functions.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createExecutionSteps, DEPLOYMENT, MACHINE } from '../../support/cli/on-aws.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';
import { buildToyRun, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

async function opened(): Promise<FakeStepFunctions & { readonly executions: never } & { readonly ours: Executions }> {
  const fake = await startFakeStepFunctions(MACHINE);
  const ours = createDeploymentExecutionsClient(DEPLOYMENT, getBackupMachineName('toy-net'), {
    maxAttempts: 3,
    endpoint: fake.endpoint,
    credentials: { accessKeyId: 'key', secretAccessKey: 'secret' },
  });
  return Object.assign(fake, { ours }) as never;
}
const byName = (fake: { readonly executions: unknown }, id: string) => {
  const found = (fake.executions as FakeStepFunctions['executions']).get(id);
  if (found === undefined) throw new Error(`no execution ${id}`);
  return found;
};

test('a Step Functions execution gets a valid name with the node, scheduled time and start time', () => {
  const now = new Date('2026-11-21T10:00:00.500Z');
  const name = buildExecutionName('validator-1', '2026-11-21T09:00:00Z', now);
  expect(name).toMatch(/^validator-1-2026-11-21T090000Z-[0-9a-z]+$/);
  expect(buildExecutionName('validator-1', '2026-11-21T09:00:00Z', new Date(now.getTime() + 1))).not.toBe(name);
  const longest = buildExecutionName('n'.repeat(24), `s${'+'.repeat(20)}${'.'.repeat(43)}`, now);
  expect(longest).toMatch(/^[\w.-]{1,80}$/);
});

test('a Step Functions execution’s ARN is told apart from the id of a local backup process', () => {
  expect(isExecutionArn('arn:aws:states:eu-central-1:111111111111:execution:ledgerhold-a_Backup:x')).toBe(true);
  expect(isExecutionArn('arn:aws-us-gov:states:us-gov-west-1:111111111111:execution:m:x')).toBe(true);
  expect(isExecutionArn('host/boot/pid:[4026531836]/7/123/nonce')).toBe(false);
});

describe('Step Functions executions', () => {
  test('a Step Functions execution starts only once, even if the response is lost', async () => {
    await using fake = await opened();
    fake.plan('StartExecution', 'drop after');
    const id = await fake.ours.start('n-1', { run: 1 });
    expect(id).toBe(`${MACHINE.replace('stateMachine', 'execution')}:n-1`);
    expect(fake.log).toEqual(['StartExecution', 'StartExecution']);
    expect(await fake.ours.describe(id)).toMatchObject({ id, status: 'running', input: { run: 1 } });
  });

  test('the name of a finished Step Functions execution cannot be reused', async () => {
    await using fake = await opened();
    const id = await fake.ours.start('n-1', { run: 1 });
    expect(await fake.ours.start('n-1', { run: 1 })).toBe(id);
    byName(fake, id).succeed({});
    expect(await captureRejection(fake.ours.start('n-1', { run: 1 }))).toMatchObject({ name: 'ExecutionNameTaken' });
  });

  test('looking up a Step Functions execution tells how it ended, or that it does not exist', async () => {
    await using fake = await opened();
    const good = await fake.ours.start('a', {});
    const bad = await fake.ours.start('b', {});
    const aborted = await fake.ours.start('c', {});
    byName(fake, String(good)).succeed({ done: true });
    byName(fake, String(bad)).fail('OrderViolated', '{"errorMessage":"reversed"}');
    byName(fake, String(aborted)).end('ABORTED');
    expect(await fake.ours.describe(String(good))).toMatchObject({ status: 'succeeded', output: { done: true } });
    expect(await fake.ours.describe(String(bad))).toMatchObject({
      status: 'failed',
      error: { name: 'OrderViolated', cause: '{"errorMessage":"reversed"}' },
    });
    expect(await fake.ours.describe(String(aborted))).toMatchObject({ status: 'aborted' });
    expect(await fake.ours.describe(`${String(good)}x`)).toBeUndefined();
  });

  test('an unknown Step Functions execution status is not treated as running', async () => {
    await using fake = await opened();
    const id = await fake.ours.start('a', {});
    byName(fake, id).end('SOMETHING_NEW');
    expect(await captureRejection(fake.ours.describe(id))).toMatchObject({
      name: 'StepFunctionsUnavailable',
      message: expect.stringContaining('SOMETHING_NEW'),
    });
  });

  test('only running Step Functions executions are listed, across all pages', async () => {
    await using fake = await opened();
    const ids: string[] = [];
    for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) ids.push(await fake.ours.start(name, {}));
    byName(fake, String(ids[2])).end('ABORTED');
    expect([...(await fake.ours.listRunning())].sort()).toEqual(ids.filter((_, index) => index !== 2));
  });

  test('backup progress lists the Step Functions states entered since the last poll, oldest first', async () => {
    await using fake = await opened();
    const id = await fake.ours.start('a', {});
    const execution = byName(fake, id);
    execution.enter('LockRun');
    for (let n = 0; n < 250; n++) execution.enter('CheckComponentBackup', { ticket: { component: 'app' } });
    execution.enter('SignManifest');
    const all = await fake.ours.listEnteredStates(id, 0, 1000);
    expect(all.map(({ event }) => event)).toEqual(Array.from({ length: 252 }, (_, n) => n + 2));
    expect(all[1]).toMatchObject({ state: 'CheckComponentBackup', component: 'app' });
    expect(await fake.ours.listEnteredStates(id, 0, 1)).toMatchObject([
      { state: 'SignManifest', component: undefined },
    ]);
    expect(await fake.ours.listEnteredStates(id, 252, 1000)).toHaveLength(1);
    expect(await fake.ours.listEnteredStates(id, 253, 1000)).toEqual([]);
    expect(await fake.ours.listEnteredStates(`${id}-just-begun`, 0, 1000)).toEqual([]);
  });

  test.each([
    ['StateMachineDoesNotExist', 400, 'NotDeployed', 'usage'],
    ['AccessDeniedException', 400, 'StepFunctionsRefused', 'usage'],
    ['ExpiredTokenException', 400, 'StepFunctionsRefused', 'usage'],
    ['ThrottlingException', 400, 'StepFunctionsUnavailable', 'external'],
    ['InternalFailure', 500, 'StepFunctionsUnavailable', 'external'],
  ])('%s from Step Functions becomes a named error with a remedy', async (type, status, name, kind) => {
    await using fake = await opened();
    fake.plan('StartExecution', { status, type }, 5);
    const error = await captureRejection(fake.ours.start('a', {}));
    expect(error).toMatchObject({ name, kind, message: expect.stringContaining(MACHINE) });
    expect(dumpError(error)).not.toContain('secret');
  });

  test('throttled Step Functions calls are retried', async () => {
    await using fake = await opened();
    fake.plan('DescribeExecution', { status: 400, type: 'ThrottlingException' }, 2);
    expect(await fake.ours.describe(await fake.ours.start('a', {}))).toMatchObject({ status: 'running' });
  });
});

describe('redriving a Step Functions execution', () => {
  test('resuming an aborted backup on AWS fails and changes nothing if another run has since made that backup', async () => {
    await using fake = await opened();
    const fixture = { vault: new MemoryVault(), keys: generateKeys(), now: () => new Date('2026-11-01T00:00:00Z') };
    const slot = '2026-11-01T00:00:00Z';
    // The first attempt claims, and is ended from outside before it starts a capture.
    fake.onStart = async (execution) => {
      await createExecutionSteps(fixture, execution).claim(execution.arn);
      execution.end('ABORTED');
    };
    // A redrive goes on behind what was done: at the first capture, with the fence that was claimed.
    fake.onRedrive = async (execution) => {
      const run = buildToyRun(slot);
      const { waves } = await planWaves(
        { run, fence: Fence.parse(1) },
        { lookupProtocol: () => createExecutionSteps(fixture, execution).ports.lookupProtocol() },
      );
      const [ticket] = waves.flat();
      if (ticket === undefined) throw new Error('no ticket');
      await startCapture({ ticket, components: run.components }, createExecutionSteps(fixture, execution).ports).then(
        () => execution.succeed({}),
        ({ name, message }: Error) => execution.fail(name, JSON.stringify({ errorMessage: message })),
      );
    };
    const id = await fake.ours.start('first', { run: buildToyRun(slot) });
    await untilEnded(fake.ours, id);
    const later = { ...fixture, now: () => new Date('2026-11-01T01:00:00Z') };
    await runToyBackup(later, slot);
    const before = new Map(fixture.vault.objects);
    await fake.ours.redrive(id);
    expect(await untilEnded(fake.ours, id)).toMatchObject({ status: 'failed', error: { name: 'StaleFence' } });
    expect(fixture.vault.objects).toEqual(before);
  });

  test('a Step Functions execution that did not fail cannot be redriven', async () => {
    await using fake = await opened();
    const id = await fake.ours.start('a', {});
    expect(await captureRejection(fake.ours.redrive(id))).toMatchObject({
      name: 'StepFunctionsRefused',
      message: expect.stringContaining('ExecutionNotRedrivable'),
    });
  });
});

async function untilEnded(executions: Executions, id: string) {
  for (;;) {
    const found = await executions.describe(id);
    if (found?.status !== 'running') return found;
  }
}
