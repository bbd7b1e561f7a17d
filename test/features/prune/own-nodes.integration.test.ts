/** Whose copies a machine prunes, if a node of its config has `enabled: false`. */

import { expect, test } from '@jest/globals';
import { formatNetworkSections } from '#cli/render/sets/status.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { rememberNewestBackups } from '#features/shared/inventory/known-backups.ts';
import { readOtherNodes } from '#features/status/network/other-nodes.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { NODE, type RetentionSite } from '../../support/retention/site.ts';
import { useRetentionSites } from '../../support/retention/use-site.ts';

const createSite = useRetentionSites();
const schedule = toRecordedSchedule({ enabled: true, everySeconds: 86_400, timeZone: 'UTC' });

/** The first vault has the last of three backups, and the second all. This machine has noted none of them. */
async function createSiteWithCopies(): Promise<RetentionSite> {
  const site = createSite({ retention: 'keepLast: 1', second: { folder: 'second', retention: 'keepLast: 3' } });
  await site.live(['2026-12-01', '2026-12-02', '2026-12-03'], { run: { schedule } });
  return site;
}

const disable = (site: RetentionSite): void =>
  site.configure({ nodes: { [NODE]: false, other: true }, second: { folder: 'second', retention: 'keepLast: 1' } });

const noteBackup = async (site: RetentionSite) =>
  rememberNewestBackups(await site.load(), [{ name: NODE, kind: 'sets' }]);

async function listCopiesAfterPass(site: RetentionSite): Promise<number[]> {
  const ctx = await site.load();
  await syncSecondVault(ctx, ctx.signal, { appliesRetention: true });
  return site.listStored('second');
}

const preview = async (site: RetentionSite) =>
  (await pruneBackups(await site.load(), { dryRun: true })).nodes.find(({ node }) => node === NODE);

async function listOthers(site: RetentionSite) {
  const ctx = await site.load();
  return readOtherNodes(ctx, ctx.vault);
}

test('the copies of a node that this machine has retired expire, as the preview says', async () => {
  const site = await createSiteWithCopies();
  await noteBackup(site);
  disable(site);

  expect(await listOthers(site)).toEqual({ answer: [] });
  expect(await preview(site)).toMatchObject({ expired: [], secondVault: { expired: ['bank/1', 'bank/2'] } });
  expect(await listCopiesAfterPass(site)).toEqual([3]);
});

test('a standby deletes no copy, also after it has backed the node up, or a person has run `prune` there', async () => {
  const site = await createSiteWithCopies();
  disable(site);
  await noteBackup(site);
  await pruneBackups(await site.load(), { node: NODE });

  expect(await listOthers(site)).toMatchObject({ answer: [{ node: NODE, isBackedUpElsewhere: true }] });
  expect(await preview(site)).toBeUndefined();
  expect(await listCopiesAfterPass(site)).toEqual([1, 2, 3]);
});

test('without a record, the copies stay until a person runs the command that `status` prints', async () => {
  const site = await createSiteWithCopies();
  disable(site);
  await site.setTime('2026-12-08');

  const status = await createNetworkStatusReader(await site.load())();
  expect(formatNetworkSections(status, false, String).flat()).toContainEqual(
    expect.stringMatching(/^bank: no record shows .*prune --node bank/),
  );
  expect(await listCopiesAfterPass(site)).toEqual([1, 2, 3]);

  await pruneBackups(await site.load(), { node: NODE });
  expect(await listOthers(site)).toEqual({ answer: [] });
  expect(await listCopiesAfterPass(site)).toEqual([3]);
});
