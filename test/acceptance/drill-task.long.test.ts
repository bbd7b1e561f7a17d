import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { toSlot } from '#core/time/schedule.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { createFakeRds } from '../fakes/snapshots/rds.ts';
import { createLoopbackCertificate } from '../support/certificate.ts';
import { waitForResult } from '../support/cli/fixture.ts';
import { type Deployment, deploy } from '../support/deployment/deployment.ts';
import type { Properties } from '../support/deployment/resources.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startPostgresDemoNetwork } from '../support/sets/demo-network.ts';

// PostgreSQL and the programs of the tasks and Lambdas are real. AWS is fakes on loopback, and IAM's rules judge each request.

const FIRST = { account: '111111111111', region: 'eu-central-1' };
const SECOND = { account: '222222222222', region: 'eu-west-1' };
const DATABASE = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:database-AbCdEf';
const IDENTITY = 'arn:aws:secretsmanager:eu-west-1:222222222222:secret:identity-AbCdEf';
const DAY_MS = 86_400_000;

describeWithPostgres('the Fargate task that tests the restore of a dump', () => {
  let outdir: string;
  let deployment: Deployment;
  const secrets: Record<string, string> = {};
  let beforeBackup: object[];

  /** Runs the program of a definition's image, with that definition's environment and role. */
  async function runTask(stack: string, overrides: object = { DRILL_BY: 'schedule' }): Promise<object> {
    const { properties = {}, region } =
      deployment.resources.find(
        ({ type, path }) => type === 'AWS::ECS::TaskDefinition' && path.startsWith(`Ledgerhold-${stack}/`),
      ) ?? {};
    const [{ Image, Environment }] = properties['ContainerDefinitions'];
    const env = {
      ...Object.fromEntries(Environment.map(({ Name, Value }: Properties) => [Name, Value])),
      ...overrides,
      PATH: process.env['PATH'],
      TMPDIR: tmpdir(),
      AWS_REGION: region,
      AWS_ENDPOINT_URL: deployment.aws.origin,
      AWS_ACCESS_KEY_ID: properties['TaskRoleArn'].split('/').at(-1),
      AWS_SECRET_ACCESS_KEY: 'dummy',
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    const program = join(outdir, `asset.${Image['Fn::Sub'].split(':').at(-1)}`, 'index.mjs');
    const { status, stdout, stderr } = await waitForResult(spawn(process.execPath, [program], { cwd: tmpdir(), env }));
    return { ...JSON.parse(stdout.trim().split('\n').at(-1) || '{}'), status, stderr };
  }

  beforeAll(async () => {
    outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-task-'));
    const { identity, recipient } = await generateAgeIdentity();
    const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
    const components = { participant: { postgres: { url: { secretsManager: DATABASE } } } };
    const config = {
      network: 'acme',
      aws: { ...FIRST, drills: { every: '7 days', fargate: {} } },
      encryption: { recipients: [recipient] },
      secondVault: {
        s3: { bucket: 'second', prefix: 'acme', ...SECOND },
        drills: { every: '7 days', identitySecret: IDENTITY },
      },
      nodes: [{ name: 'dumped', protocol: 'canton', vpc, fargate: {}, components }],
    };
    const app = new App({ outdir });
    createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config)), config);
    deployment = await deploy(app, {
      rds: [FIRST, SECOND].map((place) => createFakeRds({ ...place, now: () => new Date() })),
      secrets,
      members: {},
      enforced: [],
      deployedAt: new Date(0),
      certificate: (await createLoopbackCertificate()).cert.toString(),
      runTask: async (order) => void (await runTask('acme', order)),
    });
    beforeBackup = [await runTask('acme-Drills'), await runTask('acme-Drills', { DRILL_BY: 'person' })];
    const network = await startPostgresDemoNetwork();
    Object.assign(secrets, { [DATABASE]: network.participantUrl, [IDENTITY]: identity });
    const slot = toSlot(new Date(Date.now() - (Date.now() % DAY_MS)));
    try {
      await deployment.fireSchedules(slot, (path) => /LedgerBackup.*dumped/.test(path));
    } finally {
      await network.stop();
    }
    await deployment.fireSchedules(slot, (path) => path.includes('LedgerBackup/SecondVault'));
  });
  afterAll(async () => {
    await deployment?.[Symbol.asyncDispose]();
    rmSync(outdir, { recursive: true, force: true });
  });

  test('without a backup, only a test that a person has asked for fails', () => {
    expect(beforeBackup).toMatchObject([0, 1].map((status) => ({ status, outcome: 'no backup' })));
  });

  test.each(['acme-Drills', 'acme-Second'])('%s restores the dump once, within its role’s rights', async (stack) => {
    expect(await runTask(stack)).toMatchObject({ status: 0, outcome: 'passed' });
    expect(await runTask(stack)).toMatchObject({ status: 0, outcome: 'not due' });
    expect(await deployment.listDenials()).toEqual([]);
  });

  test('a damaged dump is recorded in the first account, and fails the task in the second, which has no watchdog', async () => {
    for (const { name } of deployment.resources.filter(({ path }) => path.endsWith('/Vault/Resource')))
      for (const [key, { body }] of deployment.aws.buckets.getStore(name).objects)
        if (key.includes('participant.dump')) body.fill(0, body.length - 100);
    expect(await runTask('acme-Drills', { DRILL_BY: 'person' })).toMatchObject({ status: 0, outcome: 'failed' });
    expect(await runTask('acme-Second', { DRILL_BY: 'person' })).toMatchObject({ status: 1, outcome: 'failed' });
    expect(await deployment.listDenials()).toEqual([]);
    expect(deployment.listUntestedRoles().filter((path) => path.includes('/TaskRole/'))).toEqual([]);
  });
});
