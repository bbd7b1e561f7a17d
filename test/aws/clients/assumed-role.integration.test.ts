import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { createAssumedRoleProvider } from '#aws/clients/assumed-role.ts';
import { callRds } from '#aws/snapshots/errors.ts';

const ROLE = 'arn:aws:iam::222222222222:role/ledgerhold-acme_RdsKeeper';
const sts = mockClient(STSClient);
const assume = () => createAssumedRoleProvider(new STSClient({ region: 'eu-central-1' }), ROLE, 'session')();
const Expiration = new Date('2026-11-24T13:00:00Z');
const GIVEN = { AccessKeyId: 'id', SecretAccessKey: 'key', SessionToken: 'token', Expiration };

test('an IAM role is assumed for an hour, and its credentials carry their expiry', async () => {
  sts.on(AssumeRoleCommand).resolves({ Credentials: GIVEN });
  expect(await assume()).toEqual({
    accessKeyId: 'id',
    secretAccessKey: 'key',
    sessionToken: 'token',
    expiration: Expiration,
  });
  expect(sts.call(0).args[0].input).toEqual({ RoleArn: ROLE, RoleSessionName: 'session', DurationSeconds: 3600 });
});

test('an RDS call whose AssumeRole is denied fails with SecondAccountRefused, naming the role', async () => {
  sts.on(AssumeRoleCommand).rejects(Object.assign(new Error('no'), { name: 'AccessDenied' }));
  const refused = { name: 'SecondAccountRefused', message: expect.stringContaining(ROLE) };
  await expect(assume()).rejects.toMatchObject(refused);
  await expect(callRds('a snapshot', assume)).rejects.toMatchObject(refused);
});

test('a missing or incomplete response to AssumeRole is a retryable error', async () => {
  sts.on(AssumeRoleCommand).rejects(Object.assign(new Error('busy'), { name: 'ThrottlingException' }));
  await expect(assume()).rejects.toMatchObject({ name: 'RdsUnavailable' });
  sts.on(AssumeRoleCommand).resolves({ Credentials: { ...GIVEN, SessionToken: '' } });
  await expect(assume()).rejects.toMatchObject({ name: 'RdsUnavailable' });
});
