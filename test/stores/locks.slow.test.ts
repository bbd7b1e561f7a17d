import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { DeleteObjectCommand, PutObjectCommand, PutObjectRetentionCommand } from '@aws-sdk/client-s3';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { createS3BucketContext } from '#aws/s3/bucket.ts';
import { readLock } from '#aws/s3/versions.ts';
import { Assessment } from '#core/checks/findings.ts';
import type { LockSettings } from '#core/storage/object-lock.ts';
import type { StoredLock } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { S3Settings } from '#stores/s3/kind.ts';
import { openStore } from '#stores/s3/open.ts';
import { viewVaultAsOf } from '#vault/access/as-of.ts';
import { listKeys } from '#vault/access/listing.ts';
import { openFakeSite } from '../support/checks/site.ts';
import { type LockingServer, startLockingServer } from '../support/emulators/locked-bucket.ts';
import { isInstalled } from '../support/emulators/stores.ts';
import { pollUntilDefined } from '../support/processes.ts';

const DAY_MS = 86_400_000;
const DUMP = 'sets/bank/runs/2026-11-01T00:00:00Z/1/participant.dump';
const BODY = Buffer.from('a backup');

(isInstalled('MinIO') ? describe : describe.skip)('Object Lock on MinIO', () => {
  let server: LockingServer;
  beforeAll(async () => {
    server = await startLockingServer();
  });
  afterAll(() => server.stop());
  afterEach(() => void jest.useRealTimers());

  const open = (bucket: S3Settings, lock?: Partial<LockSettings>) =>
    openStore(
      { ...bucket, ...(lock && { objectLock: { mode: 'compliance', records: 30, artifacts: 2, ...lock } }) },
      { path: String, readSecret: async ({ file = '' }) => (await readFile(file, 'utf8')).trim() },
    );
  const toDays = (lock: StoredLock | 'none' | undefined) =>
    typeof lock === 'object' ? Math.ceil((lock.until.getTime() - Date.now()) / DAY_MS) : lock;
  const readDays = async (bucket: S3Settings, key: string, id?: string) =>
    toDays(await readLock(createS3BucketContext({ client: server.client, bucket: bucket.bucket }), key, id));

  test('a bucket without Object Lock is refused before the first write, with the command that enables it', async () => {
    const { vault, probe } = open(await server.createBucket('plain', false), {});
    const refusal = {
      name: 'VaultUnfit',
      remedy: expect.stringContaining('put-object-lock-configuration --bucket plain'),
    };
    await expect(probe(false)).rejects.toMatchObject(refusal);
    await expect(vault.putOnce('leases/bank/a/00000001.json', BODY)).rejects.toMatchObject(refusal);
    expect(await listKeys(vault, '')).toEqual([]);
  });

  test('no lock is longer than configured, although this machine’s clock is years ahead', async () => {
    const bucket = await server.createBucket('clock');
    const keys = [DUMP, 'configs/a.json', 'holds/bank/00000001.json', 'leases/bank/a/00000001.json'];
    const doNotFake = [
      'hrtime',
      'nextTick',
      'performance',
      'queueMicrotask',
      'setImmediate',
      'clearImmediate',
      'setInterval',
      'clearInterval',
      'setTimeout',
      'clearTimeout',
    ] as const;
    jest.useFakeTimers({ now: Date.now() + 5 * 365 * DAY_MS, doNotFake: [...doNotFake] });
    const { vault, renewLocks } = open(bucket, { renew: true });
    await vault.writeOnce(DUMP, Readable.from([randomBytes(17 * 2 ** 20)]));
    for (const key of keys.slice(1)) await vault.putOnce(key, BODY);
    await renewLocks?.({ last: undefined });
    jest.useRealTimers();
    expect(await mapConcurrent(keys, (key) => readDays(bucket, key))).toEqual([2, 30, 30, 'none']);
  });

  test('a renewal extends the kept version of each file, and leaves longer locks and deleted files alone', async () => {
    const bucket = await server.createBucket('renewed');
    const { vault, janitor } = open(bucket, {});
    for (const key of [DUMP, `${DUMP}.expired`, `${DUMP}.overwritten`]) await vault.putOnce(key, BODY);
    await open(bucket).vault.putOnce(`${DUMP}.unlocked`, BODY);
    await open(bucket, { artifacts: 9 }).vault.putOnce(`${DUMP}.longer`, BODY);
    await janitor.remove(`${DUMP}.expired`);
    await server.client.send(new PutObjectCommand({ Bucket: 'renewed', Key: `${DUMP}.overwritten`, Body: 'pay us' }));

    const { renewLocks } = open(bucket, { artifacts: 5, renew: true });
    const first = await renewLocks?.({ last: undefined });
    expect([first?.renewed, (await renewLocks?.({ last: first?.at }))?.renewed]).toEqual([3, 0]);
    const locks: Record<string, unknown> = {};
    for await (const { key, versions } of vault.versions?.list('') ?? []) {
      const files = versions.filter(({ isDeleteMarker }) => !isDeleteMarker);
      locks[key.slice(DUMP.length)] = await mapConcurrent(files, ({ id }) => readDays(bucket, key, id));
    }
    expect(locks).toEqual({ '': [5], '.expired': [2], '.longer': [9], '.overwritten': ['none', 5], '.unlocked': [5] });
  });

  test('a node named `tasks` has its new files locked and renewed, and its earlier ones left alone', async () => {
    const bucket = await server.createBucket('named-tasks');
    const key = DUMP.replace('bank', 'tasks');
    await open(bucket).vault.putOnce(`${key}.earlier`, BODY);
    await open(bucket, {}).vault.putOnce(key, BODY);

    const renewal = await open(bucket, { artifacts: 5, renew: true }).renewLocks?.({ last: undefined });

    expect(renewal).toMatchObject({ renewed: 1, unlocked: [] });
    expect([await readDays(bucket, key), await readDays(bucket, `${key}.earlier`)]).toEqual([5, 'none']);
  });

  test.each([
    ['governance', 'compliance', { mode: 'governance', days: 5, isWaiting: false }],
    ['compliance', 'governance', { mode: 'compliance', days: 2, isWaiting: true }],
  ] as const)('a lock in %s mode keeps its mode when the config says %s', async (was, mode, expected) => {
    const bucket = await server.createBucket(`was-${was}`);
    await open(bucket, { mode: was }).vault.putOnce(DUMP, BODY);
    await open(bucket).vault.putOnce(`${DUMP}.unlocked`, BODY);
    const { vault, renewLocks } = open(bucket, { mode, artifacts: 5, renew: true });
    const { isWaiting } = (await renewLocks?.({ last: undefined })) ?? {};
    const lock = (await vault.versions?.readLock(DUMP)) as StoredLock;
    expect({ mode: lock.mode, days: toDays(lock), isWaiting }).toEqual(expected);
    expect(await vault.versions?.readLock(`${DUMP}.unlocked`)).toMatchObject({ mode });
  });

  test('a compliance lock that has ended is replaced by a governance lock', async () => {
    const bucket = await server.createBucket('ended');
    const until = new Date(Date.now() + 2000);
    const lock = { ObjectLockMode: 'COMPLIANCE', ObjectLockRetainUntilDate: until } as const;
    await server.client.send(new PutObjectCommand({ Bucket: 'ended', Key: DUMP, Body: BODY, ...lock }));
    const { vault, renewLocks } = open(bucket, { mode: 'governance', renew: true });
    await pollUntilDefined(
      async () => (await renewLocks?.({ last: undefined }))?.renewed || undefined,
      'a renewal',
      500,
    );
    expect(await vault.versions?.readLock(DUMP)).toMatchObject({ mode: 'governance' });
  });

  test('a kept backup without a lock is reported, and locked only by the printed remedy', async () => {
    await using site = await openFakeSite();
    const bucket = await server.createBucket('lifted');
    const configure = (records: string) =>
      site.configure({ vault: JSON.stringify({ s3: { ...bucket, objectLock: { records, renew: true } } }) });
    const listFindings = async () => {
      await site.cli('serve', '--once');
      const { findings } = Assessment.parse((await site.cli('status', '--json')).json()['assessment']);
      return findings.filter(({ id }) => id === 'locks');
    };
    await configure('30 days');
    await site.backUpUsers();
    expect(await listFindings()).toEqual([]);
    const [Key = ''] = (await listKeys(open(bucket).vault, 'sets/users/runs/')).filter(
      (key) => !key.includes('/receipts/'),
    );
    const lift = { Bucket: 'lifted', Key, Retention: {}, BypassGovernanceRetention: true };
    await server.client.send(new PutObjectRetentionCommand(lift));
    site.shiftClock(DAY_MS);
    expect(await listFindings()).toMatchObject([{ alarm: 'LOCKS_NOT_RENEWED', message: expect.stringContaining(Key) }]);
    expect(await readDays(bucket, Key)).toBe('none');
    await configure('31 days');
    expect([await listFindings(), await readDays(bucket, Key)]).toEqual([[], 14]);
  });

  test('versions are read across the pages of a listing', async () => {
    const { vault } = open(await server.createBucket('pages'));
    const keys = ['a.json', 'a/1', 'a/2', 'a0', 'b'];
    for (const key of keys) await vault.putOnce(key, BODY);
    await sleep(5);
    const asOf = new Date().toISOString();
    for (const Key of keys) {
      await server.client.send(new PutObjectCommand({ Bucket: 'pages', Key, Body: 'pay us' }));
      await server.client.send(new DeleteObjectCommand({ Bucket: 'pages', Key }));
    }
    for (const size of [1, 2, 4]) {
      const histories = await Array.fromAsync(vault.versions?.list('', 'a.json', size) ?? []);
      expect(histories.map(({ key, versions }) => [key, versions.length])).toEqual(
        keys.slice(1).map((key) => [key, 3]),
      );
    }
    const view = viewVaultAsOf(vault, asOf);
    expect(await listKeys(view, '')).toEqual(keys);
    expect(Buffer.concat(await Array.fromAsync(view.read('b', { start: 2, end: 5 }))).toString()).toBe('back');
  });

  test('a second bucket drops backups only by a retention of its own', async () => {
    await using site = await openFakeSite();
    const { node } = await site.backUpUsers();
    const s3 = await server.createBucket('second');
    const countDumps = async () =>
      (await listKeys(open(s3).vault, 'sets/users/runs/')).filter((key) => !key.includes('/receipts/')).length;
    const serveNextSlot = async () => {
      site.shiftClock(4 * 3_600_000);
      await site.run('serve', '--once');
    };
    await site.configure({ nodes: `[${node}]`, retention: '{ keepLast: 1 }', secondVault: JSON.stringify({ s3 }) });
    for (let n = 0; n < 4; n += 1) await serveNextSlot();
    const all = await countDumps();
    await site.configure({ secondVault: JSON.stringify({ s3, retention: { keepLast: 2 } }) });
    // A first policy is announced, and waits a week unless `prune` ends the wait.
    await site.cli('serve', '--once');
    expect(await countDumps()).toBe(all);
    await site.run('prune');
    await serveNextSlot();
    expect([all >= 4, await countDumps()]).toEqual([true, 2]);
    await site.run('status', '--check');
  });
});
