import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { awsConfigCheck } from '#features/checks/aws/aws-config.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/a';
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };

/** It lacks `verifyTls`, recipients, and the second vault's retention. */
const DOCUMENT = {
  network: 'acme',
  aws,
  vault: { s3: { bucket: 'first' } },
  signing: { kms: 'alias/signing' },
  encryption: { kms: 'alias/backups' },
  secondVault: { s3: { bucket: 'second', account: '222222222222', region: 'eu-west-1' } },
  nodes: [
    { name: 'bank', protocol: 'canton', components: { participant: { rds: 'bank' } } },
    {
      name: 'dumped',
      protocol: 'canton',
      vpc,
      fargate: {},
      components: { participant: { postgres: { url: 'postgres://backup@db.example.com/participant' } } },
    },
  ],
};

test.each([
  ['`doctor`', 'fail', true, {}],
  ['`status`', 'warn', false, {}],
  [
    '`doctor` with an adopted vault',
    'warn',
    true,
    { aws: { ...aws, retained: { bucket: 'first', keys: { vault: KEY } } } },
  ],
  ['`doctor` after `init --vault`', 'warn', true, { signing: { kms: 'alias/signing', earlier: ['a'.repeat(64)] } }],
])('in %s, what synthesis refuses has the level %s', async (_, level, isProbing, more) => {
  const config = parseConfig('ledgerhold.yaml', JSON.stringify({ ...DOCUMENT, ...more }));

  expect(await awsConfigCheck.run({ config, names: undefined, isProbing })).toMatchObject([
    { level, remedy: expect.stringContaining('`fargate: { verifyTls: true }`') },
    { level, remedy: expect.stringContaining('`retention: { keepLast: 12, daily: 14, weekly: 4 }`') },
    { level, remedy: expect.stringContaining('`encryption: { recipients: [age1…] }`') },
  ]);
});
