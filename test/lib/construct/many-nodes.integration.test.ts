import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { flattenIntrinsics } from '../../support/second-vault-stacks.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const second = { account: '222222222222', region: 'eu-west-1' };
const toSecretArn = ({ region, account }: typeof env, name: string) =>
  `arn:aws:secretsmanager:${region}:${account}:secret:${name}-AbCdEf`;

type PolicyResource = { readonly Type: string; readonly Properties: { readonly PolicyDocument: object } };
const POLICY_LIMITS: Record<string, number> = { 'AWS::IAM::Policy': 10_240, 'AWS::IAM::ManagedPolicy': 6144 };
/** Counts each reference as the ARN of a role with the longest name. */
const measurePolicy = (document: object): number =>
  JSON.stringify(flattenIntrinsics(document)).replaceAll(/<\w+>/g, 'x'.repeat(95)).length;

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-many-'));
afterAll(() => rmSync(outdir, { recursive: true }));

test('40 dumped nodes with Fargate tests in both accounts fit CloudFormation and IAM, with ten nodes in a stack', async () => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Mine', { env });
  const stacks = [stack, ...[1, 2, 3].map((n) => new Stack(app, `More${n}`, { env }))];
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const every = Duration.days(30);
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: Array.from({ length: 40 }, (_, n) => ({
      name: `participant-${n}`,
      protocol: 'canton',
      components: {
        participant: { database: Secret.fromSecretCompleteArn(stack, `Db${n}`, toSecretArn(env, `db-${n}`)) },
      },
      vpc,
      stack: stacks[Math.floor(n / 10)] ?? stack,
    })),
    recipients: [(await generateAgeIdentity()).recipient],
    retention: { keepLast: 3 },
    testRestoreEvery: every,
    testRestoreInFargate: {},
    testRestoreStack: new Stack(app, 'Tests', { env }),
    secondVault: { ...second, bucket: 'second', testRestore: { every, identitySecret: toSecretArn(second, 'age') } },
  });
  const assembly = app.synth();
  expect(JSON.stringify(assembly.getStackByName('Tests').template)).toContain('"ledgerhold-acme_DrillTasks"');
  expect(assembly.stacks).toHaveLength(6);
  for (const { template } of assembly.stacks) {
    expect(Object.keys(template.Resources).length).toBeLessThanOrEqual(500);
    expect(Object.keys(template.Outputs ?? {}).length).toBeLessThanOrEqual(200);
    expect(JSON.stringify(template, null, 1).length).toBeLessThanOrEqual(1_000_000);
    for (const { Type, Properties } of Object.values<PolicyResource>(template.Resources)) {
      const limit = POLICY_LIMITS[Type];
      if (limit !== undefined) expect(measurePolicy(Properties.PolicyDocument)).toBeLessThanOrEqual(limit);
    }
  }
});
