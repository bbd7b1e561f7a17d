import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { link } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { PROGRAM } from '../../support/cli/fixture.ts';
import { measurePeakMemory } from '../../support/memory.ts';
import { startReplicaFixture } from '../../support/multichain/multichain-replica.ts';

const FILES = 16;

// How little it takes is measured by `bench/multichain/state.ts`: it depends on the machine.
test('backing up a 1 GiB data folder takes a fraction of its size in memory', async () => {
  await using fixture = await startReplicaFixture(randomBytes(64 * 2 ** 20));
  const { cwd, data, env } = fixture;
  const blocks = (n: number) => join(data, 'blocks', `blk${String(n).padStart(5, '0')}.dat`);
  for (let n = 1; n < FILES; n += 1) await link(blocks(0), blocks(n));
  const backup = spawn(process.execPath, [PROGRAM, 'backup', '--quiet'], { cwd, env, stdio: 'ignore' });
  expect(await measurePeakMemory(backup)).toBeLessThan(300);
  expect(backup.exitCode).toBe(0);
  expect((await fixture.cli('sets')).stdout).toContain('1.1 GB');
});
