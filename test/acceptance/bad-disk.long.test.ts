import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { type CliFixture, readText, startCliFixture } from '../support/cli/fixture.ts';
import { expectFailure, expectNothingVisible, readVaultState, type VaultState } from '../support/cli/vault-state.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { onlyInLongRun } from '../support/seeds.ts';

const mount = (...args: string[]): boolean => spawnSync('mount', args).status === 0;
const unmount = (path: string) => void spawnSync('umount', ['--lazy', path]);

async function canMount(): Promise<boolean> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-mount-'));
  const can = mount('-t', 'tmpfs', 'tmpfs', folder);
  if (can) unmount(folder);
  await rm(folder, { recursive: true, force: true });
  return can;
}

const describeWithMounts: typeof describeWithPostgres = (await canMount())
  ? describeWithPostgres
  : (name) =>
      describeWithPostgres(`${name} (needs the right to mount)`, () =>
        test.skip('skipped: the full and read-only disk tests need permission to mount', () => {}),
      );

const MIB = 2 ** 20;

describeWithMounts('a vault on a disk of its own', () => {
  let fixture: CliFixture;
  let disk: string;
  let vault: string;
  let config: string;
  let before: VaultState;
  const backup = (slot: string) => fixture.run(['backup', '--slot', slot, '--config', config]);

  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 1 });
    disk = join(fixture.folder, 'disk');
    vault = join(disk, 'vault');
    await mkdir(disk);
    expect(mount('-t', 'tmpfs', '-o', 'size=96m', 'tmpfs', disk)).toBe(true);
    config = await fixture.config('disk.yaml', fixture.yaml.replace('./vault', './disk/vault'));
    expect(await backup('good')).toMatchObject({ status: 0 });
  });
  afterAll(async () => {
    unmount(disk);
    await fixture.stop();
  });
  beforeEach(async () => {
    before = await readVaultState(fixture, vault);
    expect(before.proof).toBe('0 PROVEN');
  });

  async function nextSucceeds(slot: string): Promise<void> {
    expect((await backup(slot)).json).toMatchObject({ ok: true, code: 'SEALED' });
    const after = await readVaultState(fixture, vault);
    expect(after).toMatchObject({ proof: '0 PROVEN', sets: [...before.sets, expect.any(String)] });
  }

  /** Leaves `bytes` of room. */
  async function fill(bytes: number): Promise<() => Promise<void>> {
    const filler = join(disk, 'filler');
    const { bavail, bsize } = await statfs(disk);
    await writeFile(filler, Buffer.alloc(bavail * bsize - bytes));
    return () => rm(filler);
  }

  // With nothing at all left, with room for the lease, for a receipt or two, for the small artifacts.
  test.each([0, ...onlyInLongRun(4096, 65_536), MIB])(
    'a backup to a disk with only %i bytes free exits with 4 and stores nothing',
    async (room) => {
      const slot = `room-${room}`;
      const empty = await fill(room);
      try {
        // In the process of the next run, as under `serve`.
        const result = await backup(slot);
        expectFailure(result, 4, 'VaultUnavailable');
        expect(result.json.error?.message).toMatch(/ENOSPC/);
      } finally {
        await empty();
      }
      expectNothingVisible(before, await readVaultState(fixture, vault));
      if (room > 0)
        expect(await readText(fixture, `disk/vault/leases/validator-1/${slot}/00000002.json`)).toContain('"failed"');
      await nextSucceeds(slot);
    },
  );

  test('a run that had no room to end its lease, not even in the reserve, does not block its process', async () => {
    await rm(join(vault, '.ledgerhold-tmp/reserve'));
    const empty = await fill(4096);
    const result = await backup('no-reserve');
    await empty();
    expectFailure(result, 4, 'VaultUnavailable');
    expect(await readdir(join(vault, 'leases/validator-1/no-reserve'))).toHaveLength(1);
    await nextSucceeds('no-reserve');
  });

  test('a backup to a read-only mount exits with 4 and changes nothing; the next one succeeds', async () => {
    expect(mount('-o', 'remount,ro', disk)).toBe(true);
    try {
      const result = await backup('read-only');
      expectFailure(result, 4, 'VaultUnavailable');
      expect(result.json.error?.remedy).toMatch(/read-write/);
    } finally {
      mount('-o', 'remount,rw', disk);
    }
    expect(await readVaultState(fixture, vault)).toEqual(before);
    await nextSucceeds('read-only');
  });

  test('a read-only vault can still be verified, listed and shown', async () => {
    mount('-o', 'remount,ro', disk);
    try {
      expect(await readVaultState(fixture, vault)).toEqual(before);
      const commands = [['sets'], ['show', 'latest'], ['status'], ['plan'], ['verify']];
      for (const verb of commands)
        expect(await fixture.run([...verb, '--config', config])).toMatchObject({ status: 0 });
      const { status, json } = await fixture.run(['doctor', '--config', config]);
      expect({ status, findings: json['findings'] }).toMatchObject({
        status: 4,
        findings: expect.arrayContaining([expect.objectContaining({ check: 'vault', level: 'fail' })]),
      });
    } finally {
      mount('-o', 'remount,rw', disk);
    }
  });
});

describeWithPostgres('a wrong vault path', () => {
  let fixture: CliFixture;
  beforeAll(async () => {
    fixture = await startCliFixture();
  });
  afterAll(() => fixture.stop());

  test('backup exits with 5 if the vault’s path is a file, and leaves the file alone', async () => {
    await writeFile(join(fixture.folder, 'a-file'), 'precious');
    const config = await fixture.config('file.yaml', fixture.yaml.replace('./vault', './a-file'));
    expectFailure(await fixture.run(['backup', '--config', config]), 5, 'VaultUnfit');
    expect(await fixture.run(['doctor', '--config', config])).toMatchObject({ status: 5 });
    // An empty vault proves nothing.
    expect(await fixture.run(['verify', '--config', config])).toMatchObject({ status: 3 });
    expect(await readText(fixture, 'a-file')).toBe('precious');
  });

  test('a backup exits with 2, without contacting the node, if the vault belongs to another network', async () => {
    expect(await fixture.run(['backup', '--slot', 'first'])).toMatchObject({ status: 0 });
    const asked = fixture.validator.requestCount;
    const config = await fixture.config('other.yaml', fixture.yaml.replace('network: acme', 'network: other'));
    expectFailure(await fixture.run(['backup', '--slot', 'second', '--config', config]), 2, 'ForeignVault');
    expect(fixture.validator.requestCount).toBe(asked);
  });
});
