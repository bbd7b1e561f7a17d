import { expect, test } from '@jest/globals';
import { run } from '#lambdas/list-nodes/run.ts';
import { useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

test('retention starts with another node each hour, and lists them all', async () => {
  const vault = folder.openVault();
  const listAt = async (hour: number) =>
    (await run({}, { vault, clock: { now: () => new Date(hour * 3_600_000) } })).nodes.join(' ');
  expect(await listAt(1)).toBe('');

  for (const node of ['aa', 'bb', 'cc']) await vault.putOnce(`sets/${node}/file`, new Uint8Array());
  expect(await Promise.all([3, 4, 5].map(listAt))).toEqual(['aa bb cc', 'bb cc aa', 'cc aa bb']);
});
