import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectRetentionCommand,
  ListObjectVersionsCommand,
  PutObjectCommand,
  PutObjectLockConfigurationCommand,
} from '@aws-sdk/client-s3';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { createS3BucketContext } from '#aws/s3/bucket.ts';
import { readLock } from '#aws/s3/versions.ts';
import { Assessment } from '#core/checks/findings.ts';
import { openStore } from '#stores/s3/open.ts';
import { openFakeSite } from '../support/checks/site.ts';
import { type LockingServer, startLockingServer } from '../support/emulators/locked-bucket.ts';
import { isInstalled } from '../support/emulators/stores.ts';

const DAY_MS = 86_400_000;
const DUMP = 'sets/bank/runs/2026-11-01T00:00:00Z/1/participant.dump';

type Site = Awaited<ReturnType<typeof openFakeSite>>;

(isInstalled('MinIO') ? describe : describe.skip)('a vault on MinIO whose config has no `objectLock`', () => {
  let server: LockingServer;
  const environment = { ...process.env };
  beforeAll(async () => {
    server = await startLockingServer();
  });
  afterAll(() => server.stop());
  afterEach(() => {
    for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN']) delete process.env[name];
    Object.assign(process.env, environment);
  });

  /** The versions of backups, keys and configs. */
  async function listVersions(Bucket: string) {
    const { Versions = [] } = await server.client.send(new ListObjectVersionsCommand({ Bucket }));
    const needed = Versions.filter(({ Key = '' }) => /^(sets|keys|configs)\//.test(Key));
    expect(needed.length).toBeGreaterThan(3);
    return needed.map(({ Key = '', VersionId }) => ({ Bucket, Key, VersionId }));
  }

  async function readDays(bucket: string, key: string): Promise<number> {
    const lock = await readLock(createS3BucketContext({ client: server.client, bucket }), key);
    return typeof lock === 'object' ? Math.round((lock.until.getTime() - Date.now()) / DAY_MS) : 0;
  }

  async function listPeriods(bucket: string): Promise<number[]> {
    const days = await Promise.all((await listVersions(bucket)).map(({ Key }) => readDays(bucket, Key)));
    return [...new Set(days)].toSorted((a, b) => a - b);
  }

  /** Gives this process a login that may do everything but `action`. */
  async function deny(action: string): Promise<void> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = server.env;
    const credentials = { accessKeyId, secretAccessKey };
    const Resource = 'arn:aws:s3:::*';
    const Statement = [
      { Effect: 'Allow', Action: 's3:*', Resource },
      { Effect: 'Deny', Action: action, Resource },
    ];
    const request = new AssumeRoleCommand({
      RoleArn: 'arn:minio:iam:::role/backups',
      RoleSessionName: 'backups',
      Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
    });
    const sts = new STSClient({ endpoint: server.endpoint, region: 'us-east-1', credentials });
    const { Credentials } = await sts.send(request);
    Object.assign(process.env, {
      AWS_ACCESS_KEY_ID: Credentials?.AccessKeyId,
      AWS_SECRET_ACCESS_KEY: Credentials?.SecretAccessKey,
      AWS_SESSION_TOKEN: Credentials?.SessionToken,
    });
  }

  async function serveOnce(site: Site) {
    await site.cli('serve', '--once');
    const { findings } = Assessment.parse((await site.cli('status', '--json')).json()['assessment']);
    return findings.filter(({ id }) => id === 'locks');
  }

  test('the store refuses to delete any version of a backup, in both vaults', async () => {
    await using site = await openFakeSite();
    const first = await server.createBucket('first');
    const second = await server.createBucket('second');
    await site.configure({ vault: JSON.stringify({ s3: first }), secondVault: JSON.stringify({ s3: second }) });
    await site.backUpUsers();
    expect(await listPeriods('first')).toEqual([14, 365]);
    expect(await serveOnce(site)).toEqual([]);

    for (const version of [...(await listVersions('first')), ...(await listVersions('second'))]) {
      await expect(server.client.send(new DeleteObjectCommand(version))).rejects.toThrow('WORM protected');
      const { Retention } = await server.client.send(new GetObjectRetentionCommand(version));
      expect(Retention?.Mode).toBe('GOVERNANCE');
    }
  });

  test.each([undefined, {}])('with %j, `serve` locks and extends what was stored before', async (objectLock) => {
    await using site = await openFakeSite();
    const name = `earlier-${objectLock === undefined}`;
    const s3 = await server.createBucket(name);
    await site.configure({ vault: JSON.stringify({ s3: { ...s3, objectLock: 'none' } }) });
    await site.backUpUsers();
    await serveOnce(site);
    expect(await listPeriods(name)).toEqual([0]);
    const ending = { ObjectLockMode: 'GOVERNANCE', ObjectLockRetainUntilDate: new Date(Date.now() + DAY_MS) } as const;
    const hold = { Bucket: name, Key: 'holds/a/00000001.json', Body: Buffer.from('{}') };
    await server.client.send(new PutObjectCommand({ ...hold, ...ending }));

    await site.configure({ vault: JSON.stringify({ s3: { ...s3, objectLock } }) });

    expect(await serveOnce(site)).toEqual([]);
    expect([await listPeriods(name), await readDays(name, 'holds/a/00000001.json')]).toEqual([[14, 365], 365]);
  });

  test('a bucket’s default retention is neither replaced nor extended', async () => {
    await using site = await openFakeSite();
    const s3 = await server.createBucket('retained');
    const Rule = { DefaultRetention: { Mode: 'GOVERNANCE', Days: 90 } } as const;
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const;
    await server.client.send(new PutObjectLockConfigurationCommand({ Bucket: 'retained', ObjectLockConfiguration }));
    await site.configure({ vault: JSON.stringify({ s3 }) });
    await site.backUpUsers();

    expect([await serveOnce(site), await listPeriods('retained')]).toEqual([[], [90]]);
  });

  test('a bucket without Object Lock takes backups, and raises no alarm', async () => {
    await using site = await openFakeSite();
    await site.configure({ vault: JSON.stringify({ s3: await server.createBucket('plain', false) }) });
    await site.backUpUsers();

    expect([await serveOnce(site), await listPeriods('plain')]).toEqual([[], [0]]);
  });

  test.each([
    ['s3:GetBucketObjectLockConfiguration', 0],
    ['s3:PutObjectRetention', 1],
  ])('without %s, backups continue, and the permission is named', async (action, alarms) => {
    await using site = await openFakeSite();
    const s3 = await server.createBucket(action.slice(3).toLowerCase());
    await deny(action);
    await site.configure({ vault: JSON.stringify({ s3: { ...s3, credentials: undefined } }) });
    await site.backUpUsers();

    const remedy = expect.stringContaining(action);
    const notified = expect.objectContaining({ alarm: 'LOCKS_NOT_RENEWED', severity: 'warn', remedy });
    expect(await serveOnce(site)).toEqual(Array(alarms).fill(notified));
    expect(await listPeriods(s3.bucket)).toEqual([0]);
    const { stdout } = await site.cli('doctor', '--json');
    expect(stdout).toMatch(new RegExp(`get no locks[^}]*${action}`));
  });

  test('a large file that was refused its lock gets one at the next renewal', async () => {
    const s3 = { ...(await server.createBucket('later')), credentials: undefined };
    const warnings: string[] = [];
    const warn = (message: string) => void warnings.push(message);
    const open = () => openStore(s3, { path: String, readSecret: async () => '', locksByDefault: true, warn });
    await deny('s3:PutObjectTagging');
    const last = (await open().renewLocks?.({ last: undefined }))?.at;

    await deny('s3:PutObjectRetention');
    await open().vault.writeOnce(DUMP, Readable.from([randomBytes(17 * 2 ** 20)]));
    expect([await readDays('later', DUMP), warnings]).toEqual([0, [expect.stringContaining('s3:PutObjectRetention')]]);

    await deny('s3:GetBucketObjectLockConfiguration');
    await expect(open().renewLocks?.({ last })).rejects.toMatchObject({ name: 'VaultUnavailable' });

    await deny('s3:PutObjectTagging');
    expect(await open().renewLocks?.({ last })).toMatchObject({ renewed: 1, unlocked: [] });
    expect(await readDays('later', DUMP)).toBe(14);
  });
});
