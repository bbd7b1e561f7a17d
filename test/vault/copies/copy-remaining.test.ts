/** What the copy records as copied, and what it does with the files that it finds in the second vault. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { StoredState } from '#core/chain/stored-state.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listStates } from '#vault/chain/stored-states.ts';
import { isCopied, openCopyProgress, readCopiedBackups } from '#vault/copies/copied-backups.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { inspectSecondVault } from '#vault/copies/inspect-copy.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { NETWORK, writeChainRuns } from '../../support/growth/long-histories.ts';
import {
  type Accounts,
  createAccounts,
  DAYS,
  fillSecondAccount,
  freeze,
  LAST,
  NEW_YEAR,
} from '../../support/retention/accounts.ts';
import { NODE } from '../../support/retention/site.ts';
import { keys } from '../../support/retention/use-site.ts';

let site: Accounts;
beforeEach(() => {
  site = createAccounts();
});

const copy = (options: Parameters<typeof copyMissingVaultObjects>[2] = {}, from = site.first, to = site.second) =>
  copyMissingVaultObjects(from, to, { tracking: 'complete', ...options });

const reverse = (vault: CountingVault, key: string): void =>
  vault.overwrite(key, vault.objects.get(key)?.toReversed() ?? Buffer.of());

async function listRecorded(from = site.first, to = site.second): Promise<number[]> {
  const copied = await readCopiedBackups(from, NODE, to);
  return [1, 2, 3, 4].filter((seq) => isCopied(copied, seq));
}

describe('the record of copies', () => {
  test.each<[string, () => unknown]>([
    ['is cold', () => freeze(site.first, (key) => key === site.getDump(2))],
    ['has a changed receipt', () => reverse(site.first, site.getReceipt(2))],
    ['has lost a receipt', () => site.first.remove(site.getReceipt(2))],
    ['has other bytes in the second vault', () => site.second.putOnce(site.getDump(2), Buffer.of(1))],
  ])('leaves out a backup that %s, in each copy', async (_, spoil) => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await spoil();

    for (let round = 0; round < 2; round += 1) {
      await expect(copy()).rejects.toBeInstanceOf(LedgerholdError);
      expect(await listRecorded()).toEqual([1, 3]);
    }
  });

  test('leaves out an expired backup whose file does not arrive, until it does', async () => {
    site = await fillSecondAccount(NEW_YEAR);
    const third = new CountingVault();
    reverse(site.second, site.getDump(1));
    await expect(copy({}, site.second, third)).rejects.toMatchObject({ name: 'CopyRefused' });
    expect(await listRecorded(site.second, third)).toEqual([2, 3]);

    reverse(site.second, site.getDump(1));
    await copy({}, site.second, third);
    expect([await listRecorded(site.second, third), site.listStored(third)]).toEqual([
      [1, 2, 3],
      [1, 2, 3],
    ]);
  });

  test('lets an expired backup be copied once, and again to an empty disk at the same address', async () => {
    site = await fillSecondAccount(NEW_YEAR);
    const disk = new CountingVault();
    const empty = new CountingVault();
    await copy({}, site.second, disk);
    await disk.remove(site.getDump(1));

    for (const to of [disk, empty]) await copy({}, site.second, to);
    expect([site.listStored(disk), site.listStored(empty)]).toEqual([
      [2, 3],
      [1, 2, 3],
    ]);
  });

  test('calls no backup copied that it has no room to name', async () => {
    const lacking = Array.from({ length: 40 }, (_, n) => 80 - 2 * n);
    await (await openCopyProgress(site.first, NODE, site.second)).record(81, lacking);

    const copied = await readCopiedBackups(site.first, NODE, site.second);
    expect([1, ...lacking, 81, 82].filter((seq) => isCopied(copied, seq))).toEqual([1, 81]);
    expect(copied?.lackingCount).toBe(40);
  });
});

describe('in the second vault', () => {
  test('a file of another backup under a new backup’s key is replaced', async () => {
    await site.backUp(DAYS.slice(0, 1), { isCopied: false });
    const bytes = site.first.objects.get(site.getDump(1)) ?? Buffer.of();
    await site.second.putOnce(site.getDump(1), bytes.toReversed());

    await copy({ janitor: site.second });
    expect(site.second.objects.get(site.getDump(1))).toEqual(bytes);
  });

  test('the tombstone of another backup does not expire a new one', async () => {
    const key = getTombstoneKey(NODE, 1);
    await site.second.putOnce(key, (await fillSecondAccount(NEW_YEAR)).first.objects.get(key) ?? Buffer.of());
    await site.backUp(DAYS.slice(0, 1), { isCopied: false });

    await copy({ janitor: site.second });
    expect([site.second.objects.has(key), site.listStored(site.second)]).toEqual([false, [1]]);
  });

  test.each([/manifests\/0+1\.json/, /manifests\/0+1-.*sig/, /end\.json/, /\.bin/])(
    'a recheck reports a change of %s, deletes nothing, and puts back what a person removes',
    async (pattern) => {
      await site.backUp(NEW_YEAR);
      const key = [...site.second.objects.keys()].find((each) => pattern.test(each)) ?? '';
      const recheck = () => copy({ recheck: 'documents', janitor: site.second });
      reverse(site.second, key);
      await expect(recheck()).rejects.toMatchObject({ name: 'CopyDamaged', message: expect.stringContaining(key) });

      expect(await site.second.remove(key)).toBe(true);
      await recheck();
      expect(site.second.objects.get(key)).toEqual(site.first.objects.get(key));
    },
  );

  test('a backup that has expired there is not copied again from an older first vault, which may expire it again', async () => {
    await site.backUp(NEW_YEAR);
    const older = site.first.copy();
    await site.expire(1);
    await copy();
    await site.second.remove(site.getDump(1));
    await copy({ recheck: 'documents' }, older);
    expect(site.listStored(site.second)).toEqual([2, 3]);

    await site.retain(LAST, older);
    await expect(copy({ recheck: 'documents' }, older)).resolves.toBeDefined();
  });

  test.each<[string, () => unknown]>([
    ['ok', () => {}],
    ['lagging', () => site.backUp(['2027-01-02'], { isCopied: false })],
    ['damaged', () => site.second.objects.set(site.getDump(3), Buffer.of(1))],
    ['damaged', () => reverse(site.second, getManifestKey(NODE, 3))],
    ['behind', () => site.first.remove(getManifestKey(NODE, 3))],
  ])('the check finds the state %s', async (state, change) => {
    await site.backUp(NEW_YEAR);
    await change();
    expect((await inspectSecondVault(site.first, site.second, NODE)).state).toBe(state);
  });
});

test('after summaries in both vaults, tombstones and lost files are still copied, and a file that returns is deleted', async () => {
  await site.backUp(
    Array.from({ length: 35 }, (_, n) => new Date(Date.UTC(2026, 11, 1, n)).toISOString()),
    { isCopied: false },
  );
  const bytes = site.first.objects.get(site.getDump(1)) ?? Buffer.of();
  await site.retain({ ...LAST, keep: { keepLast: 3 } });
  await copy();
  await (await site.prepareSecond(LAST)).apply();

  await site.second.remove(site.getDump(34));
  await site.first.putOnce(site.getDump(1), bytes);
  await site.retain({ ...LAST, keep: { keepLast: 2 } });
  await copy();
  await (await site.prepareSecond(LAST)).apply();
  expect([site.listStored(site.first), site.listStored(site.second)]).toEqual([
    [34, 35],
    [34, 35],
  ]);
});

describe('a chain’s stored states', () => {
  const getStem = (block: number): string => `states/chain/${String(block).padStart(12, '0')}_${'a'.repeat(16)}`;
  const listBlocks = async () =>
    (await listStates(site.second, 'chain')).map(({ document }) => document?.value.head.number);

  async function store(vault: CountingVault, number: number, isPartial = false): Promise<void> {
    const archive = {
      key: `${getStem(number)}.tar`,
      size: 1,
      sha256: sha256(Buffer.of(1)),
      content: 'tar',
      encodings: [],
      plain: { size: 1 },
    };
    const about = { format: 'ledgerhold/chain-state/1', network: NETWORK, node: 'chain', seq: 1, database: 'geth' };
    const times = { storedAt: toInstant(new Date(number)), startMilliseconds: 0, importMilliseconds: 0 };
    const head = { number, hash: `0x${'0'.repeat(64)}`, stateRoot: '' };
    const state = { ...about, ...times, head, archive, isPartial, lacksPrivateState: false, signer: archive.sha256 };

    await vault.putOnce(archive.key, Buffer.of(1));
    await putSigned(vault, keys.signer, `${getStem(number)}.json`, StoredState.parse(state));
  }

  beforeEach(async () => {
    for (const block of [5, 6, 7]) await store(site.second, block);
  });

  test('are copied if they are finished and whole, and replace the oldest copies', async () => {
    await writeChainRuns({ vault: site.first, keys, node: 'chain' }, await buildToyChain([{}]), [site.clock.now()]);
    for (const block of [1, 2, 3]) await store(site.first, block, block === 2);
    site.first.overwrite(`${getStem(3)}.tar`, Buffer.of(2));

    await copy({ janitor: site.second });
    expect(await listBlocks()).toEqual([7, 1]);
  });

  test('expire in the second account, except the newest two', async () => {
    await site.prune({ ...LAST, hasStates: true });
    expect(await listBlocks()).toEqual([7, 6]);
  });
});
