import { createHash } from 'node:crypto';
import { S3Client } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3Client, S3_LIMITS } from '#aws/s3/client.ts';
import { createS3Janitor, createS3Vault, type S3VaultOptions } from '#aws/s3/vault.ts';
import { KeyTaken, VaultUnavailable } from '#core/vault.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { type Operation, OWNER } from '../../fakes/aws/s3-memory.ts';

/** Much less than S3 takes, which the fake does not mind. */
const PART = 256 * 1024;
const RETRIES = S3_LIMITS.maxAttempts;
const hello = Buffer.from('hello');

let fake: FaultyS3;
let client: S3Client;
let options: S3VaultOptions;

beforeEach(async () => {
  fake = await startFaultyS3();
  client = createS3Client(connection());
  options = { client, bucket: 'vault', prefix: 'acme', account: OWNER, partSize: () => PART };
});

const connection = () => ({
  region: 'us-east-1',
  endpoint: fake.endpoint,
  credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
});

afterEach(async () => {
  client.destroy();
  await fake.stop();
});

async function* large(parts = 3): AsyncGenerator<Uint8Array> {
  for (let part = 0; part < parts; part += 1) yield Buffer.alloc(PART, part);
}

async function all(source: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of source) chunks.push(chunk);
  return Buffer.concat(chunks);
}

const seen = (operation: Operation) => fake.log.filter((request) => request.operation === operation);
const stored = (key: string): Buffer | undefined => fake.memory.objects.get(`acme/${key}`)?.body;

test('a missing Region is reported with the setting to add', async () => {
  const names = ['AWS_REGION', 'AWS_DEFAULT_REGION', 'AWS_CONFIG_FILE'] as const;
  const before = names.map((name) => [name, process.env[name]] as const);
  for (const name of names) delete process.env[name];
  process.env['AWS_CONFIG_FILE'] = '/nowhere';
  const { region: _, ...elsewhere } = connection();
  const aimless = createS3Client(elsewhere);
  try {
    const refusal = await refusalOf(createS3Vault({ ...options, client: aimless }).get('x'));
    expect(refusal.remedy).toContain('Write the region');
  } finally {
    aimless.destroy();
    for (const [name, value] of before) {
      if (value !== undefined) process.env[name] = value;
    }
  }
});

/** What a person would read of a rejection. */
async function refusalOf(work: Promise<unknown>): Promise<VaultUnavailable> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(VaultUnavailable);
  return error as VaultUnavailable;
}

describe('a write whose response is lost', () => {
  test('an S3 write succeeds if its response was lost and the retry finds our own object', async () => {
    fake.plan('PutObject', 'drop after');
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(true);
    expect(seen('PutObject')).toHaveLength(2);
  });

  test('a retried S3 write does not mistake another writer’s identical object for its own', async () => {
    fake.plan('PutObject', 'drop');
    fake.onRequest = ({ operation, key }) => {
      if (operation !== 'PutObject' || fake.memory.objects.has(key)) return;
      fake.memory.objects.set(key, { body: hello, metadata: {}, modified: new Date() });
    };
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(false);
    expect(seen('HeadObject')).toHaveLength(1);
  });

  test('an S3 write whose retries all fail still succeeds if the object turns out to be stored', async () => {
    fake.plan('PutObject', 'drop after');
    fake.plan('PutObject', 'drop', RETRIES - 1);
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(true);

    fake.plan('PutObject', 'drop', RETRIES);
    expect((await refusalOf(createS3Vault(options).putOnce('y', hello))).remedy).toContain('network');
    expect(stored('y')).toBeUndefined();
  });

  test('a multipart write whose response was lost succeeds if S3 completed it', async () => {
    fake.plan('CompleteMultipartUpload', 'drop after');
    const written = await createS3Vault(options).writeOnce('big', large());
    expect(written).toMatchObject({ size: 3 * PART });
    expect(sha256(stored('big'))).toBe(written.sha256);
    expect(seen('CompleteMultipartUpload')).toHaveLength(2);
    expect(seen('AbortMultipartUpload')).toHaveLength(0);
  });

  test('a write that never reached S3 leaves no object or parts', async () => {
    fake.plan('CompleteMultipartUpload', 'drop', RETRIES);
    await refusalOf(createS3Vault(options).writeOnce('big', large()));
    expect(fake.memory.objects.size).toBe(0);
    expect(fake.memory.uploads.size).toBe(0);
  });

  test('an S3 write fails if its response is lost and the follow-up HeadObject is denied', async () => {
    fake.plan('PutObject', 'drop after');
    fake.plan('HeadObject', { status: 403, code: 'AccessDenied' });
    await refusalOf(createS3Vault(options).putOnce('x', hello));
  });
});

const sha256 = (bytes: Buffer | undefined): string =>
  createHash('sha256')
    .update(bytes ?? '')
    .digest('hex');

describe('a server that is busy', () => {
  test('a request to a busy S3 server is retried', async () => {
    fake.plan('PutObject', { status: 503, code: 'ServiceUnavailable' }, 2);
    fake.plan('UploadPart', { status: 500, code: 'InternalError' }, 2);
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(true);
    expect((await createS3Vault(options).writeOnce('big', large())).size).toBe(3 * PART);
  });

  test('a write to an S3 server that stays busy fails as unavailable, and stores nothing', async () => {
    fake.plan('PutObject', { status: 503, code: 'ServiceUnavailable' }, RETRIES);
    expect((await refusalOf(createS3Vault(options).putOnce('x', hello))).remedy).toContain('later');
    fake.plan('UploadPart', { status: 503, code: 'ServiceUnavailable' }, 3 * RETRIES);
    await refusalOf(createS3Vault(options).writeOnce('big', large()));
    expect(fake.memory.objects.size + fake.memory.uploads.size).toBe(0);
  });

  test('an S3 write is retried after a 409 ConditionalRequestConflict', async () => {
    const race = { status: 409, code: 'ConditionalRequestConflict' };
    fake.plan('PutObject', race, 2);
    fake.plan('CompleteMultipartUpload', race);
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(true);
    expect((await createS3Vault(options).writeOnce('big', large())).size).toBe(3 * PART);
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(false);
  });

  test('an S3 write that keeps getting conflicts fails as unavailable', async () => {
    fake.plan('PutObject', { status: 409, code: 'ConditionalRequestConflict' }, 10);
    expect((await refusalOf(createS3Vault(options).putOnce('x', hello))).remedy).toContain('another writer');
    expect(seen('PutObject')).toHaveLength(5);
  });
});

describe('bytes damaged in transit', () => {
  test('an S3 upload corrupted in transit is retried', async () => {
    fake.plan('PutObject', 'flip');
    fake.plan('UploadPart', 'flip', 2);
    expect(await createS3Vault(options).putOnce('x', hello)).toBe(true);
    const written = await createS3Vault(options).writeOnce('big', large());
    expect([stored('x'), sha256(stored('big'))]).toEqual([hello, written.sha256]);
  });

  test('an upload that is damaged every time is refused by S3, and nothing is stored', async () => {
    fake.plan('PutObject', 'flip', 9);
    fake.plan('UploadPart', 'flip', 99);
    const writes = [createS3Vault(options).putOnce('x', hello), createS3Vault(options).writeOnce('big', large())];
    for (const refusal of await Promise.all(writes.map(refusalOf))) expect(refusal.remedy).toContain('memory');
    expect(fake.memory.objects.size + fake.memory.uploads.size).toBe(0);
  });

  test('a small S3 download corrupted in transit is retried', async () => {
    await createS3Vault(options).putOnce('x', hello);
    fake.plan('GetObject', 'flip', 2);
    expect(await createS3Vault(options).get('x')).toEqual(hello);
    fake.plan('GetObject', 'flip', 3);
    expect((await refusalOf(createS3Vault(options).get('x'))).message).toContain('did not arrive completely');
  });

  test('corruption late in a download is reported as a transfer error, not as damage in the vault', async () => {
    const { sha256: digest } = await createS3Vault(options).writeOnce('big', large());
    fake.plan('GetObject', 'flip');
    expect((await refusalOf(all(createS3Vault(options).read('big')))).message).toContain('did not arrive completely');
    expect(sha256(await all(createS3Vault(options).read('big')))).toBe(digest);
  });
});

describe('a stream that breaks', () => {
  test('a broken download resumes where it stopped', async () => {
    const vault = createS3Vault(options);
    const { sha256: digest } = await vault.writeOnce('big', large());
    fake.plan('GetObject', 'cut', 3);
    expect(sha256(await all(vault.read('big')))).toBe(digest);
    fake.plan('GetObject', 'cut', 3);
    expect(await all(vault.read('big', { start: 10, end: PART + 9 }))).toHaveLength(PART);
    expect(
      seen('GetObject')
        .map(({ headers }) => headers['range'])
        .slice(1, 4),
    ).not.toContain(undefined);
  });

  test('a download that keeps breaking at the same byte fails, and never returns a short object', async () => {
    await createS3Vault(options).putOnce('x', Buffer.from('1'));
    fake.plan('GetObject', 'cut', 9);
    expect((await refusalOf(createS3Vault(options).get('x'))).message).toContain('did not arrive completely');
  });
});

describe('uploading a large object to S3', () => {
  test('a large upload sends six parts at a time', async () => {
    let most = 0;
    let now = 0;
    const allSent = Promise.withResolvers<void>();
    fake.onRequest = async ({ operation }) => {
      if (operation !== 'UploadPart') return;
      now += 1;
      most = Math.max(most, now);
      if (now === 6) allSent.resolve();
      await allSent.promise;
      await new Promise((resolve) => setTimeout(resolve, 20));
      now -= 1;
    };
    await createS3Vault(options).writeOnce('big', large(14));
    expect(most).toBe(6);
  });

  test('aborting an S3 multipart upload interrupts a stalled part, and leaves no unfinished upload', async () => {
    fake.plan('UploadPart', 'stall', 2);
    const controller = new AbortController();
    fake.onRequest = ({ operation }) => {
      if (operation === 'UploadPart') controller.abort(new Error('interrupted'));
    };
    const writing = createS3Vault(options).writeOnce('big', large(), controller.signal);
    await expect(writing).rejects.toThrow('interrupted');
    expect(fake.memory.uploads.size).toBe(0);
  });

  test('a large upload stops reading its source when a part is refused', async () => {
    fake.plan('UploadPart', { status: 403, code: 'AccessDenied' });
    async function* endless(): AsyncGenerator<Uint8Array> {
      yield* large(1);
      await new Promise(() => {});
    }
    expect((await refusalOf(createS3Vault(options).writeOnce('big', endless()))).remedy).toContain('s3:PutObject');
  });

  test('no multipart upload is started if the S3 object already exists', async () => {
    await createS3Vault(options).putOnce('big', hello);
    await expect(createS3Vault(options).writeOnce('big', large())).rejects.toBeInstanceOf(KeyTaken);
    expect(seen('CreateMultipartUpload')).toHaveLength(0);
  });

  test('a multipart upload left by a crashed process is removed once it is old enough', async () => {
    fake.plan('CompleteMultipartUpload', 'drop', RETRIES);
    fake.plan('AbortMultipartUpload', { status: 403, code: 'AccessDenied' });
    await refusalOf(createS3Vault(options).writeOnce('big', large()));
    expect(fake.memory.uploads.size).toBe(1);
    expect(await createS3Janitor(options).sweepUnfinished(new Date(Date.now() - 60_000))).toBe(0);
    expect(await createS3Janitor(options).sweepUnfinished(new Date(Date.now() + 60_000))).toBe(1);
    expect(fake.memory.uploads.size).toBe(0);
  });
});

describe('a request that S3 refuses', () => {
  test.each([
    [404, 'NoSuchBucket', 'Create the bucket'],
    [403, 'AccessDenied', `account ${OWNER} owns it`],
    [400, 'KMS.DisabledException', 'Enable the KMS key'],
    [400, 'KMS.KMSInvalidStateException', 'Cancel the deletion'],
    [403, 'InvalidAccessKeyId', 'credentials'],
    [403, 'RequestTimeTooSkewed', 'clock'],
    [301, 'PermanentRedirect', 'region'],
    [400, 'AuthorizationHeaderMalformed', 'region'],
  ])('HTTP %i %s is never treated as a missing object, and has a remedy', async (status, code, remedy) => {
    for (const operation of ['GetObject', 'ListObjectsV2', 'PutObject'] as const)
      fake.plan(operation, { status, code }, 9);
    const vault = createS3Vault(options);
    for (const work of [() => vault.get('x'), () => vault.stat('x'), () => vault.putOnce('x', hello)]) {
      const refusal = await refusalOf(work());
      expect(refusal.remedy).toContain(remedy);
      expect(refusal.message).toContain('s3://vault/acme/');
    }
  });

  test('if S3 throttles every retry of a request, the error advises trying again later', async () => {
    client.destroy();
    client = new S3Client({ ...connection(), forcePathStyle: true, maxAttempts: 1 });
    fake.plan('PutObject', { status: 503, code: 'SlowDown' });
    expect((await refusalOf(createS3Vault({ ...options, client }).putOnce('x', hello))).remedy).toContain('slow down');
  });

  test('every S3 call fails if the bucket belongs to an unexpected account', async () => {
    const foreign = { ...options, account: '222222222222' };
    const vault = createS3Vault(foreign);
    const listing = async () => {
      for await (const { key } of vault.list('')) expect(key).toBeUndefined();
    };
    fake.memory.objects.set('acme/x', { body: hello, metadata: {}, modified: new Date() });
    for (const work of [() => vault.get('x'), () => vault.stat('x'), () => vault.putOnce('y', hello), listing]) {
      expect((await refusalOf(work())).remedy).toContain('222222222222');
    }
    await refusalOf(vault.writeOnce('big', large()));
    await refusalOf(createS3Janitor(foreign).remove('x'));
    await refusalOf(createS3Janitor(foreign).sweepUnfinished(new Date()));
    expect([...fake.memory.objects.keys()]).toEqual(['acme/x']);
  });

  test('an unreachable S3 server is reported as a network problem', async () => {
    await fake.stop();
    const refusal = await refusalOf(createS3Vault(options).get('x'));
    expect(refusal.message).toContain('ECONNREFUSED');
    expect(refusal.remedy).toContain('network');
    fake = await startFaultyS3();
  });
});

describe('requests to S3', () => {
  test('every S3 request to the vault sets the expected bucket owner', async () => {
    const vault = createS3Vault(options);
    fake.plan('PutObject', 'drop after');
    await vault.putOnce('x', hello);
    await vault.writeOnce('big', large());
    await vault.get('x');
    for await (const { key } of vault.list('')) expect(key).not.toBe('');
    fake.plan('UploadPart', { status: 403, code: 'AccessDenied' });
    await refusalOf(vault.writeOnce('other', large()));
    await createS3Janitor(options).remove('x');
    await createS3Janitor(options).sweepUnfinished(new Date());
    expect(new Set(fake.log.map(({ operation }) => operation)).size).toBe(10);
    expect(new Set(fake.log.map(({ headers }) => headers['x-amz-expected-bucket-owner']))).toEqual(new Set([OWNER]));
  });

  test('each S3 request that creates an object sends Object Lock and no-overwrite headers', async () => {
    const retainUntil = new Date('2030-01-01T00:00:00Z');
    const lockFor = (key: string) =>
      key.startsWith('manifests/') ? ({ mode: 'GOVERNANCE', retainUntil } as const) : undefined;
    const vault = createS3Vault({ ...options, lockFor });
    await vault.putOnce('manifests/1', hello);
    await vault.putOnce('leases/1', hello);
    await vault.writeOnce('manifests/big', large());
    const [locked, free] = seen('PutObject').map(({ headers }) => headers);
    const [begun] = seen('CreateMultipartUpload').map(({ headers }) => headers);
    for (const headers of [locked, begun]) {
      expect(headers).toMatchObject({
        'x-amz-object-lock-mode': 'GOVERNANCE',
        'x-amz-object-lock-retain-until-date': '2030-01-01T00:00:00Z',
      });
    }
    expect(free).not.toHaveProperty('x-amz-object-lock-mode');
    const conditions = [...seen('PutObject'), ...seen('CompleteMultipartUpload')].map(
      ({ headers }) => headers['if-none-match'],
    );
    expect(new Set(conditions)).toEqual(new Set(['*']));
  });
});
