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

const now = new Date('2027-01-20T12:00:00Z');
const RETAINED = { aws: { ...aws, retained: { bucket: 'first', keys: { vault: KEY } } } };
const ROTATED = { signing: { kms: 'alias/signing', earlier: ['a'.repeat(64)] } };

const check = (more: object, isProbing = true) => {
  const config = parseConfig('ledgerhold.yaml', JSON.stringify({ ...DOCUMENT, ...more }));
  return awsConfigCheck.run({ config, names: undefined, isProbing, now });
};

test.each([
  ['`doctor`', 'fail', true, {}],
  ['`status`', 'warn', false, {}],
  ['`doctor` with a retained vault', 'fail', true, RETAINED],
  ['`doctor` after a key rotation', 'fail', true, ROTATED],
  ['`doctor` after a take-over', 'warn', true, { ...RETAINED, recoveryStarted: '2027-01-20' }],
  ['`doctor` on the last day of a recovery', 'warn', true, { ...ROTATED, recoveryStarted: '2027-01-07' }],
  ['`doctor` a day later', 'fail', true, { ...ROTATED, recoveryStarted: '2027-01-06' }],
  ['`doctor` with the date of a time zone that is ahead', 'warn', true, { ...ROTATED, recoveryStarted: '2027-01-21' }],
  ['`doctor` with a date in the future', 'fail', true, { ...ROTATED, recoveryStarted: '2027-01-22' }],
  ['`doctor` with a date, but no adopted vault', 'fail', true, { recoveryStarted: '2027-01-20' }],
])('in %s, what synthesis refuses has the level %s', async (_, level, isProbing, more) => {
  expect(await check(more, isProbing)).toMatchObject([
    { level, remedy: expect.stringContaining('`fargate: { verifyTls: true }`') },
    { level, remedy: expect.stringContaining('`retention: { keepLast: 12, daily: 14, weekly: 4 }`') },
    { level, remedy: expect.stringContaining('`encryption: { recipients: [age1…] }`') },
  ]);
});

test('each refusal of an adopted vault prints the mark, and each warning the end of the recovery', async () => {
  const toRemedies = (text: string) => Array(3).fill({ remedy: expect.stringContaining(text) });

  expect(await check(RETAINED)).toMatchObject(toRemedies("`recoveryStarted: '2027-01-20'`"));
  expect(await check({ ...RETAINED, recoveryStarted: '2027-01-20' })).toMatchObject(toRemedies('until 2027-02-03'));
  expect(JSON.stringify([await check({}), await check(RETAINED, false)])).not.toContain('recoveryStarted');
});
