import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { AwsSolutionsChecks } from 'cdk-nag';
import { getCaptureSources, getFargateNodes } from '#config/aws/capture-sources.ts';
import { parseConfig } from '#config/parse.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { CaptureSources, DumpPlacements } from '#core/aws/capture-sources.ts';
import { NetworkName } from '#core/names.ts';
import { getRecordedGrants } from '#lib/permissions/grants.ts';
import { allowDecryptingSecrets } from '#lib/permissions/secret-keys.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:participant-AbCdEf';
const PLACE = `
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d, subnet-0b2c3d4e], securityGroups: [sg-0a1b2c3d] }
    fargate: { cpu: 512, memory: 4096 }`;

const configWith = (place: string, participant = `url: { secretsManager: '${SECRET}' }`) =>
  parseConfig(
    'ledgerhold.yaml',
    `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: sync-1
    protocol: canton
    dumpJobs: 4
    rateLimit: 50 MB/s${place}
    components:
      sequencer: { postgres: { url: 'postgres://backup@db.example.com:5432/sequencer' } }
      participant: { postgres: { ${participant} } }
`,
  );

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-dumps-'));
afterAll(() => rmSync(folder, { recursive: true }));

function deployment(place: string, context: Record<string, unknown> = { [UNBUNDLED]: true }) {
  const config = configWith(place);
  const app = new App({ outdir: mkdtempSync(join(folder, 'out-')), context });
  const stack = new Stack(app, 'Test');
  const sources = { captures: getCaptureSources(config), fargate: getFargateNodes(config) };
  const backup = new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), ...sources });
  return { app, stack, backup };
}

describe('a node with fargate', () => {
  test('a node with `fargate` dumps its databases in ECS tasks, given a URL or a secret ARN', () => {
    const sources = getCaptureSources(configWith(PLACE));
    expect(sources).toEqual({
      'sync-1': {
        sequencer: {
          dump: {
            at: 'postgres://db.example.com:5432/sequencer',
            database: { url: 'postgres://backup@db.example.com:5432/sequencer', bytesPerSecond: 50_000_000, jobs: 4 },
          },
        },
        participant: {
          dump: {
            at: 'an address that is a secret',
            database: { urlSecretArn: SECRET, bytesPerSecond: 50_000_000, jobs: 4 },
          },
        },
      },
    });
    expect(CaptureSources.parse(sources)).toEqual(sources);
  });

  test.each([
    [`url: { env: URL }`],
    [`url: 'postgres://u@h/d', password: { command: get-token }`],
    [`url: 'postgres://u@h/d', sslCert: ./client.pem`],
    [`url: 'postgres://u@h/d', via: docker exec -i db`],
    [`url: 'postgres://u@h/d', tools: /opt/pg`],
    [`url: 'postgres://u@h/d', sslRootCert: ./ca.pem`],
    [`url: 'postgres://u@h/d', database: { command: printenv DB }`],
  ])('deploying with `fargate` is refused if an ECS task cannot access the database: %s', (participant) => {
    const sources = getCaptureSources(configWith(PLACE, participant))['sync-1'];
    expect(sources?.['participant']).toMatchObject({ elsewhere: { kind: 'postgres' } });
  });

  test('a missing vpc is reported with its line in the config', () => {
    expect(() => configWith('\n    fargate: {}')).toThrow('fargate needs vpc');
  });
});

describe('a node’s Fargate dump tasks', () => {
  let made: ReturnType<typeof deployment>;
  let template: Template;
  beforeAll(() => {
    made = deployment(PLACE);
    template = Template.fromStack(made.stack);
  });

  test('Fargate dump tasks have the configured size, and get the vault’s address but no secret', () => {
    template.hasResourceProperties('AWS::ECS::TaskDefinition', {
      Cpu: '512',
      Memory: '4096',
      RequiresCompatibilities: ['FARGATE'],
      NetworkMode: 'awsvpc',
      ContainerDefinitions: [Match.objectLike({ Name: 'dump', Essential: true })],
    });
    const [definition] = Object.values(template.findResources('AWS::ECS::TaskDefinition'));
    const names = definition?.['Properties'].ContainerDefinitions[0].Environment.map(
      ({ Name }: { Name: string }) => Name,
    ).sort();
    expect(names).toEqual(['ENVELOPE_KEY', 'VAULT_ACCOUNT', 'VAULT_BUCKET', 'VAULT_LOCK', 'VAULT_PREFIX']);
  });

  test('the Lambda that starts Fargate dump tasks gets each node’s subnets and security groups', () => {
    const { stack, backup } = made;
    expect(stack.resolve(DumpPlacements.parse(backup.dumps?.places))).toMatchObject({
      'sync-1': { subnets: ['subnet-0a1b2c3d', 'subnet-0b2c3d4e'], securityGroups: ['sg-0a1b2c3d'] },
    });
  });

  const statementsOf = (role: Role) => {
    const id = made.stack.getLogicalId(role.node.defaultChild as never);
    return Object.values(template.findResources('AWS::IAM::Policy'))
      .filter(({ Properties }) => Properties.Roles.some(({ Ref }: { Ref: string }) => Ref === id))
      .flatMap(({ Properties }) => Properties.PolicyDocument.Statement);
  };
  const actionsOf = (role: Role) =>
    statementsOf(role)
      .flatMap(({ Action }) => Action)
      .sort();
  const child = (id: string) => made.backup.dumps?.node.findChild('sync-1').node.findChild(id) as Role;

  test('Fargate dump tasks may write dumps, encrypt and read their secrets, but not decrypt or delete', () => {
    expect(actionsOf(child('TaskRole'))).toEqual([
      'kms:Decrypt',
      'kms:GenerateDataKey',
      'kms:GenerateDataKey',
      's3:AbortMultipartUpload',
      's3:GetObject',
      's3:ListBucket',
      's3:PutObject',
      's3:PutObjectRetention',
      'secretsmanager:GetSecretValue',
    ]);
    const text = JSON.stringify(statementsOf(child('TaskRole')));
    for (const part of ['leases/sync-1/*', 'runs/*/participant.dump*', 'runs/*/*/tasks/sequencer/*', SECRET]) {
      expect(text).toContain(part);
    }
    expect(text).toContain('restores/sync-1/*.json');
    const puts = statementsOf(child('TaskRole')).filter(({ Action }) => Action.includes('s3:PutObject'));
    expect(JSON.stringify(puts)).not.toMatch(/receipts|manifests|"sets\/\*/);
    // Of the bucket's key, which S3 uses for it; the envelope's opens nothing here.
    const opening = statementsOf(child('TaskRole')).filter(({ Action }) => Action.includes('kms:Decrypt'));
    expect(JSON.stringify(opening)).not.toContain('EnvelopeKey');
  });

  test('one Lambda may start Fargate dump tasks and one may poll them, only in their own cluster', () => {
    const role = (step: 'startCapture' | 'pollCapture' | 'finishCapture') =>
      made.backup.steps[step].node.findChild('Role') as Role;
    const start = statementsOf(role('startCapture'));
    const run = start.find(({ Action }) => Action === 'ecs:RunTask');
    expect(run).toMatchObject({ Condition: { ArnEquals: { 'ecs:cluster': expect.anything() } } });
    expect(JSON.stringify(run.Resource)).not.toContain('*');
    expect(start.find(({ Action }) => Action === 'iam:PassRole')).toMatchObject({
      Condition: { StringEquals: { 'iam:PassedToService': 'ecs-tasks.amazonaws.com' } },
      Resource: [expect.anything(), expect.anything()],
    });
    expect(actionsOf(role('pollCapture')).filter((each) => each.startsWith('ecs'))).toEqual(['ecs:DescribeTasks']);
    expect(actionsOf(role('finishCapture')).filter((each) => /ecs|iam/.test(each))).toEqual([]);
  });

  test('the Fargate tasks that dump databases pass the AWS security linter (cdk-nag)', () => {
    const { app, stack } = deployment(PLACE);
    Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
    expect(() => app.synth()).not.toThrow();
    expect(stack.node.metadata.filter(({ type }) => type.includes('error'))).toEqual([]);
    expect(process.exitCode ?? 0).toBe(0);
  });
});

test('no ECS resources are created without `fargate`', () => {
  const { stack, backup } = deployment('');
  const template = Template.fromStack(stack);
  template.resourceCountIs('AWS::ECS::Cluster', 0);
  expect(backup.dumps).toBeUndefined();
  expect(JSON.stringify(template.toJSON())).not.toMatch(/ecs:|iam:PassRole/);
});

test('`cdk synth` needs no Docker, and stages only a Dockerfile and index.mjs for the database dump image', () => {
  const { app } = deployment(PLACE, {});
  const { directory } = app.synth();
  const assets = JSON.parse(readFileSync(join(directory, 'Test.assets.json'), 'utf8')).dockerImages;
  const [image] = Object.values(assets) as { source: { directory: string; platform: string } }[];
  expect(image?.source.platform).toBe('linux/amd64');
  expect(readdirSync(join(directory, image?.source.directory ?? '')).sort()).toEqual(['Dockerfile', 'index.mjs']);
});

test('a dump task may log in with IAM as its user, read its root certificate, and use `aws.secretKeys`', () => {
  const key = 'arn:aws:kms:eu-central-1:111111111111:key/1234';
  const place = PLACE.replace('cpu: 512', `verifyTls: { secretsManager: '${SECRET}' }, cpu: 512`);
  const config = configWith(place, `url: 'postgres://iam@a:1,b:2/participant', password: { rdsIam: true }`);
  const captures = getCaptureSources(config);
  expect(captures['sync-1']?.['participant']).toMatchObject({
    dump: { at: 'postgres://a:1,b:2/participant', database: { verifyTls: { secretsManager: SECRET } } },
  });
  const app = new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Test');
  const sources = { captures, fargate: getFargateNodes(config) };
  const { dumps } = new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), ...sources });
  allowDecryptingSecrets([stack], [key]);
  const role = dumps?.node.findChild('sync-1').node.findChild('TaskRole') as Role;
  expect(getRecordedGrants(role).slice(-3)).toMatchObject([
    { actions: ['secretsmanager:GetSecretValue'], resources: [SECRET] },
    { actions: ['rds-db:connect'], resources: [expect.stringMatching(/:dbuser:\*\/iam$/)] },
    { actions: ['kms:Decrypt'], resources: [key] },
  ]);
});

test('`at` reaches EventBridge and the step that starts missing backups, but not the recorded schedule', () => {
  const config = configWith(`${PLACE}\n    every: 12 hours\n    at: '02:30'`);
  const app = new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Test');
  const sources = { captures: getCaptureSources(config), fargate: getFargateNodes(config) };
  new LedgerBackup(stack, 'LedgerBackup', { network: config.network, nodes: getBackupNodes(config), ...sources });
  const template = Template.fromStack(stack);
  for (const ScheduleExpression of ['cron(30 2,14 * * ? *)', 'rate(4 minutes)']) {
    const Input = Match.stringLikeRegexp(String.raw`"maxLossSeconds":\d+\},"at":"02:30"`);
    template.hasResourceProperties('AWS::Scheduler::Schedule', { ScheduleExpression, Target: { Input } });
  }
});
