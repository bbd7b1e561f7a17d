import { expect, jest, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';

const BUSY = new VaultUnavailable('the vault answers with 503', 'Run this again.');
const fail = () => Promise.reject(BUSY);
const openVault = () => new MemoryVault();

test('a failed read of a vault that answers is repeated', async () => {
  const read = jest.fn(async () => 'record').mockRejectedValueOnce(BUSY);
  expect(await readUnlessVaultLost(openVault, read)).toBe('record');
});

test('a lasting failure is thrown, unless the vault does not answer at all', async () => {
  await expect(readUnlessVaultLost(openVault, fail)).rejects.toBe(BUSY);
  expect(await readUnlessVaultLost(fail, fail)).toBeUndefined();
});
