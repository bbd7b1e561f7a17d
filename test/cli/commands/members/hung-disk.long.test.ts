import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';
import { PROGRAM } from '#test/support/cli/fixture.ts';

const MEMBERS = ['bank-a', 'bank-b', 'bank-hung'];

let fixture: ChainCli;
let running: ChildProcess | undefined;
beforeEach(async () => {
  fixture = await startChainCli(24);
  expect((await fixture.cli('serve', '--once')).exit).toBe(0);
  for (const member of MEMBERS) {
    await mkdir(join(fixture.cwd, member));
    await fixture.cli('members', 'add', member, '--folder', member, '--deliver');
  }
  execFileSync('mkfifo', [join(fixture.cwd, 'pipe')]);
});
afterEach(async () => {
  running?.kill('SIGKILL');
  await fixture[Symbol.asyncDispose]();
});

/** The program itself, with a folder whose disk is dead. */
function deliver(haste: number) {
  const preload = pathToFileURL(join(import.meta.dirname, '../../../support/hung-disk.mjs')).href;
  const env = {
    ...process.env,
    NODE_OPTIONS: `--import ${preload}`,
    HASTE: String(haste),
    HUNG: join(fixture.cwd, 'bank-hung'),
    PIPE: join(fixture.cwd, 'pipe'),
  };
  const child = spawn(process.execPath, [PROGRAM, 'deliver', '--json'], { cwd: fixture.cwd, env });
  running = child;
  const ended = once(child, 'exit').then(([code, signal]) => ({ code, signal }) as { code: number; signal: string });
  return { child, printed: text(child.stdout), ended };
}

const whole = (member: string) =>
  existsSync(join(fixture.cwd, member, 'ledgerhold/acme', member, 'chain/consortium/manifests/00000001.json'));

test('a consortium member’s hung disk is reported, and the program exits despite stuck threads', async () => {
  const { printed, ended } = deliver(50);
  expect(await ended).toEqual({ code: 4, signal: null });
  expect(JSON.parse((await printed).trimEnd().split('\n').at(-1) ?? '')).toMatchObject({
    code: 'MEMBER_FAILED',
    members: [
      { member: 'bank-a', outcome: 'whole' },
      { member: 'bank-b', outcome: 'whole' },
      { member: 'bank-hung', outcome: 'failed', fault: { message: expect.stringContaining('has not answered for') } },
    ],
  });
  expect(MEMBERS.map(whole)).toEqual([true, true, false]);
});

test('a second Ctrl-C ends `deliver` even if it is stuck on a hung disk', async () => {
  const { child, ended } = deliver(1);
  while (!(whole('bank-a') && whole('bank-b'))) await sleep(50);
  child.kill('SIGINT');
  // After two seconds it says why it has not ended.
  await new Promise<void>((resolve) =>
    child.stderr.on('data', (part) => {
      if (String(part).includes('Send the same signal again')) resolve();
    }),
  );
  expect(child.exitCode).toBeNull();
  child.kill('SIGINT');
  expect(await ended).toEqual({ code: 130, signal: null });
});
