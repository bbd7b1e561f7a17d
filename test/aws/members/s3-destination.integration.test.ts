import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3Destination, type S3DestinationOptions } from '#aws/members/s3-destination.ts';
import { createMemberS3Client } from '#aws/s3/client.ts';
import { HistoryDamaged } from '#core/chain/chain.ts';
import {
  type Deliverable,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  type Stored,
} from '#core/members/delivery.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { computeCrc64Base64 } from '../../fakes/aws/crc64-nvme.ts';
import type { Fault } from '../../fakes/aws/faulty-s3.ts';
import { type Operation, OWNER } from '../../fakes/aws/s3-memory.ts';
import {
  isAllowedAddOnly,
  type MemberBucketFixture,
  PREFIX,
  SOURCE,
  startMemberBucketFixture,
} from '../../support/members/buckets.ts';

const GIB = 1024 ** 3;
const never = AbortSignal.any([]);
const body = Buffer.from('a chain file of many blocks');
const KEY = 'chain/consortium/slot-1-block-0-9.rlp';
const item: Deliverable = { key: KEY, size: body.length, sha256: sha256(body), kind: 'file' };
const OURS_KEY = `arn:aws:kms:eu-central-1:999999999999:key/1`;
const MEMBERS_KEY = `arn:aws:kms:eu-central-1:${OWNER}:key/1`;

let fixture: MemberBucketFixture;
let streams: number;
beforeEach(async () => {
  fixture = await startMemberBucketFixture();
  streams = 0;
  fixture.lay(SOURCE + KEY, body);
});
afterEach(() => fixture.stop());

async function* bytes(): AsyncGenerator<Uint8Array> {
  streams += 1;
  for (const byte of body) yield Buffer.of(byte);
}
const put = (to: Destination, of = item, signal = never) => to.put(of, bytes, signal);
const inParts = (more: Partial<S3DestinationOptions> = {}) =>
  createS3Destination({ ...fixture.options, partsFrom: 5, ...more }, fixture.clock);
/** An object of 5 GiB, which its bytes are not. */
const large: Deliverable = { ...item, key: 'chain/consortium/large', size: 5 * GIB };
const layLarge = () => fixture.lay(SOURCE + large.key, Buffer.from('large'), { claims: 5 * GIB });
const race = { status: 409, code: 'ConditionalRequestConflict' };

type Proof = (held: Buffer) => Partial<Stored>;
const byCrc64: Proof = (held) => ({ crc64nvme: computeCrc64Base64(held) });
const byCrc32: Proof = (held) => ({
  crc32: Buffer.from(crc32(held).toString(16).padStart(8, '0'), 'hex').toString('base64'),
});
const bySha256: Proof = () => ({ attested: 'sha256' });

/** Each way to put an object, the call that makes it one, and what S3 says then of the bytes that it has. */
const WAYS: [string, Operation, () => Promise<unknown>, string, Proof][] = [
  ['a body', 'PutObject', () => put(fixture.streaming), KEY, bySha256],
  ['a body in parts', 'CompleteMultipartUpload', () => put(inParts()), KEY, byCrc32],
  ['a server-side copy', 'CompleteMultipartUpload', () => put(fixture.copying), KEY, byCrc64],
  [
    'a multipart server-side copy',
    'CompleteMultipartUpload',
    () => (layLarge(), put(fixture.copying, large)),
    large.key,
    byCrc64,
  ],
];

async function refusalOf(work: Promise<unknown>): Promise<MemberRefused> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(MemberRefused);
  return error as MemberRefused;
}

describe.each(WAYS)('%s', (_, commit, send, key, proof) => {
  test('an S3 write sends no ACL, tags or metadata, and reports how the object was stored', async () => {
    const { fake } = fixture;
    const stored = await send();
    expect(stored).toEqual({
      outcome: 'written',
      encryption: 'AES256',
      versionId: expect.stringContaining('version-of-'),
      ...proof(fixture.held(key) ?? Buffer.alloc(0)),
    });
    for (const { headers } of fake.log) {
      expect(headers['x-amz-expected-bucket-owner']).toBe(OWNER);
      for (const odd of ['x-amz-acl', 'x-amz-tagging']) expect(headers[odd]).toBeUndefined();
      expect(Object.keys(headers).filter((name) => name.startsWith('x-amz-meta-'))).toEqual([]);
    }
    const written = fake.log.filter(({ operation }) => operation === commit);
    expect(written.map(({ headers }) => headers['if-none-match'])).toEqual(['*']);
    const begun = fake.log.filter(({ operation }) => /^(Put|Copy|CreateM)/.test(operation));
    expect(begun.map(({ headers }) => headers['x-amz-server-side-encryption'])).toEqual(['AES256']);
  });

  test('a consortium member’s KMS key is requested and confirmed by its full ARN', async () => {
    const kmsKey = MEMBERS_KEY;
    const options = { ...fixture.options, kmsKey };
    fixture.streaming = createS3Destination(options, fixture.clock);
    fixture.copying = createS3Destination({ ...options, source: fixture.source }, fixture.clock);
    fixture.options = options;
    expect(await send()).toMatchObject({ outcome: 'written', encryption: MEMBERS_KEY });
  });

  test('uploads to a consortium member’s bucket work with default Object Lock', async () => {
    fixture.fake.memory.bucket.locksByDefault = true;
    expect(await send()).toMatchObject({ outcome: 'written' });
  });

  test('a write to a consortium member’s bucket never overwrites an existing object', async () => {
    fixture.lay(PREFIX + key, Buffer.from('theirs'));
    expect(await send()).toEqual({ outcome: 'there' });
    expect(fixture.held(key)).toEqual(Buffer.from('theirs'));
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test.each<[string, Fault]>([
    ['a write conflict', race],
    ['a busy server', { status: 503, code: 'SlowDown' }],
    ['an internal server error', { status: 500, code: 'InternalError' }],
    ['an error inside an HTTP 200 response', { status: 200, code: 'InternalError' }],
    ['a dropped connection', 'drop'],
  ])('a write to a member’s bucket is retried after %s', async (__, fault) => {
    fixture.fake.plan(commit, fault, 2);
    expect(await send()).toMatchObject({ outcome: 'written' });
    // Full jitter: at most so much.
    expect(fixture.waits.slice(-2)).toEqual([400, 800]);
  });

  test.each<[string, Fault]>([
    ['races', race],
    ['HTTP 503', { status: 503, code: 'SlowDown' }],
    ['errors inside HTTP 200 responses', { status: 200, code: 'InternalError' }],
    ['dropped connections', 'drop'],
  ])(
    'if every attempt to upload gets %s, the member is reported as unavailable and no file is left',
    async (__, fault) => {
      fixture.fake.plan(commit, fault, 6);
      await expect(send()).rejects.toBeInstanceOf(MemberUnavailable);
      expect(fixture.seen(commit)).toHaveLength(6);
      expect(fixture.held(key)).toBeUndefined();
      expect(fixture.fake.memory.uploads.size).toBe(0);
    },
  );

  test.each([
    [403, 'AccessDenied', 'ACCESS_DENIED', `account ${OWNER} owns the bucket`],
    [404, 'NoSuchBucket', 'NO_SUCH_BUCKET', 'have the check run again'],
    [301, 'PermanentRedirect', 'ANOTHER_REGION', 'Region'],
    [400, 'AuthorizationHeaderMalformed', 'ANOTHER_REGION', 'Region'],
    [400, 'IllegalLocationConstraintException', 'ANOTHER_REGION', 'Region'],
    [400, 'KMS.DisabledException', 'KEY_UNUSABLE', 'Enable the key'],
    [400, 'InvalidRequest', 'REFUSED', 'members policy'],
  ])('an upload answered with %i %s fails at once as %s, with a remedy', async (status, code, name, says) => {
    fixture.fake.plan(commit, { status, code });
    const { fault } = await refusalOf(send());
    expect(fault).toMatchObject({ name, remedy: expect.stringContaining(says) });
    expect(fixture.seen(commit)).toHaveLength(1);
    expect(fixture.held(key)).toBeUndefined();
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test.each([
    ['PreconditionFailed', { outcome: 'there' }],
    ['AccessDenied', 'ACCESS_DENIED'],
  ])('the S3 error %s inside an HTTP 200 response is recognized at once', async (code, means) => {
    if (commit === 'PutObject') return;
    fixture.fake.plan(commit, { status: 200, code });
    const end = await send().catch(({ fault }: MemberRefused) => fault.name);
    expect(end).toEqual(means);
    expect(fixture.seen(commit)).toHaveLength(1);
  });

  test.each(['ExpiredToken', 'InvalidAccessKeyId', 'RequestTimeTooSkewed'])(
    'the S3 error %s is blamed on the uploader’s IAM role, not on the consortium member’s bucket',
    async (code) => {
      fixture.fake.plan(commit, { status: 403, code });
      await expect(send()).rejects.toMatchObject({ name: 'DeliveryRoleUnusable' });
    },
  );

  test('nothing is written to a bucket that now has another owner', async () => {
    fixture.fake.memory.owners.set('bank-a', '666666666666');
    expect((await refusalOf(send())).fault.name).toBe('ACCESS_DENIED');
    expect([...fixture.fake.memory.objects.keys()].filter((each) => each.startsWith(PREFIX))).toEqual([]);
  });

  test('a write to a member’s bucket fails if S3 encrypts it with an unexpected KMS key', async () => {
    fixture.fake.memory.encrypts = () => ({
      'x-amz-server-side-encryption': 'aws:kms',
      'x-amz-server-side-encryption-aws-kms-key-id': OURS_KEY,
    });
    const { fault } = await refusalOf(send());
    expect(fault).toMatchObject({ name: 'ANOTHER_KEY', message: expect.stringContaining(OURS_KEY) });
  });

  test('an invalid object name is rejected without a request to S3', async () => {
    const options = { ...fixture.options, bucket: 'bank-222222222222-eu-central-1-an' };
    fixture.streaming = createS3Destination(options, fixture.clock);
    fixture.copying = createS3Destination({ ...options, source: fixture.source }, fixture.clock);
    fixture.options = options;
    expect((await refusalOf(send())).fault.name).toBe('NAME_LIES');
    expect(fixture.fake.log).toEqual([]);
  });
});

describe('uploading a file to a member’s bucket', () => {
  test('an upload is not recorded as checksum-verified if S3 returns a different checksum', async () => {
    const result = { 'x-amz-server-side-encryption': 'AES256', 'x-amz-checksum-sha256': 'AAAA' };
    fixture.fake.memory.encrypts = () => result;
    expect(await put(fixture.streaming)).toEqual({
      outcome: 'written',
      encryption: 'AES256',
      versionId: expect.anything(),
    });
  });

  test('an upload is streamed, and its request is signed with the SHA-256 from the manifest', async () => {
    await put(fixture.streaming);
    const [{ headers } = { headers: {} }] = fixture.seen('PutObject');
    expect(headers).toMatchObject({ 'x-amz-content-sha256': sha256(body), 'content-length': String(body.length) });
    expect(streams).toBe(1);
  });

  test.each(['a body', 'a body in parts'])(
    'uploading %s with the wrong checksum or size reports a damaged backup',
    async (way) => {
      const wrong = { ...item, sha256: sha256(Buffer.from('other')) };
      await expect(put(way === 'a body' ? fixture.streaming : inParts(), wrong)).rejects.toBeInstanceOf(HistoryDamaged);
      for (const size of [body.length - 1, body.length + 1]) {
        const off = { ...item, size };
        await expect(put(way === 'a body' ? fixture.streaming : inParts(), off)).rejects.toBeInstanceOf(HistoryDamaged);
      }
      expect(fixture.held(KEY)).toBeUndefined();
      expect(fixture.fake.memory.uploads.size).toBe(0);
    },
  );

  test('an upload is aborted once its stream exceeds the file size in the manifest', async () => {
    async function* endless(): AsyncGenerator<Uint8Array> {
      for (let n = 0; n < 1_000_000; n += 1) yield body;
      throw new Error('was taken to its end');
    }
    await expect(fixture.streaming.put(item, endless, never)).rejects.toBeInstanceOf(HistoryDamaged);
    expect(fixture.held(KEY)).toBeUndefined();
  });

  test('an upload to a member’s bucket is retried if it is corrupted in transit', async () => {
    fixture.fake.plan('PutObject', 'flip', 2);
    expect(await put(fixture.streaming)).toMatchObject({ outcome: 'written' });
    expect(streams).toBe(3);
    expect(fixture.held(KEY)).toEqual(body);
  });

  test('a multipart upload survives a broken connection at every part', async () => {
    const long = Buffer.concat(Array.from({ length: 40 }, (_, n) => Buffer.alloc(1024 * 1024, n)));
    const of = { ...item, size: long.length, sha256: sha256(long) };
    async function* source(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < long.length; at += 500_000) yield long.subarray(at, at + 500_000);
    }
    let parts = 0;
    fixture.fake.onRequest = ({ operation }) => {
      if (operation === 'UploadPart' && parts++ % 2 === 0) fixture.fake.plan('UploadPart', 'drop');
    };
    expect(await inParts().put(of, source, never)).toMatchObject({ outcome: 'written' });
    expect(parts).toBe(6);
    expect(
      createHash('sha256')
        .update(fixture.held(KEY) ?? '')
        .digest('hex'),
    ).toBe(of.sha256);
  });
});

/** Of a missing object S3 says 403 to whom may not list. */
const hide = () => {
  fixture.fake.memory.objects.delete(SOURCE + KEY);
  fixture.fake.memory.bucket.lists = false;
};

describe('copying a file to a member’s bucket', () => {
  test('a server-side S3 copy downloads nothing, and copies no tags or metadata', async () => {
    fixture.fake.memory.objects.set(SOURCE + KEY, {
      body,
      modified: new Date(),
      metadata: { 'x-amz-meta-ledgerhold-write': 'mark' },
    });
    await put(fixture.copying);
    expect(streams).toBe(0);
    expect(fixture.fake.log.map(({ operation, body: sent }) => [operation, sent.length])).toEqual([
      ['HeadObject', 0],
      ['CreateMultipartUpload', 0],
      ['UploadPartCopy', 0],
      ['CompleteMultipartUpload', expect.any(Number)],
    ]);
    expect(fixture.seen('CreateMultipartUpload')[0]?.headers).toMatchObject({
      'x-amz-checksum-algorithm': 'CRC64NVME',
    });
    const [{ headers } = { headers: {} }] = fixture.seen('UploadPartCopy');
    expect(headers).toMatchObject({
      'x-amz-copy-source': `vault/${SOURCE}${KEY}`,
      'x-amz-source-expected-bucket-owner': OWNER,
      'x-amz-copy-source-if-match': `"${createHash('md5').update(body).digest('hex')}"`,
    });
    expect(headers).not.toHaveProperty('x-amz-copy-source-range');
    expect(fixture.fake.memory.objects.get(PREFIX + KEY)?.metadata).toEqual({});
  });

  test('a file already in memory is sent with PutObject, not copied server-side', async () => {
    expect(await put(fixture.copying, { ...item, kind: 'document', bytes: body })).toMatchObject({
      outcome: 'written',
    });
    expect(fixture.fake.log.map(({ operation }) => operation)).toEqual(['PutObject']);
  });

  test('a server-side S3 copy of 5 GiB uses ten 512 MiB parts', async () => {
    layLarge();
    await put(fixture.copying, large);
    expect(fixture.seen('UploadPartCopy')).toHaveLength(10);
    expect(String(fixture.held(large.key))).toMatch(/^\[bytes=0-536870911\].*\[bytes=4831838208-5368709119\]$/);
  });

  test('a multipart copy between S3 buckets is aborted and started again after a write conflict', async () => {
    fixture.fake.plan('CompleteMultipartUpload', race);
    expect(await put(fixture.copying)).toMatchObject({ outcome: 'written' });
    const made = ['CreateMultipartUpload', 'UploadPartCopy', 'CompleteMultipartUpload'];
    expect(fixture.fake.log.slice(1).map(({ operation }) => operation)).toEqual([
      ...made,
      'AbortMultipartUpload',
      ...made,
    ]);
  });

  test.each<[string, Fault]>([
    ['the start of the upload is throttled', { status: 503, code: 'SlowDown' }],
    ['the connection drops at the start of the upload', 'drop'],
  ])('a server-side copy is retried if %s', async (_, fault) => {
    fixture.fake.plan('CreateMultipartUpload', fault, 2);
    expect(await put(fixture.copying)).toMatchObject({ outcome: 'written' });
    expect(fixture.seen('CreateMultipartUpload')).toHaveLength(3);
    expect(fixture.held(KEY)).toEqual(body);
  });

  test('a multipart copy retries its parts after dropped connections', async () => {
    layLarge();
    fixture.fake.plan('UploadPartCopy', 'drop', 10);
    expect(await put(fixture.copying, large)).toMatchObject({ outcome: 'written' });
    fixture.fake.memory.objects.delete(PREFIX + large.key);
    fixture.fake.plan('UploadPartCopy', { status: 403, code: 'AccessDenied' });
    expect((await refusalOf(put(fixture.copying, large))).fault.name).toBe('ACCESS_DENIED');
    expect(fixture.held(large.key)).toBeUndefined();
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test('a multipart copy is aborted at its time limit, so that its parts cost nothing', async () => {
    layLarge();
    const within = (milliseconds: number) =>
      createS3Destination({ ...fixture.options, source: fixture.source, copyWithin: milliseconds }, fixture.clock);
    fixture.fake.plan('UploadPartCopy', 'stall', 3);
    await expect(put(within(1_000), large)).rejects.toMatchObject({
      name: 'MemberUnavailable',
      message: expect.stringContaining(large.key),
    });
    expect(fixture.held(large.key)).toBeUndefined();
    expect(fixture.fake.memory.uploads.size).toBe(0);
    expect(await put(within(60_000), large)).toMatchObject({ outcome: 'written' });
  });

  test.each<[string, () => void, object]>([
    ['missing', () => void fixture.fake.memory.objects.delete(SOURCE + KEY), HistoryDamaged],
    ['cut', () => fixture.lay(SOURCE + KEY, body.subarray(1)), HistoryDamaged],
    ['stored with a wrong checksum', () => fixture.lay(SOURCE + KEY, body, { sha256: 'AAAA' }), HistoryDamaged],
    ['hidden from us', () => hide(), VaultUnavailable],
    ['owned by another account', () => void fixture.fake.memory.owners.set('vault', '666666666666'), VaultUnavailable],
    ['unreachable', () => fixture.fake.plan('HeadObject', 'drop', 6), VaultUnavailable],
  ])(
    'copying a vault file that is %s to a consortium member blames the vault, not the member',
    async (_, harm, error) => {
      harm();
      await expect(put(fixture.copying)).rejects.toBeInstanceOf(error);
      expect(fixture.fake.log.filter(({ key }) => key.startsWith(PREFIX))).toEqual([]);
    },
  );

  test.each<[string, () => void]>([
    ['is removed', () => void fixture.fake.memory.objects.delete(SOURCE + KEY)],
    ['is replaced', () => fixture.lay(SOURCE + KEY, Buffer.from('another file, as it was long'))],
  ])('a backup file that %s during a server-side copy is reported as damaged', async (_, harm) => {
    fixture.fake.onRequest = ({ operation }) => {
      if (operation === 'UploadPartCopy') harm();
    };
    await expect(put(fixture.copying)).rejects.toBeInstanceOf(HistoryDamaged);
    expect(fixture.held(KEY)).toBeUndefined();
  });
});

test('an S3 AccessDenied that mentions a KMS action is reported as an unusable KMS key', async () => {
  const message = 'not authorized to perform: kms:GenerateDataKey on this resource';
  fixture.fake.plan('PutObject', { status: 403, code: 'AccessDenied', message });
  expect((await refusalOf(put(fixture.streaming))).fault.name).toBe('KEY_UNUSABLE');
});

test('a denial by the operator’s own organization is not blamed on the member', async () => {
  const message = 'not authorized to perform: s3:PutObject with an explicit deny in a service control policy';
  fixture.fake.plan('PutObject', { status: 403, code: 'AccessDenied', message });

  await expect(put(fixture.streaming)).rejects.toMatchObject({
    name: 'DeliveryRoleUnusable',
    remedy: expect.stringContaining('administrator of the AWS organization'),
  });
});

test('a copy that S3 refuses between Regions through a VPC endpoint is not blamed on the member', async () => {
  const message = 'VPC endpoints do not support cross-region requests';
  fixture.fake.plan('UploadPartCopy', { status: 403, code: 'AccessDenied', message });

  await expect(put(fixture.copying)).rejects.toMatchObject({
    name: 'DeliveryRoleUnusable',
    remedy: expect.stringContaining('NAT gateway'),
  });
});

test('an upload to a consortium member fails without a retry if we have no AWS credentials', async () => {
  const none = async () => Promise.reject(Object.assign(new Error('none'), { name: 'CredentialsProviderError' }));
  const client = createMemberS3Client({ region: 'eu-central-1', endpoint: fixture.fake.endpoint, credentials: none });
  const destination = createS3Destination({ ...fixture.options, client }, fixture.clock);
  await expect(put(destination)).rejects.toMatchObject({ name: 'DeliveryRoleUnusable' });
  expect(fixture.waits).toEqual([]);
  client.destroy();
});

test('an upload to a consortium member succeeds even if S3’s final HTTP 200 response is garbled', async () => {
  fixture.fake.plan('CompleteMultipartUpload', { status: 200, code: '<<<&' });
  expect(await put(fixture.copying)).toMatchObject({ outcome: 'written' });
});

describe('the policy of the member', () => {
  test('uploads fail if a bucket permission is revoked midway, and files already uploaded stay', async () => {
    await put(fixture.streaming);
    fixture.fake.memory.allows = () => false;
    expect((await refusalOf(put(fixture.streaming, { ...item, key: 'chain/consortium/next' }))).fault.name).toBe(
      'ACCESS_DENIED',
    );
    expect(fixture.held(KEY)).toEqual(body);
  });

  test('uploading to a consortium member’s bucket never tries to read, list or delete there', async () => {
    const asked = new Set<string>();
    fixture.fake.memory.allows = (request) => {
      if (!isAllowedAddOnly(request)) asked.add(request.operation);
      return isAllowedAddOnly(request);
    };
    for (const [, , send] of WAYS) await send();
    for (const [, , send] of WAYS) await send();
    expect([...asked]).toEqual([]);
  });
});
