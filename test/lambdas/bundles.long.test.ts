import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { ensureStepBundleFolder, listStepNames } from '#lib/bundle-step.ts';
import { startFaultyS3 } from '../fakes/aws/faulty-s3.ts';
import { createFakeRds } from '../fakes/snapshots/rds.ts';
import { serve } from '../support/loopback.ts';

// Each starts programs, on a machine that may have others to do.

const steps = listStepNames();

/** Far from the checkout, so that nothing of its `node_modules` can be reached. */
const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bundles-'));
const fileOf = (step: string) => join(folder, step, 'index.mjs');
const listOf = (step: string) => join(folder, step, 'settings.json');

/** The bundled settings of the steps that have some. */
const LISTS = {
  'start-capture': { tags: {}, recipients: [], probed: [], tokenSecrets: [], sharedServers: [] },
  'retain-node': { keep: {}, timeZone: 'UTC' },
  'prune-copies': { keep: {}, timeZone: 'UTC' },
  'read-back': { bytesPerDay: 1 },
  'export-range': {},
  'seal-chain': {},
  'store-keys': {},
  'member-api': { members: {}, chains: {} },
  'deliver-member': { members: { 'bank-a': '333333333333' }, off: [] },
  'list-members': { off: [] },
  'write-report': {
    policy: { network: 'acme', timeZone: 'UTC', nodes: [], hasSecondVault: false, disabledMembers: [] },
  },
};

beforeAll(() => {
  ensureStepBundleFolder('claim-slot', folder);
  for (const [step, list] of Object.entries(LISTS)) writeFileSync(listOf(step), JSON.stringify(list));
});
afterAll(() => rmSync(folder, { recursive: true }));

const environment = {
  AWS_REGION: 'eu-central-1',
  AWS_ACCESS_KEY_ID: 'key',
  AWS_SECRET_ACCESS_KEY: 'secret',
  AWS_SESSION_TOKEN: 'token',
  AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  AWS_EC2_METADATA_DISABLED: 'true',
  VAULT_BUCKET: 'bucket',
  VAULT_PREFIX: 'acme',
  VAULT_ACCOUNT: '111111111111',
  VAULT_LOCK: '{"mode":"GOVERNANCE","recordDays":365,"artifactDays":14}',
  CAPTURES: '{}',
  DUMP_PLACES: '{}',
  ENVELOPE_KEY: 'envelope',
  SIGNING_KEY: 'signing',
  CHAINS: '{}',
  BLOCKS_PER_FILE: '1',
  TICK: '{"enabled":true,"timesADay":4,"timeZone":"UTC"}',
  NETWORK: 'acme',
  SNAPSHOTS: '{}',
  OWN_ROLE: 'retention',
  BUCKET_KEY: 'bucket',
  SECOND_BUCKET: 'second',
  SECOND_PREFIX: '',
  SECOND_ACCOUNT: '222222222222',
  SECOND_REGION: 'eu-west-1',
  MEMBER_MACHINE: 'arn:aws:states:eu-central-1:111111111111:stateMachine:x',
  BACKUP_MACHINE: 'arn:aws:states:eu-central-1:111111111111:stateMachine:x',
  DELIVERIES: '',
  VAULT_KEY: 'bucket',
  DELIVERY_ROLE: 'arn:aws:iam::111111111111:role/delivery',
  DRILL_MACHINE: 'arn:aws:states:eu-central-1:111111111111:stateMachine:x',
  EVERY_DAYS: '30',
  OLDEST_EVERY_DAYS: '',
  SUBNET_GROUP: 'isolated',
  SECURITY_GROUP: 'sg-isolated',
  DRILL_READER: 'reader',
  PROBED_NODE: '{"network":"acme","node":"one","protocol":"canton","databases":[]}',
  EKS_SCOPE: '{"cluster":"ledger","namespace":"validator","deployments":["participant"]}',
  RDS_CA_FILE: 'ca.pem',
  SECOND_ROLE: 'arn:aws:iam::222222222222:role/keeper',
  INTERMEDIATE_KEY: '',
  RESERVED_SNAPSHOTS: '{"instance":0,"cluster":0}',
  SHARES_QUOTA: 'no',
  SECOND_KEY: 'alias/second',
  MESSAGE_TOPIC: 'arn:aws:sns:eu-central-1:111111111111:messages',
  ALARM_SITE: '{"network":"acme","part":[],"logs":{},"ownLog":"own"}',
};

/** Runs `code` in a bare Node process, with the step's module as `bundle()`; what it returns, through JSON. */
async function inNode(step: string, code: string, env: Record<string, string> = environment): Promise<unknown> {
  const bundle = `const bundle = () => import(${JSON.stringify(pathToFileURL(fileOf(step)).href)});`;
  const answer = `${bundle} console.log(JSON.stringify(await (async () => { ${code} })()))`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', answer], {
    cwd: folder,
    env,
  });
  return lastLine(stdout);
}

/** Before it stands the log. */
const lastLine = (stdout: string): unknown => JSON.parse(stdout.trim().split('\n').at(-1) ?? '');

const catchClause = 'catch (e) { return [e.name, e.constructor.name, e.message] }';

/** About three times the largest step. Only a mistake reaches it, such as an import of the whole CLI. */
const MAX_BUNDLE_BYTES = 5_000_000;

test.each(steps)('the bundled Lambda %s loads without other packages, and is within the size limit', async (step) => {
  expect(await inNode(step, 'return typeof (await bundle()).handler')).toBe('function');
  expect(statSync(fileOf(step)).size).toBeLessThanOrEqual(MAX_BUNDLE_BYTES);
});

const run = {
  network: 'acme',
  node: 'validator-1',
  protocol: 'splice',
  slot: '2026-01-01T00:00:00Z',
  reason: 'manual',
  components: ['validator-app', 'participant', 'identities'].map((component) => ({ component, role: component })),
  pollSeconds: 0,
  maxSpreadSeconds: 3600,
};

describe('a Lambda’s bundle', () => {
  test('a Lambda’s bundle reports missing environment variables at the cold start', async () => {
    const { SIGNING_KEY: _, VAULT_BUCKET: __, ...rest } = environment;
    expect(await inNode('seal-manifest', `try { await bundle() } ${catchClause}`, rest)).toEqual([
      'EnvironmentIncomplete',
      'EnvironmentIncomplete',
      'the environment of seal-manifest is missing VAULT_BUCKET, SIGNING_KEY',
    ]);
  });

  test.each(Object.entries(LISTS))('Lambda %s fails to load if its settings are missing', async (step, list) => {
    rmSync(listOf(step));
    try {
      expect(await inNode(step, `try { await bundle() } ${catchClause}`)).toEqual([
        'SettingsUnreadable',
        'SettingsUnreadable',
        expect.stringContaining(folder),
      ]);
    } finally {
      writeFileSync(listOf(step), JSON.stringify(list));
    }
  });

  test('minifying a Lambda’s code keeps its error class names, which Step Functions retries depend on', async () => {
    const code = `const { handler } = await bundle(); try { await handler({ run: 1 }) } ${catchClause}`;
    expect(await inNode('plan-waves', code)).toEqual([
      'ContractBroken',
      'ContractBroken',
      expect.stringContaining('step plan-waves cannot use this input'),
    ]);
  });

  test('a bundled Lambda calls S3 with its own credentials, and reports a denial as VaultUnavailable', async () => {
    const seen: string[] = [];
    const server = createServer(({ headers }, response) => {
      seen.push(`${String(headers.authorization).split('/eu-')[0]} ${String(headers['x-amz-security-token'])}`);
      response.writeHead(403).end('<Error><Code>AccessDenied</Code><Message>no</Message></Error>');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    try {
      const { port } = server.address() as AddressInfo;
      const env = { ...environment, AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${port}` };
      const event = JSON.stringify({ run, holder: 'execution-1' });
      const code = `const { handler } = await bundle(); try { await handler(${event}) } ${catchClause}`;
      expect(await inNode('claim-slot', code, env)).toEqual([
        'VaultUnavailable',
        'VaultUnavailable',
        expect.stringContaining('acme'),
      ]);
      expect(seen[0]).toMatch(/^AWS4-HMAC-SHA256 Credential=key\/\d+ token$/);
    } finally {
      server.close();
    }
  });
});

// The workflows retry by our names, and an execution that outlasts a deployment keeps its definition. So these are literals.
describe('an error of AWS in a Lambda’s bundle', () => {
  /** Invokes a step. Resolves to the name of its error, and to the class of the SDK's error behind it. */
  function invokeFailingStep(step: string, input: object, env: Record<string, string>): Promise<unknown> {
    const code = `const { handler } = await bundle();
      const findOrigin = (error) => (error.cause ? findOrigin(error.cause) : error);
      return handler(${JSON.stringify(input)}).catch((error) => [error.name, findOrigin(error).constructor.name]);`;
    return inNode(step, code, { ...environment, AWS_MAX_ATTEMPTS: '1', ...env });
  }

  const serveJsonError = (code: string) =>
    serve((_, response) => void response.writeHead(400).end(JSON.stringify({ __type: code })));

  test.each([
    ['InvalidDBInstanceState', 'instance', 'DatabaseBusy', 'InvalidDBInstanceStateFault'],
    ['InvalidDBClusterStateFault', 'cluster', 'DatabaseBusy', 'InvalidDBClusterStateFault'],
    ['DBInstanceNotFound', 'instance', 'RdsRefused', 'DBInstanceNotFoundFault'],
    ['ServiceUnavailable', 'instance', 'RdsUnavailable', 'RDSServiceException'],
  ])('RDS’s %s for a snapshot (%s) reaches the workflow as %s', async (code, kind, ...expected) => {
    const rds = createFakeRds({ now: () => new Date() });
    rds.addInstance('ledger');
    rds.addCluster('ledger');
    // Before that, the step must recognize that RDS has no such snapshot yet.
    rds.onCall(({ action }) => (action.startsWith('Create') ? { code } : undefined));
    await using server = await rds.serve();
    const s3 = await startFaultyS3();
    await using _ = { [Symbol.asyncDispose]: s3.stop };

    const env = {
      AWS_ENDPOINT_URL_S3: s3.endpoint,
      AWS_ENDPOINT_URL_RDS: server.origin,
      CAPTURES: JSON.stringify({ [run.node]: { participant: { rds: { [kind]: 'ledger' } } } }),
    };
    const components = [{ component: 'participant', role: 'participant' }];
    const claim = JSON.stringify({ run: { ...run, protocol: 'canton', components }, holder: 'execution-1' });
    await inNode('claim-slot', `return (await bundle()).handler(${claim})`, { ...environment, ...env });

    const { network, node, slot, pollSeconds } = run;
    const ticket = { network, node, slot, pollSeconds, protocol: 'canton', fence: 1, ...components[0] };
    expect(await invokeFailingStep('start-capture', { ticket, components }, env)).toEqual(expected);
  });

  test.each([
    ['KMSInternalException', 'KmsUnavailable'],
    ['NotFoundException', 'KmsKeyUnusable'],
  ])('KMS’s %s reaches the workflow as %s, without the SDK’s error, which may quote a secret', async (code, name) => {
    await using kms = await serveJsonError(code);
    const s3 = await startFaultyS3();
    await using _ = { [Symbol.asyncDispose]: s3.stop };

    const env = { AWS_ENDPOINT_URL_S3: s3.endpoint, AWS_ENDPOINT_URL_KMS: kms.origin };
    const claim = JSON.stringify({ run, holder: 'execution-1' });
    await inNode('claim-slot', `return (await bundle()).handler(${claim})`, { ...environment, ...env });

    const input = { config: { network: run.network, nodes: [{ name: run.node }] }, omitted: [] };
    expect(await invokeFailingStep('store-config', input, env)).toEqual([name, 'Error']);
  });

  test.each([
    ['ExecutionLimitExceeded', 'StepFunctionsUnavailable'],
    ['ValidationException', 'StepFunctionsRefused'],
  ])('Step Functions’ %s reaches the workflow as %s', async (code, name) => {
    await using sfn = await serveJsonError(code);
    const env = { AWS_ENDPOINT_URL_SFN: sfn.origin };
    expect(await invokeFailingStep('start-deliveries', { page: ['bank-a'] }, env)).toEqual([name, code]);
  });
});

test('the packaged Lambdas fail the backup of a database they cannot dump, and record the error in S3', async () => {
  const s3 = await startFaultyS3();
  const [identities, database] = ['identities', 'postgres'].map((kind) => ({ elsewhere: { kind, at: 'somewhere' } }));
  const components = { identities, 'validator-app': database, participant: database };
  const env = {
    ...environment,
    AWS_ENDPOINT_URL_S3: s3.endpoint,
    RUN: JSON.stringify(run),
    CAPTURES: JSON.stringify({ 'validator-1': components }),
  };
  try {
    const script = join(import.meta.dirname, '../support/sets/run-bundles.ts');
    const { stdout } = await promisify(execFile)(process.execPath, [script, folder], { env });
    expect(lastLine(stdout)).toMatchObject({ name: 'NotInLambda', message: expect.stringContaining('somewhere') });
    const leases = [...s3.memory.objects]
      .filter(([key]) => key.startsWith('acme/leases/validator-1/'))
      .map(([, { body }]) => body);
    expect(JSON.parse(String(leases.at(-1)))).toMatchObject({ state: 'failed', error: { name: 'NotInLambda' } });
  } finally {
    await s3.stop();
  }
});
