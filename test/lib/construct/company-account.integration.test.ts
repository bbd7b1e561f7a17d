import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { runInNewContext } from 'node:vm';
import { runSimulation } from '@cloud-copilot/iam-simulate';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, ManagedPolicy, Role, User } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine, type DatabaseInstanceProps } from 'aws-cdk-lib/aws-rds';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { AwsSolutionsChecks } from 'cdk-nag';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { TrialStack } from '#lib/trial/stack.ts';
import { flattenIntrinsics, listStatements } from '../../support/second-vault-stacks.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const PLACE = `${env.region}:${env.account}`;
const SECRET = `arn:aws:secretsmanager:${PLACE}:secret:login-AbCdEf`;
const SSO_ROLE = `arn:aws:iam::${env.account}:role/aws-reserved/sso.amazonaws.com/AWSReservedSSO_OnCall_0123456789abcdef`;
const secondVault = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
const { recipient } = await generateAgeIdentity();

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-company-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env });
const vpc = new Vpc(stack, 'Vpc') as IVpc;
const storageEncryptionKey = new Key(stack, 'Key');
const DATABASES: Record<string, Partial<DatabaseInstanceProps>> = {
  usual: {},
  unlogged: { backupRetention: Duration.days(0), deletionProtection: true },
  retained: { deleteAutomatedBackups: false },
  protected: { deletionProtection: true },
};
const positions = { secret: Secret.fromSecretCompleteArn(stack, 'Login', SECRET), databaseName: 'participant' };
const backup = new Ledgerhold(stack, 'Backup', {
  network: 'acme',
  recoveryWorkflow: true,
  recipients: [recipient],
  secondVault: { ...secondVault, coldStorage: { after: Duration.days(90) } },
  nodes: Object.entries(DATABASES).map(([name, props]) => {
    const engine = DatabaseInstanceEngine.POSTGRES;
    const database = new DatabaseInstance(stack, name, { engine, vpc, storageEncryptionKey, ...props });
    return { name, protocol: 'canton', components: { participant: { database, positions } }, probe: { vpc } };
  }),
});
const guide = readFileSync(join(import.meta.dirname, '../../../docs/organization.md'), 'utf8');
const [, forIdentityCenter = ''] = /### Identity Center[^]*?```ts\n([^]*?)```/.exec(guide) ?? [];
runInNewContext(forIdentityCenter, { stack, backup, Role, AccountRootPrincipal });
for (const grantee of [
  Role.fromRoleName(stack, 'Imported', 'on-call'),
  Role.fromRoleArn(stack, 'Sso', SSO_ROLE),
  Role.fromRoleArn(stack, 'Immutable', SSO_ROLE, { mutable: false }),
  new ManagedPolicy(stack, 'Managed'),
  new User(stack, 'Person'),
])
  backup.grantRestore(grantee);
backup.grantRead(new ManagedPolicy(stack, 'Readers'));
const template = Template.fromStack(stack);

test('every end of a recovery is published for mail and chat, also that of a stopped execution', () => {
  const definitions = Object.values(template.findResources('AWS::StepFunctions::StateMachine')).map((each) =>
    JSON.stringify(each),
  );
  expect(definitions.filter((each) => /MessageStructure\\":\\"json/.test(each))).toEqual([
    expect.stringContaining('WaitsForPerson'),
    expect.stringContaining('client-markdown'),
    expect.stringContaining('CheckNextNode'),
  ]);
  template.hasResourceProperties('AWS::Events::Rule', {
    EventPattern: { detail: { status: ['ABORTED', 'TIMED_OUT'] } },
  });
  expect(Object.keys(template.findOutputs('*'))).toContainEqual(expect.stringMatching(/Recovery.*Arn/));
});

test('`coldStorage` moves only the second vault’s files that are larger than any record', () => {
  const rule = {
    Prefix: 'acme/sets/usual/runs/',
    ObjectSizeGreaterThan: 4 * 2 ** 20,
    Transitions: [{ StorageClass: 'GLACIER', TransitionInDays: 90 }],
  };
  Template.fromStack(backup.secondVaultStack as Stack).hasResourceProperties('AWS::S3::Bucket', {
    LifecycleConfiguration: { Rules: Match.arrayWith([Match.objectLike(rule)]) },
  });
  expect(JSON.stringify(template.findResources('AWS::S3::Bucket'))).not.toContain('Transitions');
});

/** The constructs of the stack that have this warning. */
const listWarned = (text: string): string[] => [
  ...new Set(
    Annotations.fromStack(stack)
      .findWarning('*', Match.stringLikeRegexp(text))
      .map(({ id }) => String(id.split('/')[2])),
  ),
];

test('synthesis warns of a database without a log, refuses one that would take its log along, and changes neither', () => {
  expect(listWarned('has no automated backups')).toEqual(['unlogged']);
  Annotations.fromStack(stack).hasError(
    '*',
    Match.stringLikeRegexp('^deleting Mine/usual would also delete its transaction log'),
  );
  template.resourcePropertiesCountIs('AWS::RDS::DBInstance', { DeleteAutomatedBackups: Match.absent() }, 3);
});

test('synthesis warns of each policy that IAM would refuse, and of no other', () => {
  expect(listWarned('ledgerhold:policy-size').toSorted()).toEqual(['Managed', 'Person']);
  expect(listWarned('ledgerhold:identity-center')).toContain('Sso');
});

test('the guide’s role for Identity Center trusts the permission set’s role', () => {
  const [role] = Object.values(
    template.findResources('AWS::IAM::Role', { Properties: { RoleName: 'ledger-on-call' } }),
  );
  const Condition = role?.['Properties'].AssumeRolePolicyDocument.Statement[0].Condition;
  const pattern = String(flattenIntrinsics(Condition.ArnLike['aws:PrincipalArn']));
  expect([SSO_ROLE, SSO_ROLE.replace('OnCall', 'Billing')].map((arn) => matchesGlob(arn, pattern))).toEqual([
    true,
    false,
  ]);
});

test('the trial’s on-call role and databases cause no warning, also not of cdk-nag', () => {
  const app = new App({ outdir: join(outdir, 'trial'), context: { [UNBUNDLED]: true } });
  const trial = new TrialStack(app, { account: env.account, isEmulated: false, hasData: true });
  Annotations.fromStack(trial).hasNoWarning('*', Match.stringLikeRegexp('ledgerhold:'));
  Annotations.fromStack(trial).hasNoError('*', Match.anyValue());
  expect(new AwsSolutionsChecks().validateScope(trial).violations).toEqual([]);
});

describe('the permissions', () => {
  const read = (of: Template, types: string[], id: RegExp) =>
    JSON.parse(
      JSON.stringify(types.flatMap((type) => listStatements(of, `AWS::${type}`, id)))
        .replaceAll(/<\w*StorageVault\w*>/g, 'arn:aws:s3:::vault')
        .replaceAll(/"<(\w+)>"/g, `"arn:aws:kms:${PLACE}:key/$1"`),
    );

  async function isAllowed(id: RegExp, action: string, arn: string, contextVariables = {}): Promise<boolean> {
    const Statement = read(template, ['IAM::Policy', 'IAM::ManagedPolicy'], id);
    // Only the identity's half is simulated.
    const resource = { resource: arn, accountId: env.account };
    const principal = `arn:aws:iam::${env.account}:role/on-call`;
    const root = { Effect: 'Allow', Principal: { AWS: env.account }, Action: 'kms:*', Resource: '*' };
    const result = await runSimulation(
      {
        request: { principal, action, resource, contextVariables },
        identityPolicies: [{ name: 'grant', policy: { Version: '2012-10-17', Statement } }],
        ...(action.startsWith('kms:') && { resourcePolicy: { Version: '2012-10-17', Statement: [root] } }),
        serviceControlPolicies: [],
        resourceControlPolicies: [],
      },
      {},
    );
    if (result.resultType === 'error') throw new Error(JSON.stringify(result.errors));
    return result.overallResult === 'Allowed';
  }

  const RESTORED = `arn:aws:rds:${PLACE}:db:ledger-822b33ad-new-0a1b2c`;
  const FOREIGN_KEY = `arn:aws:kms:${env.region}:333333333333:key/any`;
  const OBJECT = 'arn:aws:s3:::vault/acme/format.json';
  const lock = (days: number) => ({ 's3:object-lock-remaining-retention-days': String(days) });
  const via = (service: string) => ({ 'kms:ViaService': `${service}.${env.region}.amazonaws.com` });
  const toLogArn = (id: string) => `arn:aws:logs:${PLACE}:log-group:Mine-${id}-AbCdEf012345`;
  const logs = Object.keys(template.findResources('AWS::Logs::LogGroup'));

  test.each([
    [true, 'rds:RestoreDBInstanceToPointInTime', RESTORED, { 'rds:PubliclyAccessible': 'false' }],
    [false, 'rds:RestoreDBInstanceToPointInTime', RESTORED, { 'rds:PubliclyAccessible': 'true' }],
    [false, 'rds:DeleteDBInstance', RESTORED, {}],
    [true, 's3:PutObject', OBJECT, {}],
    [true, 's3:PutObjectRetention', OBJECT, lock(365)],
    [false, 's3:PutObjectRetention', OBJECT, lock(36_500)],
    [true, 's3:GetObjectVersion', OBJECT, {}],
    [false, 's3:GetObjectVersion', 'arn:aws:s3:::vault/other/format.json', {}],
    [true, 's3:ListBucketVersions', 'arn:aws:s3:::vault', {}],
    [
      true,
      's3:GetObjectVersion',
      'arn:aws:s3:::acme-second/acme/format.json',
      { 's3:ResourceAccount': secondVault.account },
    ],
    [false, 's3:PutObject', 'arn:aws:s3:::acme-second/acme/format.json', { 's3:ResourceAccount': secondVault.account }],
    [true, 's3:RestoreObject', OBJECT, {}],
    [false, 's3:RestoreObject', 'arn:aws:s3:::vault/other/format.json', {}],
    [true, 's3:RestoreObject', 'arn:aws:s3:::acme-second/acme/dump', { 's3:ResourceAccount': secondVault.account }],
    [true, 'kms:CreateGrant', FOREIGN_KEY, via('rds')],
    [false, 'kms:Decrypt', FOREIGN_KEY, {}],
    [true, 'kms:Decrypt', FOREIGN_KEY, via('secretsmanager')],
    [
      true,
      'cloudwatch:GetDashboard',
      `arn:aws:cloudwatch::${env.account}:dashboard/${Object.values(template.findResources('AWS::CloudWatch::Dashboard'))[0]?.['Properties'].DashboardName}`,
      {},
    ],
    [false, 'logs:FilterLogEvents', toLogArn('BackupOfNodeLogs0A1B2C3D'), {}],
  ])('of `grantRestore` answer %s to %s on %s with %j', async (answer, action, arn, context) => {
    expect(await isAllowed(/OnCall/, action, arn, context)).toBe(answer);
  });

  test('of `grantRestore` reach the log of every function and workflow', async () => {
    expect(logs.length).toBeGreaterThan(10);
    for (const id of logs) expect([id, await isAllowed(/OnCall/, 'logs:StartQuery', toLogArn(id))]).toEqual([id, true]);
  });

  test.each([/Recovery/, /Readers/])('of %s allow reading, but no thaw', async (id) => {
    expect(await isAllowed(id, 's3:GetObject', OBJECT)).toBe(true);
    expect(await isAllowed(id, 's3:RestoreObject', OBJECT)).toBe(false);
  });

  test('of a probe decrypt its imported secret, and no other', () => {
    expect(listStatements(template, 'AWS::IAM::Policy', /Probeusual/)).toContainEqual({
      Effect: 'Allow',
      Action: 'kms:Decrypt',
      Resource: `arn:aws:kms:${env.region}:*:key/*`,
      Condition: {
        StringLike: {
          'kms:ViaService': expect.stringContaining('secretsmanager'),
          'kms:EncryptionContext:SecretARN': [SECRET],
        },
      },
    });
  });

  test('of the second vault let the tagged role only read and thaw', () => {
    const Tags = Match.arrayWith([{ Key: 'ledgerhold:restores', Value: 'acme' }]);
    template.resourcePropertiesCountIs('AWS::IAM::Role', { Tags }, 1);
    const second = Template.fromStack(backup.secondVaultStack as Stack);
    const admitted = listStatements(second, 'AWS::S3::BucketPolicy', /./).filter((each) =>
      JSON.stringify(each).includes('"aws:PrincipalTag/ledgerhold:restores":"acme"'),
    );
    expect(admitted.flatMap(({ Action }) => Action).toSorted()).toEqual([
      's3:GetObject',
      's3:GetObjectVersion',
      's3:ListBucket',
      's3:ListBucketVersions',
      's3:RestoreObject',
    ]);
  });
});
