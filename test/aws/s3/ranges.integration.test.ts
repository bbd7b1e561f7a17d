import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { encodeCrc32AsBase64 } from '#aws/s3/multipart.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { createS3Versions } from '#aws/s3/versions.ts';
import type { Vault, VaultVersions } from '#core/vault.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { buildS3Error } from '../../fakes/aws/s3-memory.ts';

const MIB = 2 ** 20;
const body = randomBytes(6 * MIB + 1000);
const storedCrc32 = encodeCrc32AsBase64(crc32(body));

let fake: FaultyS3;
let vault: Vault;
let versions: VaultVersions;

beforeEach(async () => {
  fake = await startFaultyS3();
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  const client = createS3Client({ region: 'us-east-1', endpoint: fake.endpoint, credentials });
  vault = createS3Vault({ client, bucket: 'vault' });
  versions = createS3Versions({ client, bucket: 'vault' });
  fake.memory.objects.set('dump', { body, crc32: storedCrc32, metadata: {}, modified: new Date() });
});

afterEach(() => fake.stop());

const readsRightBytes = async (): Promise<boolean> => body.equals(await readAllBytes(vault.read('dump')));
const listDownloads = () => fake.log.filter(({ operation }) => operation === 'GetObject');

test('later ranges name the ETag, and no version id, which would need another permission', async () => {
  expect(await readsRightBytes()).toBe(true);
  expect(listDownloads().map(({ headers, query }) => [headers['if-match'], query.has('versionId')])).toEqual([
    [undefined, false],
    [expect.any(String), false],
  ]);
});

test.each(['honors', 'ignores'])('a replaced object is reported if the server %s If-Match', async (behavior) => {
  fake.onRequest = ({ headers }) => {
    if (headers['if-match'] === undefined) return;
    fake.memory.objects.set('dump', { body: Buffer.alloc(body.length), metadata: {}, modified: new Date() });
    if (behavior === 'ignores') Object.assign(headers, { 'if-match': undefined });
  };

  await expect(readsRightBytes()).rejects.toThrow('s3://vault/dump was replaced');
});

test('a proxy that rewrites ETags, so that If-Match always fails, gives the right bytes', async () => {
  fake.onRequest = ({ headers }) => {
    if (headers['if-match'] !== undefined) Object.assign(headers, { 'if-match': '"rewritten"' });
  };

  expect(await readsRightBytes()).toBe(true);
  expect(listDownloads()).toHaveLength(3);
});

test('a server that ignores Range gives the right bytes, also after a broken connection', async () => {
  fake.onRequest = ({ headers }) => void Object.assign(headers, { range: undefined });
  fake.plan('GetObject', 'cut');

  expect(await readsRightBytes()).toBe(true);
  expect(await readAllBytes(vault.read('dump', { start: MIB, end: MIB + 9 }))).toEqual(body.subarray(MIB, MIB + 10));
  expect(listDownloads()).toHaveLength(3);
});

function refuseHeaders(status: number, code: string, ...names: string[]): void {
  const { answer } = fake.memory;
  fake.memory.answer = (request) =>
    names.some((name) => name in request.headers) ? buildS3Error(status, code) : answer(request);
}

test.each([
  [403, 'SignatureDoesNotMatch'],
  [400, 'AccessDenied'],
  [416, 'Unknown'],
  [501, 'NotImplemented'],
])('a server that answers ranges with %i is read in one request, and is not asked again', async (status, code) => {
  refuseHeaders(status, code, 'range');

  expect(await readsRightBytes()).toBe(true);
  expect(await readAllBytes(vault.read('dump', { start: MIB, end: MIB + 9 }))).toEqual(body.subarray(MIB, MIB + 10));
  expect(listDownloads().map(({ headers }) => 'range' in headers)).toEqual([true, false, false]);
});

test('a listed version is read behind a proxy that removes If-Match, unless it was replaced', async () => {
  await readsRightBytes();
  const etag = listDownloads().at(-1)?.headers['if-match'];
  const listed = {
    key: 'dump',
    size: body.length,
    modifiedAt: new Date(),
    id: 'null',
    isCurrent: true,
    isDeleteMarker: false,
  };
  refuseHeaders(403, 'SignatureDoesNotMatch', 'range', 'if-match');

  expect(body.equals(await readAllBytes(versions.read({ ...listed, etag })))).toBe(true);
  await expect(readAllBytes(versions.read({ ...listed, etag: '"older"' }))).rejects.toThrow('was replaced');
});

test('a file that is denied in every form is reported, and later files are still read in ranges', async () => {
  fake.plan('GetObject', { status: 403, code: 'AccessDenied' }, 2);

  await expect(readsRightBytes()).rejects.toThrow('AccessDenied');
  expect(await readsRightBytes()).toBe(true);
  expect(listDownloads().map(({ headers }) => 'range' in headers)).toEqual([true, false, true, true]);
});

test('a range that was corrupted in transit is a transfer error, not damage in the vault', async () => {
  fake.plan('GetObject', 'flip');

  await expect(readsRightBytes()).rejects.toThrow('did not arrive completely: its CRC-32');
});

test('a checksum that comes with a part of an object is not compared with that part', async () => {
  const { answer } = fake.memory;
  const checksum = { 'x-amz-checksum-crc32': storedCrc32 };
  fake.memory.answer = (request) => {
    const response = answer(request);
    return { ...response, headers: { ...response.headers, ...checksum } };
  };

  expect(await readsRightBytes()).toBe(true);
});
