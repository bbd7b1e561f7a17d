import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import aslValidator from 'asl-validator';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { AwsSolutionsChecks } from 'cdk-nag';
import { NetworkName } from '#core/names.ts';
import { RunRequest } from '#core/sets/run.ts';
import type { AnyStep } from '#core/step.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { type StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { extractDefinitionWithStepNames } from '#lib/steps/workflow-definition.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:validator-AbCdEf';
const captures = {
  'validator-1': {
    identities: {
      identities: {
        url: 'https://validator.example.com/api/validator',
        auth: { tokenUrl: 'https://auth.example.com/token', clientId: 'backup', clientSecretArn: SECRET },
      },
    },
    participant: { elsewhere: { kind: 'postgres', at: 'postgres://db/participant' } },
  },
};

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-synth-'));
afterAll(() => rmSync(folder, { recursive: true }));

function deployment() {
  const app = new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Test');
  const backup = new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), captures });
  return { app, stack, backup };
}

let backup: LedgerBackup;
let template: Template;

beforeAll(() => {
  const made = deployment();
  backup = made.backup;
  template = Template.fromStack(made.stack);
});

describe('the backup state machine', () => {
  test('the backup workflow has the same definition on AWS and in the CLI', () => {
    const deployed = extractDefinitionWithStepNames(backup.workflow.stateMachine, backup.steps.all);
    expect({ hint: 'if not: node --run build', definition: loadBuiltWorkflow('backup') }).toMatchObject({
      definition: deployed,
    });
    expect(deployed).toEqual(loadBuiltWorkflow('backup'));
  });

  test('the backup workflow is a valid AWS Step Functions definition', () => {
    const text = JSON.stringify(loadBuiltWorkflow('backup'));
    const bound = JSON.parse(text.replaceAll(/\$\{(\w+)\}/g, 'arn:aws:lambda:eu-central-1:111111111111:function:$1'));
    expect(aslValidator(bound, { checkArn: true, checkPaths: true })).toMatchObject({ isValid: true });
  });

  test('the backup workflow on AWS logs each step, but not the steps’ input or output', () => {
    template.hasResourceProperties('AWS::StepFunctions::StateMachine', {
      LoggingConfiguration: { Level: 'ALL', IncludeExecutionData: false },
    });
  });
});

describe('a backup step’s Lambda', () => {
  const environmentOf = ({ lambda }: StepLambda<AnyStep>) => {
    const id = Stack.of(lambda).resolve(lambda.functionArn)['Fn::GetAtt'][0];
    return Object.keys(template.toJSON().Resources[id].Properties.Environment?.Variables ?? {});
  };

  test('each backup Lambda gets the environment variables that it declares, and runs on Node 26', () => {
    for (const each of backup.steps.all) expect(new Set(environmentOf(each))).toEqual(new Set(each.step.env));

    const traced = { TracingConfig: { Mode: 'Active' } };
    const common = { Runtime: 'nodejs26.x', Architectures: ['arm64'], ...traced };
    template.allResourcesProperties('AWS::Lambda::Function', common);
  });

  const vault = ['s3:ListBucket', 's3:GetObject', 's3:PutObject', 's3:AbortMultipartUpload'];
  /** Who writes more than leases locks what it writes. */
  const lock = 's3:PutObjectRetention';
  const logs = ['logs:CreateLogStream', 'logs:PutLogEvents', 'xray:PutTraceSegments', 'xray:PutTelemetryRecords'];
  const key = ['kms:Decrypt', 'kms:GenerateDataKey'];
  test.each([
    ['ClaimSlot', [...logs, ...vault, lock, ...key, 'kms:GetPublicKey']],
    ['Preflight', logs],
    ['PlanWaves', logs],
    [
      'StartCapture',
      [
        ...logs,
        ...vault,
        lock,
        ...key,
        'kms:GenerateDataKey',
        'secretsmanager:GetSecretValue',
        'secretsmanager:PutSecretValue',
        'secretsmanager:DescribeSecret',
        ...key,
      ],
    ],
    ['PollCapture', [...logs, ...vault, ...key]],
    ['FinishCapture', [...logs, ...vault, lock, ...key]],
    ['SealManifest', [...logs, ...vault, lock, ...key, 'kms:Sign', 'kms:GetPublicKey']],
    [
      'PromoteIdentities',
      [...logs, 's3:ListBucket', 's3:GetObject', ...key, 'secretsmanager:UpdateSecretVersionStage'],
    ],
    ['FailRun', [...logs, ...vault, ...key]],
  ])('each backup Lambda has only the IAM permissions that it needs: %s', (name, actions) => {
    expect(
      statements(name)
        .flatMap(({ Action }) => Action)
        .toSorted(),
    ).toEqual(actions.toSorted());
  });

  test('a backup Lambda may encrypt with the backups’ KMS key, but not decrypt', () => {
    const envelope = Stack.of(backup).resolve(backup.storage.envelopeKey.keyArn);
    const used = template.findResources('AWS::IAM::Policy');
    const rights = Object.values(used)
      .flatMap(({ Properties }) => Properties.PolicyDocument.Statement as Statement[])
      .filter(({ Resource }) => JSON.stringify(Resource) === JSON.stringify(envelope));
    expect(rights.map(({ Action }) => Action)).toEqual(['kms:GenerateDataKey']);
  });

  test('a config too large for a Lambda’s environment variables is refused before deployment', () => {
    const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Large');
    const many = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`node-${n}`, captures['validator-1']]));
    const network = NetworkName.parse('acme');
    expect(() => new LedgerBackup(stack, 'LedgerBackup', { network, captures: many })).toThrow(
      expect.objectContaining({ name: 'CapturesTooLarge' }),
    );
  });

  test('a backup Lambda may read only the secrets that the config names', () => {
    expect(statements('StartCapture')).toContainEqual(
      expect.objectContaining({ Action: 'secretsmanager:GetSecretValue', Resource: SECRET }),
    );
  });
});

describe('the secret of a node', () => {
  const arn = () => Stack.of(backup).resolve(backup.identities.arns)[0];

  test('the secret for a node’s identities starts as a placeholder, has its own KMS key, and outlives the stack', () => {
    template.hasResource('AWS::SecretsManager::Secret', {
      DeletionPolicy: 'RetainExceptOnCreate',
      Properties: Match.objectLike({
        Name: 'ledgerhold/acme/validator-1/identities',
        SecretString: '{"format":"ledgerhold/identities-secret/1","placeholder":true}',
        KmsKeyId: Stack.of(backup).resolve(backup.identities.key?.keyArn),
      }),
    });
  });

  test('one IAM role writes a node’s identities secret, and may use its KMS key only through Secrets Manager', () => {
    const own = statements('StartCapture').filter(({ Resource }) => JSON.stringify(Resource) === JSON.stringify(arn()));
    expect(own.map(({ Action }) => Action)).toEqual([
      ['secretsmanager:PutSecretValue', 'secretsmanager:DescribeSecret'],
    ]);
    expect(statements('StartCapture')).toContainEqual({
      Effect: 'Allow',
      Action: ['kms:GenerateDataKey', 'kms:Decrypt'],
      Resource: Stack.of(backup).resolve(backup.identities.key?.keyArn),
      Condition: {
        StringLike: {
          'kms:ViaService': { 'Fn::Join': ['', ['secretsmanager.', { Ref: 'AWS::Region' }, '.amazonaws.*']] },
        },
        StringEquals: { 'kms:EncryptionContext:SecretARN': [arn()] },
      },
    });
  });

  test('no IAM role can read a node’s identities secret, and only one can change its current version', () => {
    const rights = Object.values(template.findResources('AWS::IAM::Policy'))
      .flatMap(({ Properties }) => Properties.PolicyDocument.Statement as Statement[])
      .filter(({ Resource }) => JSON.stringify(Resource).includes(JSON.stringify(arn())))
      .flatMap(({ Action }) => Action);
    expect(rights.toSorted()).toEqual([
      'secretsmanager:DescribeSecret',
      'secretsmanager:PutSecretValue',
      'secretsmanager:UpdateSecretVersionStage',
    ]);
    expect(statements('PromoteIdentities')).toContainEqual(
      expect.objectContaining({ Action: 'secretsmanager:UpdateSecretVersionStage', Resource: arn() }),
    );
  });

  test('a node with hourly backups gets a secret for its token, which only `start-capture` may use', () => {
    const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Hourly');
    const network = NetworkName.parse('acme');
    const components = ['identities', 'participant'].map((component) => ({ component, role: component }));
    const run = {
      network,
      node: 'validator-1',
      protocol: 'splice',
      components,
      pollSeconds: 30,
      maxSpreadSeconds: 3600,
    };
    const nodes = [
      { run: RunRequest.omit({ slot: true, reason: true }).parse(run), everySeconds: 3600, enabled: true },
    ];
    new LedgerBackup(stack, 'LedgerBackup', { network, captures, nodes });
    const hourly = Template.fromStack(stack);

    const secret = { DeletionPolicy: 'Delete', Properties: { Name: 'ledgerhold/acme/validator-1/token' } };
    const [id] = Object.keys(hourly.findResources('AWS::SecretsManager::Secret', secret));
    const rights = Object.entries(hourly.findResources('AWS::IAM::Policy')).flatMap(([policy, { Properties }]) =>
      (Properties.PolicyDocument.Statement as Statement[])
        .filter(({ Resource }) => JSON.stringify(Resource).includes(`"${id}"`))
        .map(({ Action }) => [policy, Action]),
    );
    expect(rights).toEqual([
      [expect.stringContaining('StartCapture'), ['secretsmanager:GetSecretValue', 'secretsmanager:PutSecretValue']],
    ]);
  });

  test('a stack that backs up no node keys creates no Secrets Manager secret', () => {
    const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Without');
    new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), captures: {} });
    Template.fromStack(stack).resourceCountIs('AWS::SecretsManager::Secret', 0);
    // The bucket's, the envelope's, the signing one, and that of the alarms' topics.
    Template.fromStack(stack).resourceCountIs('AWS::KMS::Key', 4);
  });
});

describe('the vault’s bucket', () => {
  test('the vault’s bucket is versioned, locked, private, encrypted with its own key, and outlives the stack', () => {
    template.hasResource('AWS::S3::Bucket', {
      DeletionPolicy: 'RetainExceptOnCreate',
      Properties: Match.objectLike({
        VersioningConfiguration: { Status: 'Enabled' },
        ObjectLockEnabled: true,
        BucketEncryption: Match.objectLike({
          ServerSideEncryptionConfiguration: [
            Match.objectLike({ ServerSideEncryptionByDefault: Match.objectLike({ SSEAlgorithm: 'aws:kms' }) }),
          ],
        }),
        PublicAccessBlockConfiguration: {
          BlockPublicAcls: true,
          BlockPublicPolicy: true,
          IgnorePublicAcls: true,
          RestrictPublicBuckets: true,
        },
      }),
    });
  });

  test('the vault’s bucket denies writes that could overwrite an object, and requests without TLS', () => {
    template.hasResourceProperties('AWS::S3::BucketPolicy', {
      PolicyDocument: Match.objectLike({
        Statement: Match.arrayWith([
          Match.objectLike({ Effect: 'Deny', Condition: { Bool: { 'aws:SecureTransport': 'false' } } }),
          Match.objectLike({
            Effect: 'Deny',
            Action: 's3:PutObject',
            Principal: '*',
            Condition: { Null: { 's3:if-none-match': 'true' }, Bool: { 's3:ObjectCreationOperation': 'true' } },
          }),
        ]),
      }),
    });
  });

  test('backup manifests are signed with ECDSA P-256', () => {
    template.hasResourceProperties('AWS::KMS::Key', { KeySpec: 'ECC_NIST_P256', KeyUsage: 'SIGN_VERIFY' });
  });
});

test('the backup stack passes the AWS security linter (cdk-nag), which catches an added s3:* permission', () => {
  const synth = (spoil: (steps: LedgerBackup['steps']) => void) => {
    const { app, backup: other } = deployment();
    Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
    spoil(other.steps);
    return () => app.synth();
  };
  const everything = new PolicyStatement({ actions: ['s3:*'], resources: ['*'] });
  expect(synth(() => {})).not.toThrow();
  expect(synth(({ pollCapture }) => pollCapture.lambda.addToRolePolicy(everything))).toThrow('[Action::s3:*]');
});

interface Statement {
  readonly Action: string | string[];
  readonly Resource: unknown;
}

function statements(step: string): Statement[] {
  const policies = template.findResources('AWS::IAM::Policy');
  const own = Object.entries(policies).filter(([id]) => id.includes(`Steps${step}Role`));
  return own.flatMap(([, { Properties }]) => Properties.PolicyDocument.Statement);
}
