import { beforeEach, describe, expect, test } from '@jest/globals';
import { listOpenLosses } from '#core/audit/audit.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { DAY_MS } from '#core/time/day.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { viewVaultAsOf } from '#vault/access/as-of.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { acceptLosses } from '#vault/audit/losses.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import type { AuditPorts } from '#vault/audit/request.ts';
import { type RecordedAuditOptions, recordAudit } from '#vault/audit/schedule.ts';
import { findCurrentLosses, toLossFindings } from '#vault/checks/loss.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { acceptGap } from '#vault/logs/gaps.ts';
import { readManifest, requireSetBySelector } from '#vault/logs/manifests.ts';
import { readEvidence, recordResults } from '#vault/records/evidence.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { takeInventory } from '#vault/sets/inventory.ts';
import { openOwnRemovalLog, openRemovalLog, recordRemovals } from '#vault/sets/removals.ts';
import { placeUserHold } from '#vault/sets/user-holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { CountingVault, KEYS_PER_PAGE } from '../../fakes/counting-vault.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import {
  listTimesUpTo,
  NETWORK,
  runRetention,
  writeChainRuns,
  writeToyBackups,
} from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const { signer } = keys;
const trust = new Map([[await signer.fingerprint(), keys.publicKey]]);
const node = 'bank';
const clock = { now: () => now };
let now: Date;
let vault: VersionedVault;
let second: VersionedVault;

async function backUp(count: number): Promise<void> {
  now = new Date(now.getTime() + count * DAY_MS);
  await writeToyBackups({ vault, keys, node }, listTimesUpTo(now, count, 24));
}

const expire = (keep: number | RetentionPolicy) => runRetention({ vault, keys, node }, vault, keep, now);
const ofFirst = (audited: Vault = vault): AuditPorts => ({ vault: audited, role: 'first', trust, clock });
const ofSecond = (keep?: RetentionPolicy): AuditPorts => ({
  ...ofFirst(second),
  role: 'second',
  firstVault: vault,
  retention: keep && { keep, timeZone: 'UTC' },
});

/** Resolves to the losses that are not accepted. */
async function audit(ports = ofFirst(), options: RecordedAuditOptions = {}): Promise<string[]> {
  const state = await recordAudit(ports, { signer, isForced: true, ...options });
  const open = state?.audit?.losses.filter(({ acceptedAt }) => acceptedAt === undefined);
  return open?.map(({ code, key, seq, component }) => [code, seq ?? key, component].join(' ').trim()) ?? ['no audit'];
}

async function check(ports = ofFirst()) {
  const found = await findCurrentLosses(ports, [{ name: node, kind: 'sets' }]);
  return toLossFindings({ known: [], vaults: [{ ...found, address: 's3://backups/?region=eu-west-1' }] }, now);
}

async function readBackup(seq: number) {
  const manifest = (await readManifest(vault, node, seq))?.value;
  const dump = manifest?.components.find(({ component }) => component === 'participant')?.artifacts[0]?.key;
  if (manifest === undefined || dump === undefined) throw new Error(`there is no backup ${seq}`);
  return { manifest, dump, files: new RegExp(`runs/${manifest.slot}/1/[^/]+$`) };
}

const hold = async (seq: number) =>
  placeUserHold({ vault, signer, clock }, (await readBackup(seq)).manifest, { reason: 'audit', by: 'ann' });
const zero = (key: string, store = vault) => store.overwrite(key, '0'.repeat(store.objects.get(key)?.length ?? 0));
const CONFIG = 'configs/00000001_0123456789abcdef.json';

beforeEach(async () => {
  now = new Date('2026-11-01T00:00:00Z');
  vault = new VersionedVault();
  second = Object.assign(new VersionedVault(), { url: 'memory://second' });
  await backUp(3);
  await vault.putOnce(CONFIG, Buffer.from('{"vault":"here"}'));
});

describe.each([
  ['with versions', true],
  ['without versions', false],
])('%s', (_, hasVersions) => {
  beforeEach(() => {
    vault.isListable = hasVersions;
    second.isListable = hasVersions;
  });

  test('backups, expiry and copies are no loss', async () => {
    for (let day = 0; day < 4; day += 1) {
      await backUp(2);
      await copyMissingVaultObjects(vault, second);
      await expire(2);
      expect([...(await audit()), ...(await audit(ofSecond()))]).toEqual([]);
    }
  });

  test.each<[string, () => Promise<unknown> | void, string]>([
    ['a manifest is deleted', () => vault.remove(getManifestKey(node, 1)), 'BACKUP_LOST 1'],
    ['the newest manifest is deleted', () => vault.remove(getManifestKey(node, 3)), 'BACKUP_LOST 3'],
    ['a manifest is overwritten', () => vault.overwrite(getManifestKey(node, 2), '{}'), 'BACKUP_LOST 2'],
    ['a config is deleted', () => vault.remove(CONFIG), `RECORD_MISSING ${CONFIG}`],
    ['a config is overwritten', () => vault.overwrite(CONFIG, '{}'), `RECORD_CHANGED ${CONFIG}`],
    ['a hold is deleted', () => vault.removeAll(/holds\//), 'RECORD_MISSING holds/bank/00000001.json'],
  ])('if %s, that is a loss until it is put back', async (_, attack, loss) => {
    await hold(1);
    await audit();
    const before = new Map(vault.objects);
    await attack();
    expect(await audit()).toContain(loss);
    expect(await audit()).toContain(loss);
    expect(await check()).toMatchObject([{ level: 'fail' }]);
    for (const [key, body] of before) if (vault.objects.get(key) !== body) vault.overwrite(key, body);
    expect(await check()).toEqual([]);
    expect(await audit()).toEqual([]);
  });

  test('a deleted dump goes into the evidence, where the inventory finds it', async () => {
    const { dump } = await readBackup(1);
    await vault.remove(dump);
    expect(await audit()).toEqual(['FILE_MISSING 1 participant']);
    const { damage } = await readEvidence({ vault, network: NETWORK, trust }, node, now);
    expect(damage).toMatchObject([{ vault: 'first', seq: 1, file: dump }]);
  });

  test('a truncated dump is damage, also without an earlier version', async () => {
    const { dump } = await readBackup(1);
    vault.overwrite(dump, vault.objects.get(dump)!.subarray(1));
    vault.purge(dump, { keepsCurrent: true });
    expect(await audit()).toEqual(['FILE_CHANGED 1 participant']);
  });

  test('a forged tombstone hides no deletion', async () => {
    await audit();
    await vault.removeAll((await readBackup(1)).files);
    await vault.putOnce(getTombstoneKey(node, 1), Buffer.from('{}'));
    expect(await audit()).toEqual(['BACKUP_LOST 1']);
  });

  test('the first audit reports only kept backups and holds that are incomplete now', async () => {
    await backUp(2);
    await hold(4);
    await expire(1);
    await vault.removeAll(/^configs|(manifests|tombstones)\/00000001|manifests\/00000002/);
    await acceptGap({ vault, signer, clock }, { node, from: 1, to: 1 } as never, NETWORK, 'ann');
    expect(await audit()).toEqual([]);
    expect(await audit()).toEqual([]);
    for (const key of [...vault.objects.keys()]) if (/audits|holds\/bank\/hold/.test(key)) vault.purge(key);
    expect(await audit()).toEqual(['HOLD_INCOMPLETE 4']);
  });

  test('accepting the gap of a damaged backup ends its damage, until its manifest is back', async () => {
    const listDamaged = async () =>
      (await readEvidence({ vault, network: NETWORK, trust }, node, now)).damage.map(({ seq }) => seq);
    await vault.remove((await readBackup(1)).dump);
    await audit();
    const key = getManifestKey(node, 1);
    const manifest = (await vault.get(key)) ?? new Uint8Array();
    await vault.remove(key);
    expect(await listDamaged()).toEqual([1]);
    await acceptGap({ vault, signer, clock }, { node, from: 1, to: 1 } as never, NETWORK, 'ann');
    expect(await listDamaged()).toEqual([]);
    await vault.putOnce(key, manifest);
    expect(await listDamaged()).toEqual([1]);
  });

  test('an accepted gap does not excuse the second loss of a backup that had come back', async () => {
    const key = getManifestKey(node, 1);
    const manifest = (await vault.get(key)) ?? new Uint8Array();
    for (let round = 0; round < 2; round += 1) {
      expect(await audit()).toEqual([]);
      await vault.remove(key);
      expect(await audit()).toContain('BACKUP_LOST 1');
      await acceptGap({ vault, signer, clock }, { node, from: 1, to: 1 } as never, NETWORK, 'ann');
      now = new Date(now.getTime() + DAY_MS);
      expect(await audit()).toEqual([]);
      await vault.putOnce(key, manifest);
    }
  });

  test('an accepted loss stays on record and raises nothing, but a later one does', async () => {
    await audit();
    await vault.removeAll(/^configs|manifests\/00000001/);
    expect(await audit(ofFirst(), { accepts: true })).toEqual([]);
    expect(await audit()).toEqual([]);
    const { losses } = (await readAuditRecord(ofFirst(), trust))?.audit ?? {};
    expect(losses).toContainEqual(
      expect.objectContaining({ code: 'BACKUP_LOST', seq: 1, acceptedAt: now.toISOString() }),
    );
    await vault.remove(getManifestKey(node, 2));
    expect(await audit()).toEqual(['BACKUP_LOST 2']);
  });

  test('what another machine expires with its own key is no loss', async () => {
    const other = { vault, keys: generateKeys(), node: 'other' };
    await writeToyBackups(other, listTimesUpTo(now, 3, 24));
    await audit();
    await runRetention(other, vault, 1, now);
    expect(await audit()).toEqual([]);
  });

  test('hundreds of accepted losses hide no deleted dump', async () => {
    await vault.putOnce(getManifestKey(node, 600), Buffer.from('{}'));
    await audit(ofFirst(), { accepts: true });
    await vault.remove((await readBackup(1)).dump);
    expect(await audit()).toEqual(['FILE_MISSING 1 participant']);
  });

  test('what `catch-up` has moved to a fork is no loss', async () => {
    await hold(1);
    await audit();
    for (const [key, body] of [...vault.objects].filter(([key]) => /^holds|manifests\/00000003/.test(key))) {
      await vault.putOnce(`forks/20261101T000000000Z/${key}`, body);
      await vault.remove(key);
    }
    expect(await audit()).toEqual([]);
    expect(await audit()).toEqual([]);
  });

  test('a chain’s old file is audited', async () => {
    await writeChainRuns({ vault, keys, node: 'chain' }, await buildToyChain([{}, {}, {}]), listTimesUpTo(now, 3, 1));
    expect(await audit()).toEqual([]);
    await vault.removeAll(/^chain.*block-1-1/);
    expect(await audit()).toContainEqual(expect.stringMatching(/^RECORD_MISSING chain\/chain\/.*block-1-/));
  });

  describe('in the second vault', () => {
    beforeEach(async () => {
      await copyMissingVaultObjects(vault, second);
      await expire(1);
      await copyMissingVaultObjects(vault, second);
    });

    test('a refill does not hide the backups that only it had', async () => {
      await audit(ofSecond());
      await second.removeAll();
      expect(await audit(ofSecond())).toContain('BACKUP_LOST 3');
      await copyMissingVaultObjects(vault, second);
      const losses = ['BACKUP_LOST 1', 'BACKUP_LOST 2', ...(hasVersions ? ['VAULT_EMPTIED sets/bank/manifests/'] : [])];
      expect(await audit(ofSecond())).toEqual(losses);
      expect(await audit(ofSecond())).toEqual(losses);
      expect(await audit(ofSecond(), { accepts: true })).toEqual([]);
      expect(await check(ofSecond())).toEqual([]);
    });

    test.each<[RetentionPolicy | undefined, string[]]>([
      [undefined, []],
      [{ keepLast: 2 }, []],
      [{ keepLast: 3 }, ['BACKUP_LOST 1']],
      [{ daily: 7 }, ['BACKUP_LOST 1']],
    ])('with the policy %j, an expired backup that has vanished whole gives %j', async (keep, losses) => {
      await audit(ofSecond(keep));
      await second.removeAll((await readBackup(1)).files);
      expect(await audit(ofSecond(keep))).toEqual(losses);
    });

    test('versions show the loss of a copy that has arrived and expired since the last audit', async () => {
      await audit(ofSecond({ keepLast: 9 }));
      await backUp(2);
      await copyMissingVaultObjects(vault, second);
      await expire(1);
      await copyMissingVaultObjects(vault, second);
      await second.removeAll((await readBackup(4)).files);
      expect(await audit(ofSecond({ keepLast: 9 }))).toEqual(hasVersions ? ['BACKUP_LOST 4'] : []);
    });

    test('a policy that was lengthened does not count what the earlier one deleted', async () => {
      await audit(ofSecond({ keepLast: 2 }));
      await second.removeAll((await readBackup(1)).files);
      expect(await audit(ofSecond({ keepLast: 9 }))).toEqual([]);
    });

    test('a change of the policy does not excuse what both policies want', async () => {
      await audit(ofSecond({ keepLast: 3 }));
      await second.removeAll((await readBackup(1)).files);
      expect(await audit(ofSecond({ daily: 7 }))).toEqual(['BACKUP_LOST 1']);
    });

    const pruneSecond = async (firstVault: Vault = vault) => {
      const request = { vault: second, firstVault, network: NETWORK, node, timeZone: 'UTC', now };
      const plan = await planRetention({ ...request, publicKeys: [keys.publicKey], keep: { keepLast: 1 } });
      await applyRetention(plan, { vault: second, janitor: second, signer, clock });
    };

    test('what its retention has removed is no loss, whatever policy the audits see', async () => {
      await audit(ofSecond({ keepLast: 9 }));
      await pruneSecond();
      expect(second.objects.has((await readBackup(1)).dump)).toBe(false);
      expect(await audit(ofSecond({ keepLast: 9 }))).toEqual([]);
    });

    test('its retention deletes nothing that it cannot record', async () => {
      const putOnce = () => Promise.reject(new VaultUnavailable('it is denied', 'Allow it.'));
      await expect(pruneSecond({ ...forwardVault(vault), putOnce })).rejects.toThrow('denied');
      expect(second.objects.has((await readBackup(1)).dump)).toBe(true);
    });

    test('a forged or withdrawn record of a removal excuses no loss', async () => {
      await audit(ofSecond({ keepLast: 9 }));
      await recordRemovals(openRemovalLog(vault, node, { trust, signer }), [1]);
      await recordRemovals(openRemovalLog(vault, node, { trust, signer }), [], [1]);
      await recordRemovals(openRemovalLog(vault, node, { trust, signer: generateKeys().signer }), [1]);
      await recordRemovals(openOwnRemovalLog(second, node), [1]);

      await second.removeAll((await readBackup(1)).files);
      expect(await audit(ofSecond({ keepLast: 9 }))).toEqual(['BACKUP_LOST 1']);
    });

    test('the second account trusts only its own record of removals', async () => {
      const own = { ...ofSecond({ keepLast: 9 }), role: 'own', firstVault: undefined } as const;
      await recordAudit(own, { isForced: true });
      await recordRemovals(openRemovalLog(second, node, { trust, signer }), [1]);
      await recordRemovals(openOwnRemovalLog(second, node), [2]);

      for (const seq of [1, 2]) await second.removeAll((await readBackup(seq)).files);
      expect((await recordAudit(own, { isForced: true }))?.audit?.losses).toMatchObject([{ seq: 1 }]);
    });

    test('a mirror that has everything is whole, and a lifecycle rule may go on there', async () => {
      await audit(ofSecond());
      for (const [key, body] of [...second.objects]) {
        second.purge(key);
        await second.putOnce(key, body);
      }

      await second.removeAll((await readBackup(1)).files);
      expect(await audit(ofSecond())).toEqual([]);
    });

    test('a refill before the next audit hides nothing', async () => {
      await audit(ofSecond());
      await second.removeAll();
      await copyMissingVaultObjects(vault, second);

      const emptied = hasVersions ? ['VAULT_EMPTIED sets/bank/manifests/'] : [];
      expect(await audit(ofSecond())).toEqual(['BACKUP_LOST 1', 'BACKUP_LOST 2', ...emptied]);
    });

    test('an emptied folder has lost the expired backups that the first vault’s policy wants', async () => {
      const following = { ...ofSecond({ keepLast: 1 }), getFollowedPolicy: () => ({ keepLast: 2 }) };
      await audit(following);
      await second.removeAll();
      await copyMissingVaultObjects(vault, second);

      const emptied = hasVersions ? ['VAULT_EMPTIED sets/bank/manifests/'] : [];
      expect(await audit(following)).toEqual(['BACKUP_LOST 2', ...emptied]);
    });

    test('no lifecycle rule explains expired backups that vanish together with a kept one', async () => {
      await audit(ofSecond());
      const before = new Map(second.objects);
      const kept = (await readBackup(3)).files;
      for (const seq of [1, 3]) await second.removeAll((await readBackup(seq)).files);

      // Delete markers outlast a refill.
      if (hasVersions) for (const [key, body] of before) if (kept.test(key)) await second.putOnce(key, body);
      expect(await audit(ofSecond())).toContain('BACKUP_LOST 1');
    });

    test('the account that owns it audits it without a key', async () => {
      const own = { ...ofFirst(second), role: 'own' } as const;
      const auditOwn = async () => listOpenLosses((await recordAudit(own, { isForced: true }))?.audit, 'own');
      expect(await auditOwn()).toEqual([]);
      await second.remove((await readBackup(3)).dump);
      expect(await auditOwn()).toMatchObject([{ code: 'FILE_MISSING', seq: 3 }]);
    });
  });
});

describe('the versions', () => {
  test.each<[string, () => Promise<unknown> | void]>([
    ['everything is deleted', () => vault.removeAll()],
    ['the newest backup is deleted', () => vault.removeAll(/manifests\/00000003/)],
    ['the files go long before the manifests', () => vault.removeAll(/runs/).then(() => vault.removeAll())],
    [
      'everything is overwritten',
      () => [...vault.objects.keys()].sort().forEach((key) => vault.overwrite(key, 'pay us')),
    ],
    ['everything is zeroed in place', () => [...vault.objects.keys()].forEach((key) => zero(key))],
    ['a new backup follows the deletion', () => vault.removeAll().then(() => backUp(1))],
  ])('if %s, the quick check names a time at which all backups verify', async (_, attack) => {
    await attack();
    const [, asOf = 'no loss'] = /asOf=(\S+?Z)/.exec(JSON.stringify(await check())) ?? [];
    const options = { publicKeys: [keys.publicKey], lookupProtocol: getProtocol, depth: 'bytes' } as const;
    const { sets } = await verifyVault({ ...options, vault: viewVaultAsOf(vault, asOf) });
    expect(sets.map(({ findings }) => findings.filter(({ level }) => level === 'violation'))).toEqual([[], [], []]);
  });

  test('the quick check of an intact bucket takes one listing for each node', async () => {
    await audit();
    const before = vault.listings;
    expect(await check()).toEqual([]);
    expect(vault.listings - before).toBe(1);
  });

  test('the finding says when a lifecycle rule deletes the versions, and names both ways out', async () => {
    vault.expiryDays = 30;
    await vault.removeAll();
    const [finding] = await check();
    expect(finding?.text).toMatch(/bank .* at 2026-11-01T.*from 2026-12-01T\S+ on, a lifecycle rule/);
    expect(finding?.remedy).toMatch(/catch-up --from 's3:\/\/backups\/\?region=eu-west-1'.*--accept-loss/);
  });

  test('a retried upload and a repair are no loss, whatever their ETags', async () => {
    await audit();
    for (const [key, body] of [...vault.objects]) {
      vault.overwrite(key, body);
      await vault.remove(key);
      vault.overwrite(key, body);
    }
    expect(await audit()).toEqual([]);
  });

  test('thousands of junk versions and markers hide no loss', async () => {
    await audit();
    const { dump } = await readBackup(1);
    for (let n = 0; n < 1500; n += 1) {
      await vault.putOnce(`reports/junk-${n}.html`, Buffer.from('junk'));
      await vault.remove(`reports/junk-${n}.html`);
      zero(dump);
    }
    await vault.putOnce('losses/audits/first/00000500.audit.json', Buffer.from('{}'));
    expect(await audit()).toContain('FILE_CHANGED 1 participant');
  });

  test('a dump of the right size stays a loss after a lifecycle rule has removed its original', async () => {
    const { dump } = await readBackup(1);
    zero(dump);
    await audit();
    vault.purge(dump, { keepsCurrent: true });
    expect(await audit()).toEqual(['FILE_CHANGED 1 participant']);
  });

  test('only a trusted key accepts a loss, also in the form of earlier releases', async () => {
    await vault.removeAll(/manifests\/00000001/);
    const losses = { known: [], hiddenUntil: vault.now.getTime() };
    await acceptLosses({ vault, clock, signer: generateKeys().signer }, losses, { network: NETWORK, by: 'eve' });
    expect(await audit()).toContain('BACKUP_LOST 1');
    await acceptLosses({ vault, clock, signer }, losses, { network: NETWORK, by: 'ann' });
    expect(await audit()).toEqual([]);
  });

  test('a hold whose records are deleted or overwritten still protects its backup', async () => {
    await hold(1);
    await hold(2);
    const [one = '', other = ''] = [...vault.objects.keys()].filter((key) => /hold-\w+\.json$/.test(key));
    await vault.removeAll(/^holds/);
    await vault.remove(one);
    zero(other);
    await expire(1);
    expect([...vault.objects.keys()].filter((key) => key.includes('/tombstones/0'))).toEqual([]);
  });
});

describe('the accepted loss of a copy’s file', () => {
  const ports = () => ({ vault, janitor: vault, network: NETWORK, trust, signer, clock, by: 'test' });
  const passDay = () => void (now = new Date(now.getTime() + DAY_MS));

  async function loseAndAccept(role: VaultRole): Promise<void> {
    const { manifest, dump } = await readBackup(1);
    await second.remove(dump);
    await audit(ofSecond({ keepLast: 9 }));
    passDay();
    await acceptLoss(ports(), { manifest, defects: [{ about: dump }] }, role, 'ann');
    passDay();
  }

  async function expireOldest(): Promise<void> {
    const stored = await requireSetBySelector(vault, 'bank/1');
    await expireSet({ stored, snapshots: new Map() }, ['no rule keeps it'], ports());
    await copyMissingVaultObjects(vault, second);
  }

  beforeEach(async () => {
    await copyMissingVaultObjects(vault, second);
    await audit(ofSecond({ keepLast: 9 }));
  });

  test('stays accepted when the backup expires', async () => {
    await loseAndAccept('first');
    await expireOldest();
    expect(await audit(ofSecond({ keepLast: 9 }))).toEqual([]);
  });

  test('does not excuse a second loss after its repair', async () => {
    const { dump } = await readBackup(1);
    const bytes = second.objects.get(dump) ?? Buffer.of();
    await expireOldest();
    await loseAndAccept('second');
    const readCopy = async () => (await takeInventory({ vault: second, firstVault: vault, node, trust, now })).rows[0];
    expect(await readCopy()).toMatchObject({ isGivenUp: true });

    await second.putOnce(dump, bytes);
    await recordResults(ports(), node, [{ kind: 'read', seq: 1, vault: 'second', files: [dump] }]);
    await second.remove(dump);
    expect(await readCopy()).toMatchObject({ isGivenUp: false, defects: [{ isAccepted: false }] });
  });

  test('does not hide from the audit the second loss of a copy that was put back', async () => {
    const { dump } = await readBackup(1);
    const bytes = second.objects.get(dump) ?? Buffer.of();
    const auditDaily = () => (passDay(), audit(ofSecond({ keepLast: 9 })));
    await expireOldest();
    await loseAndAccept('second');
    expect([await auditDaily(), await auditDaily()]).toEqual([[], []]);

    await second.putOnce(dump, bytes);
    expect(await auditDaily()).toEqual([]);
    await second.remove(dump);
    expect([await auditDaily(), await auditDaily()]).toEqual([['BACKUP_LOST 1'], ['BACKUP_LOST 1']]);
  });

  test('in the first vault gives up no copy, even if it is accepted after the backup has expired', async () => {
    await expireOldest();
    await loseAndAccept('first');
    expect(await audit(ofSecond({ keepLast: 9 }))).toEqual(['BACKUP_LOST 1']);
  });
});

describe('a held backup that has expired in the first vault', () => {
  async function removeFiles(seq: number, store: VersionedVault): Promise<void> {
    const { files } = await readBackup(seq);
    for (const key of [...store.objects.keys()].filter((each) => files.test(each))) await store.remove(key);
  }

  beforeEach(async () => {
    await copyMissingVaultObjects(vault, second);
    await expire(1);
    await hold(1);
    await copyMissingVaultObjects(vault, second);
    now = new Date(now.getTime() + DAY_MS);
  });

  test.each([undefined, { keepLast: 1 }])('is a loss if it leaves a second vault with the policy %j', async (keep) => {
    expect([await audit(), await audit(ofSecond(keep))]).toEqual([[], []]);
    for (const seq of [1, 2]) await removeFiles(seq, second);
    expect([await audit(), await audit(ofSecond(keep))]).toEqual([[], ['BACKUP_LOST 1']]);
  });

  test('is a loss if it leaves the second vault after that has become the first', async () => {
    expect(await audit(ofFirst(second))).toEqual([]);
    await removeFiles(1, second);
    expect(await audit(ofFirst(second))).toEqual(['BACKUP_LOST 1']);
  });

  test('keeps the files that an interrupted expiry has left', async () => {
    const { dump } = await readBackup(1);
    const other = (await readBackup(2)).dump;
    for (const key of [dump, other]) await vault.putOnce(key, second.objects.get(key) ?? Buffer.of());

    await expire(1);
    expect([vault.objects.has(dump), vault.objects.has(other)]).toEqual([true, false]);
  });
});

test('a backup that expires during the listing is no loss', async () => {
  vault.isListable = false;
  await audit();
  async function* list(prefix: string, after?: string) {
    if (prefix === '') await expire(1);
    yield* vault.list(prefix, after);
  }
  expect(await audit(ofFirst({ ...forwardVault(vault), list }))).toEqual([]);
});

test('an audit that runs out of time continues in the next call, with what it has found', async () => {
  for (let n = 0; n < 2100; n += 1) await vault.putOnce(`leases/junk/${n}`, new Uint8Array());
  await audit();
  await vault.remove(CONFIG);
  await vault.remove((await readBackup(1)).dump);
  now = new Date(now.getTime() + DAY_MS);
  const proceed = () => recordAudit(ofFirst(), { signer, deadline: 0 });
  expect([(await proceed())?.unfinished?.after, (await proceed())?.unfinished?.after]).toEqual([
    expect.stringMatching(/^leases/),
    expect.stringMatching(/^leases/),
  ]);
  const { audit: completed, unfinished } = (await proceed()) ?? {};
  expect(unfinished).toBeUndefined();
  expect(completed?.losses.map(({ code }) => code)).toEqual(['FILE_MISSING', 'RECORD_MISSING']);
});

test('an audit is due once a day, and one that fails is a failed check until one completes', async () => {
  await audit();
  const completedAt = now.toISOString();
  now = new Date(now.getTime() + DAY_MS / 2);
  expect((await recordAudit(ofFirst(), { signer }))?.audit).toMatchObject({ completedAt });
  now = new Date(now.getTime() + DAY_MS / 2);
  const assertReachable = () => Promise.reject(new VaultUnavailable('it is denied', 'Allow it.'));
  await expect(recordAudit({ ...ofFirst(), assertReachable }, { signer })).rejects.toThrow('denied');
  expect(await check()).toMatchObject([{ isSkipped: true, text: expect.stringMatching(/has failed.*denied/) }]);
  now = new Date(now.getTime() + DAY_MS / 8);
  expect(await check()).toMatchObject([{ level: 'unknown', alarm: 'CHECK_FAILED' }]);
  await recordAudit(ofFirst(), { signer });
  expect(await check()).toEqual([]);
});

test('if the vault refuses the audit’s record, the remedy names its folder', async () => {
  const putOnce = () => Promise.reject(new VaultUnavailable('it is denied', 'Allow it.'));
  await expect(audit(ofFirst({ ...forwardVault(vault), putOnce }))).rejects.toMatchObject({
    name: 'VaultUnavailable',
    remedy: `Allow it. The audit writes to losses/audits/ in ${vault.url}.`,
  });
});

test('junk with the last number of an audit, which blocks all later ones, is a failed check', async () => {
  await audit();
  await vault.putOnce('losses/audits/first/00000000.audit.json', Buffer.from('{}'));
  now = new Date(now.getTime() + DAY_MS);
  await expect(audit()).rejects.toThrow('00000000.audit.json');
  expect(await check()).toMatchObject([{ alarm: 'CHECK_FAILED', text: expect.stringContaining('00000000.audit') }]);
});

test('junk with long names does not make the audit’s record too large to read', async () => {
  await audit();
  const folder = `ledgers/all/${`${'x'.repeat(200)}/`.repeat(4)}`;
  for (let n = 0; n < 5000; n += 1) await vault.putOnce(`${folder}${n}`, new Uint8Array());
  await vault.remove(CONFIG);
  await audit();
  expect(await check()).toMatchObject([{ level: 'fail', text: expect.stringContaining(CONFIG) }]);
});

test('an audit takes two requests for each 1,000 keys, one for each kept backup, and a constant', async () => {
  const counted = new CountingVault();
  const life = { vault: counted, keys, node };
  const kept = 20;
  await writeToyBackups(life, listTimesUpTo(now, 100, 4));
  await runRetention(life, counted, kept, now);
  await audit(ofFirst(counted));
  now = new Date(now.getTime() + DAY_MS);
  const idle = await counted.count(() => audit(ofFirst(counted)));
  expect(idle).toBeLessThanOrEqual((2 * counted.objects.size) / KEYS_PER_PAGE + kept + 20);
  await writeToyBackups(life, listTimesUpTo(now, 6, 4));
  await runRetention(life, counted, kept, now);
  expect(await counted.count(() => audit(ofFirst(counted)))).toBeLessThanOrEqual(idle + 6 * 5 + 10);
});
