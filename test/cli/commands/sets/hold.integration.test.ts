import { chmod, glob, readFile, rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { formatUserHolder } from '#core/sets/hold.ts';
import type { Reason } from '#core/sets/manifest.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { type CliOptions, runCli } from '#test/support/cli/cli.ts';
import { generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { planRetention } from '#vault/retention/retain.ts';
import { readHoldStatements } from '#vault/sets/hold-statements.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { releaseBackup } from '#vault/sets/user-holds.ts';

const folder = useStatusFolder();
const atDay = (day: number) => new Date(BACKED_UP_AT.getTime() + day * 86_400_000);
const now = () => atDay(5);
const cli = (args: string[], more: Partial<CliOptions> = {}) => runCli(args, { cwd: folder.resolve(), now, ...more });
const run = async (...args: string[]) => (await cli([...args, '--json'])).json();
const expectToExpire = async (ids: readonly number[], at = now()) =>
  expect((await cli(['prune', '--dry-run', '--json'], { now: () => at })).json()).toMatchObject({
    nodes: [{ expired: ids.map((seq) => `toy-1/${seq}`) }],
  });

/** Five daily backups of a node whose gaps may be two days long. */
async function takeBackups(first: Reason = 'manual', more = ''): Promise<void> {
  const node = SET_NODE.replace('every:', 'pruningWindow: 2 days, retention: { keepLast: 1 }, every:');
  await folder.load([node], { more: `retention: { keepLast: 5 }\n${more}` });
  for (let day = 0; day < 5; day++) {
    const fixture = { vault: folder.openVault(), keys: folder.keys, now: () => atDay(day) };
    await runToyBackup(fixture, `day-${day}`, { reason: day === 0 ? first : 'manual' });
  }
}

const findFiles = (pattern: string) => Array.fromAsync(glob(folder.resolve(`vault/${pattern}`)));

describe('a hold', () => {
  test('keeps one backup and closes no gap, until it is released', async () => {
    await takeBackups();
    expect(await run('hold', 'toy-1/1', '--reason', 'case 14')).toMatchObject({ code: 'HELD', set: 'toy-1/1' });
    expect(await run('prune')).toMatchObject({ nodes: [{ expired: ['toy-1/2', 'toy-1/3', 'toy-1/4'] }] });
    expect(await run('list', '--kept')).toMatchObject({
      sets: [
        { keptFor: [expect.stringMatching(/^on hold: case 14/)] },
        { keptFor: expect.arrayContaining(['one of the last 1']) },
      ],
    });
    expect((await cli(['list', '--vault', 'vault'])).stdout).toMatch(/KEPT\ntoy-1\/1 .* on hold: case 14/);
    expect(await run('hold', '--release', 'toy-1/1', '--dry-run')).toMatchObject({ expires: ['toy-1/1'] });
    await expectToExpire([]);
    expect(await run('hold', '--release', 'toy-1/1')).toMatchObject({ code: 'RELEASED', expires: ['toy-1/1'] });
    expect(await run('prune')).toMatchObject({ nodes: [{ expired: ['toy-1/1'] }] });
    expect(JSON.stringify(await run('verify', '--all')).match(/.{0,200}("violation"|holds\/).{0,200}/)).toBeNull();
  });

  test('ends at `--until`, but not because the clock has jumped past it', async () => {
    await takeBackups();
    await run('hold', 'toy-1/1', '--reason', 'audit', '--until', atDay(7).toISOString());
    await expectToExpire([2, 3, 4], atDay(6));
    await expectToExpire([1, 2, 3, 4], atDay(8));
    await expectToExpire([2, 3, 4], atDay(400));
  });

  test('reaches the second vault, also for a backup that has expired in the first', async () => {
    await takeBackups('manual', 'secondVault: { folder: ./second }');
    const firstVault = folder.openVault();
    const vault = createFolderVault(folder.resolve('second'));
    await copyMissingVaultObjects(firstVault, vault);
    await run('prune');
    expect(await run('hold', 'toy-1/2', '--reason', 'audit')).toMatchObject({ isExpired: true });
    await copyMissingVaultObjects(firstVault, vault);
    const request = { vault, firstVault, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: now() };
    const { sets } = await planRetention({ ...request, publicKeys: [folder.keys.publicKey], keep: { keepLast: 1 } });
    expect(sets.filter(({ keep }) => keep).map(({ set }) => set.seq)).toEqual([5, 2]);
  });

  test('says what each vault has of the backup, and what a release removes from the second', async () => {
    await takeBackups('manual', 'secondVault: { folder: ./second }');
    const copy = () => copyMissingVaultObjects(folder.openVault(), createFolderVault(folder.resolve('second')));
    await copy();
    await run('hold', 'toy-1/1', '--reason', 'audit');
    await run('prune');
    await run('hold', 'toy-1/2', '--reason', 'audit');
    await copy();
    const preview = (id: string) => run('hold', '--release', id, '--dry-run');
    expect(await preview('toy-1/1')).toMatchObject({ expires: ['toy-1/1'], expiresInSecondVault: ['toy-1/1'] });
    expect(await preview('toy-1/2')).toMatchObject({ expires: [], expiresInSecondVault: ['toy-1/2'] });

    await rm(folder.resolve('second/sets/toy-1/runs/day-2/1/app.bin'));
    expect((await cli(['hold', 'toy-1/3', '--reason', 'late'])).stderr).toContain('there is nothing to hold');
    await rm(folder.resolve('vault/sets/toy-1/runs/day-4/1/app.bin'));
    expect(await run('hold', 'toy-1/5', '--reason', 'audit')).toMatchObject({
      code: 'HELD',
      warnings: [expect.stringContaining('app.bin is missing')],
    });
    expect((await cli(['list', '--kept'])).stdout).toMatch(/toy-1\/5 .*DAMAGED/);
  });

  test('is not ended by an unsigned record, or by a release that an unknown key has signed', async () => {
    await takeBackups();
    await run('hold', 'toy-1/1', '--reason', 'audit');
    const vault = folder.openVault();
    const id = (await readHoldStatements(vault, 'toy-1', new Map()))[0]?.id ?? '';
    const ports = { vault, clock: { now }, signer: generateKeys().signer };
    await placeRetentionHold({ node: 'toy-1', seq: 1, by: formatUserHolder(id), until: now() }, ports);
    await releaseBackup(ports, (await readManifest(vault, 'toy-1', 1))!.value, { reason: '', by: 'nobody' }, [id]);
    await expectToExpire([2, 3, 4]);
  });

  test('that has changed stops retention, and one whose statement is lost still counts', async () => {
    await takeBackups();
    await run('hold', 'toy-1/1', '--reason', 'audit');
    const [file = ''] = await findFiles('ledgers/all/holds/toy-1/*.json');
    await chmod(file, 0o644);
    await writeFile(file, (await readFile(file, 'utf8')).replace('day-0', 'day-1'));
    expect(await run('prune')).toMatchObject({ ok: false, nodes: [{ expired: [] }] });
    expect((await cli(['list'])).stderr).toContain('has changed since it was stored');
    await rm(file);
    await expectToExpire([2, 3, 4]);
    expect(await run('hold', '--release', 'toy-1/1')).toMatchObject({ expires: ['toy-1/1'] });
    await expectToExpire([1, 2, 3, 4]);
  });

  test.each([
    [['toy-1/5'], /needs a reason/],
    [['toy-1/9', '--reason', 'x'], /no backup toy-1\/9/],
    [['toy-1/1', '--reason', 'x'], /has expired/],
    [['toy-1/5', '--reason', 'x', '--until', '2020-01-01'], /in the past/],
    [['toy-1/5', '--release'], /no hold and no pin/],
    [['toy-1/4', 'toy-1/5', '--release'], /too many arguments/],
  ])('`hold %j` is refused, and writes nothing', async (args, message) => {
    await takeBackups();
    await run('prune');
    expect(await cli(['hold', ...args])).toMatchObject({ exit: 2, stderr: expect.stringMatching(message) });
    expect(await findFiles('{holds,ledgers}/**/*.json')).toEqual([]);
  });
});

describe('a pin', () => {
  test('makes `plan` and `doctor` name the growth, until it is released', async () => {
    await takeBackups('pre-upgrade');
    const growth = /toy-1\/1 is pinned \(pre-upgrade\), .* at least every 2 days .* adds 18\d backups each year/;
    for (const command of ['plan', 'doctor']) expect(JSON.stringify(await run(command))).toMatch(growth);
    await expectToExpire([2, 4]);
    expect(await run('hold', '--release', 'toy-1/1')).toMatchObject({ expires: ['toy-1/1', 'toy-1/3'] });
    await expectToExpire([1, 2, 3, 4]);
    expect(JSON.stringify(await run('plan'))).not.toMatch(growth);
  });

  test('stays unless the person at the terminal, who sees what would expire, types the backup’s name', async () => {
    await takeBackups('pre-upgrade');
    const questions: string[] = [];
    const answer = (text: string) => ({ ask: async (question: string) => (questions.push(question), text) });
    expect(await cli(['hold', '--release', 'toy-1/1'], answer('y'))).toMatchObject({ exit: 2 });
    expect(questions).toEqual([expect.stringContaining('removes 2 backups: toy-1/1, toy-1/3')]);
    await expectToExpire([2, 4]);
    expect(await cli(['hold', '--release', 'toy-1/1'], answer('toy-1/1'))).toMatchObject({ exit: 0 });
  });
});
