/** Which facts make a vanished backup a loss. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import type { VaultRole } from '#core/evidence/record.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listKeys } from '#vault/access/listing.ts';
import { acceptLosses, findLostKnownBackups } from '#vault/audit/losses.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { appendAuditRecord, readAuditRecord } from '#vault/audit/records.ts';
import type { AuditPorts } from '#vault/audit/request.ts';
import { type RecordedAuditOptions, recordAudit } from '#vault/audit/schedule.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { placeUserHold, releaseBackup } from '#vault/sets/user-holds.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { NETWORK } from '../../support/growth/long-histories.ts';
import {
  type Accounts,
  createAccounts,
  DAYS,
  HISTORY,
  LAST,
  NEW_YEAR,
  trust,
  YEARLY,
} from '../../support/retention/accounts.ts';
import { NODE } from '../../support/retention/site.ts';
import { keys } from '../../support/retention/use-site.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let site: Accounts;
beforeEach(() => {
  site = createAccounts();
});

const BY_ANN = { reason: 'an audit', by: 'ann' };
const ALL = { keep: { keepLast: 9 }, timeZone: 'UTC' };

const ofFirst = (vault = site.first): AuditPorts => ({ vault, role: 'first', trust, clock: site.clock });
const ofSecond = (retention?: AuditPorts['retention'], vault = site.second): AuditPorts => ({
  ...ofFirst(vault),
  role: 'second',
  firstVault: site.first,
  retention,
});
const ofAccount = (retention?: AuditPorts['retention']): AuditPorts => ({
  ...ofFirst(site.second),
  role: 'own',
  retention,
});

const passHour = (): void => site.setTime(new Date(site.clock.now().getTime() + 3_600_000).toISOString());

/** The backups or keys of the losses that are not accepted. */
async function audit(ports: AuditPorts, options: RecordedAuditOptions = {}) {
  passHour();
  const state = await recordAudit(ports, {
    ...(ports.role !== 'own' && { signer: keys.signer }),
    isForced: true,
    ...options,
  });
  passHour();
  return state?.audit?.losses.filter(({ acceptedAt }) => acceptedAt === undefined).map(({ seq, key }) => seq ?? key);
}

async function loseCopies(...seqs: number[]): Promise<void> {
  for (const seq of seqs) await site.second.remove(site.getDump(seq));
}

/** Expires the first two backups, audits their copies, and deletes these. */
async function auditLoss(ports: AuditPorts) {
  await site.expire(1, 2);
  await site.copy();
  expect(await audit(ports)).toEqual([]);

  await loseCopies(1, 2);
  return audit(ports);
}

describe.each([
  ['vault', ofSecond],
  ['account', ofAccount],
])('the second %s', (_, getPorts) => {
  test.each([
    ['UTC', [2]],
    ['Pacific/Auckland', [1]],
  ])('counts its years in %s', async (timeZone, lost) => {
    await site.backUp(NEW_YEAR);
    expect(await auditLoss(getPorts({ ...YEARLY, timeZone }))).toEqual(lost);
  });

  test('wants the backup whose data is the last of the local year', async () => {
    await site.backUp(['2026-12-30']);
    await site.backUp(['2026-12-31T11:10Z'], { startedAt: new Date('2026-12-31T10:50Z') });
    await site.backUp(['2026-12-31T15:00Z']);
    expect(await auditLoss(getPorts({ ...YEARLY, timeZone: 'Pacific/Auckland' }))).toEqual(
      getPorts === ofAccount ? [2] : [1, 2],
    );
  });

  test('wants a pinned backup, unless it was released', async () => {
    await site.backUp(NEW_YEAR, { run: { reason: 'pre-upgrade' } });
    await releaseBackup(site.signing, await site.readManifest(1), BY_ANN, []);
    expect(await auditLoss(getPorts(LAST))).toEqual([2]);
  });

  test('wants a held backup, unless its hold has ended', async () => {
    await site.backUp(NEW_YEAR);
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN, new Date('2027-01-01T08:30Z'));
    await placeUserHold(site.signing, await site.readManifest(2), BY_ANN);
    expect(await auditLoss(getPorts())).toEqual([2]);
  });

  test('wants the history that a restore has left', async () => {
    await site.backUp(DAYS.slice(0, 2));
    passHour();
    await site.recover('restored', 1);
    await site.backUp(DAYS.slice(2));
    expect(await auditLoss(getPorts(HISTORY))).toEqual([2]);
  });

  test('reports the second loss of a copy that was accepted and put back', async () => {
    await site.backUp(NEW_YEAR);
    const bytes = site.second.objects.get(site.getDump(2)) ?? Buffer.of();
    await auditLoss(getPorts(YEARLY));
    expect([await audit(getPorts(YEARLY), { accepts: true }), await audit(getPorts(YEARLY))]).toEqual([[], []]);

    await site.second.putOnce(site.getDump(2), bytes);
    await audit(getPorts(YEARLY));
    await loseCopies(2);
    expect(await audit(getPorts(YEARLY))).toEqual([2]);
  });

  test('keeps reporting a loss when its policy is removed and set again', async () => {
    await site.backUp(NEW_YEAR);
    await auditLoss(getPorts(YEARLY));
    expect([await audit(getPorts()), await audit(getPorts(ALL))]).toEqual([[2], [2]]);
  });

  test('does not miss a backup that never arrived, even a held one', async () => {
    await site.backUp(DAYS.slice(0, 1));
    await audit(getPorts(ALL));
    await site.backUp(DAYS.slice(1), { isCopied: false });
    await site.expire(2, 3);
    await placeUserHold(site.signing, await site.readManifest(2), BY_ANN);
    await site.copy();
    expect(await audit(getPorts(ALL))).toEqual([]);
  });
});

test.each<[VaultRole, string, number[]]>([
  ['second', 'after', [2]],
  ['second', 'before', []],
  ['first', 'after', []],
])('a read in the %s vault %s the last audit shows the loss of %j', async (vault, when, lost) => {
  const read = () => site.record({ kind: 'read', vault, seq: 2, files: [] });
  await site.backUp(DAYS.slice(0, 1));
  await site.backUp(DAYS.slice(1), { isCopied: false });
  if (when === 'before') await read();
  await audit(ofSecond(ALL));

  if (when === 'after') await read();
  await site.expire(2);
  await site.copy();
  expect(await audit(ofSecond(ALL))).toEqual(lost);
});

describe('with three copied backups', () => {
  beforeEach(() => site.backUp(NEW_YEAR));

  async function copyElsewhere() {
    const other = Object.assign(new CountingVault(), { url: 'memory://other' });
    await copyMissingVaultObjects(site.first, other);
    return other;
  }

  test('a tombstone and a hold count before they are copied', async () => {
    await audit(ofSecond());
    await site.expire(1, 2);
    await placeUserHold(site.signing, await site.readManifest(2), BY_ANN);
    await loseCopies(1, 2);
    expect(await audit(ofSecond())).toEqual([2]);
  });

  test('a hold that comes just after an expiry makes no loss in the first vault', async () => {
    await audit(ofFirst());
    await site.expire(1);
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN);
    expect([await audit(ofFirst()), await audit(ofFirst())]).toEqual([[], []]);
  });

  test('a second hold does not make the loss of a held backup an expiry', async () => {
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN);
    await audit(ofFirst());
    await site.expire(1);
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN);
    expect(await audit(ofFirst())).toEqual([1]);
  });

  test('a hold without its plain record is reported by each audit', async () => {
    await placeUserHold(site.signing, await site.readManifest(1), BY_ANN);
    await site.first.remove('holds/bank/00000001.json');
    expect([await audit(ofFirst()), await audit(ofFirst())]).toEqual([[1], [1]]);
  });

  test('the damage of a copy is recorded in the first vault, as that of the second', async () => {
    await loseCopies(3);
    await audit(ofSecond());
    expect((await site.readEvidence()).damage).toMatchObject([{ vault: 'second', seq: 3 }]);
  });

  test('the second account takes no acceptance of the first', async () => {
    await acceptLoss(
      { ...site.signing, vault: site.second },
      { manifest: await site.readManifest(3), defects: [{ about: site.getDump(3) }] },
      'first',
      'ann',
    );
    await loseCopies(3);
    expect(await audit(ofAccount())).toEqual([3]);
  });

  test('a first policy does not count what a lifecycle rule has deleted', async () => {
    await site.expire(1);
    await audit(ofSecond());
    await loseCopies(1);
    expect(await audit(ofSecond(ALL))).toEqual([]);
  });

  test('a folder that follows the first vault may lack expired backups, unless it was emptied', async () => {
    expect(await auditLoss({ ...ofSecond(LAST), getFollowedPolicy: () => ALL.keep })).toEqual([]);
  });

  test.each<Partial<AuditPorts>>([{}, { retention: ALL }, { retention: LAST, getFollowedPolicy: () => ALL.keep }])(
    'a new second vault with %j misses what only the former one had',
    async (settings) => {
      await site.expire(1, 2);
      await loseCopies(1);
      await audit(ofSecond());

      const ports = { ...ofSecond(undefined, await copyElsewhere()), ...settings };
      expect([await audit(ports), await audit(ports)]).toEqual([[2], [2]]);
    },
  );

  test('two second vaults that are audited in turn each continue from their own audit', async () => {
    const other = await copyElsewhere();
    for (const vault of [site.second, other, site.second, other]) await audit(ofSecond(ALL, vault));

    await site.second.remove(getManifestKey(NODE, 3));
    expect(await audit(ofSecond(ALL))).toContain(3);
  });

  test('an audit by an unknown key does not replace the memory of the last one', async () => {
    await audit(ofFirst());
    await site.first.remove(getManifestKey(NODE, 3));
    await appendAuditRecord(ofFirst(), {}, generateKeys().signer);
    expect(await audit(ofFirst())).toContain(3);
  });

  test('nothing is recorded by a key without a backup, or for another network', async () => {
    const { size } = site.first.objects;
    await audit(ofFirst(), { signer: generateKeys().signer });
    await audit(ofFirst(), { network: 'other' });
    expect(site.first.objects.size).toBe(size);
  });

  test('an open loss makes the next audit due at once', async () => {
    const bytes = site.second.objects.get(site.getDump(2)) ?? Buffer.of();
    await auditLoss(ofSecond(YEARLY));
    await site.second.putOnce(site.getDump(2), bytes);
    expect(await audit(ofSecond(YEARLY), { isForced: false })).toEqual([]);
  });

  test('a node whose backups are all gone exists until that is accepted', async () => {
    const countNodes = async () =>
      (
        await listExistingNodes({
          vaults: [site.first, site.second],
          audits: [(await readAuditRecord(ofFirst(), trust))?.audit],
        })
      ).length;
    await audit(ofFirst());
    for (const key of await listKeys(site.first, 'sets/')) await site.first.remove(key);

    await audit(ofFirst());
    expect(await countNodes()).toBe(1);
    await audit(ofFirst(), { accepts: true });
    expect(await countNodes()).toBe(0);
  });

  test('the acceptance of one remembered backup’s loss excuses no other', async () => {
    const known = [4, 5].map((seq) => ({ name: NODE, kind: 'sets', seq, sha256: sha256(Buffer.of(seq)) }) as const);
    await acceptLosses(site.signing, { known: known.slice(0, 1) }, { network: NETWORK, by: 'ann' });
    expect(await findLostKnownBackups(site.first, known, async () => trust)).toEqual(known.slice(1));
  });
});
