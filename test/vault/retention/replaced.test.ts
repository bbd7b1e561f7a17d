import { expect, test } from '@jest/globals';
import { createAccounts, LAST } from '#test/support/retention/accounts.ts';
import { NODE } from '#test/support/retention/site.ts';
import { keys } from '#test/support/retention/use-site.ts';
import { getSettings } from '#vault/retention/gather.ts';
import { planRetention } from '#vault/retention/retain.ts';

test('the backups from before a standstill wait if an edit shortens `maxSetAge`', async () => {
  const site = createAccounts();
  await site.backUp(['2026-12-01'], { isCopied: false });
  await site.backUp(['2026-12-02', '2026-12-09', '2026-12-16'], { ledgerEnd: 20, isCopied: false });

  const today = { ...LAST, node: NODE, maxSetAgeHours: 24 };
  const request = { ...today, vault: site.first, network: site.signing.network, publicKeys: [keys.publicKey] };
  const replaced = [getSettings({ ...today, maxSetAgeHours: 1000 })];
  const plan = await planRetention({ ...request, now: site.clock.now(), replaced });

  expect(plan.sets.flatMap(({ set, keep }) => (keep ? set.seq : []))).toEqual([4, 2, 1]);
  expect(plan.replaced).toMatchObject([{ kept: [2, 1] }]);
});
