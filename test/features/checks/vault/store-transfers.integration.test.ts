import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type FaultyS3, startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { buildS3Error, type S3Request, type S3Response } from '#test/fakes/aws/s3-memory.ts';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';

const MIB = 2 ** 20;

let s3: FaultyS3;
let fixture: ChainCli;

beforeEach(async () => {
  s3 = await startFaultyS3();
  fixture = await startChainCli(8);
});

afterEach(async () => {
  await s3.stop();
  await fixture[Symbol.asyncDispose]();
});

async function useBucket(role: 'vault' | 'secondVault' = 'vault'): Promise<void> {
  const credentials = '{ accessKeyId: { file: ./key }, secretAccessKey: { file: ./key } }';
  const bucket = `${role}: { s3: { bucket: backups, region: us-east-1, endpoint: '${s3.endpoint}', credentials: ${credentials} } }`;
  const file = join(fixture.cwd, 'ledgerhold.yaml');
  const config = await readFile(file, 'utf8');

  await writeFile(join(fixture.cwd, 'key'), 'dummy');
  await writeFile(file, role === 'vault' ? config.replace(/^vault:.*/m, bucket) : config + bucket);
}

/** Returns a function that ends the change. */
function intercept(change: (request: S3Request) => S3Response | undefined): () => void {
  const { answer } = s3.memory;
  s3.memory.answer = (request) => change(request) ?? answer(request);
  return () => void (s3.memory.answer = answer);
}

async function listFindings(check = 'vault'): Promise<string[]> {
  const findings = (await fixture.cli('doctor')).json()['findings'] as Record<string, string>[];
  return findings
    .filter((each) => each['check'] === check)
    .map(({ level, text, remedy = '' }) => `${level}: ${text} ${remedy}`);
}

const isChainFileRead = ({ operation, key }: S3Request): boolean =>
  operation === 'GetObject' && /\.rlp(\.gz|\.zst)?$/.test(key);

test('`doctor` uploads one part of 16 MiB, aborts the upload, and reads ranges of one version', async () => {
  await useBucket();

  const findings = await listFindings();

  expect(findings).toContainEqual(expect.stringMatching(/^ok: .* accepts a part of 16/));
  expect(findings).toContainEqual(expect.stringMatching(/^ok: .* can be read in ranges/));
  const ofPart = s3.log.filter(({ key }) => key.endsWith('part.bin'));
  expect(ofPart.map(({ operation, body }) => [operation, body.length])).toEqual([
    ['CreateMultipartUpload', 0],
    ['UploadPart', 16 * MIB],
    ['AbortMultipartUpload', 0],
  ]);
  expect(s3.log.some(({ headers }) => 'range' in headers && 'if-match' in headers)).toBe(true);
});

test('`doctor` fails if this machine’s clock is two hours ahead of the bucket’s', async () => {
  await useBucket();
  expect(await listFindings()).not.toContainEqual(expect.stringContaining('clock'));

  const { answer } = s3.memory;
  intercept((request) => {
    const response = answer(request);
    return { ...response, headers: { ...response.headers, date: new Date(Date.now() - 7_200_000).toUTCString() } };
  });

  expect(await listFindings()).toContainEqual(expect.stringMatching(/^fail: this machine’s clock is 2 h.* ahead of/));
});

test('`doctor` tests a large file in a folder, and leaves nothing there', async () => {
  const before = await readdir(fixture.cwd);

  expect(await listFindings()).toContainEqual(expect.stringMatching(/^ok: file:.* accepts a part of 16/));
  expect(await readdir(fixture.cwd)).toEqual(before);
});

test.each([
  ['vault', 'vault'],
  ['secondVault', 'second-store'],
] as const)('a %s that takes only small requests fails, and its upload is aborted', async (role, check) => {
  await useBucket(role);
  intercept(({ body }) => (body.length > MIB ? buildS3Error(413, 'EntityTooLarge') : undefined));

  expect(await listFindings(check)).toContainEqual(expect.stringMatching(/^fail: .*accept a part.*max_body_size/));
  expect(s3.log.findLast(({ key }) => key.endsWith('part.bin'))?.operation).toBe('AbortMultipartUpload');
});

test('a policy without the permission to abort only causes a warning', async () => {
  await useBucket();
  intercept(({ operation }) => (operation === 'AbortMultipartUpload' ? buildS3Error(403, 'AccessDenied') : undefined));

  const problems = (await listFindings()).filter((each) => !each.startsWith('ok'));

  expect(problems).toEqual([expect.stringMatching(/^warn: .*s3:AbortMultipartUpload/)]);
});

test.each<[string, S3Response, RegExp]>([
  ['refuses', buildS3Error(403, 'SignatureDoesNotMatch'), /^warn: .*on one connection.*proxy_cache off/],
  ['fails on', buildS3Error(500, 'InternalError'), /^fail: .*sends whole files but no ranges/],
  ['sends other bytes for', { status: 206, body: 'x'.repeat(200) }, /^fail: .*wrong bytes for a range/],
])('`doctor` names a store that %s ranges', async (_, response, finding) => {
  await useBucket();
  intercept(({ headers }) => ('range' in headers ? response : undefined));

  expect(await listFindings()).toContainEqual(expect.stringMatching(finding));
});

test('a backup whose files the store refuses fails `doctor` and `status --check`, until it has been read', async () => {
  await useBucket();
  const allowReads = intercept((request) => (isChainFileRead(request) ? buildS3Error(403, 'AccessDenied') : undefined));
  await fixture.cli('serve', '--once');

  expect(await listFindings()).toContainEqual(expect.stringMatching(/^fail: the backup’s file .* cannot be read/));
  const unreadable = await fixture.cli('status', '--check');
  expect(unreadable).toMatchObject({ exit: 1, stdout: expect.stringMatching(/never been read, and cannot be read/) });

  allowReads();
  expect(await fixture.cli('verify', '--all')).toMatchObject({ exit: 0 });
  expect(await fixture.cli('status', '--check')).toMatchObject({ exit: 0 });
});
