import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { CfnKey } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { countDeployedResources } from '#config/aws/deployed.ts';
import { Config } from '#config/schema.ts';
import { Ledgerhold, type SecondVaultProps } from '#lib/cdk.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listDenials } from '../../support/deployment/policies.ts';
import { listResources } from '../../support/deployment/resources.ts';
import { BASE_CONFIG, S3 } from '../../support/second-vault-stacks.ts';

const env = BASE_CONFIG.aws;

function createApp(secondVault: Partial<SecondVaultProps>, storageEncrypted = true): App {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env });
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const participant = new DatabaseInstance(stack, 'Db', {
    engine: DatabaseInstanceEngine.POSTGRES,
    vpc,
    storageEncrypted,
  });
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: [{ name: 'bank', protocol: 'canton', components: { participant } }],
    secondVault: { ...S3, ...secondVault },
  });
  return app;
}

test.each([
  [{ account: env.account }, 0],
  [{ account: env.account, intermediateCopies: true }, 0],
  [{ intermediateCopies: true }, 1],
])(
  'a database under aws/rds with the second vault %j gets %i new keys, and no warning about its own',
  (props, count) => {
    const all = createApp(props).node.findAll();

    expect(all.filter((each) => each instanceof CfnKey && each.node.path.includes('Intermediate'))).toHaveLength(count);
    expect(all.flatMap(({ node }) => node.metadata).filter(({ data }) => /database-key/.test(data))).toEqual([]);
  },
);

test('the advice for aws/rds keeps the database, and that for an unencrypted one says that it does not', () => {
  const advising = (text: string) => expect.objectContaining({ stack: expect.stringContaining(text) });

  expect(() => createApp({})).toThrow(advising('`intermediateCopies: true`'));
  expect(() => createApp({}, false)).toThrow(advising('replace it with an empty database'));
});

const config = Config.parse({ ...BASE_CONFIG, secondVault: { s3: S3, intermediateCopies: true } });
const deployed = new App({ context: { [UNBUNDLED]: true } });
createAllStacks(deployed, config, {});
const resources = listResources(deployed);

test('the cost estimate counts the new key', () => {
  expect(resources.filter(({ type }) => type === 'AWS::KMS::Key')).toHaveLength(countDeployedResources(config).keys);
});

const key = resources.find(({ path }) => path.endsWith('IntermediateKey/Resource'))?.arn ?? '';
const SNAPSHOTS = `arn:aws:rds:${env.region}:${env.account}:snapshot:ledgerhold-4-acme-`;
const VIA_RDS = { 'kms:ViaService': 'rds.eu-central-1.amazonaws.com', 'kms:GrantIsForAWSResource': 'true' };
const TAGGED = { 'aws:ResourceTag/ledgerhold:network': 'acme', 'aws:RequestTag/ledgerhold:network': 'acme' };

test.each([
  ['SecondRds', 'kms:CreateGrant', key, VIA_RDS, true],
  ['SecondRds', 'kms:DescribeKey', key, VIA_RDS, true],
  ['RdsKeeper', 'kms:CreateGrant', key, VIA_RDS, true],
  ['RdsKeeper', 'kms:DescribeKey', key, VIA_RDS, true],
  ['SecondRds', 'rds:DescribeDBInstances', `arn:aws:rds:${env.region}:${env.account}:db:app`, {}, true],
  ['SecondRds', 'kms:Decrypt', key, {}, false],
  ['RdsKeeper', 'kms:Decrypt', key, {}, false],
  ['SecondRds', 'rds:AddTagsToResource', `${SNAPSHOTS}via-0a`, TAGGED, true],
  ['SecondRds', 'rds:DeleteDBSnapshot', `${SNAPSHOTS}via-0a`, TAGGED, true],
  ['SecondRds', 'rds:DeleteDBSnapshot', `${SNAPSHOTS}3-via-participant-0a-1`, TAGGED, false],
  ['SecondRds', 'rds:AddTagsToResource', `${SNAPSHOTS}3-via-participant-0a-1`, TAGGED, false],
])('%s calls %s on %s with %j: allowed is %s', async (role, action, resource, context, isAllowed) => {
  const denials = await listDenials(resources, [{ role: `ledgerhold-acme_${role}`, action, resource, context }]);

  expect(denials).toHaveLength(isAllowed ? 0 : 1);
});
