import { expect, test } from '@jest/globals';
import { listRegionalValues, moveToSecondAccount } from '#config/aws/second-account.ts';
import { Config } from '#config/schema.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/00000000-0000-4000-8000-000000000001';
const createConfig = (account: string, region: string) =>
  Config.parse({
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1', retained: { keys: { identities: KEY } } },
    vault: { s3: { bucket: 'acme-first' } },
    secondVault: { s3: { bucket: 'acme-second', account, region } },
    signing: { kms: KEY },
    encryption: { kms: KEY },
    nodes: [
      {
        name: 'one',
        protocol: 'canton',
        components: { participant: { postgres: { url: { secretsManager: 'db' } } } },
        vpc: { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] },
      },
    ],
  });

test('the disaster recovery config for the second AWS account uses only that account’s KMS keys', () => {
  expect(moveToSecondAccount(createConfig('222222222222', 'eu-central-1'))).toEqual({
    aws: { account: '222222222222', region: 'eu-central-1' },
    signing: { kms: 'arn:aws:kms:eu-central-1:222222222222:alias/ledgerhold-acme_Signing' },
    encryption: { kms: 'arn:aws:kms:eu-central-1:222222222222:alias/ledgerhold-acme_Backups' },
  });
});

test('IAM role names include the Region when recovering to another Region of the same account', () => {
  expect(moveToSecondAccount(createConfig('111111111111', 'eu-west-1'))?.aws.regionInNames).toBe(true);
});

test('config recovery changes no AWS settings if the off-site vault is in the same account and Region', () => {
  expect(moveToSecondAccount(createConfig('111111111111', 'eu-central-1'))).toBeUndefined();
});

test('the config for recovering in another Region lists secrets and VPCs as values to replace', () => {
  expect(listRegionalValues(createConfig('222222222222', 'eu-west-1'))).toEqual([
    'nodes[0].components.participant.postgres.url',
    'nodes[0].vpc',
  ]);
});
