import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { CfnAlias } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { AwsSolutionsChecks } from 'cdk-nag';
import { moveToSecondAccount } from '#config/aws/second-account.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { getNewVaultAlias } from '#core/aws/deployed-names.ts';
import { Ledgerhold, type LedgerholdProps } from '#lib/cdk.ts';
import { applyAdoptedVault } from '#lib/construct/adopted-vault.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { flattenIntrinsics } from '../../support/second-vault-stacks.ts';

const env = { account: '222222222222', region: 'eu-west-1' };
const secondVault = { bucket: 'acme-second', ...env };
const adoptedVault = {
  bucket: 'acme-second',
  key: 'arn:aws:kms:eu-west-1:222222222222:key/a',
  earlierKeys: ['a'.repeat(64)],
};
const SECRET = 'arn:aws:secretsmanager:eu-west-1:222222222222:secret:';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-adopted-'));
afterAll(() => rmSync(folder, { recursive: true }));

const createStack = (context = {}, place = env) =>
  new Stack(
    new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { ...context, [UNBUNDLED]: true } }),
    'Mine',
    { env: place },
  );
const createRole = (stack: Stack) => new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() });

test('with `adoptedVault` the app backs up into the second vault, and cdk-nag accepts its on-call role', () => {
  const stack = createStack();
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const participant = new DatabaseInstance(stack, 'Db', { engine: DatabaseInstanceEngine.POSTGRES, vpc });
  const deployment = { commands: { stop: './stop', start: './start' } };
  const notify = { emails: ['ops@example.com'] };
  const otherRegion = { subnetGroups: { east: 'west' } };
  const backup = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    adoptedVault,
    secondVault,
    notify,
    otherRegion,
    retention: { keepLast: 1 },
    serverSideEncryption: 'arn:aws:kms:eu-west-1:111111111111:key/c',
    retained: { bucket: 'lost', keys: { signing: 'arn:aws:kms:eu-west-1:111111111111:key/b' } },
    nodes: [{ name: 'one', protocol: 'canton', components: { participant }, deployment }],
  });
  backup.grantRestore(createRole(stack));
  const template = Template.fromStack(stack);
  template.resourceCountIs('AWS::S3::Bucket', 0);
  expect(listGuards(stack)).toEqual([]);
  Annotations.fromStack(stack).hasNoInfo('*', Match.stringLikeRegexp('inApp|masterSecret'));
  expect(backup.secondVaultStack).toBeUndefined();
  const text = flattenIntrinsics(template.toJSON()['Outputs'].LedgerholdConfig.Value) as string;
  expect(text).not.toMatch(/retention|111111111111/);
  expect(JSON.parse(text)).toMatchObject({
    vault: { s3: { bucket: 'acme-second' } },
    aws: { serverSideEncryption: 'aws:kms' },
    signing: { earlier: adoptedVault.earlierKeys },
    notify,
    restore: { otherRegion },
    nodes: [{ deployment, components: { participant: { inApp: true } } }],
  });
  const findings = new AwsSolutionsChecks().validateScope(stack).violations.map((each) => JSON.stringify(each));
  expect(findings.join()).toContain('Mine/Db');
  expect(findings.filter((each) => each.includes('OnCall'))).toEqual([]);
});

function addDumpedNode(stack: Stack, props: Partial<LedgerholdProps>): Ledgerhold {
  const database = Secret.fromSecretCompleteArn(
    stack,
    'Address',
    `${SECRET.replace(env.account, stack.account)}db-AbCdEf`,
  );
  const node = {
    name: 'one',
    protocol: 'canton',
    components: { participant: { database } },
    vpc: new Vpc(stack, 'Vpc') as IVpc,
  };
  return new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [node], ...props });
}

test('`adoptedVault` in the lost account is refused, with the `env` to give', () => {
  const stack = createStack({}, { ...env, account: '111111111111' });
  expect(() => addDumpedNode(stack, { adoptedVault })).toThrow(/not in the account and Region/);
});

test('an adopted vault keeps the encryption that its bucket demands', () => {
  const props = {
    network: 'acme',
    nodes: [],
    adoptedVault,
    secondVault: { ...secondVault, serverSideEncryption: 'AES256' },
  };
  expect(applyAdoptedVault(createStack(), props).serverSideEncryption).toBe('AES256');
});

const lost = { ...env, account: '111111111111' };
const listGuards = (stack: Stack): string[] =>
  stack.node
    .findAll()
    .flatMap((each) => (each instanceof CfnAlias && /_Guard/.test(each.aliasName) ? each.aliasName : []));

test('an app that moves to its second vault needs no lookup, but an alias which that vault keeps', () => {
  const before = addDumpedNode(createStack({}, lost), { secondVault }).secondVaultStack as Stack;
  const stack = createStack();
  const after = addDumpedNode(stack, { secondVault }).secondVaultStack as Stack;
  expect(listGuards(before)).toEqual([expect.stringContaining('take-over')]);
  expect(listGuards(stack)).toEqual([getNewVaultAlias('acme'), ...listGuards(before)]);
  Template.fromStack(before).hasResource('AWS::KMS::Alias', { DeletionPolicy: 'RetainExceptOnCreate' });
  // So an app that has always had both vaults here is deployed.
  expect(listGuards(after)).toEqual([]);
  Annotations.fromStack(stack).hasNoError('*', Match.not(Match.stringLikeRegexp('verify-tls|no-recipients')));
  expect(JSON.stringify((stack.node.root as App).synth().manifest.missing ?? [])).not.toContain('key-provider');
});

test.each([{}, { retained: {} }])('an app with %j needs the alias that a take-over has taken', (props) => {
  const stack = createStack();
  addDumpedNode(stack, props);
  expect(listGuards(stack)).toEqual([getNewVaultAlias('acme')]);
});

test('an app that still has `retained` of the lost account is refused', () => {
  const retained = { bucket: 'lost', keys: { vault: adoptedVault.key.replace(env.account, lost.account) } };
  expect(() => addDumpedNode(createStack(), { retained })).toThrow(/vault of another account/);
});

test('a config that `init --vault` has moved is deployed only after the take-over', () => {
  const parse = (config: object) => parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config));
  const common = {
    network: 'acme',
    nodes: [{ name: 'one', protocol: 'canton', components: { participant: { rds: 'db' } } }],
  };
  const vault = { s3: secondVault };
  const moved = moveToSecondAccount(parse({ ...common, aws: { ...env, account: '111111111111' }, secondVault: vault }));
  const config = { ...common, ...moved, vault, signing: { ...moved?.signing, earlier: adoptedVault.earlierKeys } };
  expect(() => parse(config)).toThrow(/init --take-over/);
  const aws = { ...env, retained: { bucket: 'acme-second', keys: { vault: adoptedVault.key } } };
  expect(parse({ ...config, aws })).toMatchObject({ aws });
});
