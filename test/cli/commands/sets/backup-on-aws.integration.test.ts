import { rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Config } from '#config/schema.ts';
import { Run } from '#core/sets/run.ts';
import { lookUpError } from '#features/backup/aws/error-docs.ts';
import { openExecutionsClientForNode, openExecutionsClientsForNodes } from '#features/backup/open-executions.ts';
import type { TerminationSignal } from '#features/shared/errors/interrupted.ts';
import type { FakeExecution } from '#test/fakes/aws/step-functions.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { createExecutionSteps, DEPLOYMENT, startAwsFixture } from '#test/support/cli/on-aws.ts';

// Each follows real calls to a server on loopback, with pauses between them.

let on: Awaited<ReturnType<typeof startAwsFixture>>;
beforeEach(async () => {
  on = await startAwsFixture();
});
afterEach(() => on[Symbol.asyncDispose]());

const cli = (args: readonly string[], onStart?: (send: (signal: TerminationSignal) => void) => void) =>
  runCli([...args, '--json'], { cwd: on.cwd, ...(onStart && { onStart }) });

/** A run as the deployed steps would make it. */
async function play(execution: FakeExecution): Promise<void> {
  const steps = createExecutionSteps(on.fixture, execution);
  execution.enter('LockRun');
  const claimSlot = await steps.claim(execution.arn);
  if (claimSlot.outcome !== 'taken') return execution.succeed({ claimSlot });
  for (const component of ['app', 'ledger']) execution.enter('StartComponentBackup', { ticket: { component } });
  await steps.capture(claimSlot.fence);
  execution.enter('SignManifest');
  execution.succeed({ claimSlot, sealManifest: await steps.seal(claimSlot.fence) });
}

describe('backup of a node that is deployed', () => {
  test('`backup` of a node on AWS starts Step Functions, shows progress, and prints the usual result', async () => {
    on.fake.onStart = play;
    const { exit, json, stderr } = await cli(['backup', '--slot', 'before-upgrade', '--reason', 'pre-upgrade']);
    expect(json()).toMatchObject({
      ok: true,
      code: 'SEALED',
      outcome: 'sealed',
      set: 'toy-1/1',
      slot: 'before-upgrade',
      reason: 'pre-upgrade',
      execution: expect.stringMatching(/:execution:ledgerhold-toy-net_Backup:toy-1-before-upgrade-/),
    });
    expect(exit).toBe(0);
    for (const line of ['LockRun', 'app: StartComponentBackup', 'SignManifest']) expect(stderr).toContain(line);
    const [started] = on.fake.executions.values();
    const { run } = JSON.parse(started?.input ?? '');
    expect(Run.parse(run)).toMatchObject({
      network: 'toy-net',
      node: 'toy-1',
      protocol: 'canton',
      reason: 'pre-upgrade',
      pollSeconds: 30,
      components: [{ component: 'app', role: 'participant' }],
    });
  });

  test('backup on AWS does not repeat a scheduled backup that is finished or running', async () => {
    on.fake.onStart = play;
    await cli(['backup', '--slot', 'a']);
    expect((await cli(['backup', '--slot', 'a'])).json()).toMatchObject({ code: 'ALREADY_SEALED', set: 'toy-1/1' });
    on.fake.onStart = async (execution) => {
      await createExecutionSteps(on.fixture, execution).claim('somebody else');
      await play(execution);
    };
    const running = await cli(['backup', '--slot', 'b']);
    expect([running.exit, running.json()['code']]).toEqual([4, 'SLOT_RUNNING']);
  });

  test.each([
    ['OrderViolated', 1],
    ['KmsKeyUnusable', 2],
    ['VaultUnavailable', 4],
    ['StaleFence', 5],
    ['Lambda.Unknown', 4],
  ])('if a backup on AWS fails with the error %s, `backup` exits with %i and prints a remedy', async (name, exit) => {
    on.fake.onStart = (execution) => execution.fail(name, '{"errorType":"x","errorMessage":"what went wrong"}');
    const failed = await cli(['backup']);
    expect(failed.exit).toBe(exit);
    expect(failed.json()).toMatchObject({ ok: false, error: { name, message: 'what went wrong' } });
    expect((failed.json()['error'] as { remedy: string }).remedy).not.toBe('');
  });

  test('`backup` fails if the AWS deployment backed up a different RDS instance than the config names', async () => {
    const playOn = (instance: string) => async (execution: FakeExecution) => {
      const steps = createExecutionSteps(on.fixture, execution);
      steps.ports.captures.source = () => ({ kind: 'rds', at: `rds:instance:${instance}` });
      const claimSlot = await steps.claim(execution.arn);
      await steps.capture();
      execution.succeed({ claimSlot, sealManifest: await steps.seal() });
    };
    on.fake.onStart = playOn('old-db');
    const outdated = await cli(['backup', '--slot', 'a']);
    expect(outdated.exit).toBe(2);
    expect(outdated.json()['error']).toMatchObject({
      name: 'DeploymentOutdated',
      message: expect.stringContaining('from rds:instance:old-db, but the config names rds:instance:app-db'),
      remedy: expect.stringContaining('cdk deploy'),
    });
    on.fake.onStart = playOn('app-db');
    expect((await cli(['backup', '--slot', 'b'])).exit).toBe(0);
  });

  test('`backup` on AWS succeeds with a warning if the user cannot read the record of what was backed up', async () => {
    on.fake.onStart = async (execution) => {
      const steps = createExecutionSteps(on.fixture, execution);
      const claimSlot = await steps.claim(execution.arn);
      await steps.capture();
      const sealManifest = await steps.seal();
      // A link to itself is unreadable also for root.
      const runs = join(on.cwd, 'vault/sets/toy-1/runs');
      await rename(runs, join(on.cwd, 'runs'));
      await symlink(runs, runs);
      execution.succeed({ claimSlot, sealManifest });
    };
    expect(await cli(['backup'])).toMatchObject({
      exit: 0,
      stderr: expect.stringContaining('could not check the sources of toy-1/1'),
    });
  });

  test('`backup` exits with 4 if someone else stops its execution on AWS', async () => {
    on.fake.onStart = (execution) => execution.end('ABORTED');
    const { exit, json } = await cli(['backup']);
    expect([exit, json()['code']]).toEqual([4, 'EXECUTION_ABORTED']);
  });

  test('Ctrl-C leaves a backup running on AWS, and says so', async () => {
    let interrupt: (signal: TerminationSignal) => void = () => {};
    on.fake.onStart = () => setTimeout(() => interrupt('SIGINT'), 300);
    const { exit, json } = await cli(['backup'], (send) => {
      interrupt = send;
    });
    expect(exit).toBe(130);
    expect(json()).toMatchObject({ error: { remedy: expect.stringContaining('The run continues') } });
    const [started] = on.fake.executions.values();
    expect(started?.status).toBe('RUNNING');
    expect(on.fake.log).not.toContain('StopExecution');
  });

  test('`backup` rejects an invalid scheduled time before making any AWS call', async () => {
    expect((await cli(['backup', '--slot', 'no slot'])).exit).toBe(2);
    expect(on.fake.log).toEqual([]);
  });
});

test('nodes in different VPCs use separate state machines, and all are checked for running backups', async () => {
  const place = (id: string) => ({ id: `vpc-${id}`, subnets: [`subnet-${id}`], securityGroups: [`sg-${id}`] });
  const node = (name: string, id: string) => ({
    name,
    protocol: 'canton',
    components: { participant: { rds: 'p' } },
    vpc: place(id),
  });
  const config = Config.parse({
    network: 'toy-net',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: DEPLOYMENT,
    nodes: [node('here', '0a1b2c3d'), node('there', '1a1b2c3d')],
  });
  const started = async (name: string) => {
    const executions = await openExecutionsClientForNode(config, name);
    return executions.start(`x-${name}`, {}).then(
      (id) => id,
      (error: Error) => error.message,
    );
  };
  expect(await started('here')).toContain(':execution:ledgerhold-toy-net_Backup:x-here');
  // The fake knows the first machine alone, and says so of the other.
  expect(await started('there')).toContain('ledgerhold-toy-net_Group2_Backup');
  expect(await openExecutionsClientsForNodes(config, ['here', 'there'])).toHaveLength(2);
  expect(await openExecutionsClientsForNodes(config, ['there'])).toHaveLength(1);
});

describe('status of a node that is deployed', () => {
  const statusOf = async () => {
    const { exit, json } = await cli(['status']);
    expect(exit).toBe(0);
    return (json()['nodes'] as Record<string, unknown>[])[0];
  };
  const started = async (act: (execution: FakeExecution) => unknown) => {
    const ready = Promise.withResolvers<void>();
    on.fake.onStart = async (execution) => {
      await act(execution);
      ready.resolve();
    };
    let interrupt: (signal: TerminationSignal) => void = () => {};
    const backup = cli(['backup', '--slot', 's1'], (send) => {
      interrupt = send;
    });
    await ready.promise;
    interrupt('SIGINT');
    await backup;
  };

  test('status on AWS shows the running backup, its start and its step, and nothing once it has ended', async () => {
    expect(await statusOf()).toMatchObject({ inProgress: null });
    await started(async (execution) => {
      await createExecutionSteps(on.fixture, execution).claim(execution.arn);
      execution.enter('CheckComponentBackup', { ticket: { component: 'app' } });
    });
    expect(await statusOf()).toMatchObject({
      inProgress: { run: 's1', since: expect.stringMatching(/^20..-.*Z$/), step: 'app: CheckComponentBackup' },
    });
    const [execution] = on.fake.executions.values();
    execution?.fail('CaptureFailed', '');
    expect(await statusOf()).toMatchObject({ inProgress: null });
  });

  test('status reports a dead Step Functions execution as failed, even before its lock expires', async () => {
    await started(async (execution) => {
      await createExecutionSteps(on.fixture, execution).claim(execution.arn);
      execution.end('ABORTED');
    });
    expect(await statusOf()).toMatchObject({
      inProgress: null,
      running: [],
      failed: { slot: 's1', error: { name: 'ExecutionGone', message: expect.stringContaining('can take over') } },
    });
  });

  test('status shows a just-started backup as running even if Step Functions does not list it yet', async () => {
    await started(async (execution) => {
      await createExecutionSteps(on.fixture, execution).claim(execution.arn);
    });
    on.fake.unlisted = true;
    expect(await statusOf()).toMatchObject({ inProgress: { run: 's1', step: 'claimed' }, running: [{ slot: 's1' }] });
  });

  test('status on AWS uses only the vault if Step Functions cannot be queried, and says so', async () => {
    await started(async (execution) => {
      await createExecutionSteps(on.fixture, execution).claim(execution.arn);
    });
    on.fake.plan('ListExecutions', { status: 400, type: 'AccessDeniedException' });
    expect(await statusOf()).toMatchObject({
      inProgress: { run: 's1', step: 'claimed' },
      running: [{ slot: 's1' }],
      unasked: expect.stringContaining('AccessDeniedException'),
    });
  });
});

test('the remedy for a failed backup on AWS is looked up by the error’s name', async () => {
  expect(await lookUpError('StaleSet')).toEqual({
    kind: 'violation',
    remedy: expect.stringMatching(/^[A-Z].*\.$/),
  });
  expect(await lookUpError('SomethingElse')).toEqual({ kind: 'external' });
});
