import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startChainCli } from '../support/chain/cli.ts';

test('a chain is delivered to a member, whose copy verifies without the operator’s vault', async () => {
  await using chain = await startChainCli(24, () => new Date('2026-11-01T00:00:00Z'));
  await mkdir(join(chain.cwd, 'bank-a'));
  expect((await chain.cli('backup')).json()).toMatchObject({ ok: true, code: 'SEALED' });
  await chain.cli('members', 'add', 'bank-a', '--folder', 'bank-a', '--deliver');
  expect((await chain.cli('deliver')).json()).toMatchObject({ members: [{ member: 'bank-a', outcome: 'whole' }] });
  await rm(join(chain.cwd, 'vault'), { recursive: true });
  const copy = ['--vault', 'bank-a/ledgerhold/acme/bank-a', '--public-key', 'public-key.pem'];
  expect((await chain.cli('verify', '--all', ...copy)).json()).toMatchObject({
    code: 'PROVEN',
    chains: [{ head: { number: 23 } }],
  });
});
