import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';

const RUN = join(import.meta.dirname, '../../bench/run.ts');

test.each([
  ['restore', [/^age is missing: run `apt-get install age`/, /^zstd is missing: run `apt-get install zstd`/]],
  ['aws-recovery', [/^MiniStack is missing: run `sh scripts\/install-emulators.sh`/]],
])('the benchmark %s says how to get each program that it lacks, without a stack trace', (name, lines) => {
  // This folder has no programs.
  const env = { PATH: import.meta.dirname, LEDGERHOLD_CACHE: import.meta.dirname };

  const { status, stderr } = spawnSync(process.execPath, [RUN, name, '--tiny'], { env, encoding: 'utf8' });

  expect(stderr.trimEnd().split('\n')).toEqual(lines.map((line) => expect.stringMatching(line)));
  expect(status).toBe(2);
});
