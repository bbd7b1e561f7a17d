import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { runCli } from '../../support/cli/cli.ts';
import { PROGRAM } from '../../support/cli/fixture.ts';
import { listHaltNotes } from '../../support/cli/halt-notes.ts';
import { type ReplicaFixture, startReplicaFixture } from '../../support/multichain/multichain-replica.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { onlyInLongRun } from '../../support/seeds.ts';
import { describeWithMount, withSmallDisk } from '../../support/small-disk.ts';

let fixture: ReplicaFixture;
beforeAll(async () => {
  fixture = await startReplicaFixture(randomBytes(64 * 2 ** 20));
});
afterAll(async () => fixture[Symbol.asyncDispose]());

describe('a replica that a backup stops', () => {
  test('a MultiChain replica is stopped, its data folder is backed up, and it is restarted', async () => {
    const { cwd, json } = fixture;
    expect(await json('doctor')).toMatchObject({ code: 'HEALTHY' });
    expect(await json('backup')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(await fixture.isRunning()).toBe(true);
    const compared = { lower: { value: '5' }, scope: expect.stringMatching(/^addresses [0-9a-f]{64}$/) };
    expect(await json('show', 'latest')).toMatchObject({ signed: { verdict: { comparisons: [compared] } } });
    const size = expect.closeTo(64 * 2 ** 20, -6);
    expect(await json('sets')).toMatchObject({ sets: [{ bytes: size }] });
    expect((await fixture.cli('show', 'latest')).stdout).toMatch(/pieces.json, 67.\d MB, stored as 67.\d MB/);
    const plan = (await fixture.cli('restore', 'plan')).stdout;
    expect(plan).toMatch(/keys: .*\n +the peers know .* -initprivkey/);
    expect(plan.match(/-initprivkey/g)).toHaveLength(1);
    const again = await fixture.cli('backup', '--verbose');
    expect(again.stderr).toMatch(/state +67.\d MB in .*, [\d.]+ kB stored/);
    expect(await json('sets')).toMatchObject({ sets: [{ bytes: size }, { bytes: size }] });
    expect(await json('verify', '--deep', '--identity', 'identity.txt')).toMatchObject({ code: 'PROVEN_DEEP' });
    expect(await json('drill', '--identity', 'identity.txt')).toMatchObject({ code: 'DRILL_PASSED' });
    const out = ['--only', 'state', '--to', 'state.tar', '--identity', 'identity.txt'];
    expect(await json('restore', ...out)).toMatchObject({ code: 'WRITTEN' });
    await mkdir(join(cwd, 'restored'));
    execFileSync('tar', ['-xf', join(cwd, 'state.tar'), '-C', join(cwd, 'restored')]);
    expect(await readFile(join(cwd, 'restored/chunks/late.dat'), 'utf8')).toBe('off-chain items');

    const unpack = (to: string, ...more: string[]) =>
      json('restore', '--only', 'state', '--to', to, '--identity', 'identity.txt', ...more);
    // The old node still runs, whatever a person says.
    for (const more of [[], ['--fenced']]) {
      expect(await unpack('new node', ...more)).toMatchObject({ code: 'OLD_NODE_ACTIVE' });
    }
    expect(existsSync(join(cwd, 'new node'))).toBe(false);
    expect(await unpack('new node', '--look-only')).toMatchObject({ code: 'WRITTEN', unpacked: true });
    execFileSync('diff', ['-r', 'restored', 'new node'], { cwd });
    expect((await stat(join(cwd, 'new node'))).mode & 0o777).toBe(0o700);
    expect(await unpack('new node')).toMatchObject({ code: 'FILE_EXISTS' });
    expect((await readdir(cwd)).filter((name) => name.includes('unfinished'))).toEqual([]);
  });

  test.each([
    ['a stop command that does nothing', { stop: 'true', more: 'stopWithin: 1 second' }, 'REPLICA_NOT_STOPPED'],
    ['a stop command that fails', { stop: 'false', more: 'stopWithin: 1 second' }, 'COMMAND_FAILED'],
    ['a failing command to lock clients out', { more: 'gate: { close: "false", open: "true" }' }, 'COMMAND_FAILED'],
  ])('a failed backup leaves the MultiChain replica running after %s', async (_what, commands, code) => {
    await fixture.configure(commands);
    expect(await fixture.json('backup')).toMatchObject({ code });
    expect(await fixture.isRunning()).toBe(true);
    await fixture.configure({});
    expect(await fixture.json('doctor')).toMatchObject({ code: 'HEALTHY' });
  });

  test.each([
    ...onlyInLongRun(['after the time limit', 'stopWithin: 10 seconds', undefined, 'REPLICA_NOT_STOPPED']),
    ['after an interruption', '', 'SIGINT', 'INTERRUPTED'],
  ] as const)(
    'a backup restarts a MultiChain replica that was slow to shut down, and only stopped %s',
    async (_when, more, signal, code) => {
      const at = (name: string) => join(fixture.cwd, name);
      const late = `sh -c "touch told; (sleep 13; ${fixture.command('stop')}) >/dev/null 2>&1 &"`;
      await fixture.configure({ stop: late, start: `sh -c "touch begun; ${fixture.command('start')}"`, more });
      const onStart = async (send: (signal: 'SIGINT') => void) => {
        if (signal === undefined) return;
        await pollUntilDefined(async () => existsSync(at('told')) || undefined, 'the stop command');
        send(signal);
      };
      const ended = await runCli(['backup', '--json'], {
        cwd: fixture.cwd,
        env: fixture.env,
        onStart: (send) => void onStart(send),
      });
      expect(ended.json()).toMatchObject({ code });
      expect([existsSync(at('begun')), await fixture.isRunning()]).toEqual([true, true]);
      expect(await listHaltNotes(fixture.cwd, fixture.env)).toEqual([]);
      for (const marker of ['told', 'begun']) await rm(at(marker));
      await fixture.configure({});
    },
  );

  test('a backup does not start a MultiChain replica that somebody else has stopped', async () => {
    execFileSync('sh', ['-c', fixture.command('stop')]);
    await pollUntilDefined(async () => !(await fixture.isRunning()) || undefined, 'the replica ends');
    const unpack = (...more: string[]) =>
      fixture.json('restore', '--only', 'state', '--to', 'twin', '--identity', 'identity.txt', ...more);
    const unproved = { message: expect.stringContaining('no `peers` in the config can say') };
    expect(await unpack()).toMatchObject({ code: 'FENCE_MISSING', error: unproved });
    expect(await unpack('--because', 'its disk is shredded')).toMatchObject({ code: 'WRITTEN', unpacked: true });
    expect((await fixture.cli('status')).stdout).toMatch(/may send .*\/twin, since .*: its disk is shredded/);
    await fixture.configure({ start: 'touch started' });
    expect(await fixture.json('backup')).toMatchObject({ code: 'HOST_UNREACHABLE' });
    expect(existsSync(join(fixture.cwd, 'started'))).toBe(false);
    await fixture.configure({});
    execFileSync('sh', ['-c', fixture.command('start')], { stdio: 'ignore' });
    await pollUntilDefined(async () => (await fixture.isRunning()) || undefined, 'the replica runs');
  });

  test('if a MultiChain replica fails to restart after a backup, the next command starts it', async () => {
    await fixture.configure({ start: 'false', more: 'startWithin: 1 second' });
    const { stdout, stderr } = await fixture.cli('backup');
    expect(stdout + stderr).toContain('replica DOES NOT RUN');
    expect(await fixture.isRunning()).toBe(false);
    await fixture.configure({});
    expect((await fixture.cli('doctor')).stdout).toContain('replica runs again');
    expect(await fixture.isRunning()).toBe(true);
  });
});

describeWithMount('a disk that fills while a replica is copied', () => {
  test('a backup that fills the disk stores nothing, and restarts the MultiChain replica', async () => {
    await withSmallDisk(join(fixture.cwd, 'disk'), '24m', async () => {
      await fixture.configure({ vault: './disk/vault' });
      expect(await fixture.json('backup')).toMatchObject({ code: 'VAULT_UNAVAILABLE' });
      expect(await fixture.isRunning()).toBe(true);
      expect(await fixture.json('sets')).toMatchObject({ sets: [] });
    });
    await fixture.configure({});
  });
});

describe('a backup that is killed', () => {
  const slowly = (marker: string, verb: 'start' | 'stop') =>
    `sh -c "touch ${marker}; sleep 0.5; ${fixture.command(verb)}"`;
  const at = (name: string) => join(fixture.cwd, name);
  const isCopying = async (): Promise<boolean> => {
    const unfinished = await readdir(at('vault/.ledgerhold-tmp'));
    const sizes = await Promise.all(
      unfinished.map((name) => stat(at(`vault/.ledgerhold-tmp/${name}`)).catch(() => undefined)),
    );
    return !(await fixture.isRunning()) && sizes.some((each) => (each?.size ?? 0) > 2 ** 21);
  };

  test.each([
    ['while clients are being locked out', () => existsSync(at('closed')), 'doctor'],
    ['while the node is told to stop', () => existsSync(at('stopping')), 'backup'],
    ...onlyInLongRun(['when the node has ended', async () => !(await fixture.isRunning()), 'doctor']),
    ['while it copies', isCopying, 'serve --once'],
    ...onlyInLongRun(['while the node starts', () => existsSync(at('starting')), 'backup']),
  ])(
    'if a backup is killed %s, the next command leaves the MultiChain replica running',
    async (_when, isThere, next) => {
      const gate = 'gate: { close: sh -c "touch closed; sleep 0.5", open: rm closed }\n      stopWithin: 10 seconds';
      await fixture.configure({ stop: slowly('stopping', 'stop'), start: slowly('starting', 'start'), more: gate });
      // Without earlier backups there is something to copy.
      for (const folder of ['sets', 'leases']) await rm(at(`vault/${folder}`), { recursive: true, force: true });
      expect((await fixture.cli('catch-up', '--accept-loss')).exit).toBe(0);
      const backup = spawn(process.execPath, [PROGRAM, 'backup'], {
        cwd: fixture.cwd,
        env: { ...fixture.env },
        stdio: 'ignore',
      });
      await pollUntilDefined(async () => (await isThere()) || undefined, 'the moment to kill it');
      backup.kill('SIGKILL');
      await once(backup, 'exit');
      expect((await fixture.cli(...next.split(' '))).exit).toBe(0);
      expect(await fixture.isRunning()).toBe(true);
      expect(existsSync(at('closed'))).toBe(false);
      expect(await listHaltNotes(fixture.cwd, fixture.env)).toEqual([]);
      for (const marker of ['stopping', 'starting']) await rm(at(marker), { force: true });
    },
  );
});
