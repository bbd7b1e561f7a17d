import { existsSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { pruneBackups } from '#features/prune/prune.ts';
import { applyNodeRetention, expireBackupsInSecondVault } from '#features/prune/retention.ts';
import { previewRetention } from '#features/status/plan/node-plan.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listPolicyWaits, openRetentionLog } from '#vault/policy/state.ts';
import { runToyBackup } from '../../support/sets/toy-sets.ts';
import { SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const YEARS = ['2024', '2025', '2026'];

const load = (policy: string, ofSecond = '') =>
  folder.load([SET_NODE], { more: `retention: ${policy}\nsecondVault: { folder: ./second, ${ofSecond} }` });

/** A scheduled pass in both vaults. Resolves to the number of backups that each has, and to the counts of its waits. */
async function runPass(...policies: Parameters<typeof load>) {
  const vault = folder.openVault();
  const second = createFolderVault(folder.resolve('second'));
  const ctx = { ...(await load(...policies)), vault };
  await applyNodeRetention(ctx, 'toy-1', ctx.signal);
  await copyMissingVaultObjects(vault, second);
  await expireBackupsInSecondVault(ctx, second, { folder: './second' }, ctx.signal, {});
  const log = openRetentionLog(vault, 'toy-1', { trust: await resolveTrustedKeys(vault, [folder.keys.publicKey]) });
  const count = (name: string) =>
    YEARS.filter((year) => existsSync(folder.resolve(`${name}/sets/toy-1/runs/in-${year}/1/app.bin`))).length;
  const listWaits = async (role: 'first' | 'second') =>
    (await listPolicyWaits(log, role)).map(({ backups }) => backups);
  return { kept: [count('vault'), count('second')], waits: [await listWaits('first'), await listWaits('second')] };
}

async function keepThreeYears(ofSecond?: string) {
  for (const year of YEARS) {
    const now = () => new Date(`${year}-10-01T00:00:00Z`);
    await runToyBackup({ vault: folder.openVault(), keys: folder.keys, now }, `in-${year}`);
  }
  await runPass('{ yearly: 7 }', ofSecond);
}

describe('a shortened policy under serve', () => {
  test('waits in both vaults, until prune applies it', async () => {
    await keepThreeYears();
    expect(await runPass('{ yearly: 1 }')).toEqual({ kept: [3, 3], waits: [[2], [2]] });
    const preview = await previewRetention(await load('{ yearly: 1 }'), folder.openVault(), 'toy-1', { yearly: 1 });
    expect(preview).toMatchObject({ sets: YEARS.map(() => ({ keep: true })) });
    await pruneBackups(await load('{ yearly: 1 }'), { dryRun: true });
    expect((await runPass('{ yearly: 1 }')).kept).toEqual([3, 3]);
    await pruneBackups(await load('{ yearly: 1 }'), {});
    expect(await runPass('{ yearly: 1 }')).toEqual({ kept: [1, 1], waits: [[], []] });
  });

  test('does not wait after prune has applied it first', async () => {
    await keepThreeYears();
    await pruneBackups(await load('{ yearly: 1 }'), {});
    expect(await runPass('{ yearly: 1 }')).toEqual({ kept: [1, 1], waits: [[], []] });
  });

  test.each(['retention: { yearly: 1 }', ''])(
    'of the second vault alone (%j) is announced before prune ends its wait',
    async (after) => {
      await keepThreeYears('retention: { yearly: 9 }');
      const prune = async () => pruneBackups(await load('{ yearly: 1 }', after), {});
      await prune();
      expect(await runPass('{ yearly: 1 }', after)).toEqual({ kept: [1, 3], waits: [[], [2]] });
      await prune();
      expect((await runPass('{ yearly: 1 }', after)).kept).toEqual([1, 1]);
    },
  );
});
