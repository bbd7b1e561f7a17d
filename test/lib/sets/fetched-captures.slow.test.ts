import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { AwsSolutionsChecks } from 'cdk-nag';
import { computeCaptureEnvironmentBytes } from '#core/aws/capture-environment.ts';
import { NetworkName } from '#core/names.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const ARN = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:master-rpc-AbCdEf';
const source = { settings: { blockchain: 'chain-1', user: 'backup' }, secrets: { password: ARN } };
const keys = { fetched: { protocol: 'multichain', at: 'http://10.0.0.5:6446', ...source, private: true as const } };
const captures = { master: { keys } };
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-fetched-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Statement {
  readonly Action: string | readonly string[];
  readonly Resource: unknown;
}

describe('a stack for a component with ledger-specific backup code', () => {
  let app: App;
  let stack: Stack;
  let template: Template;
  beforeAll(() => {
    app = new App({ outdir: folder, context: { [UNBUNDLED]: true } });
    stack = new Stack(app, 'Test');
    new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), captures, vpc });
    Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
    template = Template.fromStack(stack);
  });

  /** The roles that may do something with this resource, each with what it may do. */
  const rightsTo = (resource: unknown) =>
    Object.entries(template.findResources('AWS::IAM::Policy')).flatMap(([id, { Properties }]) =>
      (Properties.PolicyDocument.Statement as Statement[])
        .filter(({ Resource }) => JSON.stringify([Resource].flat()).includes(JSON.stringify(resource)))
        .flatMap(({ Action }) => [Action].flat().map((action) => `${/Steps(\w+?)Role/.exec(id)?.[1]} ${action}`)),
    );

  test('only one Lambda, inside the VPC, may read a node’s RPC password', () => {
    expect(rightsTo(ARN)).toEqual(['StartCapture secretsmanager:GetSecretValue']);
    const [[, lambda] = []] = Object.entries(template.findResources('AWS::Lambda::Function')).filter(([id]) =>
      id.includes('StartCapture'),
    );
    expect(lambda?.['Properties'].VpcConfig).toEqual({ SubnetIds: vpc.subnets, SecurityGroupIds: vpc.securityGroups });
  });

  test('no Lambda may read the Secrets Manager secret that holds a node’s keys, and only two may update it', () => {
    const secrets = template.findResources('AWS::SecretsManager::Secret');
    expect(Object.values(secrets).map(({ Properties }) => Properties.Name)).toEqual(['ledgerhold/acme/master/keys']);
    expect(rightsTo({ Ref: Object.keys(secrets)[0] }).toSorted()).toEqual([
      'PromoteIdentities secretsmanager:UpdateSecretVersionStage',
      'StartCapture secretsmanager:DescribeSecret',
      'StartCapture secretsmanager:PutSecretValue',
    ]);
  });

  test('a stack with ledger-specific backup code passes the AWS security linter (cdk-nag)', () =>
    expect(() => app.synth()).not.toThrow());

  test('the estimated size of a Lambda’s environment variables matches the real size', () => {
    const [variables] = Object.values(template.findResources('AWS::Lambda::Function'))
      .map(({ Properties }) => Properties.Environment?.Variables ?? {})
      .filter(({ CAPTURES }) => CAPTURES !== undefined);
    const real = {
      ...variables,
      // As AWS names them: at most 63 characters, and the ARN of a key.
      VAULT_BUCKET: 'b'.repeat(63),
      VAULT_ACCOUNT: '111111111111',
      ENVELOPE_KEY: 'arn:aws:kms:eu-central-1:111111111111:key/0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f',
    };
    const counted = computeCaptureEnvironmentBytes('acme', captures);
    expect(counted).toBeGreaterThanOrEqual(JSON.stringify(real).length);
    // The estimate still counts a former variable, because a smaller one would move nodes into another stack.
    expect(counted).toBeLessThan(JSON.stringify({ ...real, COPIED_ELSEWHERE: 'no' }).length + 20);
  });
});
