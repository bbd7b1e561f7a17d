import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { applyNodeRetention } from '#features/prune/retention.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createContext } from '#features/shared/context.ts';
import { run as pruneCopies } from '#lambdas/prune-copies/run.ts';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { readCopiedBackups } from '#vault/copies/copied-backups.ts';
import { countAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { createTestContext } from '../support/context.ts';
import { unpackRelease } from '../support/released.ts';

/** The time of the release's last pass. No recorded file has a later date. */
const RECORDED_AT = new Date('2025-01-02T00:00Z');
const BEFORE_END_OF_WEEK = new Date('2025-01-08T23:00Z');
const AFTER_END_OF_WEEK = new Date('2025-01-09T01:00Z');

/** The dates of the recorded files stay, and files that the test writes get the time of its clock. */
const createTimePorts = (time: Date) => ({
  clock: { now: () => time },
  convertFileTime: (date: Date): Date => (date > RECORDED_AT ? time : date),
});

describe('the records of retention that the twelfth release added', () => {
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    unpackRelease('twelfth', folder, 'retention');

    for (const site of ['changed', 'awaiting']) {
      const config = join(folder, site, 'ledgerhold.yaml');
      await generateSigningKeyFile(join(folder, site, 'signing-key.pem'));
      writeFileSync(
        config,
        readFileSync(config, 'utf8').replace('key.pem }', 'key.pem, earlier: [./public-key.pem] }'),
      );
    }
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  const countDumps = (vault: string): number =>
    readdirSync(join(folder, vault), { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.bin'))
      .length;

  /** Retention in the first vault, the copy, and retention in the second, as `serve` runs them. */
  async function runPass(site: string, time: Date): Promise<void> {
    const cwd = join(folder, site);
    const base = { ...createTestContext({ cwd }), ...createTimePorts(time) };
    const loaded = createContext(base, await loadConfig('ledgerhold.yaml', { cwd, env: base.childEnv }), {});
    const ctx = { ...loaded, vault: await loaded.openVault() };

    await applyNodeRetention(ctx, 'bank', ctx.signal);
    await syncSecondVault(ctx, ctx.signal, { appliesRetention: true });
  }

  test('an announced change of settings waits for the rest of its week, in both vaults', async () => {
    await runPass('changed', BEFORE_END_OF_WEEK);
    expect([countDumps('changed/vault'), countDumps('changed/second')]).toEqual([2, 2]);

    await runPass('changed', AFTER_END_OF_WEEK);
    expect([countDumps('changed/vault'), countDumps('changed/second')]).toEqual([1, 1]);
  });

  test('an announced change of settings waits for the rest of its week in the second account', async () => {
    const path = join(folder, 'account/second');
    const prune = (time: Date) => {
      const { clock, convertFileTime } = createTimePorts(time);
      return pruneCopies(
        {},
        {
          network: 'toy-net',
          vault: createFolderVault(path, undefined, convertFileTime),
          janitor: createFolderJanitor(path, convertFileTime),
          copies: { list: async () => [], remove: async () => 'removed' },
          policy: { keep: { yearly: 7 }, timeZone: 'Pacific/Auckland' },
          fetchChosenAt: async () => new Date(0),
          clock,
          journal: { note: () => {}, failure: () => {} },
        },
      );
    };

    await prune(BEFORE_END_OF_WEEK);
    expect(countDumps('account/second')).toBe(2);

    await prune(AFTER_END_OF_WEEK);
    expect(countDumps('account/second')).toBe(1);
  });

  test('the backups that wait for their copy stay in the first vault until the second has them', async () => {
    const vault = createFolderVault(join(folder, 'awaiting/vault'));
    const recordedSecond = { url: 'file:///tmp/r12/awaiting/second' };
    expect(await readCopiedBackups(vault, 'bank', recordedSecond)).toEqual({ head: 1, lacking: [], lackingCount: 0 });
    expect(await countAwaitingCopy(vault, 'bank')).toBe(2);

    await runPass('awaiting', RECORDED_AT);
    expect([countDumps('awaiting/vault'), countDumps('awaiting/second')]).toEqual([3, 4]);

    await runPass('awaiting', RECORDED_AT);
    expect([countDumps('awaiting/vault'), countDumps('awaiting/second')]).toEqual([1, 4]);
    expect(await countAwaitingCopy(vault, 'bank')).toBe(0);
  });
});
