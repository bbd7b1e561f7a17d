import { expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { getAlarmForRunError } from '#vault/checks/node-checks.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { viewVaultOfMachines } from '#vault/sets/machine-view.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, generateKeys, healthy, runToyBackup } from '../../support/sets/toy-sets.ts';

class MachineVault extends MemoryVault {
  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    if (!key.startsWith('rollbacks/')) return super.putOnce(key, body);
    throw new VaultUnavailable('denied', 'Allow it.', { cause: { name: 'AccessDenied' } });
  }
}

test('a machine whose node has gone back stores no backup, and says what has fallen and who can record that', async () => {
  const vault = viewVaultOfMachines(new MachineVault());
  const fixture = { vault, keys: generateKeys() };
  await runToyBackup(fixture, 'first');

  const fallen = { ...healthy, ledger: buildReading('ledger', 'end', 6) };
  const error = await runToyBackup(fixture, 'second', {}, fallen).catch((thrown: unknown) => thrown);

  expect(error).toMatchObject({
    message: expect.stringContaining('fell from 7 to 6'),
    remedy: expect.stringContaining('`grantRestore`'),
  });
  expect(getAlarmForRunError((error as Error).name)).toBe('NODE_WENT_BACK');
  expect(await findNewestSetSeq(vault, 'toy-1')).toBe(1);
});
