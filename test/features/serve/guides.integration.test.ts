import { cpSync, rmSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { forgetBackups } from '#features/prune/forget.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { NODE, type RetentionSite, type SiteConfig } from '../../support/retention/site.ts';
import { useRetentionSites } from '../../support/retention/use-site.ts';

const createSite = useRetentionSites();

const SECOND = { folder: 'second', retention: 'yearly: 7' };
const MONTH = ['2027-01-09', '2027-01-16', '2027-01-23', '2027-01-30'];

/** A backup and `serve --once` at each time. Resolves to the alarms that were raised. */
async function serve(site: RetentionSite, times: readonly string[]): Promise<string[]> {
  const from = site.events.length;
  for (const time of times) {
    await site.backUp(time);
    await serveOnce(await site.load());
  }
  // The backup before the last stays until the last has been read back, which follows retention.
  await site.runPass();

  const raised = site.events.slice(from).flatMap(({ message }) => /^\S+: ([A-Z_]+) raised/.exec(message)?.[1] ?? []);
  // Toy backups do not fit the config's database.
  return raised.filter((alarm) => !['RPO_EXCEEDED', 'SET_UNPROVEN'].includes(alarm));
}

/** Only the second vault keeps the first backup, which is last year's. */
async function keepLastYear(config: SiteConfig): Promise<RetentionSite> {
  const site = createSite({ ...config, second: SECOND });
  await serve(site, ['2026-12-31', '2027-01-01']);
  expect([site.listStored(), site.listStored('second')]).toEqual([[2], [1, 2]]);
  return site;
}

describe('a month after the second vault has become the first', () => {
  function promote(site: RetentionSite): void {
    rmSync(site.resolve('vault'), { recursive: true });
    site.configure({ folder: 'second', retention: undefined, second: { ...SECOND, folder: 'third' } });
  }

  test('the new second vault has last year, and putting `retention` back was announced', async () => {
    const site = await keepLastYear({ retention: 'keepLast: 1' });
    promote(site);
    expect(await serve(site, ['2027-01-02'])).toEqual([]);

    site.configure({ retention: 'keepLast: 1' });
    expect(await serve(site, MONTH)).toEqual(['POLICY_SHORTENED']);
    expect([site.listStored('second'), site.listStored('third')]).toEqual([[7], [1, 7]]);
  });

  test('a node’s own short policy has not cost it last year', async () => {
    const site = await keepLastYear({ node: 'retention: { keepLast: 1 }' });
    promote(site);
    expect(await serve(site, ['2027-01-02'])).toEqual(['POLICY_SHORTENED']);
    expect(site.listStored('second')).toEqual([1, 3]);

    expect(await serve(site, MONTH)).toEqual([]);
    expect([site.listStored('second'), site.listStored('third')]).toEqual([[7], [1, 7]]);
  });
});

test('a month after both vaults have moved, each has what its policy keeps, and nothing was raised', async () => {
  const site = await keepLastYear({ retention: 'keepLast: 1' });
  for (const folder of ['vault', 'second'])
    cpSync(site.resolve(folder), site.resolve(`new-${folder}`), { recursive: true });
  site.configure({ folder: 'new-vault', second: { ...SECOND, folder: 'new-second' } });

  expect(await serve(site, ['2027-01-02', ...MONTH])).toEqual([]);
  expect([site.listStored('new-vault'), site.listStored('new-second')]).toEqual([[7], [1, 7]]);
});

test('a retired node keeps its backups until they are forgotten, and a month later nothing was raised', async () => {
  const site = await keepLastYear({ retention: 'keepLast: 1' });
  site.configure({ name: 'bank-eu' });
  expect(await serve(site, ['2027-01-02'])).toEqual([]);
  expect([site.listStored(), site.listStored('second')]).toEqual([
    [2, 3],
    [1, 2, 3],
  ]);

  await forgetBackups(await site.load(), { forget: [NODE] });
  expect(await serve(site, MONTH)).toEqual([]);
  expect([site.listStored(), site.listStored('second')]).toEqual([[7], [7]]);
});
