import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { changeNewestFile, findVaultFile } from '../../support/checks/faults.ts';
import { openFakeSite, type Site } from '../../support/checks/site.ts';
import '../../support/no-pauses.ts';

async function readStatus(site: Site) {
  const { exit, json } = await site.cli('status', '--check', '--json');
  const { recovery, findings } = Assessment.parse(json()['assessment']);
  return { exit, ...recovery[0], alarms: findings.flatMap(({ alarm }) => alarm ?? []) };
}

/** Makes a key, and encrypts the next backups for it alone. */
async function useKey(site: Site, file: string): Promise<void> {
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(site.resolve(file), identity);
  await site.configure({ encryption: `{ recipients: [${recipient}] }` });
}

const extract = (site: Site, ...args: string[]) => site.cli('restore', '--only', 'users', '--json', ...args);
const listVault = (site: Site) => readdir(site.resolve('vault'), { recursive: true });

describe('recorded results of commands', () => {
  test('status warns until a restore test has shown that a backup can be read, decrypted and restored', async () => {
    await using site = await openFakeSite();
    await useKey(site, 'key.txt');
    await site.backUpUsers();
    const never = { state: 'never' };
    expect(await readStatus(site)).toMatchObject({ exit: 0, restoreTested: never, keyConfirmed: never });
    await site.run('restore', 'test', '--identity', 'key.txt');
    const good = { state: 'good' };
    expect(await readStatus(site)).toMatchObject({ exit: 0, read: good, restoreTested: good, keyConfirmed: good });
    expect((await site.cli('status', '--verbose')).stdout).toMatch(
      /verified .* ago · restore tested .* \(users\/1\) · key confirmed/,
    );
  });

  test('an expired backup is not tested, and raises no alarm', async () => {
    await using site = await openFakeSite();
    await site.backUpNodes((await site.backUpUsers()).node);
    await site.configure({ retention: '{ keepLast: 1 }' });
    expect((await site.cli('prune', '--json')).json()).toMatchObject({ nodes: [{ expired: ['users/1'] }] });

    const untested = await site.cli('restore', 'test', '--set', '1');

    expect(untested).toMatchObject({ exit: 3, stdout: expect.stringContaining('users/1 has expired in this vault') });
    expect(await readStatus(site)).toMatchObject({ exit: 0, restoreTested: { state: 'never' }, alarms: [] });
  });

  test('the failed test of an older backup only notifies, and a pass does not count for the newest', async () => {
    await using site = await openFakeSite();
    const { node } = await site.backUpUsers();
    await site.backUpNodes(node);
    await site.backUpNodes(node);
    await rm(await findVaultFile(site, /^sets\/users\/manifests\/0+1-.*\.sig$/));

    const failed = await site.cli('restore', 'test', '--set', '1');
    expect(failed).toMatchObject({ exit: 1, stdout: expect.stringContaining('older-test-failed.md') });
    expect(await readStatus(site)).toMatchObject({ restorable: 'yes', alarms: ['OLDER_TEST_FAILED'] });

    const passed = await site.cli('restore', 'test', '--set', '2', '--json');
    expect(passed.json()).toMatchObject({ outcome: 'passed', isOlder: true });
    expect(await readStatus(site)).toMatchObject({ restoreTested: { state: 'never' }, alarms: [] });
  });

  test('`status` and `doctor` print what is wrong, and what is fine only with --verbose', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    expect((await site.cli('status')).stdout).toMatch(/^warn +users: .*restore never tested/m);
    await site.run('restore', 'test');
    const lines = (await site.cli('status')).stdout.trimEnd().split('\n');
    expect(lines.slice(0, 4)).toEqual([
      'users can be restored, with 1 warning.',
      expect.stringMatching(/^warn +users: no scheduler/),
      expect.stringContaining('→'),
      expect.stringMatching(/yes, from users\/1; .* lost/),
    ]);
    expect(lines.length).toBeLessThanOrEqual(6);
    const { stdout } = await site.cli('doctor');
    expect(stdout).toMatch(/^Healthy: .*\d+ checks passed/);
    expect(stdout).not.toMatch(/^ok /m);
    expect((await site.cli('doctor', '--verbose')).stdout).toMatch(/^ok +vault /m);
  });

  test('if the vault’s folder is gone, `status` and `backup` say that it may have been moved', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    const later = await site.cli('backup', '--slot', 'later');
    expect(later).toMatchObject({ exit: 0, stdout: expect.not.stringContaining('moved') });
    await rename(site.resolve('vault'), site.resolve('elsewhere'));
    expect((await site.cli('status')).stdout).toContain('the vault was moved or deleted');
    expect((await site.cli('backup')).stdout).toMatch(/first backup in .*the vault was moved or deleted/);
  });

  test('status falls back to the previous backup while the newest is damaged, until it is repaired', async () => {
    await using site = await openFakeSite();
    await site.backUpNodes((await site.backUpUsers()).node);
    const putBack = await changeNewestFile(site);
    expect((await extract(site, '--to', 'first')).exit).toBe(1);
    expect(await readStatus(site)).toMatchObject({ exit: 1, backup: 'users/1', alarms: ['SET_DAMAGED'] });
    expect((await site.cli('list')).stdout).toMatch(/^users\/1 .* in order.*\nusers\/2 .* DAMAGED/m);
    expect((await site.cli('show', 'users/2')).stdout).toMatch(/^users\/2 is DAMAGED/);
    expect((await site.cli('show', 'users/1')).stdout).not.toContain('DAMAGED');
    expect((await site.cli('verify', '--all')).stdout).toMatch(/^FAILED: damaged files in 1 of 2 backups/);
    expect((await extract(site, '--to', 'second')).json()).toMatchObject({ set: 'users/1' });
    expect((await site.cli('report', '--out', 'audit')).stdout).toMatch(/not met +Backups are intact/i);
    await putBack();
    await site.run('verify');
    expect(await readStatus(site)).toMatchObject({ exit: 0, backup: 'users/2' });
  });

  test('changing the encryption key raises an alarm until the new key has decrypted a backup', async () => {
    await using site = await openFakeSite();
    await useKey(site, 'old.txt');
    const { node } = await site.backUpUsers();
    await useKey(site, 'new.txt');
    await site.backUpNodes(node);
    await site.backUpNodes(node);
    const unconfirmed = { exit: 1, restorable: 'unknown', alarms: ['KEY_UNCONFIRMED'] };
    expect(await readStatus(site)).toMatchObject(unconfirmed);
    await site.run('verify', '1', '--deep', '--identity', 'old.txt');
    expect(await readStatus(site)).toMatchObject(unconfirmed);
    const { stdout } = await site.cli('doctor', '--identity', 'new.txt');
    expect(stdout).toMatch(/does not open 1 older backup, up to users\/1: the old key is still needed/);
    expect(await readStatus(site)).toMatchObject({ exit: 0, restorable: 'yes' });
    await site.cli('restore', 'test', '--identity', 'old.txt');
    expect(await readStatus(site)).toMatchObject(unconfirmed);
  });

  test('no verification result is recorded with --no-record, with --vault, or without the signing key', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    const before = await listVault(site);
    await site.run('verify', '--no-record');
    await site.run('restore', '--only', 'users', '--to', 'users.json', '--no-record');
    const unrecorded = { recorded: false, unrecorded: expect.stringContaining('signing key and write access') };
    const key = ['--public-key', 'public-key.pem', '--json'];
    expect((await site.cli('verify', '--vault', 'vault', ...key)).json()).toMatchObject({ ok: true, ...unrecorded });
    expect(await listVault(site)).toEqual(before);
    await site.run('restore', 'test', '--no-record');
    await rm(site.resolve('signing-key.pem'));
    expect((await site.cli('verify', ...key)).json()).toMatchObject({ ok: true, ...unrecorded });
    expect((await listVault(site)).filter((name) => /^(?:evidence|drills)/.test(name))).toEqual([]);
  });

  test('status reports restorability as unknown if the saved verify result is corrupt', async () => {
    await using site = await openFakeSite();
    await site.backUpUsers();
    await changeNewestFile(site);
    await site.cli('verify');
    const record = await findVaultFile(site, /^evidence.*\.json$/);
    await rm(record);
    await writeFile(record, '{}');
    expect(await readStatus(site)).toMatchObject({ exit: 3, restorable: 'unknown', alarms: ['SET_UNPROVEN'] });
    await site.cli('verify');
    expect(await readStatus(site)).toMatchObject({ exit: 1, restorable: 'no' });
  });
});
