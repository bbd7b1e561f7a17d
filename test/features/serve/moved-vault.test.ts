import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { SET_NODE } from '../../support/status-folder.ts';
import { SECOND_FOLDER, useTwoNodes } from '../../support/two-nodes.ts';

const site = useTwoNodes();
const keepLongerIn = (folder: string) =>
  `retention: { keepLast: 1 }\nsecondVault: { folder: ./${folder}, retention: { keepLast: 9 } }`;

test.each(['copied', 'given up'])(
  'a new second vault lacks what only the old one has, until that is %s',
  async (remedy) => {
    for (const hours of [0, 24, 48]) await site.serve([SET_NODE], hours, keepLongerIn('old'));

    const { ctx, notified, assessment } = await site.serve([SET_NODE], 48, keepLongerIn('new'));
    expect(notified).toEqual(['toy-net: VAULT_BEHIND raised']);
    expect(assessment.findings.find(({ alarm }) => alarm === 'VAULT_BEHIND')?.message).toContain('toy-1/1');

    if (remedy === 'copied') await cp(site.resolve('old'), site.resolve('new'), { recursive: true, force: false });
    else await acceptVaultLoss(ctx, {});
    expect((await site.serve([SET_NODE], 52, keepLongerIn('new'))).notified).toEqual(['toy-net: VAULT_BEHIND cleared']);
  },
);

test('a second attempt at the move raises the alarm again', async () => {
  for (const hours of [0, 24, 48]) await site.serve([SET_NODE], hours, keepLongerIn('old'));
  await site.serve([SET_NODE], 48, keepLongerIn('new'));

  expect((await site.serve([SET_NODE], 52, keepLongerIn('old'))).notified).toEqual(['toy-net: VAULT_BEHIND cleared']);
  expect((await site.serve([SET_NODE], 56, keepLongerIn('new'))).notified).toEqual(['toy-net: VAULT_BEHIND raised']);
});

test('an empty folder without a policy lacks what only the old one had of the first vault’s policy', async () => {
  const following = `retention: { keepLast: 9 }\n${SECOND_FOLDER}`;
  for (const hours of [0, 24, 48]) await site.serve([SET_NODE], hours, keepLongerIn('old'));

  expect((await site.serve([SET_NODE], 72, following)).notified).toEqual(['toy-net: VAULT_BEHIND raised']);
  const { ctx, assessment } = await site.serve([SET_NODE], 76, following);
  expect(assessment.findings.find(({ alarm }) => alarm === 'VAULT_BEHIND')?.message).toContain('toy-1/1');

  await acceptVaultLoss(ctx, {});
  expect((await site.serve([SET_NODE], 80, following)).notified).toEqual(['toy-net: VAULT_BEHIND cleared']);
});

test('two disks in turn raise no alarm with the guide’s setup, and both drop expired backups', async () => {
  const swapDisks = async () => {
    await rename(site.resolve('second'), site.resolve('in-hand'));
    await rename(site.resolve('away'), site.resolve('second'));
    await rename(site.resolve('in-hand'), site.resolve('away'));
  };
  await mkdir(site.resolve('away'));
  await site.backUp('toy-2', -4);

  for (let day = 0; day < 5; day += 1) {
    const { notified, errors } = await site.serve([SET_NODE], 24 * day, `retention: { daily: 2 }\n${SECOND_FOLDER}`);
    expect([...notified, ...errors]).toEqual([]);
    await swapDisks();
  }
  for (const disk of ['second', 'away'])
    expect(existsSync(site.getDump(disk, 'toy-1', disk === 'away' ? 0 : 24))).toBe(false);
});

test('a partly lost copy raises no alarm after its loss is accepted, and its remains stay', async () => {
  const serve = (day: number) => site.serve([SET_NODE], 24 * day, keepLongerIn('second'));
  const dump = site.getDump('second', 'toy-1', 0);
  for (const day of [0, 1, 2]) await serve(day);
  await rm(dump);

  await acceptVaultLoss((await serve(3)).ctx, {});
  expect(await serve(11)).toMatchObject({ notified: ['toy-net: VAULT_BEHIND cleared'], errors: [] });
  expect(await serve(19)).toMatchObject({ notified: [], errors: [] });
  expect(existsSync(dump.replace('app.bin', 'ledger.bin'))).toBe(true);
});

test('the remedy for a rotten manifest in the second vault ends the alarm', async () => {
  const serve = (day: number) => site.serve([SET_NODE], 24 * day, keepLongerIn('second'));
  const key = 'sets/toy-1/manifests/00000001.json';
  const file = site.resolve(`second/${key}`);
  for (const day of [0, 1, 2]) await serve(day);
  await rm(file);
  await writeFile(file, 'rotten');

  const { findings } = (await serve(3)).assessment;
  expect(findings.find(({ alarm }) => alarm === 'VAULT_BEHIND')?.remedy).toContain(`${key} differs`);

  await rename(file, site.resolve('moved.json'));
  await cp(site.resolve(`vault/${key}`), file);
  const notified = ['toy-1: SECOND_VAULT_BEHIND cleared', 'toy-net: VAULT_BEHIND cleared'];
  expect(await serve(4)).toMatchObject({ notified, errors: [] });
});
