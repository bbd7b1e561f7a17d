import { createHash } from 'node:crypto';
import type { S3Client } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3MultipartCopier } from '#aws/s3/large-copy.ts';
import { createS3Vault, type S3VaultOptions } from '#aws/s3/vault.ts';
import { KeyTaken, NoSuchKey, VaultUnavailable } from '#core/vault.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { type Operation, OWNER } from '../../fakes/aws/s3-memory.ts';
import { pollUntilDefined } from '../../support/processes.ts';

const PART = 64 * 1024;
/** Three parts and one byte. */
const body = Buffer.from(Array.from({ length: 3 * PART + 1 }, (_, n) => n % 251));
const digest = createHash('sha256').update(body).digest('hex');

let fake: FaultyS3;
let client: S3Client;
let from: S3VaultOptions;
let to: S3VaultOptions;

beforeEach(async () => {
  fake = await startFaultyS3();
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  client = createS3Client({ region: 'us-east-1', endpoint: fake.endpoint, credentials });
  const common = { client, account: OWNER, partSize: () => PART };
  from = { ...common, bucket: 'first', prefix: 'first' };
  to = { ...common, bucket: 'second', prefix: 'second' };
  await createS3Vault(from).writeOnce('a/b+c', chunks());
  fake.log.length = 0;
});
afterEach(async () => {
  client.destroy();
  await fake.stop();
});

async function* chunks(): AsyncGenerator<Uint8Array> {
  yield body;
}

const never = new AbortController().signal;
const large = () => createS3MultipartCopier(from, to, PART);
const stored = (): Buffer | undefined => fake.memory.objects.get('second/a/b+c')?.body;
const seen = (operation: Operation) => fake.log.filter((request) => request.operation === operation);

describe('a server-side copy of a large S3 object', () => {
  test('an object above the size threshold is copied server-side, without sending its bytes', async () => {
    expect(large().atLeast).toBe(PART);
    expect(await large().copy('a/b+c', digest, never)).toBe(body.length);
    expect(stored()).toEqual(body);
    expect(seen('UploadPartCopy').map(({ headers }) => headers['x-amz-copy-source-range'])).toEqual([
      ...[0, 1, 2].map((part) => `bytes=${part * PART}-${(part + 1) * PART - 1}`),
      `bytes=${3 * PART}-${3 * PART}`,
    ]);
    expect(
      [...seen('PutObject'), ...seen('UploadPart'), ...seen('UploadPartCopy')].map(({ body: sent }) => sent.length),
    )
      // Requests to copy, without a body.
      .toEqual([0, 0, 0, 0]);
  });

  test('a server-side copy sends If-Match, If-None-Match and expected-owner headers', async () => {
    await large().copy('a/b+c', digest, never);
    for (const { headers } of seen('UploadPartCopy')) {
      expect(headers).toMatchObject({
        'x-amz-copy-source': 'first/first/a/b%2Bc',
        'x-amz-source-expected-bucket-owner': OWNER,
        'x-amz-expected-bucket-owner': OWNER,
        'x-amz-copy-source-if-match': `"${createHash('md5').update(body).digest('hex')}-4"`,
      });
    }
    expect(seen('CompleteMultipartUpload').map(({ headers }) => headers['if-none-match'])).toEqual(['*']);
  });

  test('copying an object within S3 sends no byte-range header if the object fits in one part', async () => {
    await createS3MultipartCopier(from, to, body.length).copy('a/b+c', digest, never);
    expect(seen('UploadPartCopy').map(({ headers }) => headers['x-amz-copy-source-range'])).toEqual([undefined]);
    expect(stored()).toEqual(body);
  });

  test('a server-side copy is refused, leaving nothing, if the source differs from the manifest', async () => {
    expect(await large().copy('a/b+c', '0'.repeat(64), never)).toBeUndefined();
    expect(stored()).toBeUndefined();
    expect(fake.memory.uploads.size).toBe(0);
  });

  test('a multipart copy between S3 buckets fails with NoSuchKey if the source object is missing', async () => {
    await expect(large().copy('none', undefined, never)).rejects.toBeInstanceOf(NoSuchKey);
  });

  test('a copy within S3 fails and leaves nothing if its source file expires and is deleted meanwhile', async () => {
    fake.onRequest = ({ operation }) => {
      if (operation === 'UploadPartCopy') fake.memory.objects.delete('first/a/b+c');
    };
    await expect(large().copy('a/b+c', digest, never)).rejects.toBeInstanceOf(NoSuchKey);
    expect(fake.memory.uploads.size).toBe(0);
  });

  test('a copy within S3 fails and stores nothing if the source object is replaced meanwhile', async () => {
    const other = Buffer.from(body);
    other[0] = 255;
    fake.onRequest = ({ operation }) => {
      const found = fake.memory.objects.get('first/a/b+c');
      if (operation === 'CreateMultipartUpload' && found)
        fake.memory.objects.set('first/a/b+c', { ...found, body: other });
    };
    await expect(large().copy('a/b+c', undefined, never)).rejects.toBeInstanceOf(VaultUnavailable);
    expect(stored()).toBeUndefined();
  });

  test('a server-side S3 copy fails and stores nothing if a copied part has the wrong checksum', async () => {
    fake.onRequest = ({ operation }) => {
      if (operation !== 'CompleteMultipartUpload') return;
      for (const { parts } of fake.memory.uploads.values()) parts.set(1, Buffer.alloc(PART));
    };
    await expect(large().copy('a/b+c', digest, never)).rejects.toBeInstanceOf(VaultUnavailable);
    expect(stored()).toBeUndefined();
  });

  test('a server-side copy leaves an existing destination object unchanged', async () => {
    await createS3Vault(to).putOnce('a/b+c', Buffer.from('there'));
    await expect(large().copy('a/b+c', digest, never)).rejects.toBeInstanceOf(KeyTaken);
    expect(stored()).toEqual(Buffer.from('there'));
  });

  test('a server-side S3 copy fails without overwriting if another writer creates the object first', async () => {
    fake.onRequest = ({ operation }) => {
      if (operation !== 'CompleteMultipartUpload') return;
      fake.memory.objects.set('second/a/b+c', { body: Buffer.from('theirs'), metadata: {}, modified: new Date() });
    };
    await expect(large().copy('a/b+c', digest, never)).rejects.toBeInstanceOf(KeyTaken);
    expect(stored()).toEqual(Buffer.from('theirs'));
    expect(fake.memory.uploads.size).toBe(0);
  });

  test('a server-side copy succeeds even if its last response is lost', async () => {
    fake.plan('CompleteMultipartUpload', 'drop after');
    expect(await large().copy('a/b+c', digest, never)).toBe(body.length);
  });

  test('aborting a copy within S3 makes it fail, and leaves no unfinished upload', async () => {
    const ending = new AbortController();
    fake.onRequest = ({ operation }) => {
      if (operation === 'UploadPartCopy') ending.abort(new Error('interrupted'));
    };
    await expect(large().copy('a/b+c', digest, ending.signal)).rejects.toThrow('interrupted');
    expect(fake.memory.uploads.size).toBe(0);
  });
});

describe('a copy of an object that is too large to be read', () => {
  const huge = () => createS3MultipartCopier(from, to, PART, PART);
  /** Leaves an upload that lacks one of its four parts. */
  async function interrupt(): Promise<void> {
    const stop = new AbortController();
    fake.onRequest = async ({ query }) => {
      if (query.get('partNumber') !== '4') return;
      await pollUntilDefined(
        async () => [...fake.memory.uploads.values()].find(({ parts }) => parts.size === 3),
        'three parts',
      );
      fake.plan('UploadPartCopy', 'stall');
      stop.abort(new Error('out of time'));
    };
    await expect(huge().copy('a/b+c', digest, stop.signal)).rejects.toThrow('out of time');
    fake.onRequest = () => {};
    fake.log.length = 0;
  }

  test('an interrupted multipart copy resumes with only the missing parts', async () => {
    await interrupt();
    expect(await huge().copy('a/b+c', digest, never)).toBe(body.length);
    expect(stored()).toEqual(body);
    expect(seen('UploadPartCopy').map(({ query }) => query.get('partNumber'))).toEqual(['4']);
    expect([seen('GetObject'), fake.memory.uploads.size]).toEqual([[], 0]);
  });

  test('a resumed multipart copy fails if an already copied part has changed', async () => {
    await interrupt();
    for (const { parts } of fake.memory.uploads.values()) parts.set(2, Buffer.alloc(PART));
    await expect(huge().copy('a/b+c', digest, never)).rejects.toBeInstanceOf(VaultUnavailable);
    expect(stored()).toBeUndefined();
    expect(await huge().copy('a/b+c', digest, never)).toBe(body.length);
    expect(stored()).toEqual(body);
  });

  test('a multipart copy succeeds even if the bucket denies ListMultipartUploads', async () => {
    fake.memory.allows = ({ operation }) => operation !== 'ListMultipartUploads';
    expect(await huge().copy('a/b+c', digest, never)).toBe(body.length);
  });
});
