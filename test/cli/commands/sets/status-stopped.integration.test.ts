import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';

test('`status` warns that a backup left a node stopped, even if no backup is overdue', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-status-'));
  const warnings = async () => (await runCli(['status', '--json'], { cwd })).json()['warnings'];
  try {
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: shop, protocol: lightning, folder: ${cwd} }]
`,
    );
    expect(await warnings()).toEqual([]);
    await mkdir(join(cwd, '.ledgerhold/halted'), { recursive: true });
    const note = {
      format: 'ledgerhold/halt/1',
      node: 'shop',
      component: 'state',
      at: '2026-11-21T08:00:00Z',
      holder: null,
    };
    await writeFile(join(cwd, '.ledgerhold/halted/shop-state.json'), JSON.stringify(note));
    expect(await warnings()).toEqual([
      expect.stringMatching(/^shop DOES NOT RUN: a backup stopped it at 2026-11-21T08:00:00Z.* start it by hand, now/),
    ]);
  } finally {
    await rm(cwd, { recursive: true });
  }
});
