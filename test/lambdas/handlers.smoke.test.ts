import { beforeEach, expect, jest, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { DatabaseInstance } from 'aws-cdk-lib/aws-rds';
import type { AnyStep } from '#core/step.ts';
import { createVaultPorts } from '#lambdas/vault-ports.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { getProtocol } from '#protocols/registry.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createFakeRds, type FakeRds } from '../fakes/snapshots/rds.ts';
import { type DeployedFunction, listFunctions, loadStateMachine } from '../support/deployment/functions.ts';
import { listResources, type Properties } from '../support/deployment/resources.ts';
import { mockKms, mockRds, mockS3 } from '../support/deployment/sdk-mocks.ts';

// The construct's schedules start its state machines, which call the handlers with the environment of the template.

/** Not in the order of capture. */
const DATABASES = ['sequencer', 'participant', 'mediator'];

const app = new App({ context: { [UNBUNDLED]: true } });
const stack = new Stack(app, 'Mine', { env: { account: '111111111111', region: 'eu-central-1' } });
const address = { instanceEndpointAddress: '127.0.0.1', port: 9, securityGroups: [] };
const components = Object.fromEntries(
  DATABASES.map((id) => [
    id,
    DatabaseInstance.fromDatabaseInstanceAttributes(stack, id, { instanceIdentifier: id, ...address }),
  ]),
);
new Ledgerhold(stack, 'Backup', {
  network: 'acme',
  retention: { keepLast: 1 },
  nodes: [{ name: 'one', protocol: 'canton', components }],
});
const resources = listResources(app);
const functions = listFunctions(app, resources);

Object.assign(process.env, {
  AWS_REGION: 'eu-central-1',
  AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  AWS_ACCESS_KEY_ID: 'dummy',
  AWS_SECRET_ACCESS_KEY: 'dummy',
  AWS_LAMBDA_LOG_LEVEL: 'SILENT',
});
jest.useFakeTimers({ advanceTimers: true, doNotFake: ['nextTick', 'setImmediate', 'setTimeout', 'clearTimeout'] });
const publicKey = mockKms();
let rds: FakeRds;

beforeEach(() => {
  jest.setSystemTime(new Date('2026-11-01T00:00:00Z'));
  rds = createFakeRds({ now: () => new Date() });
  for (const id of DATABASES) rds.addInstance(id);
  mockRds(rds);
  mockS3();
});

// The handlers run from their source, which has no settings next to it.
jest.unstable_mockModule('#lambdas/bundled-settings.ts', () => ({
  readBundledSettings: ({ name, settings }: AnyStep) =>
    settings?.parse(functions.find(({ step }) => step.name === name)?.construct.settings),
}));

async function invoke({ step, properties }: DeployedFunction, input: unknown): Promise<Properties> {
  Object.assign(process.env, properties['Environment']?.Variables);
  const { handler } = await import(`../../lambdas/${step.name}/handler.ts`);
  const output = await handler(input);
  jest.setSystemTime(Date.now() + 1000 * (output.waitSeconds ?? 1));
  return JSON.parse(JSON.stringify(output));
}

/** Fires the schedule whose construct's path matches, and resolves to the output of its state machine. */
function fire(schedule: RegExp, time: string): Promise<unknown> {
  jest.setSystemTime(new Date(time));
  const found = resources.find(({ type, path }) => type === 'AWS::Scheduler::Schedule' && schedule.test(path));
  const { Arn, Input } = found?.properties['Target'] ?? {};
  const machine = resources.find(({ arn }) => arn === Arn);
  const input = JSON.parse(Input.replaceAll('<aws.scheduler.scheduled-time>', time));
  return loadStateMachine(machine, functions, invoke).run(input, { executionId: `${Arn}:${Date.parse(time)}` });
}

const backUp = (time: string) => fire(/\bone\b/, time);
const listCalls = (action: string) => rds.log.filter((each) => each.action === action && each.refused === undefined);

function verify() {
  const { vault } = createVaultPorts({ VAULT_BUCKET: 'vault', VAULT_PREFIX: 'acme', VAULT_ACCOUNT: '111111111111' });
  return verifyVault({ vault, publicKeys: [publicKey], lookupProtocol: getProtocol, depth: 'bytes' });
}

test('a scheduled backup snapshots the sequencer after its members, and verifies with the public key', async () => {
  await backUp('2026-11-02T00:00:00Z');
  const order = listCalls('CreateDBSnapshot').map(({ params }) => params['DBInstanceIdentifier']);
  expect(order).toEqual(['participant', 'mediator', 'sequencer']);
  expect(await verify()).toMatchObject({ status: 'proven', sets: [{ set: 'one/1' }] });
});

test('a schedule that fires twice for one time takes one backup', async () => {
  await backUp('2026-11-02T00:00:00Z');
  await backUp('2026-11-02T00:00:00Z');
  expect(listCalls('CreateDBSnapshot')).toHaveLength(3);
  expect((await verify()).sets).toHaveLength(1);
});

test('a snapshot that RDS refuses fails the run, and leaves no backup', async () => {
  rds.onCall(({ action, params }) =>
    action === 'CreateDBSnapshot' && params['DBInstanceIdentifier'] === 'sequencer'
      ? { code: 'SnapshotQuotaExceeded' }
      : undefined,
  );
  await expect(backUp('2026-11-02T00:00:00Z')).rejects.toMatchObject({ name: 'SourceUnusable' });
  expect((await verify()).sets).toEqual([]);
});

test('retention deletes the snapshots of the older backup, and keeps the newest', async () => {
  await backUp('2026-11-02T00:00:00Z');
  const older = [...rds.state.snapshots.keys()];
  await backUp('2026-11-02T04:00:00Z');
  await fire(/Retention/, '2026-11-02T06:00:00Z');
  expect(new Set(listCalls('DeleteDBSnapshot').map(({ params }) => params['DBSnapshotIdentifier']))).toEqual(
    new Set(older),
  );
  expect(older).toHaveLength(3);
});
