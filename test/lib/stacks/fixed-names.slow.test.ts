import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { createSecondVaultStack } from '#lib/copies/second-vault-stack.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { BASE_CONFIG, ISOLATED_NODE, NODE, S3 } from '../../support/second-vault-stacks.ts';

const chain = (name: string) => ({
  name,
  protocol: 'ethereum',
  client: 'besu',
  enabled: true,
  timesADay: 4,
  monitor: { rpc: 'https://rpc.example.com' },
  validators: [{ name: 'bank-a', rpc: 'https://rpc.example.com' }],
});

const FIXED = ['StateMachineName', 'AlarmName', 'RoleName', 'AliasName', 'DashboardName', 'FunctionName', 'Name'];

/** Of each stack of a network: what it and its resources are called, where that is not left to CloudFormation. */
function namesByStack(network: string, nodes: readonly object[], more: object = {}): string[][] {
  const config = Config.parse({ ...BASE_CONFIG, network, nodes, secondVault: { s3: S3 }, ...more });
  const app = new App({ context: { [UNBUNDLED]: true } });
  const second = createSecondVaultStack(app, config);
  return [...createBackupStacks(app, config), ...(second ? [second] : [])].map((stack) => {
    const resources = Object.values<{ Type: string; Properties?: Record<string, unknown> }>(
      Template.fromStack(stack).toJSON()['Resources'],
    );
    const names = resources.flatMap(({ Type, Properties = {} }) =>
      FIXED.map((key) => Properties[key]).flatMap((name) => (typeof name === 'string' ? [`${Type} ${name}`] : [])),
    );
    return [`Stack ${stack.stackName}`, ...names];
  });
}

const namesOf = (...given: Parameters<typeof namesByStack>): string[] => namesByStack(...given).flat();

test('deployments and nodes with overlapping name prefixes share an account without name collisions', () => {
  const chains = ['b', 'second', '2', 'backup', 'group2'].map(chain);
  const names = [
    ...namesOf('acme', [NODE, ISOLATED_NODE, ...chains]),
    ...['acme-2', 'acme-b', 'acme-second', 'acme-chain-b'].flatMap((network) => namesOf(network, [NODE, chain('b')])),
  ];
  for (const kind of ['Stack', 'AWS::StepFunctions::StateMachine', 'AWS::CloudWatch::Alarm', 'AWS::IAM::Role'])
    expect(names.filter((each) => each.startsWith(`${kind} `)).length).toBeGreaterThan(5);
  expect(names.filter((each, at) => names.indexOf(each) !== at)).toEqual([]);
});

test('a deployment in a second Region of one account gets distinct role, dashboard and stack names', () => {
  const members = [{ id: 'bank-a', account: '333333333333', bucket: 'bank-a-files', region: 'eu-central-1' }];
  const further = { ...BASE_CONFIG.aws, region: 'us-east-1', regionInNames: true };
  const [first, second] = [{}, { aws: further }].map((more) => namesOf('acme', [NODE], { members, ...more }));
  // All others belong to one Region. The second vaults lie in the same.
  const shared = /^(AWS::IAM::Role|AWS::CloudWatch::Dashboard|AWS::KMS::Alias .*Second$|Stack .*Second$)/;
  const ofAccount = [first, second].map((names = []) => names.filter((each) => shared.test(each)));
  expect(ofAccount.map((names) => names.length)).toEqual([8, 8]);
  expect(new Set(ofAccount.flat()).size).toBe(16);
  expect(ofAccount[1]).toContain('AWS::IAM::Role ledgerhold-acme_us-east-1_Delivery');
});

test('a node can move to another CloudFormation stack without alarm name clashes if it is disabled first', () => {
  const [, second = []] = namesByStack('acme', [NODE, ISOLATED_NODE]);
  const takenWith = (enabled: boolean) => {
    const [first = []] = namesByStack('acme', [{ ...ISOLATED_NODE, enabled }, NODE]);
    return first.filter((name) => second.includes(name));
  };
  expect(takenWith(true)).toContainEqual(expect.stringContaining('AWS::CloudWatch::Alarm ledgerhold-acme_two_'));
  expect(takenWith(false)).toEqual([]);
});
