import { expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { createLeaseHolderId } from '#local/holder.ts';
import { openFakeSite } from '../../support/checks/site.ts';
import { haltMultiChain } from '../../support/multichain/check-faults.ts';
import '../../support/no-pauses.ts';

test('health checks skip a node that is stopped for a backup, and raise no alarm', async () => {
  await using site = await openFakeSite();
  await haltMultiChain(site, createLeaseHolderId());
  const { exit, json } = await site.cli('status', '--check', '--json');
  const { notChecked } = Assessment.parse(json()['assessment']);
  expect(exit).toBe(0);
  expect(notChecked).toContainEqual(expect.objectContaining({ id: 'multichain-twin', subject: 'master' }));
});
