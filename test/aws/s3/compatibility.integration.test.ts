import type { S3Client } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { testCompatibilityIfNotAws } from '#aws/s3/compatibility.ts';
import { createS3Versions } from '#aws/s3/versions.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import type { S3Request, S3Response } from '../../fakes/aws/s3-memory.ts';

let fake: FaultyS3;
let client: S3Client;

beforeEach(async () => {
  fake = await startFaultyS3();
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  client = createS3Client({ region: 'us-east-1', endpoint: fake.endpoint, credentials });
});

afterEach(async () => {
  client.destroy();
  await fake.stop();
});

const tried = (again?: boolean) => testCompatibilityIfNotAws({ client, bucket: 'vault', prefix: 'acme' }, again);

/** The server does otherwise than S3: `change` sees each request, and what S3 would do. */
function otherwise(change: (request: S3Request, s3: (request: S3Request) => S3Response) => S3Response): void {
  const s3 = fake.memory.answer;
  fake.memory.answer = (request) => change(request, s3);
}

const without = (request: S3Request, header: string): S3Request => ({
  ...request,
  headers: { ...request.headers, [header]: undefined },
});

test('an S3-compatible server’s features are tested only once; later checks just list the bucket', async () => {
  expect(await tried()).toBe(true);
  const first = fake.log.length;
  expect(await tried()).toBe(true);
  expect(fake.log.slice(first).map(({ operation }) => operation)).toEqual(['ListObjectsV2']);
  expect(await tried(true)).toBe(true);
  expect(fake.memory.objects.size).toBe(3);
});

test('a server that ignores the request for versions is recognized, even if the vault was empty at first', async () => {
  otherwise((request, s3) =>
    request.operation === 'ListObjectVersions' ? { status: 200, body: '<ListBucketResult/>' } : s3(request),
  );
  const versions = createS3Versions({ client, bucket: 'vault', prefix: 'acme' });
  expect(await versions.canList()).toBe(true);
  await tried();
  expect(await versions.canList()).toBe(false);
});

test.each([
  ['any write', /^PutObject$/, 'overwrites'],
  ['an upload in parts', /^CompleteMultipartUpload$/, 'overwrites'],
])(
  'an S3 server is refused as a vault if %s can overwrite an object despite If-None-Match',
  async (_, operation, word) => {
    otherwise((request, s3) => s3(operation.test(request.operation) ? without(request, 'if-none-match') : request));
    for (let run = 1; run <= 2; run += 1) {
      await expect(tried()).rejects.toMatchObject({ name: 'VaultUnfit', message: expect.stringContaining(word) });
    }
  },
);

test.each([501, 400])(
  'an S3 server that answers a conditional write with %i is refused, naming the missing feature',
  async (status) => {
    otherwise((request, s3) => (request.headers['if-none-match'] === undefined ? s3(request) : { status }));
    const words = expect.stringContaining(`${status} to If-None-Match`);
    await expect(tried()).rejects.toMatchObject({ name: 'VaultUnfit', message: words });
  },
);

test.each(['CreateMultipartUpload', 'UploadPart', 'CompleteMultipartUpload'])(
  'an S3 server without %s passes the quick compatibility check, but fails the full one',
  async (name) => {
    otherwise((request, s3) => (request.operation === name ? { status: 501 } : s3(request)));
    expect(await tried()).toBe(true);
    await expect(tried(true)).rejects.toMatchObject({ name: 'VaultUnfit', message: expect.stringContaining('16 MiB') });
  },
);

test('an S3 server that rejects every write is reported as unavailable, not incompatible', async () => {
  otherwise((request, s3) => (request.operation === 'PutObject' ? { status: 400 } : s3(request)));
  await expect(tried()).rejects.toMatchObject({ name: 'VaultUnavailable' });
});

test('an S3 server whose listings lag behind writes is refused', async () => {
  let before: S3Response | undefined;
  let now: S3Response | undefined;
  otherwise((request, s3) => {
    if (request.operation !== 'ListObjectsV2') return s3(request);
    [before, now] = [now, s3(request)];
    return before ?? now;
  });
  await expect(tried()).rejects.toMatchObject({ name: 'VaultUnfit', message: expect.stringContaining('lists fewer') });
});

test.each([
  ['start-after', 'after a key'],
  ['continuation-token', 'next page'],
])(
  'an S3 server is refused as a vault if it ignores the %s parameter when listing objects',
  async (parameter, word) => {
    otherwise((request, s3) => {
      const query = new URLSearchParams(request.query);
      query.delete(parameter);
      return s3({ ...request, query });
    });
    await expect(tried()).rejects.toMatchObject({ name: 'VaultUnfit', message: expect.stringContaining(word) });
  },
);
