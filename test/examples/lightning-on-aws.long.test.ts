import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { ReplicaStack } from '../../examples/lightning-on-aws/replica-stack.ts';

const pin = 'ab'.repeat(32);
/** What `cdk deploy` looks up once, and keeps. */
const IMAGE =
  'ssm:account=111111111111:parameterName=/aws/service/ami-amazon-linux-latest/al2023-ami-kernel-6.1-arm64:region=eu-central-1';
let folder = '';
let template: Template;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-synth-'));
  writeFileSync(join(folder, 'ledgerhold.tgz'), 'a package');
  const app = new App({ outdir: join(folder, 'out'), context: { [IMAGE]: 'ami-0123456789abcdef0' } });
  const stack = new ReplicaStack(app, 'Replica', {
    env: { account: '111111111111', region: 'eu-central-1' },
    package: join(folder, 'ledgerhold.tgz'),
    node: { name: 'alice', pin },
    from: '203.0.113.7/32',
    recipient: 'age1test',
  });
  template = Template.fromStack(stack);
});
afterAll(() => rmSync(folder, { recursive: true }));

describe('the example of a replica on AWS', () => {
  test('the example Lightning replica on AWS accepts connections only from the node, on one port', () => {
    template.hasResourceProperties('AWS::EC2::SecurityGroup', {
      SecurityGroupIngress: [Match.objectLike({ CidrIp: '203.0.113.7/32', FromPort: 9740, ToPort: 9740 })],
    });
    expect(Object.keys(template.findResources('AWS::EC2::SecurityGroupIngress'))).toEqual([]);
  });

  test('the AWS replica example keeps the disk and the vault if the stack is deleted', () => {
    template.hasResource('AWS::S3::Bucket', { DeletionPolicy: 'Retain' });
    template.hasResourceProperties('AWS::EC2::Instance', {
      DisableApiTermination: true,
      BlockDeviceMappings: [Match.objectLike({ Ebs: { DeleteOnTermination: false, Encrypted: true, VolumeSize: 30 } })],
    });
  });

  test('the AWS Lightning replica example has no IAM permission to delete from the vault', () => {
    const policies = JSON.stringify(template.findResources('AWS::IAM::Policy'));
    expect(policies).toContain('s3:PutObject');
    expect(policies).not.toMatch(/s3:Delete|s3:\*/);
  });

  test('the AWS Lightning replica example starts both services with the CDK app’s settings', () => {
    const [instance] = Object.values(template.findResources('AWS::EC2::Instance'));
    const script = JSON.stringify(instance?.['Properties'].UserData);
    expect(script).toContain(`--node alice=${pin}`);
    expect(script).toContain('--recipient age1test');
    expect(script).not.toMatch(/shop|VAULT|RECIPIENT|=PIN/);
  });

  test('the AWS Lightning replica example deploys only if its install script succeeds', () => {
    const [instance] = Object.values(template.findResources('AWS::EC2::Instance'));
    expect(instance?.['CreationPolicy']).toMatchObject({ ResourceSignal: { Timeout: 'PT20M' } });
    expect(JSON.stringify(instance?.['Properties'].UserData)).toMatch(
      /cfn-signal .* -e \$exitCode.*set -eu.*is-active/,
    );
    template.hasResourceProperties('AWS::SSM::Association', {
      WaitForSuccessTimeoutSeconds: 1200,
      Parameters: { commands: Match.arrayWith(['set -eu', Match.stringLikeRegexp(`alice=${pin}`)]) },
    });
  });
});
