import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CloudWatchClient, DescribeAlarmsCommand, PutMetricDataCommand } from '@aws-sdk/client-cloudwatch';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { AccountRootPrincipal, type IRole, Role } from 'aws-cdk-lib/aws-iam';
import { mockClient } from 'aws-sdk-client-mock';
import { Assessment } from '#core/checks/findings.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { Ledgerhold, type LedgerholdProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { createLoopbackCertificate } from '#test/support/certificate.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { useRealTime } from '#test/support/clock.ts';
import { type Deployment, deploy } from '#test/support/deployment/deployment.ts';
import { listDenials } from '#test/support/deployment/policies.ts';
import { listResources } from '#test/support/deployment/resources.ts';
import { skipPauses } from '#test/support/deployment/skip-pauses.ts';
import { LightningWorld } from '#test/support/lightning/lightning-world.ts';

// A stack with two Lightning nodes on two machines. Its functions run against fakes of AWS that enforce the roles' policies.

useRealTime();
const home = mkdtempSync(join(tmpdir(), 'ln-'));
const folder = join(home, 'node/regtest');
const world = new LightningWorld(folder);
const cloudWatch = mockClient(CloudWatchClient);
const ROLES = ['shop-machine', 'cafe-machine', 'on-call'];
let deployment: Deployment;
let firstRun: Awaited<ReturnType<typeof serveOnce>>;

function defineApp(more: Partial<LedgerholdProps>, context: Record<string, unknown> = {}, hasCafe = true): App {
  const app = new App({ outdir: mkdtempSync(join(home, 'out-')), context });
  const stack = new Stack(app, 'Ledger', { env: { account: '111111111111', region: 'eu-central-1' } });
  const [shop, cafe, onCall] = ROLES.map(
    (roleName) => new Role(stack, roleName, { roleName, assumedBy: new AccountRootPrincipal() }) as IRole,
  ) as [IRole, IRole, IRole];
  const common = { protocol: 'lightning', acceptLoss: ['channels'] };
  const nodes = [
    { ...common, name: 'shop', folder, machine: shop },
    ...(hasCafe ? [{ ...common, name: 'cafe', folder: join(home, 'absent'), machine: cafe }] : []),
  ];
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes, ...more }).grantRestore(onCall);
  return app;
}

async function runAs(role: string, ...args: string[]) {
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: deployment.aws.origin,
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: role,
    AWS_SECRET_ACCESS_KEY: randomUUID(),
    AWS_EC2_METADATA_DISABLED: 'true',
    XDG_STATE_HOME: join(home, role),
  });
  const result = await runCli(['--stack', 'Ledger', ...args], { cwd: home });
  return { ...result, denials: deployment.aws.denials.splice(0) };
}

const findResource = (end: string) => deployment.resources.find(({ path }) => path.endsWith(`${end}/Resource`));
const listObjects = () => deployment.aws.buckets.getStore(findResource('Storage/Vault')?.name ?? '').objects;
const listLockedKeys = () =>
  deployment.aws.needs.filter(({ action }) => action === 's3:PutObjectRetention').map(({ resource }) => resource);

/** Answers for the alarms that the stack has. */
const answerAlarms = (raised?: string) =>
  cloudWatch.on(DescribeAlarmsCommand).callsFake(({ AlarmNames: [name] }) => ({
    MetricAlarms: deployment.resources
      .filter(({ properties }) => properties['AlarmName'] === name)
      .map(() => ({ StateValue: name === raised ? 'ALARM' : 'OK' })),
  }));

async function serveOnce() {
  const before = new Set(listObjects().keys());
  using _pauses = skipPauses();
  const { denials } = await runAs('shop-machine', 'serve', '--once');

  const added = [...listObjects().keys()].filter((key) => !before.has(key));
  const reports = cloudWatch.commandCalls(PutMetricDataCommand).map(({ args: [{ input }] }) => input);
  return { denials, added, reports, locked: listLockedKeys() };
}

beforeAll(async () => {
  world.copyOldDisk();
  rmSync(world.path('config'));
  await world.start();
  cloudWatch.on(PutMetricDataCommand).resolves({});
  answerAlarms();

  const { recipient } = await generateAgeIdentity();
  const secondVault = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
  const settings = { aws: { reports: { every: 'day' } } };
  deployment = await deploy(defineApp({ recipients: [recipient], retention: { keepLast: 1 }, secondVault, settings }), {
    rds: [],
    secrets: {},
    members: {},
    enforced: ROLES,
    deployedAt: new Date(0),
    certificate: (await createLoopbackCertificate()).cert.toString(),
    runTask: async () => {},
  });
  await deployment.fireSchedules(new Date().toISOString(), (path) => path.includes('/Config/'));
  firstRun = await serveOnce();
});
afterAll(async () => {
  world.stop();
  await deployment[Symbol.asyncDispose]();
  rmSync(home, { recursive: true });
});

test('a machine backs up its own node with the stack’s config alone, locks it, and reports', () => {
  const { denials, added, reports, locked } = firstRun;
  expect(denials).toEqual([]);

  expect(added).toContain('acme/sets/shop/manifests/00000001.json');
  expect(added.filter((key) => key.split('/')[2] !== 'shop')).toEqual([]);
  expect(locked).toContainEqual(expect.stringContaining('/sets/shop/manifests/00000001.json'));

  expect(reports.at(-1)).toMatchObject({
    Namespace: 'Ledgerhold/acme/shop',
    MetricData: [
      { MetricName: 'MachineChecks', Value: 1 },
      // The node's settings name a replica that does not answer.
      { MetricName: 'ReplicaFaults', Value: 1 },
      { MetricName: 'MachinePages', Value: 0 },
      { MetricName: 'MachineNotices', Value: 0 },
    ],
  });
});

test('each report has an alarm, and silence pages', () => {
  const alarms = deployment.resources.filter(({ properties }) => properties['Namespace'] === 'Ledgerhold/acme/shop');
  const Dimensions = [
    { Name: 'network', Value: 'acme' },
    { Name: 'node', Value: 'shop' },
  ];
  expect(alarms.map(({ properties }) => properties)).toMatchObject([
    { MetricName: 'ReplicaFaults', Dimensions, AlarmActions: { length: 2 } },
    { MetricName: 'MachinePages', Dimensions, AlarmActions: { length: 2 } },
    { MetricName: 'MachineNotices', Dimensions, AlarmActions: { length: 1 } },
    { MetricName: 'MachineChecks', Dimensions, AlarmActions: { length: 2 }, TreatMissingData: 'breaching' },
  ]);
});

test('a machine may not decrypt or delete, nor write or report for another node', async () => {
  const vault = `${findResource('Storage/Vault')?.arn}/acme`;
  const report = (node: string) => ({
    action: 'cloudwatch:PutMetricData',
    resource: '*',
    context: { 'cloudwatch:namespace': `Ledgerhold/acme/${node}` },
  });
  const ofStack = ['settings', 'retention', 'copied', 'retired'].map((name) => `evidence/shop.${name}`);
  const decisive = [
    'sets/shop/tombstones',
    'holds/shop',
    'restores/shop',
    'rollbacks/shop',
    'ledgers/all',
    'maintenance',
  ];
  const foreign = ['sets/cafe/manifests', 'configs', 'keys', 'canary/messages/machines', ...ofStack, ...decisive];
  const forbidden = [
    { action: 'kms:Decrypt', resource: findResource('Storage/EnvelopeKey')?.arn ?? '' },
    { action: 's3:DeleteObject', resource: `${vault}/sets/shop/runs/a` },
    ...foreign.map((prefix) => ({ action: 's3:PutObject', resource: `${vault}/${prefix}/a.json` })),
    report('cafe'),
  ];
  const needs = [...forbidden, report('shop')].map((each) => ({ role: 'shop-machine', ...each }));
  expect(await listDenials(deployment.resources, needs)).toHaveLength(forbidden.length);
});

test('the stack may delete the chunks that a machine stores', async () => {
  const role = findResource('RetainNode/Role')?.name ?? '';
  const resource = `${findResource('Storage/Vault')?.arn}/acme/sets/shop/pieces/a/1/b`;
  expect(await listDenials(deployment.resources, [{ role, action: 's3:DeleteObject', resource }])).toEqual([]);
});

test('`status` elsewhere shows both nodes, and does not look for their folders', async () => {
  const { stdout } = await runAs('on-call', 'status', '--verbose');
  expect(stdout).toMatch(/shop\/\d/);
  expect(stdout).toMatch(/cafe/);
  expect(stdout).not.toContain(join(home, 'absent'));
  // Only the machine of shop has run.
  expect(stdout).toMatch(/cafe: no scheduler/);
  expect(stdout).not.toMatch(/shop[^\n]*: no scheduler/);
});

test('`status` shows a silent machine before its next backup is due, and says if CloudWatch does not answer', async () => {
  const check = async () => {
    const { findings, notChecked } = Assessment.parse(
      (await runAs('on-call', 'status', '--json')).json()['assessment'],
    );
    return [findings, notChecked].map((all) => all.filter(({ id }) => id === 'machine-reports'));
  };
  using _reset = { [Symbol.dispose]: () => void answerAlarms() };
  const name = 'ledgerhold-acme_shop_MACHINE_SILENT';

  answerAlarms(name);
  expect(await check()).toMatchObject([[{ subject: 'shop', alarm: 'MACHINE_SILENT', level: 'page' }], []]);

  cloudWatch.on(DescribeAlarmsCommand).rejects({ name: 'InternalServiceError', message: 'down' });
  expect(await check()).toMatchObject([[], Array(2).fill({ problem: 'AlarmUnknown', hasFailed: true })]);

  const resource = `arn:aws:cloudwatch:eu-central-1:111111111111:alarm:${name}`;
  const needs = ROLES.map((role) => ({ role, action: 'cloudwatch:DescribeAlarms', resource }));
  expect(await listDenials(deployment.resources, needs)).toEqual([]);
});

test('the role that restores decrypts the backup and takes the next; the stack then copies, prunes, watches and reports', async () => {
  const verified = await runAs('on-call', 'verify', 'shop/1', '--deep', '--identity', 'kms', '--json');
  expect(verified.json()).toMatchObject({ code: 'PROVEN_DEEP' });
  expect(await runAs('on-call', 'backup', '--node', 'shop')).toMatchObject({ exit: 0, denials: [] });

  const fire = (part: RegExp) => deployment.fireSchedules(new Date().toISOString(), (path) => part.test(path));
  const receive = (seq: number, modified: Date) =>
    Object.assign(listObjects().get(`acme/sets/shop/manifests/0000000${seq}.json`) ?? {}, { modified });

  // The older backup stays until the newer one was read, and has arrived in a later slot of the schedule.
  const now = new Date();
  for (const seq of [1, 2]) receive(seq, now);
  for (const part of [/Backup\/SecondVault\//, /ReadBack/, /Retention/]) await fire(part);
  expect([...listObjects().keys()]).not.toContain('acme/sets/shop/tombstones/00000001.json');

  receive(1, new Date(now.getTime() - 86_400_000));
  for (const part of [/Retention/, /Watchdog/]) await fire(part);
  // It stands in for the machine that has not started yet.
  expect(deployment.state.log).toMatch(/"Namespace":"Ledgerhold\/acme\/cafe".*"MachineChecks"/);
  expect(deployment.state.log).toMatch(/"node":"shop".*"RpoAge"|"RpoAge".*"node":"shop"/);
  expect([...listObjects().keys()]).toContain('acme/sets/shop/tombstones/00000001.json');

  await deployment.fireSchedules(new Date().toISOString(), (path) => path.includes('/Reports/'));
  const copied = [...deployment.aws.buckets.getStore('acme-second').objects.keys()];
  expect(copied).toContainEqual(expect.stringContaining('sets/shop/manifests/00000002.json'));

  const [, report] = [...listObjects()].find(([key]) => /\/reports\/.*\.json$/.test(key)) ?? [];
  expect(String(report?.body)).toContain('reads of shop in the second vault');
  expect(await deployment.listDenials()).toEqual([]);
});

test('`serve` with another role names the roles of the machines', async () => {
  expect(await runAs('on-call', 'serve', '--once')).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('shop-machine for shop, cafe-machine for cafe'),
  });
});

test('the watchdog is told that a machine starts the runs', () => {
  const schedule = deployment.resources.find(({ path, type }) => /Watchdog/.test(path) && type.endsWith('::Schedule'));
  expect(JSON.stringify(schedule?.properties)).toContain('hasMachine');
});

test('a machine’s node adds at most 15 resources', () => {
  const count = (hasCafe: boolean) => listResources(defineApp({}, { [UNBUNDLED]: true }, hasCafe)).length;
  expect(count(true) - count(false)).toBeLessThanOrEqual(15);
});

test.each([
  [{}, 'IAM role of that machine in `machine`'],
  [{ machine: 'shop-machine' as never }, 'is not an `iam.IRole`'],
])('a Lightning node with %j is refused', (more, text) => {
  const nodes = [{ name: 'shop', protocol: 'lightning', folder, ...more }];
  expect(() => defineApp({ nodes }, { [UNBUNDLED]: true })).toThrow(text);
});
