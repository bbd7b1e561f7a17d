import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { toErrorFinding } from '#core/checks/results.ts';
import { checkOpenRecovery } from '#features/checks/nodes/old-nodes.ts';
import { findConfigStateFolders } from '#features/shared/state.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { loadTestContext } from '#test/support/context.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank, protocol: canton, components: { participant: { postgres: { url: postgres://localhost:1/bank } } } }
`;

test.each<[string, (file: string) => Promise<unknown>]>([
  ['is damaged', (file) => writeFile(file, '{')],
  ['cannot be read', (file) => mkdir(file)],
])('a recovery’s note in the state folder that %s is named, and not taken for a bug', async (_, spoil) => {
  await using folder = await createTempFolder();
  await writeFile(join(folder.path, 'ledgerhold.yaml'), CONFIG);
  const loaded = await loadTestContext({ cwd: folder.path, env: { STATE_DIRECTORY: join(folder.path, 'state') } });
  const { current } = findConfigStateFolders(loaded);
  await mkdir(current, { recursive: true });
  await spoil(join(current, 'ledgerhold.yaml-recovery-bank.json'));

  const vault = new MemoryVault();
  const finding = await checkOpenRecovery({ ...loaded, vault, openVault: async () => vault }, 'bank').catch(
    toErrorFinding,
  );
  expect(finding).toMatchObject({
    level: 'unknown',
    problem: 'StateUnreadable',
    text: expect.stringContaining(current),
  });
});
