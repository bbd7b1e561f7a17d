import { describe, expect, test } from '@jest/globals';
import type { LiveDeployment, Service } from '#features/restore/deployment/deployment.ts';
import type { Context } from '#features/shared/context.ts';
import { mockSource } from '#test/support/restore/replace-exports.ts';

// Each deployment has two services, and the second is the one that varies. No program runs: `answers` has their output.

/** By the end of a command. Any other command fails. */
let answers: Readonly<Record<string, string | object>> = {};
let error = '';
let deployment: LiveDeployment | undefined;
let ecsServices: Readonly<Record<string, object | undefined>> = {};

mockSource('io/process/program', {
  runProgram: async ({ argv }: { readonly argv: string[] }) => {
    const answer = Object.entries(answers).find(([end]) => argv.at(-1)?.endsWith(end))?.[1];
    const output = typeof answer === 'object' ? JSON.stringify(answer) : (answer ?? '');
    return { status: answer === undefined ? 1 : 0, stdout: Buffer.from(output), stderr: error };
  },
});
mockSource('aws/deployment/ecs-services', {
  openEcsCluster: () => ({
    find: async (name: string) => ecsServices[name],
    hasStoppingTasks: async (name: string) => 'isStopping' in (ecsServices[name] ?? {}),
  }),
});
mockSource('features/restore/deployment/open', {
  openDeployment: () => deployment,
  listDeploymentObstacles: async () => [],
});
const { checkAppsDown, checkDeploymentDown, checkDeploymentUp, checkServicesHealthy } = await import(
  '#features/restore/deployment/control.ts'
);
const { openCompose } = await import('#features/restore/deployment/compose.ts');
const { openEcs } = await import('#features/restore/deployment/ecs.ts');
const { openKubernetes } = await import('#features/restore/deployment/kubernetes.ts');
const { openSystemd } = await import('#features/restore/deployment/systemd.ts');

const ctx = { childEnv: {} } as Context;

/** The state of the second service. The first is down, so the node is down only if the second is. */
async function readSecondService(opened: LiveDeployment): Promise<Service | undefined> {
  deployment = opened;
  const [first, second] = await opened.listServices();

  expect(first?.state).toBe('down');
  const isDown = second === undefined || second.state === 'down';
  expect((await checkDeploymentDown(ctx, 'bank'))?.state).toBe(isDown ? 'done' : 'not-done');
  return second;
}

describe('a Kubernetes Deployment', () => {
  const open = () => openKubernetes(ctx, { namespace: 'sv', deployments: ['app', 'node'] } as never);
  const buildPod = (phase: string, containers: object[] = [], metadata: object = {}, owner = 'ReplicaSet node-5b8') => {
    const [kind, name] = owner.split(' ');
    const ownerReferences = [
      { kind: 'Other', name: 'other' },
      { kind, name },
    ];
    return {
      metadata: { name: 'pod', ownerReferences, ...metadata },
      status: { phase, containerStatuses: containers },
    };
  };
  const ready = { ready: true, state: { running: {} } };
  const running = buildPod('Running', [ready, ready]);
  const terminating = buildPod('Running', [ready], { deletionTimestamp: '2026-11-01T00:00:00Z' });
  const strangers = ['StatefulSet node-pg', 'ReplicaSet node-ui-5b8'].map((owner) =>
    buildPod('Running', [], {}, owner),
  );

  test.each<[string, number | undefined, object[], Service['state'], boolean | undefined]>([
    ['no pod', 0, [], 'down', undefined],
    ['pods that have ended', 0, [buildPod('Failed'), buildPod('Succeeded')], 'down', undefined],
    ['a terminating pod', 0, [buildPod('Failed'), terminating], 'changing', undefined],
    ['a pending pod', 0, [buildPod('Pending')], 'changing', undefined],
    ['a pod on a lost machine', 0, [buildPod('Unknown')], 'changing', undefined],
    ['a pod, after it was deleted', undefined, [running], 'changing', undefined],
    ['no pod, after it was deleted', undefined, [], 'down', undefined],
    ['no pod yet', 1, [], 'changing', undefined],
    ['only a terminating pod', 1, [terminating], 'changing', undefined],
    ['only a pending pod', 1, [buildPod('Pending')], 'changing', undefined],
    ['a waiting container', 1, [buildPod('Running', [ready, { state: {} }])], 'changing', undefined],
    ['a running pod besides a terminating one', 1, [terminating, running], 'up', true],
    ['a container that is not ready', 1, [buildPod('Running', [ready, { ...ready, ready: false }])], 'up', false],
  ])('with %s (%s replicas)', async (_case, replicas, pods, state, isHealthy) => {
    const describeWorkload = (count: number) => ({ metadata: { name: 'any' }, spec: { replicas: count } });
    error = 'Error from server (NotFound)';
    answers = {
      'pods -o json': { items: [...strangers, ...pods] },
      'deployment/app -o json --show-managed-fields': describeWorkload(0),
      ...(replicas !== undefined && { 'deployment/node -o json --show-managed-fields': describeWorkload(replicas) }),
    };

    const service = await readSecondService(open());

    expect([service?.state, service?.isHealthy]).toEqual([state, isHealthy]);
  });

  test('that cannot be read is not down', async () => {
    error = 'Error from server (Forbidden)';
    answers = { 'pods -o json': { items: [] } };
    deployment = open();

    expect(await checkDeploymentDown(ctx, 'bank')).toMatchObject({ state: 'unknown' });
  });
});

test.each([
  ['active', 'up'],
  ['reloading', 'up'],
  ['activating', 'changing'],
  ['deactivating', 'changing'],
  ['inactive', 'down'],
  ['failed', 'down'],
  ['active\nType=oneshot\nRemainAfterExit=yes', 'up'],
  ['active\nType=oneshot', undefined],
])('a systemd unit that is %j is %s', async (activeState, state) => {
  answers = { ' app': 'ActiveState=inactive', ' node': `ActiveState=${activeState}` };

  const service = await readSecondService(openSystemd(ctx, { units: ['app', 'node'] } as never));

  expect(service?.state).toBe(state);
});

test.each([
  [{ State: 'running', ExitCode: 0 }, 'up', undefined],
  [{ State: 'running', Health: 'healthy' }, 'up', true],
  [{ State: 'running', Health: 'starting' }, 'up', false],
  [{ State: 'restarting' }, 'changing', undefined],
  [{ State: 'paused' }, 'changing', undefined],
  [{ State: 'removing' }, 'changing', undefined],
  [{ State: 'exited', ExitCode: 137 }, 'down', undefined],
  [{ State: 'created' }, 'down', undefined],
  [{ State: 'exited', ExitCode: 0 }, undefined, undefined],
])('the Compose container %j is %s', async (container, state, isHealthy) => {
  const others = ['db', 'orphan'].map((name) => ({ Service: name, State: 'running' }));
  const containers = [...others, { Service: 'app', State: 'dead' }, { Service: 'node', ...container }];
  answers = { '--services': 'db\napp\nnode', json: containers.map((each) => JSON.stringify(each)).join('\n') };
  const project = { dir: '.', postgresService: 'db', start: 'docker compose up -d', stop: 'docker compose down' };

  const service = await readSecondService(openCompose(ctx, project, {}));

  expect([service?.state, service?.isHealthy]).toEqual([state, isHealthy]);
});

test.each([
  [{}, 'down'],
  [{ running: 1 }, 'changing'],
  [{ pending: 1 }, 'changing'],
  [{ running: 1, pending: 1 }, 'changing'],
  [{ isStopping: true }, 'changing'],
  [{ desired: 1, pending: 1 }, 'changing'],
  [{ desired: 1, running: 1 }, 'up'],
])('the ECS service %j is %s', async (counts, state) => {
  ecsServices = { node: { desired: 0, running: 0, pending: 0, ...counts } };

  const service = await readSecondService(openEcs({ cluster: 'ledger', services: ['deleted', 'node'] } as never));

  expect(service?.state).toBe(state);
});

test.each<[Omit<Service, 'name'>[], string]>([
  [[], 'undefined undefined undefined undefined'],
  [[{ state: 'down' }, { state: 'down' }], 'done not-done done not-done'],
  [[{ state: 'down' }, { state: 'up' }], 'not-done not-done done not-done'],
  [[{ state: 'up' }, { state: 'changing' }], 'not-done not-done not-done not-done'],
  [[{ state: 'up', isHealthy: true }, { state: 'up' }], 'not-done done not-done undefined'],
  [
    [
      { state: 'up', isHealthy: true },
      { state: 'up', isHealthy: false },
    ],
    'not-done done not-done not-done',
  ],
  [
    [
      { state: 'up', isHealthy: true },
      { state: 'up', isHealthy: true },
    ],
    'not-done done not-done done',
  ],
])('for the app and node %j, the checks down, up, apps down and healthy are: %s', async (states, expected) => {
  const services = states.map((each, at) => ({ ...each, name: `service ${at}`, isApp: at === 0 }));
  deployment = { listServices: async () => services, listObstacles: async () => [] };

  const checks = [checkDeploymentDown, checkDeploymentUp, checkAppsDown].map((check) => check(ctx, 'bank'));
  const results = await Promise.all([...checks, checkServicesHealthy(ctx, 'bank', () => true)]);

  expect(results.map((result) => String(result?.state)).join(' ')).toBe(expected);
});
