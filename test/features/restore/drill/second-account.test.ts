import { expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { reportRecoveryGaps } from '#features/restore/drill/second-account.ts';
import type { VaultContext } from '#features/shared/context.ts';

test('a test in the second account does not report an empty list of gaps that it could not read', async () => {
  const openVault = () => Promise.reject(new VaultUnavailable('the vault answers with 503', 'Run this again.'));

  const gaps = await reportRecoveryGaps({ openVault, report: () => {} } as unknown as VaultContext, 'bank');

  expect(gaps).toEqual([{ text: expect.stringMatching(/not checked: .*503/), remedy: 'Run this again.' }]);
});
