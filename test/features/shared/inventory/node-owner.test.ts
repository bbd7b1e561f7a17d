import { expect, test } from '@jest/globals';
import { rememberNewestBackups } from '#features/shared/inventory/known-backups.ts';
import { readNodeOwner } from '#features/shared/inventory/node-owner.ts';
import { NODE } from '#test/support/retention/site.ts';
import { useRetentionSites } from '#test/support/retention/use-site.ts';

const createSite = useRetentionSites();

test('a node that this machine has retired is no longer its own once another machine has backed it up', async () => {
  const site = createSite({});
  await site.backUp('2026-12-01');
  await rememberNewestBackups(await site.load(), [{ name: NODE, kind: 'sets' }]);

  site.configure({ nodes: { [NODE]: false, other: true } });
  const ctx = await site.load();
  expect(await readNodeOwner(ctx, ctx.vault, NODE)).toBe('machine');

  await site.backUp('2026-12-02');
  expect(await readNodeOwner(ctx, ctx.vault, NODE)).toBeUndefined();
});
