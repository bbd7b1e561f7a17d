import { beforeEach, describe, expect, test } from '@jest/globals';
import { createIntermediateJanitor } from '#aws/snapshots/intermediates.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { buildIntermediateCopyId } from '#core/aws/deployed-names.ts';
import { NodeName } from '#core/names.ts';
import { RdsIdentifier } from '#core/snapshots/snapshots.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import type { Fault, LoggedCall } from '../../fakes/snapshots/rds.ts';
import { becomeAvailableAfter, holdStatus } from '../../fakes/snapshots/state.ts';
import { buildToyRun, createToySteps, toyProtocol } from '../../support/sets/toy-sets.ts';
import {
  createTwoAccounts,
  FIRST,
  INTERMEDIATE_KEY,
  KEY,
  removeArrivalTag,
  SECOND,
} from '../../support/snapshots/copies.ts';

const HOUR = 3600;
const DAY = 24 * HOUR;
let site: ReturnType<typeof createTwoAccounts>;

/** One backup of an instance and an Aurora cluster, both under `aws/rds`. */
async function setUp(options: Parameters<typeof createTwoAccounts>[0] = { intermediateCopies: true }): Promise<void> {
  site = createTwoAccounts(options);
  site.here.state.defaultKeys.add(KEY);
  await site.seal('one');
  await copyMissingVaultObjects(site.vault, site.second);
}
beforeEach(() => setUp());

const listOwnSnapshots = () => [...site.here.state.snapshots, ...site.here.state.clusterSnapshots];
const listIntermediates = () => listOwnSnapshots().flatMap(([id, { shape }]) => (id.includes('-via-') ? [shape] : []));
const listUncopied = () => listUncopiedSnapshots(site.vault, site.second, 100);
const refuse =
  (prefix: string, fault: Fault) =>
  ({ action }: LoggedCall) =>
    action.startsWith(prefix) ? fault : undefined;

/** Polls so many times. A copy takes the time between two polls. Resolves to the error of the last, if it has failed. */
async function poll(times: number): Promise<unknown> {
  let failure: unknown;
  for (let n = 0; n < times; n++) {
    failure = await site.look(0).then(
      () => undefined,
      (error: unknown) => error,
    );
    site.pass(120);
  }
  return failure;
}

/** `kept`: how many intermediate copies stay, which are those of the instance. */
async function expectAllCopied(backups = 1, kept = 1): Promise<void> {
  expect(await listUncopied()).toEqual([]);
  expect(site.copies()).toHaveLength(2 * backups);
  expect(listIntermediates()).toMatchObject(Array.from({ length: kept }, () => ({ Engine: 'postgres' })));
  expect(listOwnSnapshots()).toHaveLength(2 * backups + kept);
  expect(site.shared()).toEqual([]);
}

async function expireBackup(): Promise<void> {
  const { vault, keys, now } = site;
  const stored = await requireSetBySelector(vault, 'toy-1/1');
  const janitor = { remove: async (key: string) => vault.objects.delete(key), sweepUnfinished: async () => 0 };
  await expireSet({ stored, snapshots: new Map() }, ['old'], { vault, janitor, clock: { now }, signer: keys.signer });
}

describe('a snapshot under aws/rds', () => {
  test('reaches another account through a copy under the stack’s key', async () => {
    await poll(1);
    expect(listIntermediates()).toMatchObject([{ KmsKeyId: INTERMEDIATE_KEY }, { KmsKeyId: INTERMEDIATE_KEY }]);
    expect(await createSnapshotJanitor(site.here.client(), 'toy-net').list('toy-1')).toHaveLength(2);

    await poll(1);
    const shared = [expect.stringContaining('-via-'), new Set([SECOND])];
    expect([...site.here.state.shared]).toEqual([shared, shared]);

    expect(await site.look()).toMatchObject({ done: true, copied: 2 });
    await expectAllCopied();
    expect(site.failures).toEqual([]);
  });

  test('is copied directly to another Region of its account', async () => {
    await setUp({ account: FIRST });

    expect(await poll(2)).toBeUndefined();
    await expectAllCopied(1, 0);
  });

  test('is reported without the setting, and copied once that is set', async () => {
    const { intermediates } = site.ports;
    site.ports.intermediates = undefined;
    expect(await poll(1)).toMatchObject({ remedy: expect.stringContaining('`intermediateCopies: true`') });

    site.ports.intermediates = intermediates;
    await poll(3);
    await expectAllCopied();
  });
});

test('a snapshot under a customer managed key is still copied directly', async () => {
  site.here.state.defaultKeys.clear();

  await poll(2);
  await expectAllCopied(1, 0);
});

test.each([
  ['directly', { account: FIRST }, 0],
  ['through an intermediate copy', { intermediateCopies: true }, 1],
])('a snapshot whose database a recovery has renamed is copied %s', async (_, options, kept) => {
  await setUp(options);
  for (const { shape } of site.here.state.snapshots.values()) shape.DBInstanceIdentifier = 'db-app-old-1';
  for (const { shape } of site.here.state.clusterSnapshots.values()) shape.DBClusterIdentifier = 'db-ledger-old-1';

  expect(await poll(3)).toBeUndefined();
  await expectAllCopied(1, kept);
});

describe('no other intermediate copy is left behind', () => {
  test.each<Fault>(['answer lost', { code: 'Throttling' }])('if a run ends at any call with %j', async (fault) => {
    await poll(3);
    const calls = site.here.log.length + site.there.log.length;
    expect(calls).toBeGreaterThan(20);

    for (let at = 0; at < calls; at++) {
      await setUp();
      let count = 0;
      for (const rds of [site.here, site.there]) rds.onCall(() => (count++ === at ? fault : undefined));

      expect(await poll(4)).toBeUndefined();
      await expectAllCopied();
    }
  });

  test('if two runs overlap', async () => {
    for (let n = 0; n < 3; n++) await Promise.all([poll(1), poll(1)]);
    await expectAllCopied();
  });

  test('if later runs do not list its snapshot', async () => {
    await poll(1);
    await site.look(0, []);
    site.pass(120);
    await site.look(0, []);

    await expectAllCopied();
  });

  test('if its backup expires between the two copies', async () => {
    await poll(1);
    await expireBackup();
    await poll(1);

    expect([...listIntermediates(), ...site.copies()]).toEqual([]);
  });

  test('if its backup expires during the final copy, which may finish', async () => {
    site.there.state.course = () => becomeAvailableAfter(HOUR);
    await poll(2);
    await expireBackup();
    await poll(1);
    expect(listIntermediates()).toHaveLength(2);

    site.pass(HOUR);
    await poll(1);
    expect(listIntermediates()).toEqual([]);
  });

  test('if its backup expires while the second account refuses every call', async () => {
    await poll(2);
    site.there.onCall(() => ({ code: 'AccessDenied', status: 403 }));
    site.pass(17 * HOUR);
    await poll(1);
    expect(listIntermediates()).toHaveLength(2);

    await expireBackup();
    await poll(1);
    expect(listIntermediates()).toEqual([]);
  });

  test('if the final copy fails', async () => {
    site.there.state.course = () => holdStatus('failed');

    expect(await poll(4)).toMatchObject({ message: expect.stringMatching(/^copy second-\S+ is failed/) });
    expect(listIntermediates()).toEqual([]);
  });

  test('if it fails itself, which is reported and does not hold up newer backups', async () => {
    site.here.state.course = () => holdStatus('failed');
    await poll(1);
    site.here.state.course = () => becomeAvailableAfter(120);
    await site.seal('two');

    expect(await poll(3)).toMatchObject({ message: expect.stringMatching(/^intermediate copy \S+ is failed/) });
    expect(await listUncopied()).toMatchObject([{ seq: 1 }, { seq: 1 }]);

    site.pass(4 * HOUR);
    await poll(4);
    await expectAllCopied(2);
  });

  test('if its deletion is denied for a while', async () => {
    site.here.onCall(refuse('Delete', { code: 'AccessDenied', status: 403 }));
    expect(await poll(3)).toMatchObject({ message: expect.stringContaining('is not deleted') });
    expect([...site.shared(), ...(await listUncopied())]).toEqual([]);

    site.here.onCall(() => undefined);
    await poll(1);
    await expectAllCopied();
  });
});

describe('the last intermediate copy of an instance', () => {
  const listKeptBackups = () =>
    listIntermediates().map(({ TagList }) => TagList?.find(({ Key }) => Key === 'ledgerhold:set')?.Value);

  test('stays until its successor has reached the second account, even if its backup has expired', async () => {
    await poll(3);
    site.pass(24 * HOUR);
    await site.seal('two');
    await copyMissingVaultObjects(site.vault, site.second);
    await expireBackup();

    await poll(2);
    expect(listKeptBackups()).toEqual(['toy-1/1', 'toy-1/2', 'toy-1/2']);

    expect(await site.look()).toMatchObject({ done: true, copied: 2 });
    expect(listKeptBackups()).toEqual(['toy-1/2']);
    expect(site.failures).toEqual([]);
  });

  test('stays if the final copy ends just after its poll', async () => {
    await poll(2);
    const [final] = site.there.state.snapshots.values();
    let looks = 0;
    final!.course = () => (looks++ === 0 ? { status: 'creating' } : { status: 'available' });

    await poll(2);
    await expectAllCopied();
  });

  test('is deleted after eight days without a successor, as for a retired node', async () => {
    await poll(3);
    site.pass(7.9 * DAY);
    await poll(1);
    await expectAllCopied();

    site.pass(0.1 * DAY);
    await poll(1);
    await expectAllCopied(1, 0);
  });

  test('gives its room to the next backups at once, which is no failure', async () => {
    await poll(3);
    site.here.state.quota = 2;

    expect(await poll(1)).toBeUndefined();
    await expectAllCopied(1, 0);
  });

  test('gives its room to its successor, which then does not wait', async () => {
    await poll(3);
    await site.seal('two');
    site.here.state.quota = 4;

    await poll(1);
    expect(listKeptBackups()).toEqual(['toy-1/2', 'toy-1/2']);
    await poll(2);
    await expectAllCopied(2);
    expect(site.failures).toEqual([]);
  });

  test('takes none of the 20 places of copies in progress', async () => {
    await poll(3);
    const [id, kept] = [...site.here.state.snapshots].find(([name]) => name.includes('-via-'))!;
    for (let n = 0; n < 25; n++) {
      const names = { DBSnapshotIdentifier: `${id}${n}`, DBInstanceIdentifier: `db-${n}` };
      site.here.state.snapshots.set(`${id}${n}`, { ...kept, shape: { ...kept.shape, ...names } });
    }
    await site.seal('two');

    await poll(3);
    expect(await listUncopied()).toEqual([]);
    expect(listIntermediates()).toHaveLength(26);
  });

  test.each([1, 2])('is not kept if 0.10.0 began it %i polls ago, and that run finishes', async (polls) => {
    await poll(polls);
    for (const shape of [...listIntermediates(), ...site.copies().map((each) => each.shape)]) removeArrivalTag(shape);

    expect(await poll(2)).toBeUndefined();
    await expectAllCopied(1, 0);
  });

  describe('without the setting, or without the second vault', () => {
    const retain = (keep = {}) =>
      retainNode(
        { node: NodeName.parse('toy-1') },
        {
          network: 'toy-net',
          vault: site.vault,
          janitor: site.vault,
          signer: site.keys.signer,
          clock: site,
          snapshots: createSnapshotJanitor(site.here.client(), 'toy-net'),
          intermediates: createIntermediateJanitor(site.here.client(), 'toy-net'),
          policy: { scheduled: ['toy-1'], keep, timeZone: 'UTC' },
          lookupProtocol: () => toyProtocol,
        },
      );
    const retainForADay = async () => {
      for (let hour = 0; hour < 24; hour++, site.pass(HOUR)) await retain();
    };

    test('is deleted by retention on the tenth day', async () => {
      await poll(3);
      site.pass(7.9 * DAY);
      await retainForADay();
      await expectAllCopied();

      site.pass(0.1 * DAY);
      await retainForADay();
      await expectAllCopied(1, 0);
    });

    test('is deleted with the last snapshots of a node that has moved to dumps', async () => {
      await poll(3);
      site.pass(HOUR);
      const steps = createToySteps(site, buildToyRun('two'));
      await steps.claim();
      await steps.capture();
      await steps.seal();

      expect(await retain({ keepLast: 1 })).toMatchObject({ expired: ['toy-1/1'] });
      expect(listOwnSnapshots()).toEqual([]);
    });

    test('stays if 0.10.0 has left it', async () => {
      await poll(1);
      for (const shape of listIntermediates()) removeArrivalTag(shape);
      site.pass(30 * DAY);

      await retainForADay();
      expect(listIntermediates()).toHaveLength(2);
    });
  });
});

describe('RDS’s backup window', () => {
  const setWindow = (fields: object) => Object.assign(site.here.state.instances.get('db-app')!.shape, fields);
  const hasInstanceCopyBegun = () =>
    [...site.here.log, ...site.there.log].some(({ action }) => action === 'CopyDBSnapshot');

  test.each([
    ['an intermediate copy', { intermediateCopies: true }],
    ['a copy to the same Region', { account: FIRST, region: 'eu-central-1' }],
  ])('%s waits for it', async (_, options) => {
    await setUp(options);
    setWindow({ PreferredBackupWindow: '00:20-00:50' });

    expect(await site.look()).toMatchObject({ going: 1, waiting: 1 });
    site.pass(49 * 60);
    expect(await poll(1)).toBeUndefined();
    expect(hasInstanceCopyBegun()).toBe(false);

    await poll(3);
    expect(await listUncopied()).toEqual([]);
  });

  test.each([
    ['to another Region', async () => setUp({ account: FIRST })],
    ['of an instance without automated backups', async () => void setWindow({ BackupRetentionPeriod: 0 })],
    ['that would become overdue', async () => site.pass(24 * HOUR)],
    ['that may not look it up', async () => site.here.onCall(refuse('DescribeDBInstances', { code: 'AccessDenied' }))],
  ])('a copy %s does not wait for it', async (_, prepare) => {
    await prepare();
    setWindow({ PreferredBackupWindow: '00:20-00:50' });

    await site.look();
    expect(hasInstanceCopyBegun()).toBe(true);
  });
});

test('an intermediate copy may name its source, as recorded copies within a Region do', async () => {
  await poll(1);
  const [original, copy] = site.here.state.snapshots.values();
  copy!.shape.SourceDBSnapshotIdentifier = original!.shape.DBSnapshotArn;

  expect(await poll(2)).toBeUndefined();
  await expectAllCopied();
});

test('a snapshot that only has the name of an intermediate copy is neither shared nor deleted', async () => {
  await poll(1);
  for (const shape of listIntermediates()) shape.TagList = [];

  expect(await poll(2)).toMatchObject({ message: expect.stringContaining(`${FIRST} has another snapshot`) });
  expect(listIntermediates()).toHaveLength(2);
  expect(site.shared()).toEqual([]);
});

test('the longest network name still gives a valid name for a cluster’s snapshot', () => {
  expect(RdsIdentifier.safeParse(buildIntermediateCopyId('x'.repeat(40), 'f'.repeat(64))).success).toBe(true);
});

describe('the quota of the first account', () => {
  test.each([
    ['an intermediate copy', { intermediateCopies: true }],
    ['a copy in the same account and Region', { account: FIRST, region: 'eu-central-1' }],
  ])('%s leaves room for the next backup', async (_, options) => {
    await setUp(options);
    site.here.state.quota = 2;

    expect(await poll(1)).toMatchObject({ remedy: expect.stringContaining('--desired-value 5 --region eu-central-1') });
    expect(listOwnSnapshots()).toHaveLength(2);

    site.here.state.quota = 3;
    expect(await poll(3)).toBeUndefined();
    expect(await listUncopied()).toEqual([]);
  });

  test('each database has one intermediate copy while the second account refuses them', async () => {
    site.there.onCall(refuse('Copy', { code: 'KMSKeyNotAccessibleFault' }));
    for (const slot of ['two', 'three']) {
      await site.seal(slot);
      await poll(3);
    }
    expect(listIntermediates()).toHaveLength(2);

    site.there.onCall(() => undefined);
    await poll(7);
    await expectAllCopied(3);
  });

  test('an old intermediate copy gives way to backups, even if the second account is out of reach', async () => {
    site.here.state.quota = 3;
    await poll(1);
    site.there.onCall(() => ({ code: 'ServiceUnavailable' }));
    await site.seal('two');
    await poll(1);
    expect(listIntermediates()).toHaveLength(2);

    site.pass(4 * HOUR);
    await poll(1);
    expect(listIntermediates()).toEqual([]);
  });

  test('must be known for a new intermediate copy, while that of the second account need not', async () => {
    for (const rds of [site.here, site.there])
      rds.onCall(refuse('DescribeAccountAttributes', { code: 'AccessDenied', status: 403 }));
    expect(await poll(1)).toMatchObject({ name: 'SnapshotsUnavailable' });
    expect(listIntermediates()).toEqual([]);

    site.here.onCall(() => undefined);
    expect(await poll(3)).toBeUndefined();
    await expectAllCopied();
  });

  test('is not used while the second account has no room', async () => {
    site.there.state.quota = 0;

    expect(await poll(1)).toMatchObject({ message: expect.stringContaining('the second account may have 0') });
    expect(listIntermediates()).toEqual([]);
  });
});
