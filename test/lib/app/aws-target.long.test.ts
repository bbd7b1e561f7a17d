import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { App, type Environment, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { backupsOf, LedgerBackup } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const CONFIG = `network: acme
aws: { account: '111111111111', region: eu-central-1, tags: { team: ledger } }
nodes:
  - name: p-1
    protocol: canton
    components: { participant: { rds: a } }
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
`;

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-place-'));
  writeFileSync(join(folder, 'ledgerhold.yaml'), CONFIG);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** A stack of an app of one's own. */
function stackIn(env?: Environment): Stack {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Mine', env && { env });
  const [first, ...others] = backupsOf(join(folder, 'ledgerhold.yaml'));
  const { storage, watch } = new LedgerBackup(stack, 'Backup', first);
  for (const props of others) new LedgerBackup(stack, `Backup${props.group}`, { ...props, storage, watch });
  return stack;
}

const warnings = (stack: Stack) =>
  Annotations.fromStack(stack)
    .findWarning('*', Match.stringLikeRegexp('the stack is in'))
    .map(({ entry }) => JSON.stringify(entry.data));

test('a user’s own CDK stack gets the configured tags, and a stack output that lists VPC endpoints', () => {
  const template = Template.fromStack(stackIn());
  template.hasResourceProperties('AWS::S3::Bucket', {
    Tags: Match.arrayWith([{ Key: 'team', Value: 'ledger' }]),
  });
  expect(Object.keys(template.findOutputs('Endpoints'))).toHaveLength(1);
});

test('CDK warns if a stack is explicitly given another AWS account or Region than the config names', () => {
  expect(warnings(stackIn())).toEqual([]);
  expect(warnings(stackIn({ account: '111111111111', region: 'eu-central-1' }))).toEqual([]);
  const elsewhere = new Set(warnings(stackIn({ account: '222222222222', region: 'eu-west-1' })));
  expect([...elsewhere].join()).toMatch(/account 2{12}, and `aws.account` of the config says 1{12}/);
  expect([...elsewhere].join()).toMatch(/region eu-west-1, and `aws.region` of the config says eu-central-1/);
});
