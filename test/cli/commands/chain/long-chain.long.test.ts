import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { FILES_PER_RUN } from '#core/chain/chain.ts';
import { startChainCli } from '#test/support/chain/cli.ts';
import { runCli } from '#test/support/cli/cli.ts';

describe('a chain that has more blocks than one run takes', () => {
  test('if a chain backup reaches its limit of files per run, `serve` starts the next one at once', async () => {
    await using it = await startChainCli(FILES_PER_RUN + 7, () => new Date('2026-11-24T06:10:00Z'));
    const config = join(it.cwd, 'ledgerhold.yaml');
    await writeFile(config, (await readFile(config, 'utf8')).replace('blocksPerFile: 8', 'blocksPerFile: 1'));
    const first = await it.cli('backup', '--slot', '2026-11-24T06:00:00Z');
    expect(first.json()).toMatchObject({ code: 'SEALED', head: { number: FILES_PER_RUN - 1 }, left: 7 });
    expect(first.stderr).toContain('agreed on block 99');
    const status = await it.cli('status');
    expect(status.json()).toMatchObject({ chains: [{ unfinished: true }] });
    expect((await runCli(['status'], { cwd: it.cwd })).stdout).toContain(
      'more to come: the last run reached its limit of 100 files',
    );
    expect((await it.cli('serve', '--once')).exit).toBe(0);
    expect((await it.cli('status')).json()).toMatchObject({
      chains: [{ unfinished: false, last: { seq: 2, head: { number: FILES_PER_RUN + 6 } } }],
    });
    // What is exported is exported: the slot of the schedule is done, too.
    expect((await it.cli('serve', '--once')).stderr).not.toContain('agreed on');
  });
});
