import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { createMemberS3Client } from '#aws/s3/client.ts';
import { OWNER, type S3Request } from '../../fakes/aws/s3-memory.ts';
import {
  isAllowedAddOnly,
  type MemberBucketFixture,
  NOW,
  PREFIX,
  SOURCE,
  startMemberBucketFixture,
} from '../../support/members/buckets.ts';

let fixture: MemberBucketFixture;
beforeEach(async () => {
  fixture = await startMemberBucketFixture();
});
afterEach(() => fixture.stop());

const CANARY = `canary/${NOW.toISOString()}.txt`;
const FIRST = ['canary/first-1.txt', 'canary/first-2.txt', 'canary/first-3.txt'];
const check = (more = {}) => createS3Destination({ ...fixture.options, ...more }, fixture.clock).check();
const empty = () => fixture.fake.memory.objects.clear();
const names = async (more = {}) => (await check(more)).map(({ name }) => name);
/** The member's policy, with one hole. */
const allowing = (hole: (request: S3Request) => boolean) => {
  fixture.fake.memory.allows = (request) => isAllowedAddOnly(request) || hole(request);
};

describe('the check of a member’s bucket', () => {
  test('checking a consortium member’s write-only bucket passes, and writes a timestamped test object', async () => {
    expect(await check()).toEqual([]);
    expect(String(fixture.held(CANARY))).toContain(NOW.toISOString());
    expect([...fixture.fake.memory.objects.keys()]).toEqual([CANARY, ...FIRST].map((key) => PREFIX + key));
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test('a consortium member’s bucket with default Object Lock passes the bucket check', async () => {
    fixture.fake.memory.bucket.locksByDefault = true;
    expect(await check()).toEqual([]);
    fixture.fake.memory.allows = () => true;
    expect(await names()).toContain('OVERWRITABLE');
    expect(await check()).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ name: 'OVERWRITABLE', message: expect.not.stringContaining('InvalidRequest') }),
      ]),
    );
  });

  test.each<[string, (request: S3Request) => boolean, string]>([
    ['overwrite', ({ operation, key }) => operation === 'PutObject' && key.startsWith(PREFIX), 'OVERWRITABLE'],
    ['delete', ({ operation }) => operation === 'DeleteObject', 'DELETABLE'],
    ['write anywhere', ({ operation }) => operation === 'CreateMultipartUpload', 'WIDE_OPEN'],
    [
      'write under other prefixes that start with its name',
      ({ operation, key }) => operation === 'CreateMultipartUpload' && key.startsWith(PREFIX.slice(0, -1)),
      'WIDE_OPEN',
    ],
  ])('checking a consortium member’s bucket reports a policy that lets the uploader %s', async (_, hole, name) => {
    allowing(hole);
    const faults = await check();
    expect(faults).toMatchObject([{ name, remedy: expect.stringContaining('members policy') }]);
    expect([...fixture.fake.memory.objects.keys()].filter((key) => !key.startsWith(PREFIX))).toEqual([]);
  });

  test('the check of a member’s bucket reports access denied if S3 refuses to copy a file into it', async () => {
    const copying = { source: fixture.source };
    expect(await check(copying)).toEqual([]);
    expect(fixture.seen('CompleteMultipartUpload')).toEqual([]);
    fixture.lay(`${SOURCE}format.json`, Buffer.from('{}'));
    fixture.fake.memory.objects.delete(PREFIX + CANARY);
    expect(await check(copying)).toEqual([]);
    expect(String(fixture.held(`canary/${NOW.toISOString()}.copied.json`))).toBe('{}');
    fixture.fake.plan('UploadPartCopy', { status: 403, code: 'AccessDenied' });
    expect(await names(copying)).toEqual(['ACCESS_DENIED']);
    fixture.fake.plan('HeadObject', { status: 403, code: 'Forbidden' });
    expect(await check(copying)).toEqual([]);
  });

  test('the check of a consortium member’s bucket reports all problems at once', async () => {
    fixture.fake.memory.allows = () => true;
    expect(await names()).toEqual(['OVERWRITABLE', 'DELETABLE', 'WIDE_OPEN']);
    // Aborted, where we may.
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test.each(['PutObject', 'DeleteObject', 'CreateMultipartUpload'] as const)(
    'Ctrl-C stops the check of a consortium member’s bucket while it waits to retry %s',
    async (operation) => {
      const end = new AbortController();
      const reason = new Error('Ctrl-C');
      const pace = { random: () => 0, wait: async () => end.abort(reason) };
      fixture.fake.plan(operation, { status: 503, code: 'SlowDown' }, 6);
      const checking = createS3Destination({ ...fixture.options, pace }, fixture.clock).check(end.signal);
      await expect(checking).rejects.toBe(reason);
      expect(fixture.fake.memory.objects.size).toBe(operation === 'PutObject' ? 0 : 1);
    },
  );

  test('a consortium member’s bucket fails its check unless it denies a test delete with HTTP 403', async () => {
    fixture.fake.plan('DeleteObject', { status: 405, code: 'MethodNotAllowed' });
    expect(await check()).toMatchObject([{ name: 'DELETABLE', message: expect.stringContaining('HTTP 405') }]);
  });

  test.each<[string, () => void, string]>([
    ['of another account', () => void fixture.fake.memory.owners.set('bank-a', '666666666666'), 'ACCESS_DENIED'],
    ['without our policy', () => (fixture.fake.memory.allows = () => false), 'ACCESS_DENIED'],
    [
      'of another Region',
      () => fixture.fake.plan('PutObject', { status: 301, code: 'PermanentRedirect' }),
      'ANOTHER_REGION',
    ],
    ['that is gone', () => fixture.fake.plan('PutObject', { status: 404, code: 'NoSuchBucket' }), 'NO_SUCH_BUCKET'],
    [
      'with unexpected encryption',
      () => (fixture.fake.memory.encrypts = () => ({ 'x-amz-server-side-encryption': 'aws:kms' })),
      'ANOTHER_KEY',
    ],
    ['without encryption', () => (fixture.fake.memory.encrypts = () => ({})), 'ANOTHER_KEY'],
  ])('checking a consortium member’s storage fails for a bucket %s', async (_, harm, name) => {
    harm();
    expect(await names()).toEqual([name]);
  });

  test.each([
    [{ bucket: 'bank-222222222222-eu-central-1-an' }, 'NAME_LIES'],
    [{ bucket: 'bank.a' }, 'BAD_NAME'],
    [{ bucket: '169.254.169.254' }, 'BAD_NAME'],
    [{ kmsKey: 'arn:aws:kms:eu-central-1:999999999999:key/ours' }, 'ANOTHER_KEY'],
  ])('a consortium member’s invalid bucket settings %j are rejected without a request', async (more, name) => {
    expect(await names(more)).toEqual([name]);
    expect(fixture.fake.log).toEqual([]);
  });

  test('a member’s non-AWS bucket passes its check unencrypted, but fails it with an unknown KMS key', async () => {
    fixture.fake.memory.encrypts = () => ({});
    expect(await names({ otherServer: true })).toEqual([]);
    fixture.fake.memory.encrypts = () => ({ 'x-amz-server-side-encryption': 'aws:kms' });
    fixture.fake.memory.objects.clear();
    expect(await names({ otherServer: true })).toEqual(['ANOTHER_KEY']);
  });

  test.each(['PutObject', 'DeleteObject', 'CreateMultipartUpload'] as const)(
    'a consortium member’s bucket is reported as unavailable, not misconfigured, if S3 keeps throttling %s',
    async (operation) => {
      fixture.fake.plan(operation, { status: 503, code: 'SlowDown' }, 6);
      await expect(check()).rejects.toMatchObject({ name: 'MemberUnavailable' });
    },
  );

  test('expired operator credentials during a bucket check are not reported as the bucket’s fault', async () => {
    fixture.fake.plan('DeleteObject', { status: 403, code: 'ExpiredToken' });
    await expect(check()).rejects.toMatchObject({ name: 'DeliveryRoleUnusable' });
  });

  test('every request that checks a consortium member’s bucket names the expected bucket owner', async () => {
    await check();
    expect(fixture.fake.log.map(({ headers }) => headers['x-amz-expected-bucket-owner'])).toEqual(
      fixture.fake.log.map(() => OWNER),
    );
    expect(fixture.fake.log.map(({ operation }) => operation)).toEqual([
      'PutObject',
      'PutObject',
      'DeleteObject',
      'CreateMultipartUpload',
      ...FIRST.map(() => 'PutObject'),
    ]);
  });
});

describe('a host name that does not resolve, as for a wrong Region', () => {
  const unresolved = (code: string) => {
    const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
    const client = createMemberS3Client({ region: 'eu-nowhere-9', credentials });
    const error = Object.assign(new Error(`getaddrinfo ${code} bank-a.s3.eu-nowhere-9.amazonaws.com`), { code });
    client.config.requestHandler = { handle: () => Promise.reject(error) } as never;
    return { client, region: 'eu-nowhere-9' };
  };

  test('a DNS failure on a bucket’s first check suggests correcting the Region', async () => {
    expect(await check(unresolved('ENOTFOUND'))).toMatchObject([
      {
        name: 'NOT_REACHED',
        message: expect.stringContaining('eu-nowhere-9'),
        remedy: expect.stringContaining('Region'),
      },
    ]);
  });

  test('a failed DNS lookup of a member’s bucket counts as temporary if the bucket worked, or DNS is down', async () => {
    const away = { name: 'MemberUnavailable' };
    await expect(check({ ...unresolved('ENOTFOUND'), wasSound: true })).rejects.toMatchObject(away);
    await expect(check(unresolved('EAI_AGAIN'))).rejects.toMatchObject(away);
  });
});

describe('a bucket that passed an earlier check', () => {
  beforeEach(async () => void (await check()));
  const again = () => check({ wasSound: true });

  test('a consortium member’s unchanged bucket passes repeated checks', async () => {
    expect(await again()).toEqual([]);
    expect(await again()).toEqual([]);
  });

  test('a consortium member’s bucket fails its check if it was emptied or recreated since the last one', async () => {
    empty();
    expect(await again()).toMatchObject([{ name: 'EMPTIED', remedy: expect.stringContaining('again') }]);
  });

  test('checking a consortium member’s emptied bucket also reports its unsafe permissions', async () => {
    empty();
    allowing(({ operation }) => operation === 'DeleteObject');
    expect((await again()).map(({ name }) => name)).toEqual(['EMPTIED', 'DELETABLE']);
  });

  test.each(['the answer is lost', 'the server is away before it ends', 'what it found is lost'])(
    'a consortium member’s emptied bucket is still detected after a failed check (%s)',
    async (how) => {
      empty();
      const first = PREFIX + (FIRST[0] ?? '');
      if (how === 'the answer is lost') {
        fixture.fake.onRequest = ({ key }) => {
          if (key === first && !fixture.fake.memory.objects.has(first)) fixture.fake.plan('PutObject', 'drop after');
        };
      }
      if (how === 'the server is away before it ends') fixture.fake.plan('DeleteObject', 'drop', 6);
      await again().catch(() => {});
      expect((await again()).map(({ name }) => name)).toEqual(['EMPTIED']);
    },
  );

  test('a consortium member’s new, empty bucket is not mistaken for one that lost its backups', async () => {
    empty();
    expect(await check()).toEqual([]);
  });
});

test('a consortium member’s non-AWS bucket that allows overwrites is accepted only if it is versioned', async () => {
  allowing(({ operation, key }) => operation === 'PutObject' && key.startsWith(PREFIX));
  expect(await names({ otherServer: true })).toEqual([]);
  const s3 = fixture.fake.memory.answer;
  fixture.fake.memory.answer = (request) => {
    const { headers, ...answer } = s3(request);
    const { 'x-amz-version-id': _, ...rest } = headers ?? {};
    return { ...answer, headers: rest };
  };
  const [fault] = await check({ otherServer: true });
  expect(fault).toMatchObject({ name: 'OVERWRITABLE', remedy: expect.stringContaining('Turn on versioning') });
});
