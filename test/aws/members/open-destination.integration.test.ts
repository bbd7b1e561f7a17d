import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openS3Destination } from '#aws/open.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { OWNER } from '../../fakes/aws/s3-memory.ts';
import { type MemberBucketFixture, PREFIX, SOURCE, startMemberBucketFixture } from '../../support/members/buckets.ts';

const bytes = Buffer.from('a file');
const item = { key: 'chain/x', size: bytes.length, sha256: sha256(bytes), kind: 'file' as const };
async function* body() {
  yield bytes;
}

let fixture: MemberBucketFixture;
const before = { ...process.env };
beforeEach(async () => {
  fixture = await startMemberBucketFixture();
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' });
});
afterEach(async () => {
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) {
    if (before[name] === undefined) delete process.env[name];
    else process.env[name] = before[name];
  }
  await fixture.stop();
});

const bucket = { kind: 'bucket', bucket: 'bank-a', region: 'eu-central-1', account: OWNER } as const;
const names = { network: 'acme', member: 'bank-a' };

test('uploads to a consortium member go to its registered endpoint and bucket', async () => {
  const destination = { ...bucket, endpoint: fixture.fake.endpoint };
  // Never asked: a role of AWS is none of another server.
  const roleArn = 'arn:aws:iam::999999999999:role/ledgerhold-acme-delivery';
  const opened = openS3Destination({ ...names, destination, roleArn }, fixture.clock);
  expect(opened.url).toBe(`s3://bank-a/${PREFIX}`);
  expect(fixture.fake.log).toEqual([]);
  expect(await opened.put(item, body, AbortSignal.any([]))).toMatchObject({ outcome: 'written' });
  expect(fixture.held('chain/x')).toEqual(bytes);
});

test('files for a consortium member are copied within S3 if both buckets share a server, else uploaded', async () => {
  const destination = { ...bucket, endpoint: fixture.fake.endpoint };
  fixture.lay(`${SOURCE}chain/x`, bytes);
  const source = { bucket: 'vault', prefix: 'acme', region: 'eu-central-1', account: OWNER };
  const copying = openS3Destination(
    { ...names, destination, source: { ...source, endpoint: fixture.fake.endpoint } },
    fixture.clock,
  );
  await copying.put(item, body, AbortSignal.any([]));
  const sending = openS3Destination({ ...names, destination, source }, fixture.clock);
  await sending.put({ ...item, key: 'chain/y' }, body, AbortSignal.any([]));
  expect(fixture.fake.log.map(({ operation }) => operation)).toEqual([
    'HeadObject',
    'CreateMultipartUpload',
    'UploadPartCopy',
    'CompleteMultipartUpload',
    'PutObject',
  ]);
});

test('rechecking a consortium member’s bucket detects that it was emptied', async () => {
  const destination = { ...bucket, endpoint: fixture.fake.endpoint };
  expect(await openS3Destination({ ...names, destination }, fixture.clock).check()).toEqual([]);
  fixture.fake.memory.objects.clear();
  const opened = openS3Destination({ ...names, destination, wasSound: true }, fixture.clock);
  expect(await opened.check()).toMatchObject([{ name: 'EMPTIED' }]);
});
