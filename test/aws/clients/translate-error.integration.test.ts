import { randomBytes } from 'node:crypto';
import { inspect } from 'node:util';
import { CreateSnapshotCommand, EC2Client } from '@aws-sdk/client-ec2';
import { KMSClient } from '@aws-sdk/client-kms';
import { CopyDBSnapshotCommand, ModifyDBInstanceCommand, RDSClient } from '@aws-sdk/client-rds';
import { HeadObjectCommand, ListObjectsV2Command, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterAll, describe, expect, test } from '@jest/globals';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { describeKey } from '#aws/kms/key-states.ts';
import { createS3BucketContext } from '#aws/s3/bucket.ts';
import { awaitS3AndTranslateErrors } from '#aws/s3/errors.ts';
import { createTokenSecret } from '#aws/secrets/token-secret.ts';
import { callRds } from '#aws/snapshots/errors.ts';
import { callEc2 } from '#aws/volumes/errors.ts';
import { omitCallDetails } from '#core/aws/call-details.ts';
import { findDenial } from '#core/aws/denial.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { serve } from '../../support/loopback.ts';

// The sentences follow the IAM and S3 User Guides. They pass through the SDK's own parser for each protocol.

const CALLER = 'arn:aws:sts::111111111111:assumed-role/backup/session';
const USER = `User: ${CALLER} is not authorized to perform:`;
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/1';
const SCP = 'arn:aws:organizations::999999999999:policy/o-abc/service_control_policy/p-def';
const OWN_POLICY = 'arn:aws:iam::111111111111:policy/Limits';

let reply = { status: 200, body: '' };
const server = await serve((request, response) => {
  const headers = { 'x-amzn-requestid': 'request-1', 'x-amz-request-id': 'request-1' };
  request.resume().on('end', () => response.writeHead(reply.status, headers).end(reply.body));
});
afterAll(async () => server[Symbol.asyncDispose]());

const options = {
  endpoint: server.origin,
  region: 'eu-central-1',
  credentials: { accessKeyId: 'dummy', secretAccessKey: 'dummy' },
  maxAttempts: 1,
};
const kms = createAwsClient(KMSClient, options);
const rds = createAwsClient(RDSClient, options);
const s3 = createAwsClient(S3Client, { ...options, forcePathStyle: true });
const bucket = createS3BucketContext({ client: s3, bucket: 'vault' });
const secret = createTokenSecret(createAwsClient(SecretsManagerClient, options), 'token');
const readSecret = () => secret.read('a');

const toJson = (code: string, message: string) => JSON.stringify({ __type: code, message });
const toXml = (code: string, message: string) =>
  `<Error><Code>${code}</Code><Message>${message.replaceAll('&', '&amp;')}</Message></Error>`;
const toRdsXml = (code: string, message: string) => `<ErrorResponse>${toXml(code, message)}</ErrorResponse>`;

function fail(status: number, body: string, call: () => Promise<unknown>): Promise<LedgerholdError> {
  reply = { status, body };
  return call().then(
    () => Promise.reject(new Error('the call has succeeded')),
    (error: LedgerholdError) => error,
  );
}

const upload = () => awaitS3AndTranslateErrors(bucket, s3.send(new PutObjectCommand({ Bucket: 'vault', Key: 'a' })));

describe('a denied call keeps its facts, and its remedy fits the policy', () => {
  const organization = /^Ask the administrator of the AWS organization to allow kms:DescribeKey/;

  test.each([
    ['with an explicit deny in a service control policy', 'service control policy', undefined, organization],
    [`with an explicit deny in a service control policy: ${SCP}`, 'service control policy', SCP, /policy arn:.*p-def:/],
    ['because no service control policy allows it', 'service control policy', undefined, organization],
    ['due to an explicit deny in a Service Control Policy', 'service control policy', undefined, organization],
    ['with an explicit deny in a resource control policy', 'resource control policy', undefined, organization],
    ['because no permissions boundary allows it', 'permissions boundary', undefined, /role’s permissions boundary/],
    [`with an explicit deny in a permissions boundary: ${OWN_POLICY}.`, 'permissions boundary', OWN_POLICY, /Limits,/],
    ['because no session policy allows it', 'session policy', undefined, /^Use credentials whose session policy/],
    ['with an explicit deny in a VPC endpoint policy', 'VPC endpoint policy', undefined, /^Exempt .* VPC endpoint/],
    ['because no VPC endpoint policy allows it', 'VPC endpoint policy', undefined, /^Allow .* VPC endpoint/],
    ['because no resource-based policy allows it', 'resource-based policy', undefined, /^Allow .* key policy/],
    ['with an explicit deny in a resource-based policy', 'resource-based policy', undefined, /^Exempt .* key policy/],
    [
      `with an explicit deny in an identity-based policy: ${OWN_POLICY}`,
      'identity-based policy',
      OWN_POLICY,
      /^Remove/,
    ],
    ['because no identity-based policy allows it', 'identity-based policy', undefined, /allows this role\.$/],
    ['with an explicit deny', undefined, undefined, /another policy denies the call/],
  ])('%s', async (context, policy, policyArn, remedy) => {
    const message = `${USER} kms:DescribeKey on resource: ${KEY} ${context}`;
    const error = await fail(400, toJson('AccessDeniedException', message), () => describeKey(kms, 'alias/a'));

    expect(error).toMatchObject({ name: 'KmsKeyUnusable', remedy: expect.stringMatching(remedy) });
    for (const fact of [CALLER, 'kms:DescribeKey', KEY, policy ?? 'explicit deny', policyArn ?? KEY, 'request-1'])
      expect(error.message).toContain(fact);
    expect(findDenial(error)).toEqual({
      action: 'kms:DescribeKey',
      resource: KEY,
      principal: CALLER,
      policy,
      policyArn,
      isExplicit: context.includes('explicit'),
      requestId: 'request-1',
    });
  });

  test('S3 quotes the resource, and introduces the policy’s ARN in its own way', async () => {
    const message = `${USER} s3:PutObject on resource: "arn:aws:s3:::vault/a b" with an explicit deny in a service control policy, with policy ARN: ${SCP}`;
    const error = await fail(403, toXml('AccessDenied', message), upload);

    expect(error.name).toBe('VaultUnavailable');
    expect(findDenial(error)).toMatchObject({ resource: 'arn:aws:s3:::vault/a b', policyArn: SCP });
  });

  test('if KMS denies S3 the bucket’s key, the remedy names the key policy', async () => {
    const message = `${USER} kms:GenerateDataKey on resource: ${KEY} because no resource-based policy allows the kms:GenerateDataKey action`;
    const error = await fail(403, toXml('AccessDenied', message), upload);

    expect(error.remedy).toBe('Allow this role kms:GenerateDataKey in the key policy.');
  });

  test('if KMS denies Secrets Manager the secret’s key, the error names the action of KMS', async () => {
    const error = await fail(400, toJson('AccessDeniedException', 'Access to KMS is not allowed'), readSecret);

    expect(error).toMatchObject({ name: 'SecretUnavailable', message: expect.stringContaining('kms:Decrypt') });
  });

  test('a response to HEAD explains nothing, but the error names the action that the request needs', async () => {
    const head = () => awaitS3AndTranslateErrors(bucket, s3.send(new HeadObjectCommand({ Bucket: 'vault', Key: 'a' })));
    const error = await fail(403, '', head);

    expect(error.message).toMatch(/HTTP 403, s3:GetObject, request ID request-1\)$/);
    expect(error.remedy).toContain('docs/organization.md#a-denied-call');
  });

  test('EC2’s encoded message is left out', async () => {
    const encoded = randomBytes(600).toString('base64url');
    const message = `You are not authorized to perform this operation. ${USER} ec2:CreateSnapshot with an explicit deny in a service control policy. Encoded authorization failure message: ${encoded}`;
    const body = `<Response><Errors>${toXml('UnauthorizedOperation', message)}</Errors></Response>`;
    const ec2 = createAwsClient(EC2Client, options);
    const error = await fail(403, body, () =>
      callEc2('it', () => ec2.send(new CreateSnapshotCommand({ VolumeId: 'a' }))),
    );

    expect(error.name).toBe('Ec2Refused');
    expect(findDenial(error)).toMatchObject({ action: 'ec2:CreateSnapshot', policy: 'service control policy' });
    expect(inspect(error)).not.toContain(encoded);
  });
});

test.each([
  ['ExpiredToken', 403, 'RdsRefused'],
  ['KMSKeyNotAccessibleFault', 400, 'RdsRefused'],
  ['Throttling', 400, 'RdsUnavailable'],
  ['InternalFailure', 500, 'RdsUnavailable'],
])('%s is no denial, and keeps the action and the request id', async (code, status, name) => {
  const command = new ModifyDBInstanceCommand({ DBInstanceIdentifier: 'db' });
  const error = await fail(status, toRdsXml(code, 'Why.'), () => callRds('db', () => rds.send(command)));

  expect(error.name).toBe(name);
  expect(error.message).toMatch(/db: Why\. \(\w+, HTTP \d+, rds:ModifyDBInstance, request ID request-1\)$/);
  expect(findDenial(error)).toBeUndefined();
});

test('two calls that fail for one reason have the same text without their details', async () => {
  const list = () => awaitS3AndTranslateErrors(bucket, s3.send(new ListObjectsV2Command({ Bucket: 'vault' })));
  const body = toXml('NoSuchBucket', 'It does not exist');
  const errors = [await fail(404, body, upload), await fail(404, body, list)];

  expect(new Set(errors.map(({ message }) => message)).size).toBe(2);
  expect(new Set(errors.map((error) => omitCallDetails(error.message, error))).size).toBe(1);
});

describe('an error’s message, stack and causes do not contain', () => {
  const value = randomBytes(20).toString('hex');
  const signedUrl = `https://rds.eu-west-1.amazonaws.com/?Action=CopyDBSnapshot&X-Amz-Credential=a&X-Amz-Signature=${value}`;
  const copy = new CopyDBSnapshotCommand({ SourceDBSnapshotIdentifier: 'a', TargetDBSnapshotIdentifier: 'b' });
  const modify = new ModifyDBInstanceCommand({ DBInstanceIdentifier: 'db', MasterUserPassword: value });
  const canonical = `The Canonical String for this request should have been\n'POST\n/\n\nx-amz-security-token:${value}\n'`;

  const listTexts = (error: unknown): string[] =>
    error instanceof Error ? [error.message, String(error.stack), ...listTexts(error.cause)] : [];

  test.each([
    ['a signed URL', toRdsXml('InvalidParameterValue', `Bad: ${signedUrl}`), () => callRds('a', () => rds.send(copy))],
    [
      'a signed URL that is encoded',
      toRdsXml('InvalidParameterValue', `PreSignedUrl=${encodeURIComponent(signedUrl)}`),
      () => callRds('a', () => rds.send(copy)),
    ],
    ['a password', toRdsXml('InvalidParameterValue', `Bad: ${value}`), () => callRds('db', () => rds.send(modify))],
    ['a session token', toJson('InvalidSignatureException', canonical), () => describeKey(kms, KEY)],
    ['a part of a secret', toJson('ValidationException', `Bad: ${value}`), () => secret.write('a', `{${value}}`)],
    ['a secret beside a denial', toJson('AccessDeniedException', `${USER} kms:Decrypt. ${value}`), readSecret],
    ['a response that cannot be parsed', `{"SecretString":${value}`, readSecret],
  ])('%s', async (_, body, call) => {
    const texts = listTexts(await fail(400, body, call));

    expect(texts.length).toBeGreaterThan(2);
    expect(texts.join()).not.toContain(value.slice(0, 8));
    expect(texts.join()).not.toContain('X-Amz-Credential');
  });
});
