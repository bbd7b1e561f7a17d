import { runSimulation } from '@cloud-copilot/iam-simulate';
import { describe, expect, test } from '@jest/globals';
import aslValidator from 'asl-validator';
import { Validations } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { AwsSolutionsChecks } from 'cdk-nag';
import { getSecondVaultRoleName } from '#core/aws/deployed-names.ts';
import { NetworkName } from '#core/names.ts';
import { extractDefinitionWithStepNames } from '#lib/steps/workflow-definition.ts';
import { type AlarmProperties, evaluateAlarm } from '../../support/alarms/cloudwatch.ts';
import {
  COPIER,
  createStacks,
  flattenIntrinsics,
  listActions,
  listStatements,
  ROLE,
  S3,
} from '../../support/second-vault-stacks.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const { main, second } = createStacks();
if (second === undefined) throw new Error('the second vault has a stack');
const ours = Template.fromStack(main);
const theirs = Template.fromStack(second);

describe('the role that fills the second vault', () => {
  const own = listStatements(ours, 'AWS::IAM::Policy', /CopyVaultRole/);

  test('the IAM role that copies the vault off-site has a fixed, valid name that the other account can trust', () => {
    expect(JSON.stringify(ours.findResources('AWS::IAM::Role'))).toContain('"RoleName":"ledgerhold-acme_SecondVault"');
    expect(getSecondVaultRoleName(NetworkName.parse('x'.repeat(40))).length).toBeLessThanOrEqual(64);
  });

  test('the IAM role that copies the vault may only read the main bucket, record its progress, and add, read and list off-site', () => {
    expect(listActions(own)).toEqual([
      'kms:Decrypt',
      'kms:Decrypt',
      'kms:GenerateDataKey',
      'kms:GenerateDataKey',
      'logs:CreateLogStream',
      'logs:PutLogEvents',
      's3:AbortMultipartUpload',
      's3:AbortMultipartUpload',
      's3:GetObject',
      's3:GetObject',
      's3:ListBucket',
      's3:ListBucket',
      's3:ListBucketMultipartUploads',
      's3:ListMultipartUploadParts',
      's3:PutObject',
      's3:PutObject',
      's3:PutObjectRetention',
      'xray:PutTelemetryRecords',
      'xray:PutTraceSegments',
    ]);
    const writing = own.filter(({ Action }) => [Action].flat().includes('s3:PutObject'));
    expect(writing).toMatchObject([
      { Resource: '<LedgerBackupStorageVault>/acme/evidence/*.copied/*' },
      { Resource: 'arn:aws:s3:::acme-second/*', Condition: { StringEquals: { 's3:ResourceAccount': '222222222222' } } },
    ]);
  });

  test('the IAM role that copies the vault may use off-site KMS keys only through S3, for the off-site bucket', () => {
    const sealing = own.findLast(({ Action }) => [Action].flat().includes('kms:GenerateDataKey'));
    expect(sealing).toMatchObject({
      Resource: 'arn:aws:kms:eu-west-1:222222222222:key/*',
      Condition: {
        StringLike: {
          'kms:ViaService': 's3.eu-west-1.amazonaws.*',
          'kms:EncryptionContext:aws:s3:arn': ['arn:aws:s3:::acme-second', 'arn:aws:s3:::acme-second/*'],
        },
      },
    });
  });
});

describe('the stack of the second vault', () => {
  const policy = listStatements(theirs, 'AWS::S3::BucketPolicy', /Vault/);
  const allowed = policy.filter(({ Effect }) => Effect === 'Allow');
  const about = (sid: string) => policy.find(({ Sid }) => Sid === sid);

  test('the off-site stack is deployed to the other account and Region, and retains all its resources', () => {
    expect(second).toMatchObject({ stackName: 'Ledgerhold-acme-Second', terminationProtection: true });
    expect(second).toMatchObject({ account: S3.account, region: S3.region });
    for (const type of ['AWS::S3::Bucket', 'AWS::KMS::Key']) {
      for (const resource of Object.values(theirs.findResources(type))) {
        expect(resource).toMatchObject({ DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' });
      }
    }
  });

  test('the off-site bucket has the configured name, versioning, Object Lock, its own key and a log', () => {
    theirs.hasResourceProperties('AWS::S3::Bucket', {
      BucketName: 'acme-second',
      ObjectLockEnabled: true,
      VersioningConfiguration: { Status: 'Enabled' },
      BucketEncryption: {
        ServerSideEncryptionConfiguration: [{ ServerSideEncryptionByDefault: { SSEAlgorithm: 'aws:kms' } }],
      },
    });
    expect(JSON.stringify(theirs.findResources('AWS::S3::Bucket'))).toContain('DestinationBucketName');
    theirs.allResourcesProperties('AWS::S3::Bucket', { AccessControl: Match.absent() });
  });

  test('the off-site stack has its own alarm, and deletes nothing unless retention is configured', () => {
    theirs.hasResourceProperties('AWS::CloudWatch::Alarm', {
      AlarmName: 'ledgerhold-acme_Second_SECOND_VAULT_BEHIND',
      TreatMissingData: 'breaching',
      AlarmActions: [{ Ref: Match.stringLikeRegexp('TopicsAll') }, { Ref: Match.stringLikeRegexp('TopicsPages') }],
    });
    expect(listActions(listStatements(theirs, 'AWS::IAM::Policy', /./)).filter((each) => /Delete/.test(each))).toEqual(
      [],
    );
  });

  test('the off-site bucket admits only named roles of the main account, each with minimal actions', () => {
    expect(listActions(allowed.filter(({ Sid = '' }) => Sid.startsWith('Filler')))).toEqual([
      's3:AbortMultipartUpload',
      's3:GetObject',
      's3:ListBucket',
      's3:ListBucketMultipartUploads',
      's3:ListMultipartUploadParts',
      's3:PutObject',
      's3:PutObjectRetention',
    ]);
    for (const { Sid = '', Principal, Condition } of allowed) {
      expect(Principal).toEqual({ AWS: 'arn:aws:iam::111111111111:root' });
      const role = Sid.startsWith('ReadBack')
        ? ROLE.replace('SecondVault', 'ReadBack')
        : Sid.startsWith('Filler')
          ? ROLE
          : COPIER;
      expect(Condition).toEqual({ ArnEquals: { 'aws:PrincipalArn': role } });
    }
    const key = listStatements(theirs, 'AWS::KMS::Key', /BucketKey/).filter(({ Sid }) => Sid === 'FillerSealsAndOpens');
    expect(listActions(key)).toEqual(['kms:Decrypt', 'kms:GenerateDataKey']);
    expect(key[0]).toMatchObject({ Condition: { ArnEquals: { 'aws:PrincipalArn': ROLE } } });
  });

  test('the off-site bucket denies overwrites to everyone, and deletions to the main account', () => {
    expect(about('OnlyWriteOnce')).toMatchObject({
      Effect: 'Deny',
      Action: 's3:PutObject',
      Condition: { Null: { 's3:if-none-match': 'true' }, Bool: { 's3:ObjectCreationOperation': 'true' } },
    });
    expect(about('RecordsStay')).toMatchObject({ Effect: 'Deny', Principal: { AWS: '*' } });
    expect(about('FirstAccountDeletesNothing')).toMatchObject({
      Effect: 'Deny',
      Action: expect.arrayContaining(['s3:DeleteObject', 's3:DeleteObjectVersion', 's3:BypassGovernanceRetention']),
      Condition: { StringEquals: { 'aws:PrincipalAccount': '111111111111' } },
    });
  });

  test('the main account may not write restore test results into the off-site bucket', () => {
    expect(about('FirstAccountRecordsNoTests')).toMatchObject({
      Effect: 'Deny',
      Action: 's3:PutObject',
      Resource: expect.stringMatching(/\/copy-drills\/\*$/),
      Condition: { StringEquals: { 'aws:PrincipalAccount': '111111111111' } },
    });
    const audits = expect.stringMatching(/\/losses\/audits\/\*$/);
    expect(about('FirstAccountRecordsNoAudits')).toMatchObject({ Effect: 'Deny', Resource: audits });
  });

  test('if the off-site bucket is in the main AWS account, its policy does not forbid that account to delete', () => {
    const same = createStacks({ ...S3, account: '111111111111' }).second;
    expect(JSON.stringify(same && Template.fromStack(same).toJSON())).not.toContain('FirstAccountDeletesNothing');
  });

  test('the off-site bucket’s policy limits the role that copies backups to the configured prefix', () => {
    const { second: other } = createStacks({ ...S3, prefix: 'networks/acme' });
    if (other === undefined) throw new Error('no stack');
    const [adding] = listStatements(Template.fromStack(other), 'AWS::S3::BucketPolicy', /Vault/).filter(
      ({ Sid }) => Sid === 'FillerAddsAndReads',
    );
    expect(adding?.Resource).toMatch(/\/networks\/acme\/\*$/);
  });

  test('without an off-site bucket, no off-site stack, role, workflow or alarm is created', () => {
    for (const none of [null, { ...S3, endpoint: 'https://s3.example.com' }]) {
      const made = createStacks(none);
      expect(made.second).toBeUndefined();
      const text = JSON.stringify(Template.fromStack(made.main).toJSON());
      expect(text).not.toMatch(/SECOND_BUCKET|acme-second|acme-SECOND/);
    }
  });
});

describe('IAM, with the policies of both accounts', () => {
  const identity = listStatements(ours, 'AWS::IAM::Policy', /CopyVaultRole/);
  const bucket = JSON.parse(
    JSON.stringify(listStatements(theirs, 'AWS::S3::BucketPolicy', /Vault/)).replaceAll(
      '<Vault>',
      'arn:aws:s3:::acme-second',
    ),
  );
  const policyOf = (Statement: unknown) => ({ Version: '2012-10-17', Statement });
  const ALL = policyOf([{ Effect: 'Allow', Action: 's3:*', Resource: '*' }]);

  async function may(
    action: string,
    context: Record<string, string> = {},
    { principal = ROLE, policy = policyOf(identity), key = 'sets/one/manifests/00000001.json' } = {},
  ) {
    const resource = `arn:aws:s3:::acme-second${action === 's3:ListBucket' ? '' : `/${key}`}`;
    const result = await runSimulation(
      {
        request: {
          principal,
          action,
          resource: { resource, accountId: '222222222222' },
          contextVariables: {
            'aws:PrincipalArn': principal,
            'aws:PrincipalAccount': '111111111111',
            'aws:SecureTransport': 'true',
            's3:TlsVersion': '1.3',
            's3:ResourceAccount': '222222222222',
            ...context,
          },
        },
        identityPolicies: [{ name: 'own', policy }],
        serviceControlPolicies: [],
        resourceControlPolicies: [],
        resourcePolicy: policyOf(bucket),
      },
      {},
    );
    if (result.resultType === 'error') throw new Error(JSON.stringify(result.errors));
    return result.overallResult === 'Allowed';
  }

  const once = { 's3:if-none-match': '*', 's3:ObjectCreationOperation': 'true' };
  const OTHER = { principal: 'arn:aws:iam::111111111111:role/admin', policy: ALL };

  test('the off-site bucket’s policy lets the copy role create new objects, upload parts, read and list', async () => {
    expect(await may('s3:PutObject', once)).toBe(true);
    expect(await may('s3:PutObject', { 's3:ObjectCreationOperation': 'false' })).toBe(true);
    expect(await may('s3:GetObject')).toBe(true);
    expect(await may('s3:ListBucket')).toBe(true);
  });

  test('the off-site bucket’s policy denies overwrites by the copy role, and requests without TLS', async () => {
    expect(await may('s3:PutObject', { 's3:ObjectCreationOperation': 'true' })).toBe(false);
    expect(await may('s3:GetObject', { 'aws:SecureTransport': 'false' })).toBe(false);
  });

  test.each(['s3:DeleteObject', 's3:DeleteObjectVersion', 's3:BypassGovernanceRetention', 's3:PutObjectLegalHold'])(
    'the off-site bucket’s policy does not let the copy role %s, whatever its own account allows',
    async (action) => {
      expect(await may(action)).toBe(false);
      expect(await may(action, {}, { policy: ALL, principal: ROLE })).toBe(false);
    },
  );

  test('the IAM role that copies RDS snapshots may only add snapshot metadata to the off-site bucket', async () => {
    const own = policyOf(listStatements(ours, 'AWS::IAM::Policy', /CopySnapshotsRole/));
    const copy = { principal: COPIER, policy: own, key: 'sets/one/runs/slot/1/copies/participant.json' };
    expect(await may('s3:PutObject', once, copy)).toBe(true);
    expect(await may('s3:GetObject', {}, copy)).toBe(true);
    expect(await may('s3:PutObject', { 's3:ObjectCreationOperation': 'true' }, copy)).toBe(false);
    expect(await may('s3:PutObject', once, { ...copy, principal: ROLE.replace('SecondVault', 'Other') })).toBe(false);
    for (const policy of [own, ALL]) {
      expect(await may('s3:DeleteObject', {}, { ...copy, policy })).toBe(false);
      for (const key of ['sets/one/manifests/00000001.json', 'sets/one/runs/slot/1/participant.snapshot.json']) {
        expect(await may('s3:PutObject', once, { principal: COPIER, policy, key })).toBe(false);
      }
    }
  });

  test('the off-site bucket denies all other principals of the main account, even administrators', async () => {
    for (const action of ['s3:GetObject', 's3:ListBucket', 's3:DeleteObject'])
      expect(await may(action, {}, OTHER)).toBe(false);
    expect(await may('s3:PutObject', once, OTHER)).toBe(false);
  });

  test('the off-site bucket’s policy alone does not let the role that copies backups read the bucket', async () => {
    expect(await may('s3:GetObject', {}, { principal: ROLE, policy: policyOf([]) })).toBe(false);
  });
});

describe('the workflow that copies to the second vault', () => {
  test('the off-site copy workflow that CDK deploys matches the definition file shipped in the package', () => {
    const { secondVault } = main.backup;
    if (secondVault === undefined) throw new Error('the first group has it');
    expect(extractDefinitionWithStepNames(secondVault.workflow.stateMachine, secondVault.all)).toEqual(
      loadBuiltWorkflow('second-vault'),
    );
    const text = JSON.stringify(loadBuiltWorkflow('second-vault'));
    const bound = JSON.parse(text.replaceAll(/\$\{(\w+)\}/g, 'arn:aws:lambda:eu-central-1:111111111111:function:$1'));
    expect(aslValidator(bound, { checkArn: true, checkPaths: true })).toMatchObject({ isValid: true });
  });

  test('the off-site copy workflow is started hourly by a role that may start nothing else', () => {
    ours.hasResourceProperties('AWS::Scheduler::Schedule', { ScheduleExpression: 'rate(1 hour)' });
    const starting = listStatements(ours, 'AWS::IAM::Policy', /SecondVaultScheduleRole/);
    expect(starting).toMatchObject([
      { Action: 'states:StartExecution', Resource: expect.stringMatching(/SecondVaultWorkflow/) },
    ]);
  });
});

describe('SECOND_VAULT_BEHIND', () => {
  const [alarm] = Object.values(ours.findResources('AWS::CloudWatch::Alarm'))
    .map(({ Properties }) => Properties as AlarmProperties)
    .filter(({ AlarmName }) => AlarmName === 'ledgerhold-acme_SECOND_VAULT_BEHIND');

  test('the CloudWatch alarm for late off-site copies is based on successful copy workflow runs per hour', () => {
    expect(alarm).toMatchObject({ Namespace: 'AWS/States', MetricName: 'ExecutionsSucceeded', Period: 3600 });
    expect(flattenIntrinsics(alarm?.Dimensions)).toEqual([
      { Name: 'StateMachineArn', Value: expect.stringMatching(/SecondVaultWorkflow/) },
    ]);
  });

  test('the alarm for a lagging off-site vault fires after two hours without a successful copy, not one', () => {
    if (alarm === undefined) throw new Error('no such alarm');
    const dimensions = Object.fromEntries(alarm.Dimensions.map(({ Name, Value }) => [Name, Value])) as never;
    const ended = [{ namespace: 'AWS/States', name: 'ExecutionsSucceeded', dimensions, value: 1 }];
    expect(evaluateAlarm(alarm, [ended, ended])).toBe('OK');
    expect(evaluateAlarm(alarm, [ended, []])).toBe('OK');
    expect(evaluateAlarm(alarm, [[], []])).toBe('ALARM');
    const failed = [{ namespace: 'AWS/States', name: 'ExecutionsFailed', dimensions, value: 1 }];
    expect(evaluateAlarm(alarm, [failed, failed])).toBe('ALARM');
  });
});

test('the main and off-site stacks pass the AWS security linter (cdk-nag), apart from listed exceptions', () => {
  const { app } = createStacks();
  Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
  expect(() => app.synth()).not.toThrow();
});
