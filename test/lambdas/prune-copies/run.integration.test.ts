import type { DBSnapshot } from '@aws-sdk/client-rds';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { createCopyStore } from '#aws/snapshots/copy-store.ts';
import { toRdsTags, toTagRecord } from '#aws/snapshots/describe.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { buildCopyTags, type CopyOrder, getTaggedArrival } from '#core/copies/copies.ts';
import type { CopyStore } from '#core/copies/copy-retention.ts';
import { NodeName } from '#core/names.ts';
import type { MachineSchedules } from '#core/retention/machine-schedule.ts';
import { CopyDrillRecord } from '#core/sets/drill.ts';
import { RELEASE_RECEIVED } from '#core/sets/hold.ts';
import type { Reason } from '#core/sets/manifest.ts';
import { toSlot } from '#core/time/schedule.ts';
import { run as pruneCopies } from '#lambdas/prune-copies/run.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { run as watchCopies } from '#lambdas/watch-copies/run.ts';
import { recordCopyDrill } from '#vault/copies/copy-drills.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { openOwnRemovalLog } from '#vault/sets/removals.ts';
import { placeUserHold, releaseBackup } from '#vault/sets/user-holds.ts';
import { generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';
import { createTwoAccounts, KEY, keys, removeArrivalTag, seal } from '../../support/snapshots/copies.ts';

const DAY = 86_400;
let fixture: ReturnType<typeof createTwoAccounts>;
let deployedAt: Date;
/** When each object has reached the second vault. */
let arrivals: Map<string, Date>;
let noted: string[];
beforeEach(() => {
  noted = [];
  fixture = createTwoAccounts();
  deployedAt = new Date(fixture.now().getTime() - 1000);
  arrivals = new Map();
  const list = fixture.second.list.bind(fixture.second);
  fixture.second.list = async function* (...args) {
    for await (const object of list(...args))
      yield { ...object, modifiedAt: arrivals.get(object.key) ?? fixture.now() };
  };
  const stat = fixture.second.stat.bind(fixture.second);
  fixture.second.stat = async (key) => {
    const object = await stat(key);
    return object && { ...object, modifiedAt: arrivals.get(key) ?? fixture.now() };
  };
});

const takeBackup = (reason: Reason = 'manual') => seal(toSlot(fixture.now()), { ...fixture, kmsKey: KEY, reason });

async function copyFiles(): Promise<void> {
  await copyMissingVaultObjects(fixture.vault, fixture.second);
  for (const key of fixture.second.objects.keys()) arrivals.set(key, arrivals.get(key) ?? fixture.now());
}

async function copyAll(): Promise<void> {
  await copyFiles();
  while (!(await fixture.look()).done) fixture.pass(60);
  await copyFiles();
}

/** Takes and copies a backup on each of some days. */
async function liveDays(...reasons: Reason[]): Promise<void> {
  for (const reason of reasons) {
    await takeBackup(reason);
    await copyAll();
    fixture.pass(DAY);
  }
}

const prune = (
  keep: object = { keepLast: 1 },
  network = 'toy-net',
  pruningWindows = {},
  store: Partial<CopyStore> = {},
  machines?: MachineSchedules,
) =>
  pruneCopies(
    {},
    {
      network,
      vault: fixture.second,
      janitor: fixture.second,
      copies: { ...createCopyStore(fixture.there.client({ maxAttempts: 1 }), network), ...store },
      policy: { keep, timeZone: 'UTC', pruningWindows, machines },
      fetchChosenAt: async () => deployedAt,
      clock: fixture,
      journal: { note: (event) => void noted.push(event), failure: () => {} },
    },
  );

const listCopiedBackups = () =>
  [
    ...new Set(fixture.copies().map(({ shape }) => shape.TagList?.find(({ Key }) => Key === 'ledgerhold:set')?.Value)),
  ].sort();

async function expireInFirstVault(seq: number): Promise<void> {
  const manifest = await readManifest(fixture.vault, 'toy-1', seq);
  if (manifest === undefined) throw new Error(`there is no backup ${seq}`);
  const stored = { id: `toy-1/${seq}`, manifest, tombstone: undefined };
  const ports = { vault: fixture.vault, janitor: fixture.vault, signer: keys.signer, clock: fixture };
  await expireSet({ stored, snapshots: new Map() }, ['a test'], ports);
}

describe('retention in the second account', () => {
  test('off-site retention makes no gap longer than the node’s pruning window', async () => {
    await liveDays('pre-upgrade', 'manual', 'manual', 'manual', 'manual');
    await prune({ keepLast: 1 }, 'toy-net', { 'toy-1': 60 });
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/3', 'toy-1/5']);
  });

  test('a machine’s backups of one slot count as one', async () => {
    await liveDays('manual', 'manual');
    for (const _ of [3, 4]) {
      await takeBackup();
      fixture.pass(60);
    }
    await copyAll();
    fixture.pass(DAY);

    const machines = [{ node: 'toy-1', schedule: { everySeconds: DAY, timeZone: 'UTC' } }];
    await prune({ keepLast: 2 }, 'toy-net', {}, {}, machines);
    expect(listCopiedBackups()).toEqual(['toy-1/2', 'toy-1/3', 'toy-1/4']);
  });

  test('off-site retention deletes the copies of expired backups, and nothing else', async () => {
    await liveDays('manual', 'manual');
    fixture.there.addInstance('theirs');
    const Tags = fixture.copies()[0]?.shape.TagList ?? [];
    await fixture.there.call('CreateDBSnapshot', {
      DBSnapshotIdentifier: 'second-own',
      DBInstanceIdentifier: 'theirs',
      Tags,
    } as never);
    fixture.pass(DAY);
    await expect(prune({ keepLast: 1 }, 'toy')).rejects.toMatchObject({ name: 'ForeignVault' });
    expect(await createCopyStore(fixture.there.client(), 'toy').list()).toEqual([]);
    expect(await prune()).toMatchObject({ kept: 2, removed: 2 });
    expect(fixture.there.state.snapshots.has('second-own')).toBe(true);
    expect(await listUncopiedSnapshots(fixture.vault, fixture.second, 100)).toEqual([]);
  });

  test('off-site retention records each removal, and deletes nothing that it cannot record', async () => {
    await liveDays('manual', 'manual');
    const putOnce = fixture.second.putOnce.bind(fixture.second);
    fixture.second.putOnce = (key, body) =>
      key.startsWith('copy-drills/all.retention/removals/') ? Promise.reject(new Error('denied')) : putOnce(key, body);
    await expect(prune()).rejects.toThrow('denied');
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/2']);

    fixture.second.putOnce = putOnce;
    await prune();
    expect(await openOwnRemovalLog(fixture.second, 'toy-1').read()).toEqual({ removed: [[1, 1]] });
  });

  test('the files that name a busy snapshot copy stay, and the next pass finishes the removal', async () => {
    await liveDays('manual', 'manual');
    await expireInFirstVault(1);
    await copyAll();
    expect(await prune(undefined, undefined, {}, { remove: async () => 'busy' })).toMatchObject({
      removed: 0,
      removedFiles: 0,
    });
    expect(await prune()).toMatchObject({ removed: 2, removedFiles: 2 });
  });

  test('a snapshot copy stays while its manifest is missing', async () => {
    await liveDays('manual', 'manual');
    fixture.second.objects.delete('sets/toy-1/manifests/00000001.json');
    await prune();
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/2']);
  });

  test('a copy stays for two hours after it has arrived', async () => {
    await takeBackup();
    fixture.pass(60);
    await takeBackup();
    await copyAll();
    expect(await prune()).toMatchObject({ removed: 0 });
  });

  test('a node whose manifest cannot be read does not stop the retention of another', async () => {
    await liveDays('manual', 'manual');
    for (const key of ['sets/a/runs/one/1/app.bin', 'sets/a/manifests/00000001.json', 'leases/a/one/00000001.json'])
      await fixture.second.putOnce(key, Buffer.from('junk'));

    await expect(prune()).rejects.toThrow('/a/');
    expect(listCopiedBackups()).toEqual(['toy-1/2']);
  });

  test('off-site retention keeps daily backups even if all were copied on the same day', async () => {
    for (let day = 0; day < 4; day++) {
      await takeBackup();
      fixture.pass(day < 3 ? DAY : 0);
    }
    // The first copies are overdue, so the workflow fails until they are made.
    await copyFiles();
    for (let looks = 0; looks < 8; looks++, fixture.pass(180)) await fixture.look().catch(() => {});
    fixture.pass(DAY / 2);
    expect(await prune({ daily: 4 })).toMatchObject({ kept: 8, removed: 0 });
  });

  test('off-site retention deletes no copy that was made before retention was configured', async () => {
    await liveDays('manual', 'manual');
    deployedAt = new Date(fixture.now().getTime() - 1000);
    await liveDays('manual', 'manual');
    await expireInFirstVault(1);
    await copyAll();
    expect(await prune()).toMatchObject({ removed: 2, removedFiles: 0 });
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/2', 'toy-1/4']);
  });

  test('off-site retention keeps a pre-upgrade backup, and one that a user has protected from deletion', async () => {
    await liveDays('pre-upgrade', 'manual', 'manual', 'manual');
    const hold = { node: 'toy-1', seq: 2, by: 'ann', until: new Date('2030-01-01') };
    await placeRetentionHold(hold, { vault: fixture.second, clock: fixture });
    await prune();
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/2', 'toy-1/4']);
  });

  test('off-site retention keeps a backup of each month, and closes no gap between them', async () => {
    for (let month = 0; month < 3; month++) {
      await liveDays('manual', 'manual');
      fixture.pass(29 * DAY);
    }
    await prune({ keepLast: 1, monthly: 2 }, 'toy-net', { 'toy-1': 24 });
    expect(listCopiedBackups()).toEqual(['toy-1/4', 'toy-1/6']);
  });

  test.each(['hold', 'pin'])(
    'the release of a %s notifies, and takes effect 30 days after it arrived',
    async (kind) => {
      await liveDays(kind === 'pin' ? 'pre-upgrade' : 'manual', 'manual');
      const { value: backup } = (await readManifest(fixture.vault, 'toy-1', 1))!;
      const fields = { reason: 'audit', by: 'ann' };
      const ports = { vault: fixture.vault, signer: keys.signer, clock: fixture };
      const ends = kind === 'hold' ? [await placeUserHold(ports, backup, fields)] : [];
      // The time in a release is the signer's word.
      await releaseBackup({ ...ports, clock: { now: () => new Date(0) } }, backup, fields, ends);
      await copyFiles();
      await prune();
      expect(noted).toEqual([RELEASE_RECEIVED]);
      fixture.pass(29 * DAY);
      await prune();
      expect([noted, listCopiedBackups()]).toEqual([[RELEASE_RECEIVED], ['toy-1/1', 'toy-1/2']]);
      fixture.pass(DAY);
      await prune();
      expect(listCopiedBackups()).toEqual(['toy-1/2']);
    },
  );

  test('off-site retention keeps the newest complete backup while every newer one lacks a snapshot', async () => {
    await liveDays('manual', 'manual', 'manual');
    const { snapshots, clusterSnapshots } = fixture.there.state;
    snapshots.delete([...snapshots.keys()][1] ?? '');
    clusterSnapshots.delete([...clusterSnapshots.keys()][2] ?? '');
    expect(await prune()).toMatchObject({ removed: 0 });
  });

  test('off-site retention does not count a backup toward its limits until its snapshots are copied', async () => {
    await liveDays('manual', 'manual', 'manual');
    for (let late = 0; late < 3; late++) {
      fixture.pass(5 * DAY);
      await takeBackup();
      await copyFiles();
    }
    fixture.pass(DAY);
    expect(await prune({ keepLast: 3 })).toMatchObject({ removed: 0 });
    expect(await prune({ daily: 3 })).toMatchObject({ removed: 0 });
    expect(await prune({ daily: 2 })).toMatchObject({ removed: 2 });
  });

  test('in off-site retention, extra backups take the place of no other', async () => {
    await liveDays('manual', 'manual', 'manual');
    for (const extra of ['changes', 'maintenance'] as const) {
      await seal(toSlot(fixture.now()), { ...fixture, kmsKey: KEY, extra });
      await copyAll();
      fixture.pass(DAY);
    }
    await prune({ keepLast: 2 });
    expect(listCopiedBackups()).toEqual(['toy-1/2', 'toy-1/3', 'toy-1/4', 'toy-1/5']);
  });

  test('off-site retention keeps an old backup that passed a restore test, but not one that only failed', async () => {
    await liveDays('manual', 'manual', 'manual', 'manual');
    const at = fixture.now().toISOString();
    const about = { format: 'ledgerhold/drill/1', network: 'toy-net', node: 'toy-1', manifest: 'a'.repeat(64) };
    const times = { startedAt: at, endedAt: at, steps: [], rtoMilliseconds: 1 };
    for (const [set, outcome] of Object.entries({ 'toy-1/1': 'passed', 'toy-1/4': 'failed' }))
      await recordCopyDrill(fixture.second, CopyDrillRecord.parse({ ...about, ...times, set, outcome }));
    await prune();
    expect(listCopiedBackups()).toEqual(['toy-1/1', 'toy-1/3', 'toy-1/4']);
  });

  test('off-site files are deleted only when both vaults’ retention allows it, and are not copied again', async () => {
    await liveDays('manual', 'manual', 'manual');
    const listReferences = () => [...fixture.second.objects.keys()].filter((key) => key.endsWith('.snapshot.json'));
    await expireInFirstVault(1);
    await copyAll();
    fixture.pass(DAY);
    expect(await prune({ keepLast: 3 })).toMatchObject({ removed: 0, removedFiles: 0 });
    expect(await prune()).toMatchObject({ removed: 4, removedFiles: 2 });
    await copyAll();
    expect(listReferences()).toHaveLength(4);
  });
});

describe('the arrival of a copy, which RDS does not report for a cluster', () => {
  const listClusterCopies = () => [...fixture.there.state.clusterSnapshots.values()].map(({ shape }) => shape);
  const setTags = (shape: Pick<DBSnapshot, 'TagList'>, tags: Record<string, string>) =>
    void (shape.TagList = toRdsTags({ ...toTagRecord(shape.TagList), ...tags }));
  const chooseRetention = () => {
    fixture.pass(60);
    deployedAt = fixture.now();
    fixture.pass(60);
  };

  /** Copies a backup that was taken before the retention was chosen, as when a second vault is added. */
  async function copyEarlierBackup(afterRequest = () => {}): Promise<void> {
    await takeBackup();
    chooseRetention();
    await fixture.look();
    afterRequest();
    await copyAll();
    await liveDays('manual');
  }

  test('the copy of an earlier backup expires by the policy', async () => {
    await copyEarlierBackup();

    expect(listClusterCopies()[0]?.SnapshotCreateTime?.getTime()).toBeLessThan(deployedAt.getTime());
    expect(await prune()).toMatchObject({ removed: 2 });
    expect(listCopiedBackups()).toEqual(['toy-1/2']);
  });

  test('such a copy of 0.10.0 stays, even if the first account tags it afterwards', async () => {
    await copyEarlierBackup(() => fixture.copies().forEach(({ shape }) => removeArrivalTag(shape)));
    expect(await prune()).toMatchObject({ removed: 0 });

    for (const { shape } of fixture.copies()) setTags(shape, { 'ledgerhold:copied-at': '2026-11-01T06:00:00.000Z' });
    expect(await prune()).toMatchObject({ removed: 0 });
  });

  test('a late copy is new for two hours', async () => {
    await takeBackup();
    fixture.pass(5 * 3600);
    await copyAll();

    const [instance, cluster] = await createCopyStore(fixture.there.client(), 'toy-net').list();
    const times = { takenAt: new Date('2026-11-01T00:00:00Z'), copiedAt: new Date('2026-11-01T05:00:00Z') };
    expect([instance, cluster]).toMatchObject([times, times]);
  });

  test('a copy from before the retention stays, even with all the tags of a later one', async () => {
    await liveDays('manual');
    chooseRetention();
    await liveDays('manual', 'manual');
    const [old, later] = listClusterCopies();
    old!.TagList = later!.TagList;

    await prune();
    expect(listClusterCopies()).toContain(old);
  });

  test('a copy from before the retention stays, even if its tag and its record claim a later arrival', async () => {
    await takeBackup();
    await fixture.look();
    for (const { shape } of fixture.copies()) setTags(shape, { 'ledgerhold:copied-at': '2026-11-01T06:00:00.000Z' });
    await copyAll();
    chooseRetention();
    await liveDays('manual');

    await prune();
    expect(listClusterCopies()).toHaveLength(2);
  });

  test('an original cannot pass an arrival on to its copy', () => {
    const order = { tags: {} } as CopyOrder;
    const tags = buildCopyTags(order, fixture.now(), { 'ledgerhold:copied-at': '2020-01-01T00:00:00.000Z' });

    expect(getTaggedArrival({ tags })).toEqual(fixture.now());
  });
});

describe('the second account’s own check', () => {
  const watch = (node = 'toy-1', more = {}) =>
    watchCopies(
      { nodes: [{ node: NodeName.parse(node), everySeconds: DAY }], ...more },
      { vault: fixture.second, copies: createCopyStore(fixture.there.client(), 'toy-net'), clock: fixture },
    );

  test('off-site monitoring passes while backups arrive, and names a node whose backups stop', async () => {
    await liveDays('manual');
    await expect(watch()).resolves.toEqual({});
    await expect(watch('never-copied')).rejects.toThrow('no recent backup of never-copied');
    fixture.pass(2 * DAY);
    await expect(watch()).rejects.toMatchObject({ name: 'CopiesStopped', message: expect.stringContaining('toy-1') });
  });

  test('its audit reports an old backup that is deleted, until the printed invocation accepts that', async () => {
    await liveDays('manual', 'manual');
    await expect(watch()).resolves.toEqual({});
    await liveDays('manual');
    fixture.second.objects.delete('sets/toy-1/manifests/00000001.json');
    const error = await watch().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ name: 'CopiesLost', message: expect.stringContaining('toy-1/1') });
    const [, payload = ''] = /--payload '(.+)'/.exec((error as { remedy: string }).remedy) ?? [];
    await expect(watch('toy-1', JSON.parse(payload))).resolves.toEqual({});
    await expect(watch()).resolves.toEqual({});
  });

  test('off-site monitoring fails once the copy of an RDS snapshot is deleted', async () => {
    await liveDays('manual');
    fixture.there.state.clusterSnapshots.clear();
    await expect(watch()).rejects.toThrow('toy-1');
  });

  test('a retired node’s deleted snapshot copy is reported until that is accepted', async () => {
    const watchRetired = (more = {}) => watch('toy-1', { nodes: [], ...more });
    await liveDays('manual');
    await watchRetired();

    fixture.there.state.clusterSnapshots.clear();
    await expect(watchRetired()).rejects.toMatchObject({ name: 'CopiesLost' });
    await expect(watchRetired()).rejects.toThrow('snapshot copies of toy-1/1 were deleted');

    await watchRetired({ acceptsLosses: true });
    await expect(watchRetired()).resolves.toEqual({});
  });

  test('a snapshot copy is not lost if retention has removed it, or if its backup has expired', async () => {
    await liveDays('manual', 'manual', 'manual');
    await watch();
    expect(await prune({ keepLast: 2 })).toMatchObject({ removed: 2 });
    await expect(watch()).resolves.toEqual({});

    await expireInFirstVault(2);
    await copyFiles();
    const store = createCopyStore(fixture.there.client(), 'toy-net');
    for (const copy of await store.list()) if (copy.seq === 2) await store.remove(copy);
    expect(listCopiedBackups()).toEqual(['toy-1/3']);
    await expect(watch()).resolves.toEqual({});
  });

  test('off-site monitoring fails if a backup’s files arrive without its RDS snapshots', async () => {
    await liveDays('manual');
    fixture.pass(2 * DAY);
    await takeBackup();
    await copyFiles();
    await expect(watch()).rejects.toThrow('toy-1');
    await copyAll();
    await expect(watch()).resolves.toEqual({});
  });
});

test('after failover to the off-site vault, retention keeps backups whose snapshots were copied there', async () => {
  await liveDays('manual', 'manual', 'manual');
  await expireInFirstVault(1);
  await copyAll();
  const before = [...fixture.second.objects.keys()];
  const result = await retainNode(
    { node: NodeName.parse('toy-1') },
    {
      network: 'toy-net',
      vault: fixture.second,
      janitor: fixture.second,
      signer: generateKeys().signer,
      clock: fixture,
      snapshots: createSnapshotJanitor(fixture.there.client(), 'toy-net'),
      policy: {
        scheduled: ['toy-1'],
        keep: { keepLast: 1 },
        timeZone: 'UTC',
        earlierKeys: [await keys.signer.fingerprint()],
      },
      lookupProtocol: () => toyProtocol,
    },
  );
  expect(result).toMatchObject({ expired: [], damaged: [], bytes: 0 });
  expect(before.filter((key) => !fixture.second.objects.has(key))).toEqual([]);
});

test('a first policy keeps the earlier snapshots for a week, but not each new one, which would fill the quota', async () => {
  const retain = async (keep: object) => {
    fixture.vault.modifiedAt.setTime(fixture.now().getTime());
    const { expired } = await retainNode(
      { node: NodeName.parse('toy-1') },
      {
        network: 'toy-net',
        vault: fixture.vault,
        janitor: fixture.vault,
        signer: keys.signer,
        clock: fixture,
        snapshots: createSnapshotJanitor(fixture.here.client(), 'toy-net'),
        policy: { scheduled: ['toy-1'], keep, timeZone: 'UTC' },
        lookupProtocol: () => toyProtocol,
      },
    );
    return expired;
  };
  await liveDays('manual', 'manual');
  await retain({});
  expect(await retain({ keepLast: 1 })).toEqual([]);

  fixture.pass(3600);
  await liveDays('manual', 'manual');
  expect(await retain({ keepLast: 1 })).toEqual(['toy-1/3']);
});
