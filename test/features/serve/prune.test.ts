import { rm } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { formatPruneResult } from '../../../src/cli/render/sets/prune.ts';
import { PruneJson, pruneBackups, toPruneJson } from '../../../src/features/serve/prune.ts';
import { serveOnce } from '../../../src/features/serve/serve.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const listKeys = (prefix = '') => Array.fromAsync(folder.openVault().list(prefix), ({ key }) => key);

async function loadWithThreeBackups(nodes = [SET_NODE]) {
  for (const slot of ['first', 'second', '2026-11-01T00:00:00Z']) await folder.sealSet(slot);
  return folder.load(nodes, { more: 'retention: { keepLast: 1 }' });
}

test('a dry run changes nothing, and names what the real one then removes', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE, CHAIN_NODE_CONFIG]);
  const before = await listKeys();
  const dry = await pruneBackups(ctx, { dryRun: true });
  expect(await listKeys()).toEqual(before);
  expect(formatPruneResult(dry).join('\n')).toMatch(/2 backups would expire[^]*toy-1\/3 +kept: one of the last 1/);
  const real = await pruneBackups(ctx, {});
  expect(real.nodes).toMatchObject([{ expired: ['toy-1/1', 'toy-1/2'] }, { node: 'consortium', skipped: 'chain' }]);
  expect(real.nodes).toMatchObject([...dry.nodes]);
  assertMatchesSchema(PruneJson, toPruneJson(real));
  expect((await pruneBackups(ctx, { node: 'toy-1' })).nodes).toMatchObject([
    { expired: [], kept: [{ id: 'toy-1/3' }] },
  ]);
});

test('a damaged backup is an error of prune and of serve --once, and an intact one stays in its place', async () => {
  const ctx = await loadWithThreeBackups();
  const artifact = (await listKeys('sets/toy-1/runs/2026')).find((key) => !key.includes('/receipts/'));
  await rm(folder.resolve(`vault/${artifact}`));
  const error = { name: 'BackupDamaged', kind: 'violation' };
  expect((await pruneBackups(ctx, {})).nodes).toMatchObject([{ expired: ['toy-1/1'], error }]);
  expect((await serveOnce(ctx)).failures).toContainEqual({
    step: 'retention',
    subject: 'toy-1',
    error: expect.objectContaining(error),
  });
});

test('a damaged backup expires only on request, and only if a newer one is whole', async () => {
  const ctx = await loadWithThreeBackups();
  for (const key of await listKeys('sets/toy-1/runs/'))
    if (/(first|2026.*)\/1\/app\.bin$/.test(key)) await rm(folder.resolve(`vault/${key}`));
  expect((await pruneBackups(ctx, {})).nodes).toMatchObject([{ expired: [] }]);
  const [pruned] = (await pruneBackups(ctx, { damaged: true })).nodes;
  expect(pruned?.expired).toEqual(['toy-1/1']);
  expect(pruned?.error?.message).toMatch(/^toy-1\/3: [^;]*$/);
});

test('a vault that is not there is refused', async () => {
  await expect(pruneBackups(await folder.load([SET_NODE]), {})).rejects.toThrow('has no backups');
});
