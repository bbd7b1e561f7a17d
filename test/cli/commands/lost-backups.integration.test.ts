import { cp, rm } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { openFakeSite, type Site } from '../../support/checks/site.ts';

let site: Site;
let backUp: () => Promise<void>;

async function listLosses(): Promise<string[]> {
  const { findings } = Assessment.parse((await site.cli('status', '--json')).json()['assessment']);
  return findings.flatMap(({ id, level, message }) => (id === 'lost-backups' ? `${level}: ${message}` : []));
}

const emptyVault = () => rm(site.resolve('vault'), { recursive: true });

beforeEach(async () => {
  site = await openFakeSite();
  const { node } = await site.backUpUsers();
  backUp = () => site.backUpNodes(node);
});
afterEach(() => site[Symbol.asyncDispose]());

test('an emptied vault pages in spite of new backups, until the loss is accepted', async () => {
  await emptyVault();
  await backUp();
  await backUp();
  expect(await listLosses()).toEqual([expect.stringMatching(/^page: .*emptied.*users\/1/)]);
  expect((await site.cli('catch-up', '--accept-loss', '--dry-run', '--json')).json()['code']).toBe('LOSS_FOUND');
  expect(await listLosses()).toHaveLength(1);
  expect((await site.cli('catch-up', '--accept-loss', '--json')).json()['code']).toBe('LOSS_ACCEPTED');
  expect(await listLosses()).toEqual([]);
  expect((await site.cli('catch-up', '--accept-loss', '--json')).json()['code']).toBe('NO_LOSS');
  await site.run('verify', '--all');
  await backUp();
  await emptyVault();
  expect(await listLosses()).toEqual([expect.stringContaining('users/3')]);
});

test('`catch-up` ends the page, also from a copy that lacks the newest backup', async () => {
  await cp(site.resolve('vault'), site.resolve('copy'), { recursive: true });
  await backUp();
  await emptyVault();
  expect(await listLosses()).toHaveLength(1);
  await site.run('catch-up', '--from', 'copy');
  expect(await listLosses()).toEqual([]);
});

test('a new address is no loss', async () => {
  await site.configure({ vault: '{ folder: ./other }' });
  expect(await listLosses()).toEqual([]);
  await backUp();
  await site.configure({ vault: '{ folder: ./vault }' });
  expect(await listLosses()).toEqual([]);
});

test('`verify --all` audits the vault, and a deleted record pages until it is accepted', async () => {
  await backUp();
  await site.run('hold', 'users/1', '--reason', 'audit');
  await site.run('verify', '--all');
  expect((await site.cli('status')).stdout).toMatch(/^Last audit: the vault /m);
  await rm(site.resolve('vault/ledgers/all/holds'), { recursive: true });
  await rm(site.resolve('vault/holds'), { recursive: true });
  const { exit, stdout } = await site.cli('verify', '--all', '--json');
  expect([exit, stdout]).toEqual([1, expect.stringContaining('holds/users/00000001.json')]);
  expect(await listLosses()).toEqual([expect.stringMatching(/^page: .*missing or have changed: .*holds/)]);
  await site.run('catch-up', '--accept-loss');
  expect(await listLosses()).toEqual([]);
  await site.run('verify', '--all');
});
