import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { findAnvilBinary, startAnvil } from '#cli/demo/network/anvil.ts';

test('the demo finds no Anvil binary without its npm package', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-anvil-'));
  try {
    expect(findAnvilBinary(join(folder, 'program.js'))).toBeUndefined();
  } finally {
    await rm(folder, { recursive: true });
  }
});

test('a demo chain node that exits instead of answering is reported with its exit status', async () => {
  const started = startAnvil({ binary: '/bin/false', name: 'bank-a', port: 1, genesis: '', chainId: 1 });
  await expect(started).rejects.toMatchObject({
    name: 'DemoNodeFailed',
    message: expect.stringMatching(/^bank-a does not start: it exited with 1/),
  });
});
