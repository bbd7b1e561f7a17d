import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { buildNodeControl } from '#core/restore/deployments.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import { Command } from '#core/restore/plan.ts';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import {
  assertDeploymentsUsable,
  checkAppsDown,
  checkDeploymentDown,
  checkDeploymentUp,
  checkServicesHealthy,
} from '#features/restore/deployment/control.ts';
import { listDeploymentObstacles } from '#features/restore/deployment/open.ts';
import { createRun } from '#features/restore/run/actions.ts';
import { describeRunningNodes } from '#features/restore/run/running.ts';
import type { FenceConfirmation } from '#features/restore/shared/fence-statement.ts';
import { withDependentUnits } from '#features/restore/steps/dependents.ts';
import { runDetached } from '#io/process/command.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { type FakeService, startFakeEcs } from '../../fakes/ecs.ts';
import { loadTestContext } from '../../support/context.ts';

let cwd = '';
const write = (name: string, text: string) => writeFileSync(join(cwd, name), text, { mode: 0o755 });
/** A program that prints the answer whose key is among its arguments, and fails if there is none. */
function standIn(name: string, answers: Readonly<Record<string, string | object>> = {}, error = 'refused'): void {
  const cases = Object.entries(answers).map(
    ([words, answer]) => `*'${words}'*) echo '${typeof answer === 'string' ? answer : JSON.stringify(answer)}';;`,
  );
  write(name, `#!/bin/sh\ncase "$*" in ${cases.join(' ')} *) echo '${error}' >&2; exit 1;; esac\n`);
}
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-deployment-'));
  for (const name of ['docker', 'kubectl', 'systemctl', 'sudo', 'pkcheck']) standIn(name);
});
afterEach(() => rmSync(cwd, { recursive: true }));

function load(deployment: object) {
  const components = { participant: { postgres: { url: 'postgres://node@127.0.0.1:1/participant' } } };
  const nodes = [{ name: 'bank', protocol: 'canton', deployment, components }];
  const rest = { network: 'lab', vault: { folder: './vault' }, encryption: 'none', signing: { keyFile: './key.pem' } };
  write('ledgerhold.yaml', JSON.stringify({ ...rest, nodes }));
  return loadTestContext({ cwd, env: { PATH: `${cwd}:/usr/bin:/bin` } });
}
const describeObstacles = async (deployment: object): Promise<string> =>
  (await listDeploymentObstacles(await load(deployment), 'bank'))
    .map(({ level, text, remedy }) => `${level}: ${text}. ${remedy}`)
    .join('\n');

const RECOVERY: Recovery = {
  nodes: [NodeName.parse('bank')],
  steps: ['stop-bank', 'resume-backups'].map((id) => ({ id, title: id, action: 'commands' })),
  summary: [],
  facts: [],
  loses: [],
  after: [],
};

test.each([
  [{ compose: { dir: './gone' } }, /gone does not exist/],
  [{ compose: { dir: '.', start: 'docker compose up', stop: 'docker compose down -v' } }, /deletes the volumes/],
  [{ commands: { start: './typo', stop: 'true' } }, /`start` calls .\/typo/],
  [{ commands: { start: 'true', stop: 'echo "' } }, /`stop` is not a valid/],
  [{ commands: { start: 'true', stop: 'sudo true' } }, /wants a password/],
  [{ systemd: { units: ['a'] } }, /systemd cannot be asked: refused/],
])('a recovery refuses the deployment %j, unless a person stands in for it', async (deployment, message) => {
  const ctx = await load(deployment);
  await expect(assertDeploymentsUsable(ctx, RECOVERY)).rejects.toThrow(message);
  await expect(assertDeploymentsUsable(ctx, RECOVERY, ['stop-bank'])).resolves.toBeUndefined();
});

describe('ECS', () => {
  const ecs = { cluster: 'ledger', services: ['Node'], apps: ['Wallet'], region: 'us-east-1' };
  const { stop = [], start = [], split } = buildNodeControl({ ecs }) ?? {};
  const createServices = (): Record<'Node' | 'Wallet', FakeService> => ({
    Node: { desired: 1, tags: {} },
    Wallet: {
      desired: 2,
      tags: { team: 'ledger' },
      suspended: {
        DynamicScalingInSuspended: true,
        DynamicScalingOutSuspended: false,
        ScheduledScalingSuspended: false,
      },
    },
  });
  afterEach(() => void jest.restoreAllMocks());

  async function open(options: Parameters<typeof startFakeEcs>[0]) {
    const fake = await startFakeEcs(options);
    jest.replaceProperty(process, 'env', { ...fake.env, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' });
    const ctx = await load({ ecs });
    const run = createRun(
      ctx,
      { timeoutSeconds: 600, reloadContext: async () => ctx },
      {} as FenceConfirmation,
      createNotes(),
    );
    return { ...fake, ctx, run };
  }

  test('services stay down despite autoscaling, and come back as they were, the apps last', async () => {
    const services = createServices();
    const changes: string[] = [];
    await using site = await open({ services, onChange: (name, count) => changes.push(`${name} ${count}`) });
    const { ctx, run } = site;
    expect(await describeObstacles({ ecs })).toBe('');
    services.Node.isDraining = true;
    await run.execute(stop);
    expect(await checkDeploymentDown(ctx, 'bank')).toEqual({
      state: 'not-done',
      detail: 'Node is starting or stopping',
    });
    services.Node = { ...services.Node, isDraining: false };
    expect(await checkDeploymentDown(ctx, 'bank')).toEqual({ state: 'done' });
    await run.execute(split?.nodes ?? []);
    expect(await checkAppsDown(ctx, 'bank')).toEqual({ state: 'done' });
    await run.execute(split?.apps ?? []);
    expect(await checkDeploymentUp(ctx, 'bank')).toEqual({ state: 'done' });
    expect(changes).toEqual(['Wallet 0', 'Node 0', 'Node 1', 'Wallet 2']);
    expect(services.Wallet).toEqual(createServices().Wallet);
  });

  test.each([1, 2, 3, 4, 5])('a stop and a start that fail at change %i can be repeated', async (failing) => {
    const services = createServices();
    let changes = 0;
    await using site = await open({
      services,
      isDenied: (action) => !action.startsWith('Describe') && ++changes === failing,
    });
    for (const commands of [stop, start]) {
      changes = 0;
      await expect(site.run.execute(commands, 'a-step')).rejects.toThrow(/failed: .*AccessDenied/);
      await site.run.execute(commands);
      expect(services.Wallet.desired).toBe(commands === stop ? 0 : 2);
    }
    expect(services).toEqual(createServices());
  });

  test('a missing service, a daemon, suspended autoscaling and a denied request are reported', async () => {
    const services = createServices();
    let isDenied = false;
    await using site = await open({ services, isDenied: () => isDenied });
    await site.run.execute(stop);
    services.Node.isDaemon = true;
    services.Wallet.desired = 1;
    expect(await describeObstacles({ ecs: { ...ecs, services: ['typo', 'Node'] } })).toMatch(
      /^fail: .* no service typo.*\nfail: Node is a daemon.*\nwarn: .*resume DynamicScalingOut, ScheduledScaling,/,
    );
    isDenied = true;
    await expect(assertDeploymentsUsable(site.ctx, RECOVERY)).rejects.toThrow(/AccessDenied/);
    expect(await checkDeploymentDown(site.ctx, 'bank')).toMatchObject({ state: 'unknown' });
  });

  test('a plan has only the command for a person', () => {
    expect(JSON.parse(JSON.stringify(Command.parse(stop[0])))).toEqual({
      run: 'aws ecs update-service --region us-east-1 --cluster ledger --service Wallet --desired-count 0',
      why: expect.stringContaining('autoscaling'),
    });
  });
});

test('a failed command is reported with its error, also if a page of usage follows', async () => {
  const failure = await runDetached(['sh', '-c', 'seq 5; echo ERROR: no hint; seq 10 300; exit 1'], 600, {
    cwd,
    env: process.env,
  });
  expect(failure).toBe('it exited with 1: 1; 2; ERROR: no hint; 298; 299; 300');
});

describe('Docker Compose', () => {
  const compose = { dir: '.', postgresService: 'db', start: './start.sh -s URL -o ""' };
  const containers = ['db', 'node'].map((Service) => JSON.stringify({ Service, State: 'running' })).join('\n');
  const answers = { 'config --services': 'db\nnode', '--format json': containers };
  beforeEach(() => {
    write('start.sh', 'echo "Usage: $0 -s <url> -o <secret> [-m <id>]"\ndocker compose $files up -d');
    write('stop.sh', 'docker compose $files down');
    standIn('docker', answers);
  });

  test('a wrong service, and options that the start script needs, are named', async () => {
    expect(await describeObstacles({ compose })).toBe('');
    expect(await describeObstacles({ compose: { ...compose, postgresService: 'pg' } })).toMatch(
      /^fail.*one of db, node/,
    );
    expect(await describeObstacles({ compose: { ...compose, start: './start.sh -w' } })).toMatch(
      /^fail.*-s <url> -o <secret>\./,
    );
  });

  test('a file that only the container knows must be named if it can move the data', async () => {
    standIn('docker', { ...answers, config_files: `lab ${cwd}/compose.yaml,${cwd}/more.yaml` });
    write('more.yaml', 'services: { node: { image: other } }');
    expect(await describeObstacles({ compose })).toBe('');
    write('more.yaml', 'services: { db: { environment: [CREATE_DATABASE_gateway=gateway] } }');
    expect(await describeObstacles({ compose })).toBe('');
    write('more.yaml', 'services: { db: { environment: { PGDATA: /other } } }');
    expect(await describeObstacles({ compose })).toMatch(/^fail.*another volume/);
    write('more.yaml', 'services: { db: { volumes: ["/disk:/data"] } }');
    expect(await describeObstacles({ compose })).toMatch(/^fail.*another volume/);
    expect(await describeObstacles({ compose: { ...compose, files: ['compose.yaml', 'more.yaml'] } })).toBe('');
  });

  test('the node is the services that its stop ends, without PostgreSQL', async () => {
    expect(await checkDeploymentDown(await load({ compose }), 'bank')).toEqual({
      state: 'not-done',
      detail: 'the service node runs',
    });
    const other = await load({ compose: { ...compose, stop: 'docker compose stop -t 5 other' } });
    expect(await checkDeploymentDown(other, 'bank')).toBeUndefined();
  });
});

describe('Kubernetes', () => {
  const kubernetes = { namespace: 'sv', deployments: ['node'] };
  const pod = (kind: string, name: string, phase = 'Running') => ({
    metadata: { name: `${name}-0`, ownerReferences: [{ kind, name }] },
    status: { phase },
  });
  const others = [
    pod('StatefulSet', 'node-pg'),
    pod('ReplicaSet', 'node-ui-5b8'),
    pod('ReplicaSet', 'node-5b8', 'Failed'),
  ];

  test.each([
    [0, 0, 'done', 'not-done'],
    [0, 1, 'not-done', 'not-done'],
    [1, 0, 'not-done', 'not-done'],
    [1, 1, 'not-done', 'done'],
  ])('with %d replicas and %d pods of its own, down is %s and up is %s', async (replicas, pods, down, up) => {
    const items = [...others, ...Array.from({ length: pods }, () => pod('ReplicaSet', 'node-5b8'))];
    standIn('kubectl', {
      'get pods': { items },
      'get deployment/node': { metadata: { name: 'node' }, spec: { replicas } },
    });
    const ctx = await load({ kubernetes });
    expect(await describeRunningNodes(ctx, RECOVERY)).toHaveLength(up === 'done' ? 1 : 0);
    expect([await checkDeploymentDown(ctx, 'bank'), await checkDeploymentUp(ctx, 'bank')]).toMatchObject([
      { state: down },
      { state: up },
    ]);
  });

  test.each([
    ['done', { ready: true, state: { running: {} } }],
    ['not-done', { ready: false, state: { running: {} } }],
    ['not-done', { ready: false, state: { waiting: { reason: 'CrashLoopBackOff' } } }],
  ])('the health check is %s for the container %j', async (state, container) => {
    const own = { ...pod('ReplicaSet', 'node-5b8'), status: { phase: 'Running', containerStatuses: [container] } };
    standIn('kubectl', { 'get pods': { items: [...others, own] }, 'get deployment': { metadata: { name: 'node' } } });
    expect(await checkServicesHealthy(await load({ kubernetes }), 'bank', () => true)).toMatchObject({ state });
  });

  test.each([{}, { get: '<html>' }])('a cluster that cannot be read is never down: %j', async (answers) => {
    standIn('kubectl', answers);
    expect(await checkDeploymentDown(await load({ kubernetes }), 'bank')).toMatchObject({ state: 'unknown' });
  });

  test('a missing right, Flux and a wrong name are named', async () => {
    const metadata = { name: 'node', labels: { 'helm.toolkit.fluxcd.io/name': 'sv' } };
    standIn('kubectl', { 'get pods': { items: [] }, 'get deployment/node': { metadata } }, '(NotFound)');
    expect(await describeObstacles({ kubernetes: { ...kubernetes, postgres: ['pg'] } })).toMatch(
      /^fail.*may not scale.*\nfail.*flux suspend helmrelease sv.*\nfail.*has no statefulset\/pg/,
    );
    expect(await describeObstacles({ kubernetes: { ...kubernetes, replicasIgnored: true } })).not.toMatch(/Flux/);
  });
});

describe('systemd', () => {
  const systemd = { units: ['node'] };
  beforeEach(() =>
    standIn('systemctl', {
      ' node': 'LoadState=loaded\nActiveState=activating\nRequiredBy=app.service retired.service multi-user.target',
      ' app': 'ActiveState=inactive\nUnitFileState=enabled\nBoundBy=ui.service',
      ' ui': 'ActiveState=active\nRequiredBy=app.service',
      ' retired': 'ActiveState=inactive\nUnitFileState=disabled',
      ' typo': 'LoadState=not-found',
    }),
  );

  test('a wrong name, a user who needs sudo, and a unit that ignores its hold are named', async () => {
    standIn('id', { '-u': '1000' });
    expect(await describeObstacles({ systemd: { units: ['typo'] } })).toMatch(/^fail.*typo is not-found/);
    expect(await describeObstacles({ systemd })).toMatch(/^warn.*unless a polkit rule.*with sudo/);
    write('pkcheck', '#!/bin/sh\nexit 127\n');
    expect(await describeObstacles({ systemd })).toMatch(/^fail.*with sudo/);
    expect(await describeObstacles({ systemd: { ...systemd, sudo: true } })).toMatch(/^fail.*systemctl stop node/);
    standIn('sudo', { '-n -l systemctl': '' });
    expect(await describeObstacles({ systemd: { ...systemd, sudo: true, holdDir: '.' } })).toMatch(/^warn.*%n.hold$/);
  });

  test('a unit that waits for its restart is not down', async () => {
    expect(await checkDeploymentDown(await load({ systemd }), 'bank')).toMatchObject({ state: 'not-done' });
  });

  test('the services that stop with the node start again before backups resume', async () => {
    const { steps } = await withDependentUnits(
      { ctx: await load({ systemd }), vault: createFolderVault(cwd) },
      RECOVERY,
    );
    expect(steps[1]?.directions).toMatchObject([{ run: 'systemctl start app.service ui.service' }]);
  });
});
