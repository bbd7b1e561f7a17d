import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, symlink, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import type { Destination } from '#core/members/delivery.ts';
import { getMemberPrefix } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import {
  createFolderDestination,
  type FolderOptions,
  toMemberDiskFullError,
} from '#local/members/folder-destination.ts';
import { SealedFiles } from '#local/members/sealed-files.ts';
import { behavesLikeADestination } from '../../conformance/behaves-like-a-destination.ts';

const folder = async (options?: FolderOptions) => {
  const path = await mkdtemp(join(tmpdir(), 'ledgerhold-member-'));
  const at = (key: string) => join(path, getMemberPrefix('acme', 'bank-a'), key);
  return {
    destination: createFolderDestination(path, 'acme', 'bank-a', options),
    held: (key: string) => readFile(at(key)).catch(() => undefined),
    plant: async (key: string, bytes: Uint8Array) => {
      await mkdir(dirname(at(key)), { recursive: true });
      await writeFile(at(key), bytes);
    },
    provide: async () => {},
    at,
    cleanup: () => rm(path, { recursive: true }),
  };
};

behavesLikeADestination('a folder', folder, { readsBack: true });

test('copying to a consortium member’s folder removes temporary files older than a day', async () => {
  const { destination, plant, held, at, cleanup } = await folder();
  await destination.check();
  const old = '.ledgerhold-tmp/old';
  const fresh = '.ledgerhold-tmp/fresh';
  const body = Buffer.from('x');
  for (const key of [old, fresh]) await plant(key, body);
  await utimes(at(old), 0, 0);
  const item = { key: 'chain/x', size: 1, sha256: sha256(body), kind: 'file' } as const;
  await destination.put(item, () => Readable.from([body]), AbortSignal.any([]));
  expect([await held(old), await held(fresh)]).toEqual([undefined, body]);
  await cleanup();
});

/** Members' folders on the machine of a vault, whose files are copied. */
const besideAVault = async () => {
  const vault = await mkdtemp(join(tmpdir(), 'ledgerhold-vault-'));
  const files = new SealedFiles(vault);
  const one = await folder({ files });
  const another = await folder({ files });
  for (const { destination } of [one, another]) await destination.check();
  const provide = async (key: string, bytes: Uint8Array) => {
    await mkdir(dirname(join(vault, key)), { recursive: true });
    await writeFile(join(vault, key), bytes);
  };
  const cleanup = async () => {
    for (const member of [one, another]) await member.cleanup();
    await rm(vault, { recursive: true });
  };
  return { ...one, another, provide, cleanup };
};

behavesLikeADestination('a folder beside the vault’s', besideAVault, { readsBack: true, copies: true });

describe('a chain file that is copied from the vault’s folder', () => {
  const sealed = Buffer.from('as it was sealed');
  const item = { key: 'chain/x', size: sealed.length, sha256: sha256(sealed), kind: 'file' } as const;
  const nobody = () => {
    throw new Error('nobody is asked for bytes');
  };
  const put = ({ destination }: { destination: Destination }) => destination.put(item, nobody, AbortSignal.any([]));

  test('a backup file that is missing or differs from the manifest is not copied to a member', async () => {
    for (const [there, name] of [
      [undefined, 'NoSuchKey'],
      [Buffer.from('as it was forged'), 'HistoryDamaged'],
    ] as const) {
      const fixture = await besideAVault();
      if (there !== undefined) await fixture.provide(item.key, there);
      await expect(put(fixture)).rejects.toMatchObject({ name });
      expect(await fixture.held(item.key)).toBeUndefined();
      await fixture.cleanup();
    }
  });

  test('a backup file is rechecked for tampering for each consortium member it is copied to', async () => {
    const { another, provide, cleanup, ...one } = await besideAVault();
    await provide(item.key, sealed);
    expect(await put(one)).toEqual({ outcome: 'written' });
    await provide(item.key, Buffer.from('as it was forged'));
    await expect(put(another)).rejects.toMatchObject({ name: 'HistoryDamaged' });
    expect([await one.held(item.key), await another.held(item.key)]).toEqual([sealed, undefined]);
    await cleanup();
  });
});

test('a consortium member’s missing backup folder is reported, and is not created', async () => {
  const found = await createFolderDestination('/nowhere/at-all', 'acme', 'bank-a').check();
  expect(found).toMatchObject([{ name: 'NO_SUCH_FOLDER' }]);
});

test('a symbolic link inside a member’s folder is reported, and is not followed', async () => {
  const path = await mkdtemp(join(tmpdir(), 'a-'));
  const elsewhere = await mkdtemp(join(tmpdir(), 'b-'));
  await symlink(elsewhere, join(path, 'ledgerhold'));
  const found = await createFolderDestination(path, 'acme', 'bank-a').check();
  expect(found).toMatchObject([{ name: 'ANOTHER_FOLDER' }]);
  expect(await readdir(elsewhere)).toEqual([]);
  for (const each of [path, elsewhere]) await rm(each, { recursive: true });
});

describe('a folder that is changed after its check', () => {
  const bytes = Buffer.from('x');
  const itemOf = (key: string) => ({ key, size: 1, sha256: sha256(bytes), kind: 'file' }) as const;
  async function* body() {
    yield bytes;
  }
  const fixture = async () => {
    const path = await mkdtemp(join(tmpdir(), 'a-'));
    const elsewhere = await mkdtemp(join(tmpdir(), 'b-'));
    const open = () => createFolderDestination(path, 'acme', 'bank-a', { wasSound: true });
    const put = (to: Destination, key: string) => to.put(itemOf(key), body, AbortSignal.any([]));
    expect(await createFolderDestination(path, 'acme', 'bank-a').check()).toEqual([]);
    const all = async () => (await readdir(elsewhere, { recursive: true })).toSorted();
    const cleanup = async () => {
      for (const each of [path, elsewhere]) await rm(each, { recursive: true });
    };
    return { path, elsewhere, open, put, all, cleanup };
  };

  test.each(['ledgerhold', 'ledgerhold/acme', 'ledgerhold/acme/bank-a'])(
    'copying to a consortium member’s folder is refused while %s is a symbolic link',
    async (below) => {
      const { path, elsewhere, open, put, all, cleanup } = await fixture();
      const underWay = open();
      await put(underWay, 'chain/n/1');
      // Have seen the folder, and put nothing yet.
      const known = [open(), open()];
      for (const each of known) await each.read?.('chain/n/1', AbortSignal.any([]));
      await rename(join(path, below), join(path, 'aside'));
      for (const [n, target] of ['copy', 'empty'].entries()) {
        const leads = join(elsewhere, target);
        if (target === 'copy') await cp(join(path, 'aside'), leads, { recursive: true });
        else await mkdir(leads);
        const before = await all();
        await symlink(leads, join(path, below));
        for (const to of [underWay, known[n] ?? open(), open()]) {
          for (const key of ['chain/n/2', 'chain/other/1']) {
            await expect(put(to, key)).rejects.toMatchObject({ fault: { name: 'ANOTHER_FOLDER' } });
          }
        }
        expect(await open().check()).toMatchObject([{ name: 'ANOTHER_FOLDER' }]);
        expect(await all()).toEqual(before);
        await rm(join(path, below));
      }
      await rename(join(path, 'aside'), join(path, below));
      expect(await put(underWay, 'chain/n/2')).toEqual({ outcome: 'written' });
      await cleanup();
    },
  );

  test.each([
    ['.ledgerhold-tmp', 'chain/n/2', 1],
    ['chain/n', 'chain/n/2', 0],
    ['chain', 'chain/n/2', 0],
  ])('copying to a consortium member fails with IN_THE_WAY if its folder %s is a file', async (folder, key, found) => {
    const { path, open, put, cleanup } = await fixture();
    const share = join(path, 'ledgerhold/acme/bank-a');
    await rm(join(share, folder), { recursive: true, force: true });
    await mkdir(dirname(join(share, folder)), { recursive: true });
    await writeFile(join(share, folder), 'x');
    await expect(put(open(), key)).rejects.toMatchObject({ name: 'MemberRefused', fault: { name: 'IN_THE_WAY' } });
    expect(await open().check()).toMatchObject(Array.from({ length: found }, () => ({ name: 'IN_THE_WAY' })));
    await cleanup();
  });

  test('copying to a consortium member fails with IN_THE_WAY if a folder has a backup file’s name', async () => {
    const { path, open, put, cleanup } = await fixture();
    await mkdir(join(path, 'ledgerhold/acme/bank-a/chain/n/2'), { recursive: true });
    await expect(put(open(), 'chain/n/2')).rejects.toMatchObject({ fault: { name: 'IN_THE_WAY' } });
    await cleanup();
  });

  test('a consortium member’s backup folder that is no longer writable is reported', async () => {
    const { path, open, cleanup } = await fixture();
    const unfinished = join(path, 'ledgerhold/acme/bank-a/.ledgerhold-tmp');
    await rm(unfinished, { recursive: true });
    // Whoever runs this may write anywhere: a link that leads nowhere stops everybody.
    await symlink('/nowhere/at-all', unfinished);
    expect(await open().check()).toMatchObject([{ name: 'NOT_WRITABLE' }]);
    await cleanup();
  });

  test('a symbolic link that replaces a subfolder of a member’s folder is not followed', async () => {
    const { path, elsewhere, open, put, all, cleanup } = await fixture();
    const underWay = open();
    await put(underWay, 'chain/n/1');
    const chain = join(path, getMemberPrefix('acme', 'bank-a'), 'chain');
    await rename(chain, join(path, 'aside'));
    await symlink(elsewhere, chain);
    for (const to of [underWay, open()]) {
      await expect(put(to, 'chain/n/2')).rejects.toMatchObject({ name: 'MemberUnavailable' });
    }
    expect(await all()).toEqual([]);
    await cleanup();
  });

  test('a member’s disk that is unmounted mid-copy gets no new folders under its mount point', async () => {
    const { path, open, put, cleanup } = await fixture();
    const underWay = open();
    await put(underWay, 'chain/n/1');
    await rename(join(path, 'ledgerhold'), join(path, 'aside'));
    for (const key of ['chain/n/2', 'chain/other/1']) {
      await expect(put(underWay, key)).rejects.toMatchObject({ fault: { name: 'ANOTHER_FOLDER' } });
    }
    expect(await readdir(path)).toEqual(['aside']);
    await cleanup();
  });
});

test('a disk-full error while copying to a consortium member names that member’s folder', () => {
  const refused = (code: string) =>
    new VaultUnavailable('v', 'shorten `retention`', { cause: Object.assign(new Error(code), { code }) });
  for (const code of ['ENOSPC', 'EDQUOT']) {
    const translated = toMemberDiskFullError(refused(code), 'file:///mnt/bank-a');
    expect(translated).toMatchObject({
      name: 'MemberUnavailable',
      message: expect.stringContaining('file:///mnt/bank-a'),
    });
    expect(translated?.remedy).not.toContain('retention');
  }
  expect(toMemberDiskFullError(refused('EIO'), 'file:///mnt/bank-a')).toBeUndefined();
});
