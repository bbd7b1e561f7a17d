import { ECSClient } from '@aws-sdk/client-ecs';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { combineCaptureTrackers, createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createDumpTaskSource } from '#aws/sets/dump-captures.ts';
import { createDumpTracker } from '#aws/sets/dump-tracker.ts';
import { DumpOrder } from '#core/aws/dump-task.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { Captured } from '#core/sets/receipts.ts';
import { getAttemptPrefix, getTaskResultKey } from '#vault/layout/layout.ts';
import { writeDumpResult, writeHeartbeat } from '#vault/sets/dump-records.ts';
import { createFakeEcs } from '../../fakes/aws/ecs.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { serveAwsJson } from '../../support/aws-json.ts';
import type { Loopback } from '../../support/loopback.ts';

const place = {
  cluster: 'arn:aws:ecs:eu-central-1:111111111111:cluster/dumps',
  taskDefinition: 'arn:aws:ecs:eu-central-1:111111111111:task-definition/dump:1',
  subnets: ['subnet-1'],
  securityGroups: ['sg-1'],
};
const order = {
  network: 'acme',
  node: 'validator-1',
  slot: '2026-01-01T00:00:00Z',
  fence: 1,
  component: 'participant',
  role: 'participant',
  protocol: 'splice',
  predecessors: [],
  prefix: getAttemptPrefix('validator-1', '2026-01-01T00:00:00Z', 1),
} as unknown as CaptureOrder;
const of = DumpOrder.pick({ network: true, node: true, slot: true, fence: true, component: true }).parse({
  network: order.network,
  node: order.node,
  slot: order.slot,
  fence: order.fence,
  component: order.component,
});
const KEY = `${order.prefix}participant.dump.zst.sealed`;
const captured = (key = KEY) =>
  Captured.parse({
    startedAt: '2026-01-01T00:00:00.000Z',
    endedAt: '2026-01-01T00:01:00.000Z',
    versions: {},
    notes: {},
    artifacts: [
      { key, size: 4, sha256: 'a'.repeat(64), content: 'pg_dump-custom', encodings: ['zstd'], plain: { size: 9 } },
    ],
  });

let ecs: ReturnType<typeof createFakeEcs>;
let server: Loopback;
let vault: MemoryVault;
let client: ECSClient;
let minutes = 0;
let pauses: number[] = [];

beforeEach(async () => {
  ecs = createFakeEcs();
  server = await serveAwsJson(ecs.operations);
  vault = new MemoryVault();
  [minutes, pauses] = [0, []];
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  client = new ECSClient({ region: 'eu-central-1', endpoint: server.origin, credentials });
});
afterEach(async () => {
  client.destroy();
  await server[Symbol.asyncDispose]();
});

const captures = (taskDefinition = place.taskDefinition) => {
  const clock = { now: () => new Date(Date.now() + minutes * 60_000) };
  const database = { urlSecretArn: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:db' };
  const at = { ...place, taskDefinition };
  const pause = async (seconds: number) => pauses.push(seconds);
  return createCaptureDispatcher({
    trackers: { dump: createDumpTracker({ vault, ecs: client, clock }) },
    findSource: () => createDumpTaskSource({ at: 'somewhere', database, placement: at }, { ecs: client, clock, pause }),
  });
};

describe('starting a dump task', () => {
  test('starting the same dump twice runs only one ECS task', async () => {
    const handles = [await captures().start(order), await captures().start(order)];
    expect(new Set(handles.map((each) => JSON.parse(each.slice(5)).task)).size).toBe(1);
    expect(ecs.tasks()).toHaveLength(1);
    const variables = ecs.tasks()[0]?.input.overrides.containerOverrides[0].environment ?? [];
    expect(variables.map(({ name }) => name)).toEqual(['LEDGERHOLD_ORDER']);
    expect(JSON.parse(variables[0]?.value ?? '')).toMatchObject({
      fence: 1,
      source: { urlSecretArn: expect.any(String) },
    });
  });

  test('each new attempt at a backup starts its own ECS task to dump the database', async () => {
    await captures().start(order);
    await captures().start({ ...order, fence: 2 } as CaptureOrder);
    expect(ecs.tasks()).toHaveLength(2);
  });

  test('the ECS task is found again if the response to starting it is lost', async () => {
    ecs.plan('RunTask', 'lost');
    const handle = await captures().start(order);
    expect(ecs.calls).toEqual(['RunTask', 'RunTask']);
    expect(handle).toContain(ecs.tasks()[0]?.arn);
    expect(ecs.tasks()).toHaveLength(1);
  });

  test.each(['RESOURCE:CPU', 'Capacity is unavailable at this time. Please try again later'])(
    'starting a dump task waits for capacity when ECS says %s, then fails with a named error',
    async (failure) => {
      ecs.plan('RunTask', { failure }, 2);
      await captures().start(order);
      expect(pauses).toEqual([20, 40]);
      ecs.plan('RunTask', { failure }, 4);
      const started = captures().start({ ...order, fence: 2 } as CaptureOrder);
      await expect(started).rejects.toMatchObject({
        name: 'NoTaskCapacity',
        message: expect.stringContaining(failure),
      });
      expect(ecs.tasks()).toHaveLength(1);
    },
  );

  test('starting a dump task waits when over the vCPU quota, and says which quota to raise', async () => {
    const error = 'ClientException';
    ecs.plan(
      'RunTask',
      { error, message: 'You’ve reached the limit on the number of vCPUs you can run concurrently' },
      4,
    );
    await expect(captures().start(order)).rejects.toMatchObject({
      name: 'NoTaskCapacity',
      remedy: expect.stringContaining('Service Quotas'),
    });
  });

  test('starting a dump task fails at once on a permanent error', async () => {
    ecs.plan('RunTask', { failure: 'AGENT' });
    await expect(captures().start(order)).rejects.toMatchObject({ name: 'DumpTaskRefused' });
    ecs.plan('RunTask', { error: 'AccessDeniedException' });
    await expect(captures().start(order)).rejects.toMatchObject({ name: 'DumpTaskRefused', kind: 'usage' });
    expect(pauses).toEqual([]);
  });

  test('starting the same dump twice runs only one ECS task, even if the task definition changed in between', async () => {
    await captures().start(order);
    const started = captures(`${place.taskDefinition}1`).start(order);
    await expect(started).rejects.toMatchObject({ message: expect.stringContaining('ConflictException') });
    expect(ecs.tasks()).toHaveLength(1);
  });

  test('starting a dump task retries a throttled call, and names the service if throttling lasts', async () => {
    ecs.plan('RunTask', { error: 'ThrottlingException' });
    await captures().start(order);
    ecs.plan('RunTask', { error: 'ThrottlingException' }, 3);
    await expect(captures().start(order)).rejects.toMatchObject({ name: 'EcsUnavailable', kind: 'external' });
  });
});

describe('waiting for a dump', () => {
  const handle = async () => captures().start(order);
  const poll = async (given?: string) => captures().poll(given ?? (await handle()), 0);
  const stopped = { lastStatus: 'STOPPED', stopCode: 'EssentialContainerExited', stoppedReason: 'OutOfMemoryError' };

  test('the progress shown for an ECS dump task comes from its latest heartbeat', async () => {
    expect(await poll()).toMatchObject({ ended: false, progress: { bytes: 0 } });
    await writeHeartbeat(vault, of, 1, new Date(), 5);
    await writeHeartbeat(vault, of, 2, new Date(), 700);
    expect(await poll()).toMatchObject({ ended: false, progress: { bytes: 700 } });
  });

  test('a dump task is polled less often the longer it takes', async () => {
    const given = await handle();
    expect(await poll(given)).toMatchObject({ lookAgainSeconds: 15 });
    minutes = 10;
    expect(await poll(given)).toMatchObject({ lookAgainSeconds: 150 });
  });

  test('polling finds a dump task’s result in the vault, even if ECS has forgotten the task', async () => {
    const given = await handle();
    await writeDumpResult(vault, of, { status: 'captured', captured: captured() });
    await vault.putOnce(KEY, Buffer.from('dump'));
    const forgotten = given.replace('task/dumps/0', 'task/dumps/9');
    expect(await poll(forgotten)).toEqual({ ended: true, progress: { bytes: 9 } });
    expect(await captures().finish(forgotten)).toEqual(captured());
  });

  test.each(['DumpGaveWay', 'TableChanged'])('a dump task’s %s fails its run under that name', async (name) => {
    const failure = { name, message: 'pid 7 waited', remedy: 'Wait.' };
    await writeDumpResult(vault, of, { status: 'failed', ...failure });
    await expect(poll()).rejects.toMatchObject(failure);
  });

  test('polling a failed dump task reports its error name, message and remedy', async () => {
    const failure = { name: 'WrongPassword', message: 'db refuses backup', remedy: 'Correct the secret.' };
    await writeDumpResult(vault, of, { status: 'failed', ...failure });
    await expect(poll()).rejects.toMatchObject({
      name: 'DumpFailed',
      message: expect.stringContaining('WrongPassword: db refuses'),
      remedy: failure.remedy,
    });
  });

  test.each([
    [stopped, 'DumpTaskStopped', 'OutOfMemoryError'],
    [{ ...stopped, containers: [{ exitCode: 137 }] }, 'DumpTaskStopped', 'exit code 137'],
    [{ ...stopped, containers: [{ exitCode: 0 }] }, 'DumpTaskStopped', 'exit code 0'],
    [{ ...stopped, stoppedReason: 'Capacity is unavailable at this time' }, 'NoTaskCapacity', 'no capacity'],
    [{ lastStatus: 'HIBERNATING' }, 'DumpTaskUnknown', 'HIBERNATING'],
  ])('polling an ECS dump task in the state %j fails with the error %s', async (taskState, name, message) => {
    const given = await handle();
    ecs.say(taskState);
    await expect(poll(given)).rejects.toMatchObject({ name, message: expect.stringContaining(message) });
  });

  test('polling a dump task fails if ECS still cannot find it after a grace period', async () => {
    const given = (await handle()).replace('task/dumps/0', 'task/dumps/9');
    // ECS may take so long to know a task that it has started.
    minutes = 4;
    expect(await poll(given)).toMatchObject({ ended: false });
    minutes = 6;
    await expect(poll(given)).rejects.toMatchObject({ name: 'DumpTaskUnknown', kind: 'unknown' });
  });

  test('an ECS dump task counts as failed after 15 minutes without a heartbeat', async () => {
    const given = await handle();
    minutes = 14;
    await poll(given);
    minutes = 16;
    await expect(poll(given)).rejects.toMatchObject({
      name: 'DumpTaskSilent',
      message: expect.stringContaining('not begun'),
    });
    await writeHeartbeat(vault, of, 1, new Date(), 5);
    minutes = 14;
    expect(await poll(given)).toMatchObject({ ended: false });
    minutes = 17;
    await expect(poll(given)).rejects.toMatchObject({ message: expect.stringContaining('no sign of life for 1') });
  });

  test('polling a dump task retries a throttled call', async () => {
    const given = await handle();
    ecs.plan('DescribeTasks', { error: 'ThrottlingException' }, 2);
    expect(await poll(given)).toMatchObject({ ended: false });
  });
});

describe('finishing a dump task', () => {
  const finish = async () => captures().finish(await captures().start(order));

  test('reading an ECS dump task’s result fails if the result file or the dump is missing', async () => {
    await expect(finish()).rejects.toThrow('left no result');
    await writeDumpResult(vault, of, { status: 'captured', captured: captured() });
    await expect(finish()).rejects.toThrow('not in the vault');
    await vault.putOnce(KEY, Buffer.from('dumped'));
    await expect(finish()).rejects.toThrow('with 4 bytes');
  });

  test('a dump task’s result is refused if it lists another task’s files', async () => {
    await writeDumpResult(vault, of, { status: 'captured', captured: captured(`${order.prefix}validator-app.dump`) });
    await expect(finish()).rejects.toThrow('not its own');
  });

  test('a dump task’s result file is refused if it is a copy of the one from another backup attempt', async () => {
    const other = { ...of, fence: 2 } as typeof of;
    await writeDumpResult(vault, other, { status: 'captured', captured: captured() });
    const moved = await vault.get(getTaskResultKey(other, 'participant'));
    await vault.putOnce(getTaskResultKey(of, 'participant'), moved ?? Buffer.of());
    await expect(finish()).rejects.toMatchObject({ name: 'NotADocument' });
  });

  test('asking for the result of an ECS dump task that was never started fails', async () => {
    const trackers = combineCaptureTrackers({
      dump: createDumpTracker({ vault, ecs: client, clock: { now: () => new Date() } }),
    });
    await expect(trackers.finish('dump {}')).rejects.toMatchObject({ name: 'CaptureFailed' });
  });
});
