import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { withCrc64Fallback } from '#aws/s3/crc64.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { openStore } from '#stores/s3/open.ts';
import { computeCrc64Base64 } from '../fakes/aws/crc64-nvme.ts';
import { type FaultyS3, startFaultyS3 } from '../fakes/aws/faulty-s3.ts';
import { buildS3Error, type S3Request } from '../fakes/aws/s3-memory.ts';

let r2: FaultyS3;

/** By "S3 API compatibility" in R2's documentation: CRC-64/NVME is its only checksum of a whole object. */
function refuse({ operation, headers, query, body }: S3Request) {
  const crc64 = headers['x-amz-checksum-crc64nvme'];
  const hasOther = ['x-amz-checksum-sha256', 'x-amz-checksum-crc32'].some((name) => name in headers);
  const isWholeCrc32 =
    headers['x-amz-checksum-algorithm'] === 'CRC32' && headers['x-amz-checksum-type'] === 'FULL_OBJECT';
  if (hasOther || isWholeCrc32 || query.has('versions') || operation === 'GetObjectLockConfiguration')
    return buildS3Error(501, 'NotImplemented');
  const hasBody = operation === 'PutObject' || operation === 'UploadPart';
  return hasBody && crc64 !== computeCrc64Base64(body) ? buildS3Error(400, 'BadDigest') : undefined;
}

beforeEach(async () => {
  r2 = await startFaultyS3();
  const { answer } = r2.memory;
  r2.memory.answer = (request) => {
    const response = refuse(request) ?? answer(request);
    const crc64 = request.headers['x-amz-checksum-crc64nvme'];
    return { ...response, headers: { ...response.headers, ...(crc64 && { 'x-amz-checksum-crc64nvme': crc64 }) } };
  };
});
afterEach(() => r2.stop());

const open = (more: object = {}) =>
  openStore(
    {
      bucket: 'backups',
      region: 'auto',
      endpoint: r2.endpoint,
      credentials: { accessKeyId: { env: 'ID' }, secretAccessKey: { env: 'KEY' } },
      ...more,
    },
    { path: String, readSecret: async () => 'test' },
  );

test('a server like Cloudflare R2 passes all tests of a vault, and takes a file in parts', async () => {
  expect(await open().probe(true)).toBe(true);
  const { vault } = open();
  const body = randomBytes(17 * 2 ** 20);
  await vault.writeOnce('large', Readable.from([body]));
  expect(r2.memory.objects.get('large')?.body.equals(body)).toBe(true);
  expect([
    await vault.putOnce('small', body.subarray(0, 9)),
    await open().vault.putOnce('small', body.subarray(0, 3)),
  ]).toEqual([true, false]);
});

test('its parts keep one size, and a file that needs too many is refused', async () => {
  const client = createS3Client({
    region: 'auto',
    endpoint: r2.endpoint,
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  });
  const options = withCrc64Fallback({ client, bucket: 'backups' });
  const { partSize = () => 0 } = options;
  expect(partSize(1000)).toBe(2 * partSize(0));
  await createS3Vault(options).putOnce('a', Buffer.from('a'));
  expect(partSize(9999)).toBe(partSize(0));
  expect(() => partSize(10_001)).toThrow('156 GiB');
});

test('such a server is still refused if it ignores conditional writes', async () => {
  const { answer } = r2.memory;
  r2.memory.answer = (request) => answer({ ...request, headers: { ...request.headers, 'if-none-match': undefined } });
  await expect(open().probe(false)).rejects.toMatchObject({ name: 'VaultUnfit' });
});

test('it has no Object Lock, so `objectLock` is refused', async () => {
  const { probe } = open({ objectLock: { mode: 'governance', records: 1, artifacts: 1 } });
  await expect(probe(false)).rejects.toMatchObject({ name: 'VaultUnfit' });
});
