import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { captureRejection } from '../support/errors.ts';
import { describeWithMount, withSmallDisk } from '../support/small-disk.ts';

describe('the address of a vault', () => {
  test.each([
    ['./vault', { folder: '/work-dir/vault' }],
    ['/mnt/vault', { folder: '/mnt/vault' }],
    ['file:///mnt/my%20vault', { folder: '/mnt/my vault' }],
    ['gs://bucket/a', { gcs: { bucket: 'bucket', prefix: 'a' } }],
    ['azure://acme/backups/a/b', { azure: { account: 'acme', container: 'backups', prefix: 'a/b' } }],
    ['s3://bucket', { s3: { bucket: 'bucket' } }],
    ['s3://bucket/a/b', { s3: { bucket: 'bucket', prefix: 'a/b' } }],
    ['s3://bucket/a?region=eu-central-1', { s3: { bucket: 'bucket', prefix: 'a', region: 'eu-central-1' } }],
    [
      's3://bucket/a?endpoint=http://127.0.0.1:7070',
      { s3: { bucket: 'bucket', prefix: 'a', endpoint: 'http://127.0.0.1:7070', pathStyle: true } },
    ],
  ])('the vault address %s is parsed', (text, location) =>
    expect(parseVaultLocation(text, '/work-dir')).toEqual(location),
  );

  test.each(['http://bucket/x', 's3://', 's3:/bucket/x', 's3:bucket', 'file://host/x', 'azure://account'])(
    'the vault address %s is refused',
    (text) => {
      expect(() => parseVaultLocation(text, '/work-dir')).toThrow(UsageError);
    },
  );

  test.each(['s3://bucket?region=eu west', 's3://bucket?region=eu-west-1?endpoint=http://127.0.0.1:7070'])(
    'the malformed Region of %s is refused',
    (text) => {
      expect(() => parseVaultLocation(text, '/work-dir')).toThrow(UsageError);
    },
  );

  test.each([
    's3://bucket/?endpoint=http://127.0.0.1:7070?asOf=TIME',
    's3://bucket/?region=eu-west-1?asOf=TIME',
    's3://bucket/?region=eu-west-1&amp;asOf=TIME',
    's3://bucket/?region=eu-west-1& asOf=TIME',
    's3://bucket/?region=eu-west-1&asOf =TIME',
    's3://bucket/prefix&asOf=TIME',
    'gs://bucket/?endpoint=http://127.0.0.1:7070?as_of=TIME',
    'azure://acme/backups&asOf=TIME',
  ])('the misplaced asOf of %s is refused instead of ignored', (text) => {
    const address = text.replace('TIME', '2026-11-21T08:00:00Z');

    expect(() => parseVaultLocation(address, '/work-dir')).toThrow('asOf is not a parameter of');
  });
});

test.each(['nas', 'nas/vault'])(
  'a vault in %s that vanishes during a command is not recreated, and works when it is back',
  async (path) => {
    const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    const toPath = (each: string) => resolve(folder, each);
    const open = () => openWritableVault({ folder: path }, { path: toPath });
    const body = new Uint8Array([1]);
    try {
      const vault = await open();
      await vault.putOnce(FORMAT_KEY, body);
      await rename(toPath('nas'), toPath('share'));
      await mkdir(toPath('nas'));
      for (const call of [
        open,
        () => vault.putOnce('a/b', body),
        () => vault.get(FORMAT_KEY),
        () => Array.fromAsync(vault.list('')),
      ])
        await expect(call()).rejects.toThrow('has vanished');
      expect(await readdir(toPath('nas'))).toEqual([]);
      await rename(toPath('share'), toPath('nas'));
      expect(await vault.putOnce('a/b', body)).toBe(true);
    } finally {
      await rm(folder, { recursive: true });
    }
  },
);

describeWithMount('a vault on a disk of its own', () => {
  test('no new vault is created on a disk that is not mounted, unless the user asks for it', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    const open = () => openWritableVault({ folder: './disk/vault' }, { path: (path) => resolve(folder, path) });
    try {
      await withSmallDisk(join(folder, 'disk'), '1m', async () => {
        await (await open()).putOnce(FORMAT_KEY, new Uint8Array([1]));
        await open();
      });
      const failure = await captureRejection(open());
      expect(failure).toBeInstanceOf(VaultUnavailable);
      expect(failure.message).toContain(`not mounted at ${join(folder, 'disk')}`);
      await rm(/remove (\S+mounts\.json)/.exec((failure as VaultUnavailable).remedy)?.[1] ?? '');
      await open();
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  test('a vault is created again if it was deleted from a disk that is still mounted', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    const open = () => openWritableVault({ folder: './disk/vault' }, { path: (path) => resolve(folder, path) });
    try {
      await withSmallDisk(join(folder, 'disk'), '1m', async () => {
        await (await open()).putOnce(FORMAT_KEY, new Uint8Array([1]));
        await rm(join(folder, 'disk', 'vault'), { recursive: true });
        expect(await (await open()).stat(FORMAT_KEY)).toBeUndefined();
      });
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
