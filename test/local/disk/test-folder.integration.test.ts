import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { isOtherProcessTesting, removeAbandonedTestFolders, withTestFolder } from '#local/disk/test-folder.ts';
import { pollUntilDefined } from '../../support/processes.ts';

let parent: string;
beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'ledgerhold-folders-'));
});
afterEach(() => rm(parent, { recursive: true }));
const signal = AbortSignal.any([]);

const vaultUrl = 'file:///vault';

test('a restore test that does not fit on the disk is not started', async () => {
  const started = withTestFolder(
    { parent, vaultUrl, neededBytes: 5e9, signal },
    async () => 'ran',
    async () => 1e9,
  );
  await expect(started).rejects.toMatchObject({
    name: 'NoRoomForTest',
    message: expect.stringMatching(/1 GB free|1\.0+ GB free/),
  });
  expect(await readdir(parent)).toEqual([]);
});

test('a restore test is stopped before it fills the disk, and leaves nothing', async () => {
  let free = 1e9;
  const fill = async (folder: string, stop: AbortSignal) => {
    await writeFile(join(folder, 'rows'), 'decrypted');
    free = 1e6;
    await once(stop, 'abort');
    throw new Error('the server is gone');
  };
  await expect(
    withTestFolder({ parent, vaultUrl, neededBytes: 0, signal }, fill, async () => free),
  ).rejects.toMatchObject({
    name: 'NoRoomForTest',
  });
  expect(await readdir(parent)).toEqual([]);
});

test('cleanup deletes restore test folders from before a reboot, but not those in use', async () => {
  const old = join(parent, 'ledgerhold-test-old');
  await mkdir(old);
  await writeFile(join(old, 'holder'), `${hostname()}/another-boot/pid/1/1/nonce`);
  const sweep = () => removeAbandonedTestFolders(parent);
  expect(await withTestFolder({ parent, vaultUrl, neededBytes: 0, signal }, sweep, async () => 1e9)).toEqual([old]);
});

test('another container’s restore test folder is deleted only once its heartbeat file is stale', async () => {
  const other = join(parent, 'ledgerhold-test-other');
  await mkdir(other);
  await writeFile(join(other, 'vault-url'), vaultUrl);
  await writeFile(join(other, 'holder'), 'another-host/boot/pid/1/1/nonce');
  expect([await isOtherProcessTesting(parent, vaultUrl), await removeAbandonedTestFolders(parent)]).toEqual([true, []]);
  await utimes(join(other, 'holder'), 0, 0);
  expect([await isOtherProcessTesting(parent, vaultUrl), await removeAbandonedTestFolders(parent)]).toEqual([
    false,
    [other],
  ]);
});

test('another process’s restore test counts as running only for the vault that it is testing', async () => {
  const ask = async (folder: string) => {
    await writeFile(join(folder, 'holder'), 'another-host/boot/pid/1/1/nonce');
    return Promise.all([vaultUrl, 'file:///other'].map((url) => isOtherProcessTesting(parent, url)));
  };
  expect(await withTestFolder({ parent, vaultUrl, neededBytes: 0, signal }, ask, async () => 1e9)).toEqual([
    true,
    false,
  ]);
});

test.each(['SIGHUP', 'SIGQUIT', 'SIGKILL'] as const)(
  '%s ends a test’s programs, and leaves no folder',
  async (name) => {
    // Like pgBackRest, the program makes the folders that it misses.
    const writer = `trap 'touch ended; exit' TERM; exec 2>&-; while [ -d "$PWD" ]; do mkdir -p "$0/data"; touch began; sleep 0.1; done`;
    const script = `
    import { runProgram } from './src/io/process/program.ts';
    import { withTestFolder } from './src/local/disk/test-folder.ts';
    const [parent, writer] = process.argv.slice(1);
    const write = (folder) =>
      runProgram({ argv: ['sh', '-c', writer, folder], environment: process.env, cwd: parent }, { endsWithProcess: true });
    await withTestFolder({ parent, vaultUrl: '', neededBytes: 0, signal: AbortSignal.any([]) }, write, async () => 1e9);`;
    const node = [process.execPath, '--input-type=module', '-e', script, parent, writer];
    const child = spawn('sh', ['-c', 'ulimit -c 0; exec "$@"', 'sh', ...node], { stdio: 'ignore' });
    await pollUntilDefined(async () => existsSync(join(parent, 'began')) || undefined, 'the first write', 50);
    child.kill(name);
    const listIfClean = async () => {
      const names = await readdir(parent);
      return names.includes('ended') && names.length === 2 ? names : undefined;
    };
    expect(await pollUntilDefined(listIfClean, 'the cleanup', 50)).toEqual(['began', 'ended']);
  },
);
