import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3MultipartCopier } from '#aws/s3/large-copy.ts';
import { moveToSecondAccount } from '#config/aws/second-account.ts';
import { Config } from '#config/schema.ts';
import { formatVaultLocation, parseVaultLocation } from '#features/shared/vaults.ts';
import type { S3Settings } from '#stores/s3/kind.ts';
import { openStore } from '#stores/s3/open.ts';
import { type FaultyS3, startFaultyS3 } from '../fakes/aws/faulty-s3.ts';
import type { S3Request } from '../fakes/aws/s3-memory.ts';

const HEADER = 'x-amz-server-side-encryption';
const KEY_HEADER = `${HEADER}-aws-kms-key-id`;
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-2222-3333-4444-555555555555';

const startsObject = ({ operation }: S3Request): boolean =>
  operation === 'PutObject' || operation === 'CreateMultipartUpload';

let s3: FaultyS3;
beforeEach(async () => {
  s3 = await startFaultyS3();
  // S3 also rejects the header on any other request.
  s3.memory.allows = (request) => startsObject(request) === HEADER in request.headers;
});
afterEach(() => s3.stop());

const open = (settings: Partial<S3Settings> = {}) =>
  openStore(
    {
      bucket: 'backups',
      prefix: 'acme',
      region: 'eu-west-1',
      endpoint: s3.endpoint,
      credentials: { accessKeyId: { env: 'ID' }, secretAccessKey: { env: 'KEY' } },
      ...settings,
    },
    { path: String, readSecret: async () => 'test' },
  );

const connect = () =>
  createS3Client({
    region: 'eu-west-1',
    endpoint: s3.endpoint,
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  });

const listUploads = () =>
  new Set(
    s3.log
      .filter(startsObject)
      .map(({ operation, headers }) => [operation, headers[HEADER], headers[KEY_HEADER]].join(' ').trim()),
  );

test.each([
  ['AES256', 'AES256'],
  ['aws:kms', 'aws:kms'],
  [{ kmsKey: KEY }, `aws:kms ${KEY}`],
] as const)(
  'with %j, small uploads, uploads in parts and server-side copies have the header',
  async (serverSideEncryption, headers) => {
    expect(await open({ serverSideEncryption }).probe(true)).toBe(true);
    const source = { client: connect(), bucket: 'backups', prefix: 'acme' };
    const copier = createS3MultipartCopier(source, { ...source, prefix: 'copy', serverSideEncryption });
    await copier.copy('canary/vault/fit.txt', undefined, AbortSignal.any([]));

    expect(listUploads()).toEqual(new Set([`PutObject ${headers}`, `CreateMultipartUpload ${headers}`]));
  },
);

test('without the setting no header is sent, and the refusal names the setting', async () => {
  await expect(open().probe(true)).rejects.toMatchObject({ remedy: expect.stringContaining('`serverSideEncryption`') });
  expect(listUploads()).toEqual(new Set(['PutObject']));
});

test.each([true, false])(
  'aws:kms keeps the bucket’s key, and asks for it once (may read its settings: %s)',
  async (mayRead) => {
    const { answer } = s3.memory;
    const rule = `<Rule><ApplyServerSideEncryptionByDefault><KMSMasterKeyID>${KEY}</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule>`;
    const body = `<ServerSideEncryptionConfiguration>${rule}</ServerSideEncryptionConfiguration>`;
    s3.memory.answer = (request) => {
      if (request.query.has('encryption')) return mayRead ? { status: 200, body } : { status: 403 };
      return request.key === 'acme/format.json' ? { status: 200, headers: { [KEY_HEADER]: KEY } } : answer(request);
    };

    const { vault } = open({ serverSideEncryption: 'aws:kms' });
    for (const key of ['a', 'b']) await vault.putOnce(key, Buffer.from(key));
    expect(listUploads()).toEqual(new Set([`PutObject aws:kms ${KEY}`]));
    expect(s3.log).toHaveLength(mayRead ? 3 : 4);
  },
);

test('an address carries the setting, and a wrong value is refused', () => {
  for (const serverSideEncryption of ['AES256', 'aws:kms', { kmsKey: KEY }] as const) {
    const location = { s3: { bucket: 'backups', serverSideEncryption } };
    expect(parseVaultLocation(formatVaultLocation(location, String), '/')).toEqual(location);
  }
  for (const query of ['serverSideEncryption=kms', 'kmsKey=', `serverSideEncryption=AES256&kmsKey=${KEY}`])
    expect(() => parseVaultLocation(`s3://backups?${query}`, '/')).toThrow('not the address of a vault');
});

const parseDeployed = (ofAws: unknown, first: object = {}, second: object = {}) =>
  Config.parse({
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1', serverSideEncryption: ofAws },
    vault: { s3: { bucket: 'first', ...first } },
    secondVault: { s3: { bucket: 'second', account: '222222222222', region: 'eu-west-1', ...second } },
    encryption: 'none',
    signing: { kms: 'key' },
    nodes: [{ name: 'one', protocol: 'canton', components: { participant: { rds: 'db' } } }],
  });

test('both vaults of a deployment get its setting, but the second account never depends on the first one’s key', () => {
  const config = parseDeployed({ kmsKey: KEY });

  expect(config.vault.s3?.serverSideEncryption).toEqual({ kmsKey: KEY });
  expect(config.secondVault?.s3?.serverSideEncryption).toBe('aws:kms');
  expect(moveToSecondAccount(config)?.aws.serverSideEncryption).toBe('aws:kms');
});

test('a deployment refuses a setting that its roles would not get, or a key that they could not use', () => {
  expect(() => parseDeployed(undefined, { serverSideEncryption: 'AES256' })).toThrow('`aws.serverSideEncryption`');
  expect(() => parseDeployed({ kmsKey: 'alias/company' })).toThrow('full ARN');
  expect(() => parseDeployed(undefined, {}, { serverSideEncryption: { kmsKey: KEY } })).toThrow('of the second vault');
});
