/** Each fact that the decision takes, from the vault's records to the files that are left. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import type { Result, VaultRole } from '#core/evidence/record.ts';
import { NodeName, toInstant } from '#core/names.ts';
import { CopyDrillRecord } from '#core/sets/drill.ts';
import { formatUserHolder } from '#core/sets/hold.ts';
import type { Reading } from '#core/sets/positions.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { CopyRetention } from '#lambdas/prune-copies/contract.ts';
import { recordCopyDrill } from '#vault/copies/copy-drills.ts';
import { getEvidenceKey, getManifestKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { requestForget } from '#vault/sets/forget-requests.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { openOwnRemovalLog, openRemovalLog, recordRemovals } from '#vault/sets/removals.ts';
import { giveUpIdentities } from '#vault/sets/rollbacks.ts';
import { placeUserHold, releaseBackup } from '#vault/sets/user-holds.ts';
import type { CountingVault } from '../../fakes/counting-vault.ts';
import { NETWORK } from '../../support/growth/long-histories.ts';
import {
  type Accounts,
  createAccounts,
  DAYS,
  freeze,
  HALF_DAYS,
  HISTORY,
  LAST,
  YEARLY,
} from '../../support/retention/accounts.ts';
import { NODE } from '../../support/retention/site.ts';
import { keys } from '../../support/retention/use-site.ts';
import { generateKeys, healthy, runToyBackup, WITH_IDENTITIES, whole } from '../../support/sets/toy-sets.ts';

type Place = 'first vault' | 'second vault' | 'second account';

const BY_ANN = { reason: 'an audit', by: 'ann' };
const JUNK = Buffer.from('{');

let site: Accounts;
beforeEach(() => {
  site = createAccounts();
});

const getVault = (place: Place) => (place === 'first vault' ? site.first : site.second);

/** A pass, three hours later. For a copy, all backups but the newest have expired in the first vault. */
async function listLeft(place: Place, policy: CopyRetention = LAST, spoil?: (vault: CountingVault) => unknown) {
  const older = site.listStored(site.first).slice(0, -1);
  if (place !== 'first vault' && older.length > 0) {
    await site.expire(...older);
    await site.copy();
  }
  await spoil?.(getVault(place));
  site.setTime(new Date(site.clock.now().getTime() + 3 * 3_600_000).toISOString());

  if (place === 'first vault') await site.retain(policy);
  else if (place === 'second vault') await (await site.prepareSecond(policy)).apply();
  else await site.prune(policy);

  return site.listStored(getVault(place));
}

const recordReads = (vault: VaultRole, ...seqs: number[]) =>
  site.record(...seqs.map((seq): Result => ({ kind: 'read', vault, seq, files: [] })));

describe.each<Place>(['first vault', 'second vault', 'second account'])('in the %s', (place) => {
  const role = place === 'first vault' ? 'first' : 'second';

  test('a hold and a restore each keep their backup, until they end', async () => {
    await site.backUp(DAYS);
    const until = new Date('2026-12-06');
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN, until);
    await placeRetentionHold({ node: NODE, seq: 2, by: 'a restore', until }, site.signing);
    expect(await listLeft(place)).toEqual([1, 2, 4]);

    site.setTime('2026-12-06');
    expect(await listLeft(place)).toEqual([4]);
  });

  test.each([
    ['a restore', [1, 3, 4]],
    [formatUserHolder('0123456789abcdef'), [1, 4]],
  ])('with the plain record of %s and a gap rule, %j stay', async (by, kept) => {
    await site.backUp(['2026-12-01', '2026-12-01T12:00Z', ...DAYS.slice(2)]);
    await placeRetentionHold({ node: NODE, seq: 1, by, until: new Date('2030-01-01') }, site.signing);
    expect(await listLeft(place, { ...LAST, pruningWindows: { bank: 50, other: 1 } })).toEqual(kept);
  });

  test('the newest backup from before an undone restore stays', async () => {
    await site.backUp(DAYS.slice(0, 2));
    site.setTime('2026-12-02T01:00Z');
    await site.recover('restored', 1);
    await site.backUp(DAYS.slice(2));
    site.setTime('2026-12-04T01:00Z');
    await site.recover('undone', 1);

    // A restore would choose the one before it.
    expect(await listLeft(place, LAST, (vault) => freeze(vault, (key) => key === site.getDump(2)))).toEqual(
      place === 'second account' ? [2, 4] : [1, 2, 4],
    );
  });

  test('the backup that a restore would choose stays, if the newest has a changed receipt', async () => {
    await site.backUp(DAYS);
    const key = site.getReceipt(4);
    expect(await listLeft(place, LAST, (vault) => vault.overwrite(key, JUNK))).toEqual([3, 4]);
  });

  test.each(['recipients', 'identity'])('the last backup with the earlier %s stays', async (note) => {
    await site.backUp(DAYS.slice(0, 2), { notes: { [note]: 'old' } });
    await site.backUp(DAYS.slice(2), { notes: { [note]: 'new' }, run: { reason: 'config-change' } });
    expect(await listLeft(place)).toEqual([2, 3, 4]);
  });

  test('an identity that was given up keeps nothing', async () => {
    await site.backUp(DAYS.slice(0, 1), { notes: { identity: 'old' } });
    await site.backUp(DAYS.slice(1, 2), { notes: { identity: 'new' }, run: { reason: 'config-change' } });
    await giveUpIdentities(site.signing, (await requireSetBySelector(site.first, 'bank/1')).manifest, 'ann');
    expect(await listLeft(place)).toEqual([2]);
  });

  test.each<[string, Record<string, Reading>]>([
    ['lacks the identities', healthy],
    ['is of unknown order', { ...healthy, ...whole, app: { status: 'unknown', reason: 'a test' } }],
  ])('a backup that %s does not replace the last complete one', async (_, readings) => {
    for (const [index, day] of DAYS.slice(0, 3).entries()) {
      site.setTime(day);
      const slot = toSlot(site.clock.now());
      const run = { ...WITH_IDENTITIES, node: NodeName.parse(NODE), protocol: 'canton' };
      await runToyBackup(
        { vault: site.first, keys, now: site.clock.now },
        slot,
        run,
        index === 2 ? readings : { ...healthy, ...whole },
      );
      site.dumps.push(`sets/bank/runs/${slot}/1/app.bin`);
      await site.copy();
    }
    expect(await listLeft(place)).toEqual([2, 3]);
  });

  test.each([
    [20, 100],
    [100, 20],
  ])('a noted pruning schedule of %d h and a window of %d h close gaps by the shorter', async (noted, bank) => {
    await site.backUp(HALF_DAYS, { notes: { pruningSeconds: String(noted * 3600) } });
    expect(await listLeft(place, { ...LAST, keep: { daily: 9 }, pruningWindows: { bank } })).toEqual([1, 2, 3]);
  });

  test('an imported year stays in the week of a change, also without its receipt', async () => {
    for (const [index, year] of ['2020', '2021'].entries())
      await site.backUp(DAYS.slice(index, index + 1), { startedAt: new Date(year), notes: { imported: 'dump.sql' } });
    await site.backUp(DAYS.slice(2));

    expect(await listLeft(place, YEARLY, (vault) => vault.overwrite(site.getReceipt(1), JUNK))).toEqual([1, 2, 4]);
    expect(await listLeft(place)).toEqual([1, 2, 4]);
  });

  test('an extra backup replaces no scheduled one', async () => {
    await site.backUp(DAYS.slice(0, 2));
    await site.backUp(DAYS.slice(2), { run: { extra: 'changes' } });
    expect(await listLeft(place)).toEqual([2, 4]);
  });

  test('a pinned backup stays', async () => {
    await site.backUp(DAYS.slice(0, 1), { run: { reason: 'pre-upgrade' } });
    await site.backUp(DAYS.slice(1));
    expect(await listLeft(place)).toEqual([1, 4]);
  });

  test('the backups from before a standstill stay for `maxSetAge`', async () => {
    await site.backUp(DAYS.slice(0, 1));
    await site.backUp(
      ['12-02', '12-09', '12-16', '12-23', '12-30'].map((day) => `2026-${day}`),
      { ledgerEnd: 20 },
    );
    await site.backUp(['2027-01-05'], { ledgerEnd: 20 });
    expect(await listLeft(place, { ...LAST, longestSetAgeHours: 1000 })).toEqual([1, 2, 7]);
    expect(await listLeft(place)).toEqual([7]);
  });

  test.each<[string, CopyRetention]>([
    ['the policy', { ...LAST, timeZone: 'Pacific/Auckland' }],
    ['the time zone', YEARLY],
  ])('a run across the local new year counts for the old one, also after a change of %s', async (_, after) => {
    await site.backUp(['2026-12-30']);
    await site.backUp(['2026-12-31T11:10Z'], { startedAt: new Date('2026-12-31T10:50Z') });
    await site.backUp(['2026-12-31T15:00Z']);

    const kept = await listLeft(place, { ...YEARLY, timeZone: 'Pacific/Auckland' });
    expect(kept).toContain(2);
    expect(await listLeft(place, after)).toEqual(kept);
  });

  test('the history that a restore has left stays, also in the week after `history` is removed', async () => {
    await site.backUp(DAYS.slice(0, 2));
    site.setTime('2026-12-02T01:00Z');
    await site.recover('restored', 1);
    await site.backUp(DAYS.slice(2));
    await recordReads(role, 1, 2, 3, 4);

    const kept = await listLeft(place, HISTORY);
    expect(kept).toContain(2);
    expect(await listLeft(place)).toEqual(kept);
  });

  test('a truncated backup replaces no other', async () => {
    await site.backUp(DAYS);
    expect(await listLeft(place, LAST, (vault) => vault.overwrite(site.getDump(4), JUNK))).toEqual([3, 4]);
  });

  test.each<[string, () => Result[], number[]]>([
    ['a read', () => [{ kind: 'read', vault: role, seq: 1, files: [] }], [1, 4]],
    ['a passed test', () => [{ kind: 'restore', seq: 2 }], [2, 4]],
    ['an old failed test', () => [{ kind: 'restore', seq: 2, failure: 'no' }], [4]],
    ['a failed test', () => [{ kind: 'restore', seq: 4, failure: 'no' }], [3, 4]],
    ['a key that opens', () => [{ kind: 'key', seq: 2, opened: true }], [2, 4]],
    ['a key that fails on an old backup', () => [{ kind: 'key', seq: 2, opened: false }], [4]],
    ['a key that fails', () => [{ kind: 'key', seq: 4, opened: false }], [3, 4]],
    ['damage', () => [{ kind: 'damaged', vault: role, seq: 4, file: site.getDump(4), text: 'rot' }], [3, 4]],
  ])('the evidence of %s counts, unless it is another account’s', async (_, listResults, kept) => {
    await site.backUp(DAYS);
    await site.record(...listResults());
    expect(await listLeft(place)).toEqual(place === 'second account' ? [4] : kept);
  });
});

describe.each<[Place, VaultRole, VaultRole]>([
  ['first vault', 'first', 'second'],
  ['second vault', 'second', 'first'],
])('in the %s', (place, role, otherRole) => {
  beforeEach(() => site.backUp(DAYS));

  test('a read or damage in the other vault keeps nothing', async () => {
    await recordReads(otherRole, 1);
    await site.record({ kind: 'damaged', vault: otherRole, seq: 4, file: site.getDump(4), text: 'rot' });
    expect(await listLeft(place)).toEqual([4]);
  });

  test('nothing expires while the newest evidence cannot be read', async () => {
    await site.first.putOnce(getEvidenceKey(NODE, 1), JUNK);
    expect(await listLeft(place)).toEqual([1, 2, 3, 4]);
  });

  test('a cold backup leaves the newest that can be restored at once', async () => {
    expect(await listLeft(place, LAST, (vault) => freeze(vault, (key) => key === site.getDump(4)))).toEqual([3, 4]);
  });

  test('nothing expires while a manifest is cold', async () => {
    expect(await listLeft(place, LAST, (vault) => freeze(vault, (key) => key === getManifestKey(NODE, 2)))).toEqual([
      1, 2, 3, 4,
    ]);
  });

  test('the history waits for a read in this vault, and records which', async () => {
    await recordReads(otherRole, 4);
    expect(await listLeft(place, HISTORY)).toEqual([1, 2, 3, 4]);
    expect(await site.readState()).toMatchObject({
      [role]: { readBack: { waiting: [1, 2, 3], needs: [4] } },
      [otherRole]: { readBack: null },
    });

    await recordReads(role, 4);
    expect([await listLeft(place, HISTORY), (await site.readState())[role].readBack]).toEqual([[4], null]);
  });

  test('a backup that has failed its test is not the only one of its year', async () => {
    await site.backUp(['2027-01-01']);
    site.setTime('2027-01-09');
    await site.record({ kind: 'restore', seq: 4, failure: 'no' });
    expect(await listLeft(place, YEARLY)).toContain(3);
  });

  test('a hold does not end by a clock that has jumped', async () => {
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN, new Date('2026-12-20'));
    site.setTime('2027-06-01');
    expect(await listLeft(place)).toEqual([1, 4]);
  });

  test('a standstill does not end by a clock that has jumped', async () => {
    await site.backUp(['2026-12-05'], { ledgerEnd: 40 });
    site.setTime('2027-06-01');
    expect(await listLeft(place)).toEqual([1, 2, 3, 4, 5]);
  });

  test('a damaged backup hides no standstill', async () => {
    await site.backUp(['2026-12-05'], { ledgerEnd: 40 });
    await site.backUp(['2026-12-06']);
    expect(await listLeft(place, LAST, (vault) => vault.overwrite(site.getDump(6), JUNK))).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test('the loss of a node’s own policy stops expiry only in the first vault', async () => {
    await site.backUp(['2026-12-05'], { run: { hasOwnRetention: true } });
    expect(await listLeft(place, LAST)).toEqual(role === 'first' ? [1, 2, 3, 4, 5] : [5]);
  });
});

describe('the second vault', () => {
  beforeEach(async () => {
    await site.backUp(DAYS);
    await site.expire(1, 2);
    await site.copy();
  });

  const hold = async (seq: number) => placeUserHold(site.signing, await site.readManifest(seq), BY_ANN);
  const openRemovals = () => openRemovalLog(site.first, NODE, site.signing);

  test('obeys holds that are not copied yet, even one that is placed after the plan', async () => {
    await hold(1);
    const pass = await site.prepareSecond(LAST);
    expect(pass.plan.sets.flatMap(({ set, keep }) => (keep ? [] : set.seq))).toEqual([2]);

    await hold(2);
    await pass.apply();
    expect([site.listStored(site.second), await openRemovals().read()]).toEqual([[1, 2, 3, 4], { removed: [] }]);
  });

  test('records its removals, withdraws that of a whole copy, and ends only its own reads', async () => {
    await recordRemovals(openRemovals(), [3]);
    await recordReads('second', 1, 2, 3, 4);
    await recordReads('first', 1, 2, 3, 4);
    await (await site.prepareSecond(LAST)).apply();

    expect(await openRemovals().read()).toEqual({ removed: [[1, 2]] });
    expect((await site.readEvidence()).read).toMatchObject({
      first: [{ from: 1, to: 4 }],
      second: [{ from: 3, to: 4 }],
    });
  });

  test('waits for no read on behalf of a backup that the first vault keeps', async () => {
    await (await site.prepareSecond(HISTORY)).apply();
    expect((await site.readState()).second.readBack?.waiting).toEqual([1, 2]);
  });

  test('does not record its damage as that of the first vault', async () => {
    await site.second.remove(site.getDump(3));
    await (await site.prepareSecond(LAST)).apply();
    expect((await site.readEvidence()).damage).toEqual([]);
  });
});

describe('the second account', () => {
  async function recordOwnTest(set: string, outcome: string): Promise<void> {
    const at = toInstant(site.clock.now());
    const about = {
      format: 'ledgerhold/drill/1',
      network: NETWORK,
      node: NODE,
      set,
      manifest: 'a'.repeat(64),
    };
    const times = { startedAt: at, endedAt: at, steps: [], rtoMilliseconds: 1 };
    await recordCopyDrill(site.second, CopyDrillRecord.parse({ ...about, ...times, outcome }));
  }

  beforeEach(() => site.backUp(DAYS));

  test.each<[string[], number[]]>([
    [['failed', 'passed'], [4]],
    [
      ['passed', 'failed'],
      [3, 4],
    ],
    [
      ['failed', 'unknown'],
      [3, 4],
    ],
  ])('after its own tests of the newest backup with %j keeps %j', async (outcomes, kept) => {
    for (const outcome of outcomes) await recordOwnTest('bank/4', outcome);

    expect(await listLeft('second account')).toEqual(kept);
  });

  test('withdraws the recorded removal of a whole copy that it keeps', async () => {
    await recordRemovals(openOwnRemovalLog(site.second, NODE), [4]);
    expect(await listLeft('second account')).toEqual([4]);
    expect(await openOwnRemovalLog(site.second, NODE).read()).toEqual({ removed: [[1, 3]] });
  });

  test('waits for no read of its history', async () => {
    expect(await listLeft('second account', HISTORY)).toEqual([4]);
  });

  test('keeps a year that only the selection among all copies has kept, in the week of a change', async () => {
    await site.backUp(['2026-12-31']);
    await recordOwnTest('bank/5', 'failed');
    await site.backUp(['2027-01-01']);
    expect(await listLeft('second account', YEARLY)).toEqual([4, 5, 6]);
    expect(await listLeft('second account')).toEqual([4, 5, 6]);
  });

  test('obeys no release by a key that has signed no backup', async () => {
    const manifest = await site.readManifest(1);
    const id = await placeUserHold(site.signing, manifest, BY_ANN);
    await releaseBackup({ ...site.signing, signer: generateKeys().signer }, manifest, BY_ANN, [id]);
    await site.copy();

    site.setTime('2027-02-01');
    expect(await listLeft('second account')).toEqual([1, 4]);
  });
});

describe('the first vault', () => {
  beforeEach(() => site.backUp(DAYS));

  test('records that a cold manifest stops expiry, sweeps nothing meanwhile, and ends that after the thaw', async () => {
    let isCold = true;
    freeze(site.first, (key) => isCold && key === getManifestKey(NODE, 2));
    site.setTime('2026-12-08');
    expect(await listLeft('first vault')).toEqual([1, 2, 3, 4]);
    expect((await site.readEvidence()).failures).toMatchObject([{ task: 'retention', name: 'ColdObject' }]);

    isCold = false;
    expect([await listLeft('first vault'), (await site.readEvidence()).failures]).toEqual([[4], []]);
  });

  test('records and reports a missing file', async () => {
    await site.first.remove(site.getDump(2));
    expect(await site.retain(LAST)).toMatchObject({ expired: ['bank/1', 'bank/3'], damaged: ['bank/2'] });
    expect((await site.readEvidence()).damage).toMatchObject([{ vault: 'first', seq: 2, file: site.getDump(2) }]);
  });

  test.each<[VaultRole, string | undefined, number[]]>([
    ['first', 'ann', [4]],
    ['first', undefined, [2, 4]],
    ['second', 'ann', [2, 4]],
  ])('after a loss in the %s vault was accepted by %s keeps %j', async (role, by, kept) => {
    site.first.overwrite(site.getDump(2), JUNK);
    await acceptLoss(
      site.signing,
      { manifest: await site.readManifest(2), defects: [{ about: site.getDump(2) }] },
      role,
      by,
    );
    expect(await listLeft('first vault')).toEqual(kept);
  });

  test('applies the default for snapshots to no node with dumps, and no other node’s own policy', async () => {
    await site.retain({
      ...LAST,
      keep: { keepLast: 1, onlyWithSnapshots: true },
      own: [{ nodes: ['other'], keep: LAST.keep }],
    });
    expect(site.listStored(site.first)).toEqual([1, 2, 3, 4]);
  });

  test('applies a node’s own policy to the backups that were taken under it', async () => {
    await site.backUp(['2026-12-05'], { run: { hasOwnRetention: true } });
    await site.retain({ ...LAST, own: [{ nodes: [NODE], keep: { keepLast: 2 } }] });
    expect(site.listStored(site.first)).toEqual([4, 5]);
  });

  test('forgets only the named backups, and only eight days after the request', async () => {
    site.setTime('2026-12-10');
    await requestForget(site.signing, NODE, [2], 'ann');

    site.setTime('2026-12-17');
    expect(await listLeft('first vault', { ...LAST, keep: {} })).toEqual([1, 2, 3, 4]);
    site.setTime('2026-12-18');
    expect(await listLeft('first vault')).toEqual([1, 3, 4]);
    // That pass has not ended the week of the new policy.
    expect(await listLeft('first vault')).toEqual([1, 3, 4]);
  });

  test('applies the policy if a hold keeps all that is to be forgotten', async () => {
    await placeUserHold(site.signing, await site.readManifest(2), BY_ANN);
    await requestForget(site.signing, NODE, [2], 'ann');
    site.setTime('2026-12-13');
    expect(await listLeft('first vault')).toEqual([2, 4]);
  });

  test('deletes nothing if a manifest does not cite the one before it', async () => {
    const manifest = await site.readManifest(2);
    await site.first.remove(getManifestKey(NODE, 2));
    await putSigned(site.first, keys.signer, getManifestKey(NODE, 2), { ...manifest, reason: 'manual' });
    await expect(site.retain(LAST)).rejects.toMatchObject({ name: 'RetentionRefused' });
  });
});
