import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { createStandingReader } from '#features/shared/inventory/retired-nodes.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createHistoryFixture } from '#test/support/chain/toy-history.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { runToyBackup } from '#test/support/sets/toy-sets.ts';
import { SET_NODE } from '#test/support/status-folder.ts';
import { OTHER_NODE, SECOND_FOLDER, useTwoNodes } from '#test/support/two-nodes.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';

const site = useTwoNodes();
const DISABLED = SET_NODE.replace('protocol', 'enabled: false, protocol');

test.each([
  ['has left the config', [OTHER_NODE]],
  ['is disabled', [DISABLED, OTHER_NODE]],
])('a node that %s is copied and repaired, and loses no backup to retention', async (_, nodes) => {
  const more = `${SECOND_FOLDER}\nretention: { keepLast: 1 }`;
  for (const hours of [-8, -4]) await site.backUp('toy-1', hours);

  const { assessment, notified } = await site.serve(nodes, 0, more);
  expect(assessment.retired).toEqual(['toy-1']);
  expect(assessment.findings.filter(({ subject }) => subject === 'toy-1')).toEqual([]);
  expect(notified).toEqual([]);

  await rm(site.getDump('vault', 'toy-1', -8));
  expect((await site.serve(nodes, 24, more)).notified).toEqual([]);
  expect(existsSync(site.getDump('vault', 'toy-1', -8))).toBe(true);
});

test('a node that only the second vault has is lost, until that is accepted', async () => {
  await site.backUp('toy-1', -4);
  await copyMissingVaultObjects(site.openVault(), createFolderVault(site.resolve('second')));
  await rm(site.resolve('vault'), { recursive: true });

  const { ctx, notified } = await site.serve([OTHER_NODE], 0);
  expect(notified).toEqual(['toy-net: VAULT_BEHIND raised']);

  expect((await acceptVaultLoss(ctx, {})).losses).toEqual([expect.stringContaining('toy-1/1')]);
  expect((await site.serve([OTHER_NODE], 0)).notified).toEqual(['toy-net: VAULT_BEHIND cleared']);
});

test('a node that another config backs up is not retired, until its backups stop', async () => {
  await site.backUp('toy-1', 0);
  await storeConfigOrWarn(await site.load([SET_NODE]));
  const readStanding = async (hours: number) =>
    createStandingReader(await site.load([OTHER_NODE], { hours }), site.openVault())({ name: 'toy-1', kind: 'sets' });

  expect(await readStanding(1)).toBe('elsewhere');
  expect(await readStanding(100)).toBe('retired');

  await storeConfigOrWarn(await site.load([SET_NODE, OTHER_NODE]));
  expect(await readStanding(1)).toBe('retired');
});

test('a node whose vault has gone back stops no other node’s copy or retention', async () => {
  const more = `${SECOND_FOLDER}\nretention: { keepLast: 1 }`;
  const second = createFolderVault(site.resolve('second'));
  for (const hours of [-8, -4]) await site.backUp('toy-2', hours);
  await copyMissingVaultObjects(site.openVault(), second);
  await runToyBackup({ vault: second, keys: site.keys, now: () => site.getTime(-4) }, 'only-there');

  const { slots } = await site.serve([SET_NODE, OTHER_NODE], 0, more);
  expect(slots.map(({ end }) => end)).toMatchObject([{ errors: [{ name: 'VaultOutdated' }] }, { state: 'done' }]);
  expect([-8, 0].map((hours) => existsSync(site.getDump('second', 'toy-2', hours)))).toEqual([false, true]);
  expect(existsSync(site.getDump('second', 'toy-1', 0))).toBe(false);
});

test('a node whose secret is missing stops no other node', async () => {
  const broken = SET_NODE.replace('"postgres://u@127.0.0.1:1/p"', '{ file: ./missing }');
  await site.backUp('toy-1', -4);
  await site.backUp('toy-2', 0);

  const { slots } = await serveOnce(await site.load([broken, OTHER_NODE], { more: SECOND_FOLDER }));
  expect(slots.map(({ end }) => end)).toMatchObject([{ errors: [{ name: 'SecretMissing' }] }, { state: 'done' }]);
  expect(existsSync(site.getDump('second', 'toy-2', 0))).toBe(true);
});

test('an audit that cannot store its record raises an alarm, and doctor names the folder', async () => {
  await site.backUp('toy-2', 0);
  await writeFile(site.resolve('vault/losses'), '');
  const { ctx, notified } = await site.serve([OTHER_NODE], 0, '');
  expect(notified).toEqual([]);
  expect((await site.serve([OTHER_NODE], 4, '')).notified).toEqual(['toy-net: CHECK_FAILED raised']);

  const { findings } = await assessNetwork(ctx, { reach: ['probe'], nodes: [] });
  expect(findings.find(({ id }) => id === 'vault')?.remedy).toContain('losses/audits/');

  await rm(site.resolve('vault/losses'));
  expect((await site.serve([OTHER_NODE], 4, '')).notified).toEqual(['toy-net: CHECK_FAILED cleared']);
});

test('an old chain file that the second vault has lost is copied again after the audit', async () => {
  const chain = await createHistoryFixture(2);
  for (let run = 0; run < 10; run += 1) {
    await chain.run(`run-${run}`);
    chain.node.chain = await extendChain(chain.node.chain, 2 + run, buildBranch(1, 1));
  }
  await site.backUp('toy-2', 0);
  const files = [...chain.vault.objects.keys()].filter((key) => key.startsWith('chain/'));
  for (const key of files) await site.openVault().putOnce(key, (await chain.vault.get(key)) ?? new Uint8Array());
  await copyMissingVaultObjects(site.openVault(), createFolderVault(site.resolve('second')));
  await site.serve([OTHER_NODE], 0);

  const oldest = site.resolve(`second/${files.find((key) => key.includes('.rlp') && !key.endsWith('.json'))}`);
  await rm(oldest);
  await site.serve([OTHER_NODE], 24);
  expect(existsSync(oldest)).toBe(true);
});
