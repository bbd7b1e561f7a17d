import { Readable } from 'node:stream';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import type { Config } from '#config/schema.ts';
import type { MemberDestination } from '#core/members/destination.ts';
import type { Member } from '#core/members/members.ts';
import { createDestinationOpener } from '#features/members/open-destination.ts';
import { resolveDestination } from '#features/members/resolve-destination.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type FaultyS3, startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { OWNER } from '#test/fakes/aws/s3-memory.ts';
import { isAllowedAddOnly, NOW } from '#test/support/members/buckets.ts';

const US = '999999999999';
const ROLE = `arn:aws:iam::${US}:role/ledgerhold-acme_Delivery`;
const OURS = { bucket: 'vault', region: 'eu-central-1', account: US };
const ON_AWS: MemberDestination = { kind: 'bucket', bucket: 'bank-a', region: 'eu-west-1', account: OWNER };
const SETTINGS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_ENDPOINT_URL_S3', 'AWS_REGION'] as const;
const sts = mockClient(STSClient);

let s3: FaultyS3;
const before = { ...process.env };
beforeEach(async () => {
  s3 = await startFaultyS3();
  s3.memory.allows = isAllowedAddOnly;
  sts.reset();
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'of-this-machine', AWS_SECRET_ACCESS_KEY: 'b' });
  process.env['AWS_ENDPOINT_URL_S3'] = s3.endpoint;
  // Of nobody: what is asked has to name its Region itself.
  delete process.env['AWS_REGION'];
});
afterEach(async () => {
  for (const name of SETTINGS) {
    if (before[name] === undefined) delete process.env[name];
    else process.env[name] = before[name];
  }
  await s3.stop();
});

async function opened(vault: Config['vault'], destination = ON_AWS) {
  const openDestination = await createDestinationOpener(
    { config: { vault } as Config, path: String },
    { now: () => NOW },
  );
  return openDestination({ network: 'acme', member: 'bank-a', destination } as Member);
}

const given = { AccessKeyId: 'of-the-role', SecretAccessKey: 's', SessionToken: 't', Expiration: new Date(4e12) };

describe('a member’s bucket on AWS, delivered to from one machine', () => {
  test('a consortium member’s bucket is accessed with a restricted IAM role, not the user’s own rights', async () => {
    sts.on(AssumeRoleCommand).resolves({ Credentials: given });
    const destination = await opened({ s3: OURS });
    expect(await destination.check()).toEqual([]);
    const [asked] = sts.commandCalls(AssumeRoleCommand);
    expect(asked?.args[0].input).toMatchObject({ RoleArn: ROLE, RoleSessionName: 'ledgerhold-bank-a' });
    const { Statement } = JSON.parse(asked?.args[0].input.Policy ?? '');
    expect(Statement[0].Resource).toEqual([
      'arn:aws:s3:::bank-a/ledgerhold/acme/bank-a/*',
      'arn:aws:s3:::bank-a/ledgerhold/acme/bank-a.outside/canary.txt',
    ]);
    // The role's own policy says which key of the vault it may use: here nobody knows its ARN.
    expect(Statement.at(-1)).toMatchObject({ Action: ['kms:Decrypt'], Resource: [`arn:aws:kms:*:${US}:key/*`] });
    for (const { headers } of s3.log) expect(headers['authorization']).toContain('Credential=of-the-role/');
    expect(s3.log.length).toBeGreaterThan(3);
  });

  test('uploads stop without blaming the consortium member if the upload role cannot be assumed', async () => {
    sts.on(AssumeRoleCommand).rejects(Object.assign(new Error('not authorized'), { name: 'AccessDenied' }));
    const destination = await opened({ s3: OURS });
    await expect(destination.check()).rejects.toMatchObject({ name: 'DeliveryRoleUnusable' });
    expect(s3.log).toEqual([]);
  });

  test.each<Config['vault']>([
    { folder: './vault' },
    { s3: { bucket: 'vault', region: 'eu-central-1' } },
    { s3: { ...OURS, endpoint: 'http://127.0.0.1:9' } },
  ])('uploads to consortium members are refused if the vault setting %j names no AWS account', async (vault) => {
    const destination = await opened(vault);
    const named = { name: 'OperatorAccountMissing', kind: 'usage', remedy: expect.stringContaining('docs/deliver.md') };
    await expect(destination.check()).rejects.toMatchObject(named);
    const item = { key: 'chain/x/y.rlp', size: 0, sha256: sha256(Buffer.of()), kind: 'file' } as const;
    const signal = AbortSignal.any([]);
    await expect(destination.put(item, () => Readable.from([]), signal)).rejects.toMatchObject(named);
    expect([s3.log, sts.calls()]).toEqual([[], []]);
  });
});

test('a consortium member’s non-AWS bucket is accessed with local credentials, without an IAM role', async () => {
  const destination = await opened({ folder: './vault' }, { ...ON_AWS, endpoint: s3.endpoint });
  expect(await destination.check()).toEqual([]);
  expect(s3.log[0]?.headers['authorization']).toContain('Credential=of-this-machine/');
  expect(sts.calls()).toEqual([]);
});

test.each(['bucket', 'region', 'account', 'kmsKey', 'endpoint'] as const)(
  'a consortium member cannot be given both a folder and the bucket option %s',
  (flag) => {
    const loaded = { config: {}, path: (path: string) => path } as LoadedConfig;
    const meant = () => resolveDestination(loaded, 'bank-a', { folder: '/f', [flag]: 'x' });
    expect(meant).toThrow(/^--folder and --[a-z-]+ are given together$/);
    expect(resolveDestination(loaded, 'bank-a', { folder: '/f' })).toEqual({ kind: 'folder', path: '/f' });
  },
);

describe('registering a bucket', () => {
  const loaded = (vault: Config['vault']) =>
    ({
      config: { vault },
      path: (path: string) => path,
      secrets: { env: { AWS_ENDPOINT_URL: 'https://s3.bank' } },
    }) as unknown as LoadedConfig;
  const flags = { bucket: 'vault', region: 'eu-central-1', account: OWNER };

  test.each<[Config['vault'], object]>([
    [{ s3: { bucket: 'vault' } }, {}],
    [{ s3: { bucket: 'vault' } }, { endpoint: 'https://s3.bank' }],
    [{ s3: { bucket: 'vault', endpoint: 'https://s3.bank/' } }, {}],
    [{ s3: { bucket: 'vault', endpoint: 'http://127.0.0.1:9000' } }, { endpoint: 'http://localhost:9000' }],
  ])('`members add` refuses the vault’s own bucket as a member’s bucket (vault %j, options %j)', (vault, more) => {
    expect(() => resolveDestination(loaded(vault), 'bank-a', { ...flags, ...more })).toThrow('own bucket');
  });

  test.each(['auto', 'fr-par', 'garage'])(
    '`members add` refuses the Region name %s for an AWS bucket, but accepts it for a non-AWS one',
    (region) => {
      const meant = (more: object) =>
        resolveDestination(loaded({ folder: '/vault' }), 'bank-a', { ...flags, region, ...more });
      expect(() => meant({})).toThrow('--region: write a Region as in eu-central-1');
      expect(meant({ endpoint: 'https://s3.member' })).toMatchObject({ region });
    },
  );

  test('`members add` accepts a bucket with the same name as the vault’s if it is on another S3 server', () => {
    const elsewhere = { ...flags, endpoint: 'https://s3.member' };
    expect(resolveDestination(loaded({ s3: { bucket: 'vault' } }), 'bank-a', elsewhere)).toMatchObject({
      bucket: 'vault',
    });
  });

  test.each(['cn-north-1', 'us-gov-west-1'])('`members add` refuses Region %s in another AWS partition', (region) => {
    const meant = () => resolveDestination(loaded({ folder: '/v' }), 'bank-a', { ...flags, region });
    expect(meant).toThrow('another partition');
  });

  test('members add accepts a bucket in the operator’s own partition, such as China', () => {
    const inChina = loaded({ s3: { bucket: 'ours', region: 'cn-north-1' } });
    const region = 'cn-northwest-1';
    expect(resolveDestination(inChina, 'bank-a', { ...flags, region })).toMatchObject({ region });
    expect(() => resolveDestination(inChina, 'bank-a', flags)).toThrow('another partition');
  });
});
