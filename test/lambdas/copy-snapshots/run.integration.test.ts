import { beforeEach, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { NodeName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { secondVaultCheck } from '#features/checks/vault/copies.ts';
import { run as copySnapshots } from '#lambdas/copy-snapshots/run.ts';
import { run as turn } from '#lambdas/copy-vault/run.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { inspectSecondVault } from '#vault/copies/inspect-copy.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { holdStatus, holdStatusThen } from '../../fakes/snapshots/state.ts';
import { listSeeds } from '../../support/seeds.ts';
import { runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';
import {
  createTwoAccounts,
  FIRST,
  KEY,
  listCopyOrders,
  listSnapshotReferences,
  readCopyRecords,
  SECOND,
} from '../../support/snapshots/copies.ts';
import { playCopySchedule } from '../../support/snapshots/copy-schedule.ts';
import { SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

let fixture: ReturnType<typeof createTwoAccounts>;
beforeEach(async () => {
  fixture = createTwoAccounts();
  await fixture.seal('one');
});

const called = (rds: (typeof fixture)['here'], pattern: RegExp) => rds.log.filter(({ action }) => pattern.test(action));
const begun = () => called(fixture.there, /^Copy/);
const tagsOf = (copy: ReturnType<typeof fixture.copies>[number] | undefined) =>
  Object.fromEntries((copy?.shape.TagList ?? []).map(({ Key, Value }) => [Key, Value]));

/** Looks until nothing is to be waited for, at most so often; a call that RDS did not answer is made again. */
async function untilDone(most = 20) {
  for (let looks = 1; looks <= most; looks++) {
    try {
      const { done } = await fixture.look();
      if (done) return looks;
    } catch (error) {
      if ((error as Error).name !== 'RdsUnavailable' && (error as Error).name !== 'SnapshotsUnavailable') throw error;
    }
    fixture.pass(60);
  }
  throw new Error('never done');
}

describe('the copies of a backup’s snapshots', () => {
  test('an RDS snapshot is shared, copied with the off-site account’s key, unshared, and recorded', async () => {
    expect(await fixture.look()).toMatchObject({ done: false, going: 2, copied: 0 });
    expect(fixture.shared()).toEqual([SECOND, SECOND]);
    fixture.pass(60);
    expect(await fixture.look()).toMatchObject({ done: false, going: 2, waitSeconds: 15 });
    expect(await readCopyRecords(fixture.second, 'one')).toEqual({ app: undefined, ledger: undefined });
    fixture.pass(60);
    expect(await fixture.look()).toEqual({ done: true, waitSeconds: 0, copied: 2, going: 0, waiting: 0 });
    expect(fixture.shared()).toEqual([]);
    for (const { order, reference, artifact } of await listCopyOrders(fixture.vault)) {
      const copy = fixture
        .copies()
        .find(({ shape }) => tagsOf({ shape } as never)['ledgerhold:copy-of'] === reference.arn);
      expect(copy?.shape.KmsKeyId).toBe(fixture.key);
      expect(tagsOf(copy)).toMatchObject({ ...reference.tags, 'ledgerhold:set': 'toy-1/1', ...order.tags });
      expect((await readCopyRecords(fixture.second, 'one'))[reference.component]).toMatchObject({
        reference: artifact.sha256,
        id: order.id,
        copyOf: reference.arn,
        kind: reference.kind,
        arn: expect.stringMatching(`^arn:aws:rds:eu-west-1:${SECOND}:(cluster-)?snapshot:second-toy-net-[0-9a-f]{14}$`),
      });
    }
  });

  test('off-site snapshot copies keep the tags that say which backup they belong to', async () => {
    for (const { shape } of fixture.here.state.snapshots.values()) shape.TagList?.push({ Key: 'team', Value: 'db' });
    await untilDone();
    expect(fixture.copies().map((copy) => tagsOf(copy)['team'])).toEqual(['db', undefined]);
  });

  test('copying snapshots off-site a second time finds none missing, and changes nothing', async () => {
    const lacking = await listUncopiedSnapshots(fixture.vault, fixture.second, 100);
    expect(lacking.map(({ seq, component }) => ({ seq, component }))).toEqual([
      { seq: 1, component: 'app' },
      { seq: 1, component: 'ledger' },
    ]);
    await untilDone();
    expect(await listUncopiedSnapshots(fixture.vault, fixture.second, 100)).toEqual([]);
    const before = [...fixture.second.objects.keys()];
    for (const rds of [fixture.here, fixture.there]) rds.log.length = 0;
    expect(await fixture.look(20, lacking)).toMatchObject({ done: true, copied: 2 });
    expect([...fixture.here.log, ...fixture.there.log]).toEqual([]);
    expect([...fixture.second.objects.keys()]).toEqual(before);
  });

  test('the off-site copy moves on to snapshots only after all files are copied', async () => {
    const { vault, second, now } = fixture;
    const journal = { note: () => {}, failure: () => {} };
    const large = { atLeast: Number.POSITIVE_INFINITY, copy: async () => undefined };
    const taken = (milliseconds: number, input = {}) =>
      turn(input, { vault, second, large, journal, clock: { now }, timeBudgetMs: milliseconds });
    const in57Minutes = new Date(now().getTime() + 57 * 60_000).toISOString();
    expect(await taken(0)).toMatchObject({ done: false, snapshots: [], lookUntil: in57Minutes });
    const { done, snapshots, lookUntil } = await taken(60_000, { startedAt: '2026-10-31T23:50:00Z' });
    expect({ done, lookUntil }).toEqual({ done: true, lookUntil: '2026-11-01T00:47:00.000Z' });
    expect(snapshots.map(({ node, seq, component }) => `${node}/${seq} ${component}`)).toEqual([
      'toy-1/1 app',
      'toy-1/1 ledger',
    ]);
  });

  test('a node whose files cannot be copied fails the run only after the snapshots of the others', async () => {
    const { vault, second, keys, now } = fixture;
    await runToyBackup({ vault, keys, now }, 'last', { node: NodeName.parse('old') });
    await vault.remove('sets/old/runs/last/1/app.bin');
    const journal = { note: () => {}, failure: () => {} };
    const ports = { vault, second, journal, clock: { now } };
    const large = { atLeast: Number.POSITIVE_INFINITY, copy: async () => undefined };

    const copied = await turn(
      { startedAt: ports.clock.now().toISOString() },
      { ...ports, large, timeBudgetMs: 60_000 },
    );
    expect(copied).toMatchObject({ failedNodes: ['old'], snapshots: [{ node: 'toy-1' }, { node: 'toy-1' }] });

    const ending = copySnapshots({ ...copied, snapshots: [] }, { ...ports, copier: fixture.copier });
    await expect(ending).rejects.toThrow('the files of old were not all copied');
  });

  test('verify accepts off-site snapshot copies and notes their location, but rejects a mismatched copy', async () => {
    await copyMissingVaultObjects(fixture.vault, fixture.second);
    await untilDone();
    const { keys, second } = fixture;
    const prove = () =>
      verifyVault({ vault: second, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' });
    const proven = await prove();
    expect(proven.status).toBe('proven');
    const findings = proven.sets.flatMap((set) => set.findings).filter(({ code }) => code === 'SNAPSHOT_COPIED');
    expect(findings.map(({ about, level }) => [about, level])).toEqual([
      ['app', 'note'],
      ['ledger', 'note'],
    ]);
    expect(findings[0]?.text).toContain(SECOND);
    const [app = '', ledger = ''] = [...second.objects.keys()].filter((key) => key.includes('/copies/'));
    const own = (await readCopyRecords(second, 'one'))['app'];
    const ofAnother = toCanonicalBytes({ ...own, reference: 'f'.repeat(64) });
    for (const other of [second.objects.get(ledger) ?? Buffer.of(), ofAnother]) {
      second.objects.set(app, other);
      expect((await prove()).sets[0]?.findings).toContainEqual(
        expect.objectContaining({ level: 'violation', code: 'COPY_FOREIGN', about: app }),
      );
    }
  });

  test('copying snapshots survives throttling or a lost response on any AWS call', async () => {
    await untilDone();
    const calls = fixture.here.log.length + fixture.there.log.length;
    expect(calls).toBeGreaterThan(10);
    for (const fault of ['answer lost', { code: 'Throttling' }, { code: 'InternalFailure', status: 500 }] as const) {
      for (let at = 0; at < calls; at++) {
        fixture = createTwoAccounts();
        await fixture.seal('one');
        let n = 0;
        const strike = () => (n++ === at ? fault : undefined);
        fixture.here.onCall(strike);
        fixture.there.onCall(strike);
        await untilDone();
        expect(fixture.copies()).toHaveLength(2);
        expect(fixture.shared()).toEqual([]);
        expect(await readCopyRecords(fixture.second, 'one')).toMatchObject({
          app: { kind: 'instance' },
          ledger: { kind: 'cluster' },
        });
      }
    }
  });

  test('two concurrent runs make each snapshot copy once', async () => {
    await Promise.all([fixture.look(), fixture.look()]);
    fixture.pass(120);
    await Promise.all([fixture.look(), fixture.look()]);
    expect(fixture.copies()).toHaveLength(2);
    expect(await fixture.look()).toMatchObject({ done: true });
  });

  test('snapshots copied to another Region of the same account are not shared', async () => {
    fixture = createTwoAccounts({ account: FIRST });
    await fixture.seal('one');
    await untilDone();
    expect(called(fixture.here, /^Modify/)).toEqual([]);
    expect((await readCopyRecords(fixture.second, 'one'))['app']?.arn).toContain(`:eu-west-1:${FIRST}:`);
  });
});

describe('waiting for snapshot copies', () => {
  test.each(['ModifyDBSnapshotAttribute', 'CopyDBSnapshot'])(
    'copying an RDS snapshot off-site waits and retries if the AWS call %s says that it is busy',
    async (busy) => {
      const strike = ({ action }: { action: string }) =>
        action === busy ? { code: 'InvalidDBSnapshotState' } : undefined;
      fixture.here.onCall(strike);
      fixture.there.onCall(strike);
      expect(await fixture.look()).toMatchObject({ done: false, going: 1, waiting: 1 });
      fixture.here.onCall(() => undefined);
      fixture.there.onCall(() => undefined);
      await untilDone();
      expect(fixture.copies()).toHaveLength(2);
    },
  );

  test('each database has one copy in progress at a time, starting with the newest backup', async () => {
    for (const slot of ['two', 'three']) await fixture.seal(slot);
    expect(await fixture.look()).toMatchObject({ going: 2, waiting: 4 });
    expect(fixture.copies().map((copy) => tagsOf(copy)['ledgerhold:set'])).toEqual(['toy-1/3', 'toy-1/3']);
    fixture.pass(120);
    expect(await fixture.look()).toMatchObject({ copied: 2, going: 2, waiting: 2 });
  });

  test('a copy waits while others in the account use up the concurrent copies of RDS', async () => {
    const refusal = { code: 'SnapshotQuotaExceeded', message: 'Cannot copy more than 20 snapshots across regions' };
    fixture.there.onCall(({ action }) => (action === 'CopyDBSnapshot' ? refusal : undefined));
    expect(await fixture.look(0)).toMatchObject({ going: 1, waiting: 1 });
  });

  test('the copy workflow stops polling at its deadline, and leaves unfinished snapshots to the next run', async () => {
    await fixture.look();
    expect(await fixture.look(0)).toMatchObject({ done: true, waitSeconds: 0, going: 2 });
  });

  test('snapshots of an expired or expiring backup are not copied', async () => {
    const { vault, keys, now } = fixture;
    const stored = await requireSetBySelector(vault, 'toy-1/1');
    const janitor = { remove: async () => false, sweepUnfinished: async () => 0 };
    await expireSet({ stored, snapshots: new Map() }, ['old'], { vault, janitor, clock: { now }, signer: keys.signer });
    expect(await listUncopiedSnapshots(vault, fixture.second, 100)).toHaveLength(2);
    expect(await fixture.look()).toMatchObject({ done: true, copied: 0 });
    expect(begun()).toEqual([]);
    for (const key of [...vault.objects.keys()]) if (key.endsWith('.snapshot.json')) vault.objects.delete(key);
    expect(await listUncopiedSnapshots(vault, fixture.second, 100)).toEqual([]);
  });
});

test('copying an RDS snapshot off-site waits through the "pending" status, and then completes', async () => {
  fixture.there.state.course = () =>
    holdStatusThen(60, 'pending', holdStatusThen(120, 'copying', holdStatus('available')));
  await untilDone();
  expect(await listUncopiedSnapshots(fixture.vault, fixture.second, 100)).toEqual([]);
});

describe('the age of each node’s newest complete copy', () => {
  test('20 nodes with two instances, backed up every four hours, never have a copy older than six hours', async () => {
    const played = await playCopySchedule({ nodes: 20, kind: 'instance', everyHours: 4, copyMinutes: 25, hours: 11 });
    expect(played.maxAgeHours).toBeLessThan(6);
    expect(played.failedHours).toEqual([]);
  });

  test('if RDS cannot copy every backup, the nodes take turns', async () => {
    // A turn comes every third hour, takes up to two hours, and starts with a backup that is up to an hour old.
    const played = await playCopySchedule({ nodes: 6, kind: 'cluster', everyHours: 1, copyMinutes: 55, hours: 12 });
    expect(played.maxAgeHours).toBeLessThan(6);
  });

  test.each(listSeeds(2))('a run fails only if a copy is old, and always beyond the bound (seed %d)', async (seed) => {
    const pick = <T>(values: readonly T[], stride: number) => values[Math.floor(seed / stride) % values.length] as T;
    const everyHours = pick([4, 1, 8], 2);
    const copyMinutes = pick([25, 1500, 300, 100], 1);
    const schedule = {
      nodes: 1,
      kind: 'cluster',
      everyHours,
      copyMinutes,
      keepLast: pick([8, 2], 4),
      hours: 26,
    } as const;
    const { ageHours, failedHours } = await playCopySchedule(schedule);
    for (const [hour, age] of ageHours.entries()) {
      if (failedHours.includes(hour)) expect(age).toBeGreaterThan(2);
      else expect(age).toBeLessThanOrEqual(everyHours + 16);
    }
  });

  test('backups that expire before their copies end raise the alarm, and `status` agrees', async () => {
    const schedule = { nodes: 1, kind: 'instance', everyHours: 1, copyMinutes: 200, hours: 6, keepLast: 2 } as const;
    const { failedHours, vault, second, now } = await playCopySchedule(schedule);
    expect(failedHours).toEqual([2, 3, 4, 5]);
    await copyMissingVaultObjects(vault, second);
    const state = await inspectSecondVault(vault, second, 'bank-10', { copiesSnapshots: true });
    expect(state).toMatchObject({ state: 'lagging', backups: 6 });
    expect('overdueAt' in state && state.overdueAt).toBeLessThan(now.getTime());
  });

  test('`status` counts a backup as copied only when all its snapshots are', async () => {
    const inspect = () => inspectSecondVault(fixture.vault, fixture.second, 'toy-1', { copiesSnapshots: true });
    await copyMissingVaultObjects(fixture.vault, fixture.second);
    expect(await inspect()).toMatchObject({ state: 'lagging', backups: 1 });
    await untilDone();
    expect(await inspect()).toMatchObject({ state: 'ok' });
  });

  describe('in a second vault that gets no snapshots', () => {
    const folder = useStatusFolder();

    test('`doctor` calls no copy complete that is only a reference, or that does not exist', async () => {
      const ctx = await folder.load([SET_NODE], { more: 'secondVault: { folder: ./second }' });
      const check = async (vault: Vault, isProbing: boolean) => {
        const nodes = { setNodes: ctx.config.nodes, chains: [] };
        return secondVaultCheck.run({ ...ctx, ...nodes, vault, isProbing } as unknown as CheckContext);
      };
      expect(await check(folder.openVault(), true)).toMatchObject([{ text: expect.stringContaining('no backup') }]);
      await copyMissingVaultObjects(fixture.vault, createFolderVault(folder.resolve('second')));
      const text = expect.stringContaining('has only a reference');
      expect(await check(fixture.vault, true)).toMatchObject([{ level: 'warn', text }]);
      expect(await check(fixture.vault, false)).toMatchObject([{ level: 'ok', text }]);
    });
  });
});

describe('permanent faults of a snapshot copy', () => {
  /** Fails by this, and has ended the other snapshot’s copy all the same; nothing stays shared. */
  async function fails(message: RegExp, remedy = /./) {
    await expect(untilDone()).rejects.toMatchObject({
      name: 'SnapshotNotCopied',
      message: expect.stringMatching(message),
      remedy: expect.stringMatching(remedy),
    });
    expect((await readCopyRecords(fixture.second, 'one'))['ledger']).toBeDefined();
    expect((await readCopyRecords(fixture.second, 'one'))['app']).toBeUndefined();
    expect(fixture.failures).toContainEqual({ node: 'toy-1', seq: 1, component: 'app' });
    expect(fixture.shared()).toEqual([]);
  }
  const app = async () => {
    const [found] = (await listCopyOrders(fixture.vault)).filter(({ reference }) => reference.component === 'app');
    if (found === undefined) throw new Error('a backup has an app');
    return found;
  };
  const course = async (status: string) => {
    const { order } = await app();
    fixture.there.state.course = (id) =>
      id === order.id
        ? holdStatusThen(30, 'creating', holdStatus(status))
        : holdStatusThen(120, 'creating', holdStatus('available'));
  };

  test('a failed off-site snapshot copy is reported, and is retried once the failed copy is deleted', async () => {
    await course('failed');
    await fails(/copy second-toy-net-\w+ .*failed/, /delete a failed copy/);
    fixture.there.state.course = () => holdStatus('available');
    fixture.there.state.snapshots.delete((await app()).order.id);
    await untilDone();
    expect((await readCopyRecords(fixture.second, 'one'))['app']).toBeDefined();
  });

  test('a snapshot copy with an unknown status is reported as failed', async () => {
    await course('on-holiday');
    await fails(/"on-holiday", which this version does not know/);
  });

  test.each([
    ['with another backup', { 'ledgerhold:set': 'toy-1/9' }],
    ['with another receipt', { 'ledgerhold:receipt': 'f'.repeat(64) }],
    ['with another predecessor', { 'ledgerhold:after:wallet': 'f'.repeat(64) }],
    ['with an invalid request time', { 'ledgerhold:asked-at': 'once' }],
  ])('an existing off-site snapshot of the same name is not reused if it is tagged %s', async (_, other) => {
    const { order } = await app();
    await fixture.look();
    const copy = fixture.there.state.snapshots.get(order.id);
    const tags = { ...tagsOf(copy), ...other };
    if (copy) copy.shape.TagList = Object.entries(tags).map(([Key, Value]) => ({ Key, Value: String(Value) }));
    await expect(untilDone()).rejects.toMatchObject({
      message: expect.stringContaining('has another snapshot with the name'),
    });
    expect((await readCopyRecords(fixture.second, 'one'))['app']).toBeUndefined();
  });

  test.each(['DBInstanceIdentifier', 'SourceDBSnapshotIdentifier'] as const)(
    'a snapshot copy fails if an unrelated snapshot has its name (different %s)',
    async (field) => {
      const { order } = await app();
      await fixture.look();
      const copy = fixture.there.state.snapshots.get(order.id);
      if (copy) copy.shape[field] = 'arn:aws:rds:eu-central-1:111111111111:snapshot:another';
      await expect(untilDone()).rejects.toMatchObject({
        message: expect.stringContaining('has another snapshot with the name'),
      });
    },
  );

  test('a snapshot deleted before it was copied is reported', async () => {
    const { reference } = await app();
    fixture.here.state.snapshots.delete(reference.id);
    await fails(new RegExp(`${reference.id} was deleted before it was copied`));
  });

  test('copying fails for a snapshot that differs from the backup’s manifest', async () => {
    const snapshot = fixture.here.state.snapshots.get((await app()).reference.id);
    if (snapshot) snapshot.shape.TagList = [];
    await fails(/not the one that the backup names/);
    expect(called(fixture.here, /^ModifyDBSnapshot/)).toEqual([]);
  });

  test('a snapshot copy fails if the other account may not use its key, and points to the key policy', async () => {
    const own = 'arn:aws:kms:eu-central-1:111111111111:key/2';
    const snapshot = fixture.here.state.snapshots.get((await app()).reference.id);
    if (snapshot) snapshot.shape.KmsKeyId = own;
    fixture.here.state.closedKeys.add(own);
    await fails(/KMSKeyNotAccessible/, /policy of the key/);
  });

  test('copying a snapshot off-site fails if it uses the default RDS key, which cannot be shared', async () => {
    const own = 'arn:aws:kms:eu-central-1:111111111111:key/2';
    const snapshot = fixture.here.state.snapshots.get((await app()).reference.id);
    if (snapshot) snapshot.shape.KmsKeyId = own;
    fixture.here.state.defaultKeys.add(own);
    await fails(/default key/, /default key of RDS can never be shared/);
  });

  test('copying a snapshot off-site fails if it is unencrypted', async () => {
    fixture = createTwoAccounts();
    await fixture.seal('one', null);
    await expect(untilDone()).rejects.toMatchObject({ message: expect.stringContaining('is not encrypted') });
    expect(called(fixture.there, /^Copy/)).toEqual([]);
  });

  test('the second account’s snapshot quota is checked before any snapshot is shared', async () => {
    fixture.there.state.quota = 0;
    await expect(fixture.look()).rejects.toMatchObject({
      message: expect.stringContaining('may have 0 manual snapshots'),
    });
    expect(begun()).toEqual([]);
    expect(called(fixture.here, /^Modify/)).toEqual([]);
    expect(fixture.failures).toHaveLength(2);
  });

  test('copying a snapshot fails on an IAM denial, and the error advises redeploying', async () => {
    fixture.there.onCall(({ action }) =>
      action === 'CopyDBSnapshot' ? { code: 'AccessDenied', status: 403 } : undefined,
    );
    await fails(/AccessDenied/, /^Deploy both stacks/);
  });

  test('an off-site snapshot copy logs a warning after 45 minutes without progress, and fails after 4 hours of that', async () => {
    fixture.there.state.course = () => holdStatus('creating', 40);
    for (const minutes of [0, 44, 2]) {
      await fixture.look();
      fixture.pass(minutes * 60);
    }
    expect(fixture.notes.filter(([what]) => what === 'a copy makes no progress')).toEqual([]);
    await fixture.look();
    expect(fixture.notes).toContainEqual([
      'a copy makes no progress',
      { node: 'toy-1', seq: 1, component: 'app', percent: 40, minutes: 46 },
    ]);
    fixture.pass(4 * 3600);
    await expect(fixture.look()).rejects.toMatchObject({
      message: expect.stringMatching(/no progress for 2\d\d minutes/),
    });
  });

  test('a copy that makes progress has not failed, but its backup is reported after 16 hours', async () => {
    await copyMissingVaultObjects(fixture.vault, fixture.second);
    fixture.there.state.course = () => (seconds) => ({ status: 'creating', percent: Math.floor(seconds / 3600) });
    for (let hour = 0; hour <= 16; hour++) {
      expect(await fixture.look(0)).toMatchObject({ done: true, going: 2 });
      fixture.pass(3600);
    }
    await expect(fixture.look(0)).rejects.toMatchObject({ message: expect.stringContaining('no complete copy') });
  });

  test('the snapshot copy workflow retries if RDS does not answer', async () => {
    fixture.here.onCall(() => ({ code: 'Throttling' }));
    await expect(fixture.look()).rejects.toMatchObject({ name: 'RdsUnavailable' });
    expect((await listSnapshotReferences(fixture.vault))[0]?.kmsKey).toBe(KEY);
  });
});
