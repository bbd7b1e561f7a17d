import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { runCli } from '../support/cli/cli.ts';

test.each([
  [3_000, 1],
  [0, 0],
])('after Ctrl-C, a slow exit is announced once (exit after %i ms, %i messages)', async (ms, times) => {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-ending-'));
  const config = join(cwd, 'ledgerhold.yaml');
  // Nothing can break off the opening of a pipe that nobody writes to.
  execFileSync('mkfifo', [config]);
  const began = performance.now();
  const ended = runCli(['status'], {
    cwd,
    env: {},
    onStart: (send) => {
      send('SIGINT');
      send('SIGINT');
    },
  });
  await sleep(ms);
  await writeFile(config, 'network: acme');
  const { exit, stderr } = await ended;
  // A busy machine may be late itself.
  const isLate = performance.now() - began > 2_000;
  expect(stderr.split('Send the same signal again to end at once').length - 1).toBe(isLate ? 1 : times);
  expect(exit).toBe(130);
  await rm(cwd, { recursive: true });
});
