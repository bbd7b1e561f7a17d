import { execFileSync } from 'node:child_process';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openS3Destination } from '#aws/open.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3MultipartCopier } from '#aws/s3/large-copy.ts';
import { catchLedgerholdError } from '#core/errors.ts';
import { openStore as openAzure } from '#stores/azure/open.ts';
import { openStore as openGcs } from '#stores/gcs/open.ts';
import type { S3Settings } from '#stores/s3/kind.ts';
import { openStore } from '#stores/s3/open.ts';
import { assertThawed, isListedAlike, withResolvedTiers } from '#vault/access/cold.ts';
import { type ColdS3, startColdS3 } from '../fakes/aws/cold-s3.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { serve } from '../support/loopback.ts';

let s3: ColdS3;
beforeEach(async () => {
  s3 = await startColdS3();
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

function store(...names: string[]): void {
  for (const name of names)
    s3.memory.objects.set(name, { body: Buffer.from('data'), metadata: {}, modified: new Date(0) });
}

test.each([
  ['GLACIER', 'archived', 'Days=7 --key acme/dump`'],
  ['DEEP_ARCHIVE', 'archived', 'Days=7 --key acme/dump`'],
  ['INTELLIGENT_TIERING', 'archived', "--restore-request '{}' --key acme/dump`"],
  ['GLACIER', 'thawing', 'A thaw is under way'],
  ['INTELLIGENT_TIERING', 'thawing', 'A thaw is under way'],
  ['GLACIER', 'thawed', undefined],
  ['INTELLIGENT_TIERING', 'thawed', undefined],
  ['GLACIER_IR', 'archived', undefined],
] as const)('listings and reads agree about an object in %s that is %s', async (storageClass, state, remedy) => {
  const { vault } = open();
  store('acme/dump');
  s3.tiers.set('acme/dump', { storageClass, state });
  const isCold = remedy !== undefined;

  const [listed] = await Array.fromAsync(withResolvedTiers(vault).list(''));
  const [history] = await Array.fromAsync(vault.versions?.list('') ?? []);
  const version = storageClass === 'INTELLIGENT_TIERING' ? listed : history?.versions[0];
  expect([listed, version, await vault.stat('dump')].map((each) => each?.isArchived === true)).toEqual([
    isCold,
    isCold,
    isCold,
  ]);

  const expected = isCold
    ? expect.objectContaining({ name: 'ColdObject', key: 'dump', remedy: expect.stringContaining(remedy) })
    : undefined;
  expect(await catchLedgerholdError(assertThawed(vault, ['dump']))).toEqual(expected);
  expect(await catchLedgerholdError(vault.get('dump'))).toEqual(expected);
  expect(await catchLedgerholdError(Array.fromAsync(vault.read('dump')))).toEqual(expected);
});

test.each([1, 3, 50])('the printed command for %i objects thaws each of them in a shell', async (count) => {
  const keys = Array.from({ length: count }, (_, n) => `chain/file-${100 + n}`);
  store(...keys.map((key) => `a $b/${key}`));
  const names = s3.archive(/./);

  const error = await catchLedgerholdError(assertThawed(open({ prefix: 'a $b' }).vault, keys));
  const fakeCli = 'aws() { if [ "$2" = list-objects-v2 ]; then echo "$NAMES"; else echo "$*"; fi; }';
  const script = `${fakeCli}; ${error?.remedy.split('`')[1]}`;
  const calls = execFileSync('/bin/sh', ['-c', script], { env: { NAMES: names.join('\n') }, encoding: 'utf8' });

  const place = `--bucket backups --region eu-west-1 --endpoint-url ${s3.endpoint}`;
  expect(calls.trim().split('\n')).toEqual(
    names.map((name) => `s3api restore-object ${place} --restore-request Days=7 --key ${name}`),
  );
});

test('a server-side copy names its cold source, and leaves no upload', async () => {
  store('dump');
  s3.archive(/./);
  const source = { client: connect(), bucket: 'backups' };

  const copying = createS3MultipartCopier(source, { ...source, prefix: 'copy' }).copy(
    'dump',
    undefined,
    AbortSignal.any([]),
  );
  await expect(copying).rejects.toMatchObject({ name: 'ColdObject', key: 'dump' });
  expect(s3.memory.uploads.size).toBe(0);
});

test('a file that a member has archived is not taken for missing', async () => {
  store('ledgerhold/acme/bank/file');
  s3.archive(/./);
  const destination = {
    kind: 'bucket',
    bucket: 'backups',
    region: 'eu-west-1',
    account: '111111111111',
    endpoint: s3.endpoint,
  } as const;
  const readCredentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  const member = openS3Destination(
    { destination, network: 'acme', member: 'bank', readCredentials },
    { now: () => new Date(0) },
  );

  await expect(member.read?.('file', AbortSignal.any([]))).rejects.toHaveProperty('cause.name', 'ColdObject');
});

test('manifests of one size that cannot be read are told apart by the names of their signatures', async () => {
  const stem = 'sets/node/manifests/00000001';
  const createVault = async (digit: string) => {
    const vault = new MemoryVault();
    for (const key of [`${stem}.json`, `${stem}-${digit.repeat(64)}.sig`]) await vault.putOnce(key, Buffer.from(digit));
    return vault;
  };

  expect(await isListedAlike(await createVault('a'), await createVault('a'), `${stem}.json`)).toBe(true);
  expect(await isListedAlike(await createVault('a'), await createVault('b'), `${stem}.json`)).toBe(false);
});

test.each([
  ['', /az storage blob set-tier .* --container-name backups .* --tier Hot --name acme\/dump`/],
  ['<ArchiveStatus>rehydrate-pending-to-hot</ArchiveStatus>', /A thaw is under way/],
])('a blob in Azure’s archive tier is cold %s', async (status, remedy) => {
  const properties = `<Content-Length>1</Content-Length><AccessTier>Archive</AccessTier>${status}`;
  const blob = `<Blob><Name>acme/dump</Name><Properties>${properties}</Properties></Blob>`;
  await using server = await serve((_, response) =>
    response
      .writeHead(200, { 'content-type': 'application/xml' })
      .end(`<EnumerationResults><Blobs>${blob}</Blobs></EnumerationResults>`),
  );
  const settings = { account: 'acme', container: 'backups', prefix: 'acme', endpoint: `${server.origin}/acme` };
  const { vault } = openAzure(
    { ...settings, credentials: { accountKey: { env: 'KEY' } } },
    { path: String, readSecret: async () => btoa('key') },
  );

  await expect(vault.get('dump')).rejects.toMatchObject({
    name: 'ColdObject',
    key: 'dump',
    remedy: expect.stringMatching(remedy),
  });
});

test('the listings of Google and Azure name the classes that have a retrieval fee', async () => {
  const items = ['STANDARD', 'NEARLINE', 'ARCHIVE'].map((storageClass, n) => ({ name: `${n}`, storageClass }));
  const blobs = ['Hot', 'Cool', 'Cold', 'Archive'].map(
    (tier, n) => `<Blob><Name>${n}</Name><Properties><AccessTier>${tier}</AccessTier></Properties></Blob>`,
  );
  await using google = await serve((_, response) =>
    response
      .writeHead(200, { 'content-type': 'application/json' })
      .end(JSON.stringify({ kind: 'storage#objects', items })),
  );
  await using azure = await serve((_, response) =>
    response
      .writeHead(200, { 'content-type': 'application/xml' })
      .end(`<EnumerationResults><Blobs>${blobs.join('')}</Blobs></EnumerationResults>`),
  );

  const sources = { path: String, readSecret: async () => btoa('key') };
  const account = { account: 'acme', container: 'backups', credentials: { accountKey: { env: 'KEY' } } };
  const stores = [
    openGcs({ bucket: 'backups', prefix: '', endpoint: google.origin }, sources),
    openAzure({ ...account, prefix: '', endpoint: `${azure.origin}/acme` }, sources),
  ];
  const classes = stores.map(({ vault }) => Array.fromAsync(vault.list(''), ({ chargedClass }) => chargedClass));
  expect(await Promise.all(classes)).toEqual([
    [undefined, 'NEARLINE', 'ARCHIVE'],
    [undefined, 'Cool', 'Cold', undefined],
  ]);
});
