import { expect, jest, test } from '@jest/globals';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { ClusterUnavailable } from '#core/restore/workloads.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { isUnread, readOrWarn, readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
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

test.each([
  ['one dropped connection', ['read ECONNRESET'], 'position'],
  ['a proxy that drops every connection', ['read ECONNRESET', 'read ECONNRESET'], undefined],
  ['a refused connection', ['connect ECONNREFUSED'], undefined],
])('after %s (%j), a read gives %s', async (_, failures, expected) => {
  const read = jest.fn(async () => 'position');
  for (const message of failures) read.mockRejectedValueOnce(new DatabaseUnavailable(message, 'Run this again.'));

  expect(await readOrWarn({ report: () => {}, signal: AbortSignal.any([]) }, 'the position', read)).toBe(expected);
});

test.each([RdsUnavailable, KmsUnavailable, ClusterUnavailable])('%p says nothing about what was asked', (Failure) => {
  expect(isUnread(new Failure('bank', 'throttled'))).toBe(true);
});
