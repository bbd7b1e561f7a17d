/** What `serve` and the commands delete in a second vault, from the config to the files that are left. */

import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { startBucketServer } from '#bench/support/bucket-server.ts';
import type { Vault } from '#core/vault.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { forgetBackups } from '#features/prune/forget.ts';
import { holdBackup, releaseHolds } from '#features/prune/hold.ts';
import type { PruneRequest } from '#features/prune/prune.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import type { SyncRequest } from '#features/serve/jobs/sync-second-vault.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { NEW_YEAR, trust } from '../../support/retention/accounts.ts';
import type { RetentionSite, SiteConfig } from '../../support/retention/site.ts';
import { NODE } from '../../support/retention/site.ts';
import { useRetentionSites } from '../../support/retention/use-site.ts';

const createSite = useRetentionSites();
const FOLDER = { folder: 'second' };

async function sync(site: RetentionSite, request: SyncRequest = { appliesRetention: true }) {
  const ctx = await site.load();
  return syncSecondVault(ctx, ctx.signal, request);
}

/** Three backups in both vaults, before any retention. */
async function copyThree(config: SiteConfig): Promise<RetentionSite> {
  const site = createSite({ retention: 'keepLast: 1', ...config });
  for (const time of NEW_YEAR) await site.backUp(time);
  await sync(site, {});
  return site;
}

const prune = async (site: RetentionSite, request: PruneRequest = {}) =>
  (await pruneBackups(await site.load(), request)).nodes[0];
const readSiteEvidence = async (site: RetentionSite) =>
  readEvidence({ vault: (await site.load()).vault, network: undefined, trust }, NODE, site.now());

function overwrite(
  site: RetentionSite,
  path: string,
  change = (bytes: Buffer): Uint8Array => bytes.toReversed(),
): void {
  const bytes = readFileSync(site.resolve(path));
  rmSync(site.resolve(path));
  writeFileSync(site.resolve(path), change(bytes));
}

describe('a second folder', () => {
  test('follows the node’s own policy, and expires only when that is asked for that node', async () => {
    const site = await copyThree({ second: FOLDER });
    await prune(site);
    await sync(site, {});
    await sync(site, { appliesRetention: true, nodes: ['other'] });
    expect(site.listStored('second')).toEqual([1, 2, 3]);

    site.configure({ node: 'retention: { keepLast: 2 }' });
    await sync(site);
    expect(site.listStored('second')).toEqual([2, 3]);
  });

  test.each<[string, number[], (site: RetentionSite) => void]>([
    ['VaultOutdated', [1, 2, 3], (site) => rmSync(site.resolve(`vault/${getManifestKey(NODE, 3)}`))],
    ['CopyDamaged', [2, 3], (site) => overwrite(site, `second/${site.dumps[2]}`, () => Buffer.of(1))],
  ])('keeps, after a copy that fails with %s, %j', async (name, kept, spoil) => {
    const site = await copyThree({ second: FOLDER });
    await prune(site);
    await sync(site, {});
    spoil(site);

    expect([(await sync(site)).failures.get(NODE)?.name, site.listStored('second')]).toEqual([name, kept]);
  });

  test.each<[string | undefined, boolean, number[]]>([
    [undefined, true, [2, 3, 4]],
    [undefined, false, [1, 2, 3]],
    ['keepLast: 3', true, [1, 2, 3]],
  ])(
    'that is full, with its own policy %s and retention %s, ends with %j',
    async (retention, appliesRetention, kept) => {
      const site = await copyThree({ retention: 'keepLast: 2', second: { ...FOLDER, retention } });
      await prune(site);
      await sync(site, {});
      site.configure({ retention: 'keepLast: 3' });
      await site.backUp('2027-01-02');

      // The transfer of a fourth dump fails as on a full disk.
      const ctx = await site.load();
      const read: Vault['read'] = (key, ...rest) => {
        if (key !== site.dumps[3] || site.listStored('second').length < 3) return ctx.vault.read(key, ...rest);
        throw new VaultUnavailable('it is full', 'Free space.', {
          cause: Object.assign(new Error('full'), { code: 'ENOSPC' }),
        });
      };
      await syncSecondVault({ ...ctx, vault: { ...forwardVault(ctx.vault), read } }, ctx.signal, { appliesRetention });
      expect(site.listStored('second')).toEqual(kept);
    },
  );

  test('reads its own copy before that replaces others in the history', async () => {
    const site = await copyThree({ second: { ...FOLDER, retention: 'keepLast: 1, history: forever' } });
    overwrite(site, `second/${site.dumps[2]}`);
    await site.runPass();

    expect(site.listStored('second')).toEqual([2, 3]);
    expect(await readSiteEvidence(site)).toMatchObject({
      damage: [{ vault: 'second', seq: 3 }],
      read: { first: [], second: [{ from: 2, to: 2 }] },
    });
  });

  test.each<[string, SiteConfig]>([
    ['time zone', { timeZone: 'Pacific/Auckland' }],
    ['policy', { retention: 'keepLast: 1' }],
  ])('that was away when `prune` applied another %s has its own week', async (_, change) => {
    const site = await copyThree({ retention: 'yearly: 7', second: FOLDER });
    await site.runPass();
    renameSync(site.resolve('second'), site.resolve('shelf'));
    site.configure(change);
    await prune(site);
    expect(existsSync(site.resolve('second'))).toBe(false);

    renameSync(site.resolve('shelf'), site.resolve('second'));
    site.configure({ node: 'pruningWindow: 20 days' });
    await prune(site);
    await site.runPass();
    expect([site.listStored(), site.listStored('second')]).toEqual([[3], [2, 3]]);
  });

  test('is previewed by its own policy, for `prune` and for a release', async () => {
    const site = await copyThree({ second: { ...FOLDER, retention: 'keepLast: 2' } });
    const request = { backup: 'bank/2', reason: 'an audit' };
    await holdBackup(await site.load(), { ...request, dryRun: true });
    expect(await prune(site, { dryRun: true })).toMatchObject({
      expired: ['bank/1', 'bank/2'],
      secondVault: { expired: ['bank/1'] },
    });

    await holdBackup(await site.load(), request);
    const release = await releaseHolds(await site.load(), { ...request, dryRun: true }, async () => {});
    expect(release).toMatchObject({ expires: ['bank/2'], expiresInSecondVault: [] });
    expect((await prune(site))?.expired).toEqual(['bank/1']);
  });

  test('repairs a damaged backup, but not in a dry run', async () => {
    const site = await copyThree({ retention: 'keepLast: 3', second: FOLDER });
    rmSync(site.resolve(`vault/${site.dumps[0]}`));
    await prune(site, { damaged: true, dryRun: true });
    expect([site.listStored(), (await readSiteEvidence(site)).damage]).toEqual([[2, 3], []]);

    await prune(site, { damaged: true });
    expect(site.listStored()).toEqual([1, 2, 3]);
  });

  test('loses only the named copy to `--forget`, and still has its week afterwards', async () => {
    const site = await copyThree({ second: { ...FOLDER, retention: 'keepLast: 3, yearly: 7' } });
    await site.runPass();
    site.configure({ node: 'enabled: false', second: { ...FOLDER, retention: 'keepLast: 1' } });
    await site.setTime('2027-01-06');

    const preview = await forgetBackups(await site.load(), { forget: ['bank/1'], dryRun: true });
    expect([preview.nodes[0]?.notes, site.listStored('second')]).toEqual([
      ['1 backup would be removed from the second vault'],
      [1, 2, 3],
    ]);
    await forgetBackups(await site.load(), { forget: ['bank/1'] });
    expect(site.listStored('second')).toEqual([2, 3]);
    await sync(site);
    expect(site.listStored('second')).toEqual([2, 3]);
  });
});

describe('a second bucket', () => {
  let server: Awaited<ReturnType<typeof startBucketServer>>;
  let bucket: CountingVault;
  beforeEach(async () => {
    server = await startBucketServer();
    bucket = new CountingVault();
    server.buckets.set('second', bucket);
  });
  afterEach(() => server.stop());

  const describeBucket = (more = '', file = './login'): SiteConfig => {
    const credentials = `credentials: { accessKeyId: { file: ${file} }, secretAccessKey: { file: ${file} } }`;
    return {
      more: `secondVault: { s3: { bucket: second, region: us-east-1, endpoint: "${server.endpoint}", pathStyle: true, ${credentials} }, ${more} }`,
    };
  };
  const listCopies = ({ dumps }: RetentionSite) =>
    dumps.flatMap((key, index) => (bucket.objects.has(key) ? index + 1 : []));

  async function fillBucket(): Promise<RetentionSite> {
    const site = createSite({ retention: 'keepLast: 1', ...describeBucket() });
    writeFileSync(site.resolve('login'), randomUUID(), { mode: 0o600 });
    await site.live(NEW_YEAR.slice(1));
    return site;
  }

  test('keeps every copy without a policy, and for a week after its first', async () => {
    const site = await fillBucket();
    expect((await prune(site, { dryRun: true }))?.secondVault?.notShown).toContain('no policy');

    site.configure(describeBucket('retention: { keepLast: 1 }'));
    await site.passAt('2027-01-02');
    expect([listCopies(site), (await site.listWaits('second')).length]).toEqual([[1, 2], 1]);
    await site.passAt('2027-01-09T01:00Z');
    expect(listCopies(site)).toEqual([2]);

    site.configure(describeBucket());
    await site.live(['2027-01-10']);
    site.configure(describeBucket('retention: { keepLast: 1 }'));
    await site.runPass();
    expect(listCopies(site)).toEqual([2, 3]);
  });

  test('without a policy gets only the tombstones of `--forget`', async () => {
    const site = await fillBucket();
    site.configure({ node: 'enabled: false' });
    await site.setTime('2027-01-06');

    await forgetBackups(await site.load(), { forget: [NODE] });
    expect([site.listStored(), listCopies(site), bucket.objects.has(getTombstoneKey(NODE, 2))]).toEqual([
      [],
      [1, 2],
      true,
    ]);
  });

  test('whose credentials are missing does not inherit the copies of an earlier second vault', async () => {
    const site = await copyThree({ second: FOLDER });
    site.configure({ second: undefined, ...describeBucket('retention: { yearly: 7 }', './missing') });
    await prune(site);
    expect(site.listStored()).toEqual([2, 3]);
  });
});

test('a pass that fails is on record until one finishes', async () => {
  const site = await copyThree({});
  const manifest = `vault/${getManifestKey(NODE, 2)}`;
  overwrite(site, manifest);
  await expect(site.runPass()).rejects.toMatchObject({ name: 'RetentionRefused' });
  expect((await readSiteEvidence(site)).failures).toMatchObject([{ task: 'retention', name: 'RetentionRefused' }]);

  overwrite(site, manifest);
  await site.runPass();
  expect([site.listStored(), (await readSiteEvidence(site)).failures]).toEqual([[3], []]);
});

test('a node’s own policy applies, and nothing expires once it has left the config', async () => {
  const site = createSite({ retention: 'keepLast: 1', node: 'retention: { keepLast: 2 }' });
  await site.live(NEW_YEAR, { run: { hasOwnRetention: true } });
  site.configure({ node: undefined });
  await prune(site);
  expect(site.listStored()).toEqual([2, 3]);
});

test('a hold’s end is read in the config’s time zone', async () => {
  const site = await copyThree({ timeZone: 'America/New_York' });
  await holdBackup(await site.load(), { backup: 'bank/1', reason: 'an audit', until: '2027-01-02T12:00' });
  await site.passAt('2027-01-02T16:00Z');
  expect(site.listStored()).toEqual([1, 3]);
  await site.passAt('2027-01-02T18:00Z');
  expect(site.listStored()).toEqual([3]);
});

test('`--accept-gap` accepts only the named gap', async () => {
  const site = await copyThree({});
  await site.backUp('2027-01-02');
  for (const seq of [1, 3]) rmSync(site.resolve(`vault/${getManifestKey(NODE, seq)}`));
  expect((await prune(site, { acceptGap: ['bank/1'] }))?.error?.name).toBe('RetentionRefused');
});
