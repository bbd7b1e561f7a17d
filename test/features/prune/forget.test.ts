import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { beforeEach, expect, test } from '@jest/globals';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { ACCEPTED_LOSSES_PREFIX } from '#core/sets/accepted-loss.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { forgetBackups } from '#features/prune/forget.ts';
import { holdBackup } from '#features/prune/hold.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { takeNodeInventory } from '#features/shared/inventory/inventory.ts';
import { listNodeLogs, rememberNewestBackups } from '#features/shared/inventory/known-backups.ts';
import { explainKeptSets } from '#features/status/sets/kept-for.ts';
import { SET_NODE } from '../../support/status-folder.ts';
import { OTHER_NODE, useTwoNodes } from '../../support/two-nodes.ts';

const site = useTwoNodes();
const listDumps = (vault: string) => [-8, -4].map((hours) => existsSync(site.getDump(vault, 'toy-1', hours)));

beforeEach(async () => {
  for (const hours of [-8, -4]) await site.backUp('toy-1', hours);
});

test('forgetting a node empties both vaults, except for a backup on hold', async () => {
  const { ctx } = await site.serve([OTHER_NODE], 0);
  await holdBackup(ctx, { backup: 'toy-1/1', reason: 'Audit' });

  const preview = await forgetBackups(ctx, { forget: ['toy-1'], dryRun: true });
  expect(preview.nodes).toMatchObject([{ expired: ['toy-1/2'], notes: [expect.stringMatching(/^1 backup would/)] }]);
  expect(listDumps('vault')).toEqual([true, true]);

  await forgetBackups(ctx, { forget: ['toy-1'] });
  expect([...listDumps('vault'), ...listDumps('second')]).toEqual([true, false, true, false]);
  expect(await site.serve([OTHER_NODE], 24)).toMatchObject({ notified: [], errors: [] });
});

test.each([false, true])('the remedy for a retired node’s damage ends its alarm (on hold: %s)', async (isHeld) => {
  const first = await site.serve([OTHER_NODE], 0);
  if (isHeld) await holdBackup(first.ctx, { backup: 'toy-1/2', reason: 'Audit' });
  for (const vault of ['vault', 'second']) await rm(site.getDump(vault, 'toy-1', -4));

  const { ctx, notified, assessment } = await site.serve([OTHER_NODE], 24);
  expect(notified).toEqual(['toy-1: SET_DAMAGED raised']);
  expect(assessment.findings.find(({ id }) => id === 'damage')?.remedy).toContain('prune --forget toy-1/2');

  await forgetBackups(ctx, { forget: ['toy-1/2'] });
  expect((await site.serve([OTHER_NODE], 48)).notified).toEqual(['toy-1: SET_DAMAGED cleared']);
  expect(listDumps('vault')).toEqual([true, false]);
});

test('forgetting repairs a held backup from the second vault', async () => {
  const { ctx } = await site.serve([OTHER_NODE], 0);
  await holdBackup(ctx, { backup: 'toy-1/1', reason: 'Audit' });
  await rm(site.getDump('vault', 'toy-1', -8));

  await forgetBackups(ctx, { forget: ['toy-1'] });
  expect(listDumps('vault')).toEqual([true, false]);
  expect(existsSync(site.resolve(`vault/${ACCEPTED_LOSSES_PREFIX}toy-1`))).toBe(false);
});

test('a wrong name, a refused question, or a node that is still backed up removes nothing', async () => {
  await site.backUp('toy-2', 0);
  const ctx = await site.load([OTHER_NODE]);
  for (const wrong of ['toy-2', 'toy-3', 'toy-1/9', 'toy-1/', ''])
    await expect(forgetBackups(ctx, { forget: ['toy-1', wrong] })).rejects.toBeInstanceOf(LedgerholdError);
  await expect(forgetBackups(ctx, { forget: ['toy-1'] }, () => Promise.reject(new Error('no')))).rejects.toThrow('no');

  await storeConfigOrWarn(await site.load([SET_NODE]));
  await expect(forgetBackups(ctx, { forget: ['toy-1'] })).rejects.toThrow('another config');
  await expect(pruneBackups(ctx, { node: 'toy-1' })).rejects.toThrow('another config');
  expect(listDumps('vault')).toEqual([true, true]);
});

test('a config that lacks or disables a live node cannot forget it unless it took the last backup', async () => {
  await site.backUp('toy-1', 0, toRecordedSchedule({ enabled: true, everySeconds: 14_400, timeZone: 'UTC' }));
  const disabling = [SET_NODE.replace('toy-1', 'toy-1, enabled: false'), OTHER_NODE];
  const forget = async (nodes: readonly string[], hours: number, dryRun = false) =>
    forgetBackups(await site.load(nodes, { hours }), { forget: ['toy-1'], dryRun });

  for (const nodes of [[OTHER_NODE], disabling]) await expect(forget(nodes, 1)).rejects.toThrow('still be on');
  expect((await forget(disabling, 73, true)).nodes[0]?.expired).toHaveLength(3);
  expect(listDumps('vault')).toEqual([true, true]);

  const { ctx } = await site.serve(disabling, 4);
  await pruneBackups(ctx, { node: 'toy-1' });
  await expect(forget(disabling, 4)).rejects.toThrow('still be on');

  await rememberNewestBackups(ctx, listNodeLogs(ctx.config.nodes));
  await forget(disabling, 4);
  expect(listDumps('vault')).toEqual([false, false]);
});

test('a preview keeps a retired node’s backup, and names the command that removes it', async () => {
  const ctx = await site.load([OTHER_NODE], { more: 'retention: { keepLast: 1 }' });
  const reasons = await explainKeptSets(ctx, await takeNodeInventory(ctx, 'toy-1'));

  expect(reasons.get('toy-1/1')?.map(describeKeepReason)).toEqual([expect.stringContaining('prune --node toy-1')]);
  expect((await pruneBackups(ctx, { node: 'toy-1' })).nodes).toMatchObject([{ expired: ['toy-1/1'] }]);
});
