import { mkdirSync } from 'node:fs';
import { cp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { type CliFixture, readText, startCliFixture } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';

const RESTORE = ['restore', 'run', '--identity', 'identity.txt', '--fenced', '--json', '--timeout', '2 minutes'];
const NOTHING_ADDED = ['--done', 'additions-validator-1'];

describeWithPostgres('a recovery that is worth hours', () => {
  let fixture: CliFixture;
  let started: Promise<void> | undefined;
  let onFill: (() => void) | undefined;
  const onStderr = (text: string) => {
    if (/copying \d+ files/.test(text)) onFill?.();
    if (/→ .*Start validator-1/.test(text)) started ??= fixture.network.resume();
  };
  const run = async (args: readonly string[], env: object = {}) => {
    const result = await runCli(args, {
      cwd: fixture.folder,
      onStderr,
      env: { ...process.env, ...fixture.env, ...env },
    });
    return { exit: result.exit, stderr: result.stderr, ...result.json() };
  };
  const at = (path: string) => join(fixture.folder, path);
  const listManifests = async (vault: string) =>
    (await readdir(at(vault), { recursive: true })).filter((key) => /manifests\/\d+\.json$/.test(key));
  async function loseNodeAndVault(): Promise<void> {
    await started;
    started = undefined;
    await fixture.network.halt();
    await rm(at('vault'), { recursive: true });
  }

  beforeAll(async () => {
    fixture = await startCliFixture();
    const deployment = "deployment: { commands: { stop: 'touch stopped', start: 'true' } }";
    await fixture.config('ledgerhold.yaml', `${fixture.yaml}    ${deployment}\nsecondVault: { folder: ./second }\n`);
    expect(await run(['backup', '--json'])).toMatchObject({ exit: 0 });
    await cp(at('vault'), at('second'), { recursive: true });
  });
  afterAll(() => fixture.stop());

  test('is refused before the stop if a right is missing, after a preview with size, time and how to detach', async () => {
    const { url, password } = fixture.network.server;
    const admin = await connectPostgres(url('postgres'));
    await admin.query(`CREATE ROLE reader LOGIN PASSWORD '${password}' IN ROLE pg_read_all_data`);
    await admin.end();
    const env = { PARTICIPANT_DB_URL: url('participant', 'reader'), TMUX: undefined, STY: undefined };
    expect(await run([...RESTORE, ...NOTHING_ADDED], env)).toMatchObject({
      code: 'NOT_THE_OWNER',
      stderr: expect.stringMatching(/validator-1 has [\d.]+ MB to restore\. Expect about .*tmux/s),
    });
    expect(await readdir(fixture.folder)).not.toContain('stopped');
  });

  test('is refused before the stop if the disk is too small, after a preview with the time of the last test', async () => {
    expect(await run(['restore', 'test', '--identity', 'identity.txt', '--json'])).toMatchObject({ exit: 0 });
    await writeFile(at('df'), '#!/bin/sh\necho disk 100 99 1 99% /', { mode: 0o755 });
    const config = await fixture.config(
      'via.yaml',
      (await readText(fixture, 'ledgerhold.yaml')).replaceAll('_DB_URL }', '_DB_URL }, via: env'),
    );
    expect(
      await run([...RESTORE, ...NOTHING_ADDED, '--config', config], {
        PATH: `${fixture.folder}:${process.env['PATH']}`,
      }),
    ).toMatchObject({
      error: { name: 'NoRoomToRestore' },
      stderr: expect.stringMatching(/Expect about \d[^\n]*, by the restore test of/),
    });
    expect(await readdir(fixture.folder)).not.toContain('stopped');
  });

  test('takes the second vault if the first is lost, continues there, and ends with one history', async () => {
    await loseNodeAndVault();
    expect(await run(RESTORE)).toMatchObject({
      code: 'WAITING',
      stderr: expect.stringContaining('uses the second vault'),
    });
    expect(await run([...RESTORE, ...NOTHING_ADDED])).toMatchObject({ code: 'RECOVERED' });
    expect(await listManifests('vault')).toHaveLength(2);
    expect(await listManifests('second')).toEqual(await listManifests('vault'));
    expect(await run(['verify', '--all', '--json'])).toMatchObject({ exit: 0 });
    expect(await run(['backup', '--slot', 'later', '--json'])).toMatchObject({ code: 'SEALED' });
  });

  test('starts the node from a copy that --vault names, then fills the first vault, and leaves the copy alone', async () => {
    await cp(at('vault'), at('copy'), { recursive: true });
    const before = await readdir(at('copy'), { recursive: true });
    await loseNodeAndVault();
    expect(await run([...RESTORE, '--vault', 'copy'])).toMatchObject({ code: 'WAITING' });
    expect(await listManifests('vault')).toEqual([]);
    expect(await backUp()).toMatchObject({ error: { name: 'FillUnfinished' } });
    expect(await readStatus()).toContain('FILL_UNFINISHED');

    const obstacle = at('vault/sets/validator-1/manifests/00000002.json');
    onFill = () => mkdirSync(join(obstacle, 'folder'), { recursive: true });
    const failed = await run([...RESTORE, '--vault', 'copy', ...NOTHING_ADDED]);
    expect(failed).toMatchObject({ error: { message: expect.stringContaining('the node is back') } });
    onFill = undefined;
    await rm(obstacle, { recursive: true });

    expect(await run(RESTORE)).toMatchObject({
      code: 'RECOVERED',
      applied: [],
      after: expect.arrayContaining([expect.stringMatching(/ledgerhold serve.*ledgerhold\.service/)]),
    });
    expect(await run(['verify', '--all', '--vault', 'vault', '--json'])).toMatchObject({ exit: 0 });
    expect(await readdir(at('vault'))).not.toContain('forks');
    expect(await listManifests('vault')).toHaveLength(4);
    expect(await readdir(at('copy'), { recursive: true })).toEqual(before);
  });

  const copyToSecond = () =>
    copyMissingVaultObjects(createFolderVault(at('vault')), createFolderVault(at('second')), { recheck: 'documents' });
  const backUp = () => run(['backup', '--slot', `run-${Date.now()}`, '--json']);
  const readStatus = async () => JSON.stringify(await run(['status', '--json']));
  async function withoutFirstVault(work: () => Promise<void>): Promise<void> {
    await cp(at('vault'), at('away'), { recursive: true });
    await loseNodeAndVault();
    await work();
    await rm(at('vault'), { recursive: true, force: true });
    await rename(at('away'), at('vault'));
  }

  test('is seen from a first vault that was only away, and `resume` gives it up in both', async () => {
    await copyToSecond();
    await withoutFirstVault(async () => {
      expect(await run(RESTORE)).toMatchObject({ code: 'WAITING' });
      expect(await readStatus()).toContain('RECOVERY_OPEN');
    });
    expect(await readStatus()).toContain('RECOVERY_OPEN');
    expect(await backUp()).toMatchObject({ error: { name: 'RestoreUnfinished' } });
    expect(JSON.stringify(await run(['serve', '--once', '--json']))).toContain('is part of a restore');
    expect(await run(['restore', 'resume', '--json'])).toMatchObject({ code: 'RESUMED', abandoned: ['validator-1'] });
    expect(await readStatus()).not.toContain('RECOVERY_OPEN');
    await (started ??= fixture.network.resume());
    expect(await backUp()).toMatchObject({ code: 'SEALED' });
    await copyToSecond();
  });

  test('lets a first vault that returns after it take no backup until it has caught up', async () => {
    await withoutFirstVault(async () =>
      expect(await run([...RESTORE, ...NOTHING_ADDED])).toMatchObject({ code: 'RECOVERED' }),
    );
    expect(await backUp()).toMatchObject({ error: { name: 'VaultOutdated' } });
    expect(await run(['catch-up', '--json'])).toMatchObject({ exit: 0, ownBackups: [] });
    expect(await backUp()).toMatchObject({ code: 'SEALED' });
    await copyToSecond();
  });

  test('from a second vault that is named beside a healthy first goes on without the name, and leaves one history', async () => {
    started = undefined;
    await fixture.network.halt();
    expect(await run([...RESTORE, '--vault', 'second'])).toMatchObject({ code: 'WAITING' });
    expect(await run([...RESTORE, ...NOTHING_ADDED])).toMatchObject({ code: 'RECOVERED' });
    expect(await backUp()).toMatchObject({ code: 'SEALED' });
    await copyToSecond();
    expect(await run(['verify', '--all', '--json'])).toMatchObject({ exit: 0 });
  });

  test('with --lost, downloads a dump from a bucket before the stop only if --full asks for it', async () => {
    await using servers = new AsyncDisposableStack();
    const s3 = servers.adopt(await startFaultyS3(), (each) => each.stop());
    const credentials = { accessKeyId: { env: 'S3_KEY' }, secretAccessKey: { env: 'S3_KEY' } };
    const vault = { s3: { bucket: 'vault', region: 'us-east-1', endpoint: s3.endpoint, credentials } };
    const config = await fixture.config('s3.yaml', fixture.yaml.replace('{ folder: ./vault }', JSON.stringify(vault)));
    const runOnBucket = (...args: string[]) => run([...args, '--config', config, '--json'], { S3_KEY: 'dummy' });
    expect(await runOnBucket('backup')).toMatchObject({ code: 'SEALED' });
    const countDownloads = async (...more: string[]) => {
      s3.log.length = 0;
      // Without a confirmation, the run ends after its plan.
      expect(await runOnBucket('restore', 'run', '--lost', 'validator-1', ...more)).toMatchObject({
        error: { name: 'FenceMissing' },
      });
      return s3.log.filter(({ operation, key }) => operation === 'GetObject' && /participant.*\.age$/.test(key)).length;
    };
    expect([await countDownloads(), await countDownloads('--full')]).toEqual([0, 1]);
  });
});
