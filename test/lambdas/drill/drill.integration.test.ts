import { beforeEach, describe, expect, test } from '@jest/globals';
import { CopyUnreadable } from '#core/drills/ports.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { hasRunOnColdStorage } from '#core/restore/lazy-loading.ts';
import { createLocalWorkflowRuntime } from '#features/backup/runtime/runtime.ts';
import { storeConfig } from '#vault/records/configs.ts';
import { readActiveHolds } from '#vault/sets/holds.ts';
import { createDrillFixture, DRILL_SUBNET, type DrillFixture } from '../../support/drills/fixture.ts';
import { keys } from '../../support/snapshots/copies.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

let fixture: DrillFixture;
beforeEach(async () => {
  fixture = createDrillFixture();
  await fixture.seal('2026-11-01T00:00:00Z');
});

const outcomes = async () => (await fixture.newest())?.steps.map(({ name, outcome }) => `${name}: ${outcome}`);

/** Runs a test whose workflow pauses for a second. `onBusy` stands for what happens in each pause. */
async function drillWhileBusy(onBusy: () => void, isBusy = true): Promise<void> {
  const definition = loadBuiltWorkflow('drill');
  for (const retry of definition.States['CheckAndRecordResult'].Retry) retry.IntervalSeconds = 1;
  const check = fixture.steps['drillCheck'];
  if (check === undefined) throw new Error('there is no such step');
  const run: typeof check.run = (input, signal) => check.run(input, signal).finally(onBusy);
  fixture.instance.isBusy = isBusy;
  fixture.running('busy', 'toy-1');
  const runtime = createLocalWorkflowRuntime({
    definition,
    steps: { ...fixture.steps, drillCheck: { ...check, run } },
  });
  await runtime.run({ asked: { node: 'toy-1', by: 'schedule' } }, { executionId: 'busy' });
}

describe('a restore test on AWS', () => {
  test('a restore test restores the newest backup into an isolated network, checks and records it, and cleans up', async () => {
    await fixture.drill();
    expect(await fixture.newest()).toMatchObject({ set: 'toy-1/1', outcome: 'passed', network: 'toy-net' });
    expect(await outcomes()).toEqual([
      'prove the set: passed',
      'restore the snapshots: passed',
      'read the databases: passed',
      'check positions and identity: passed',
    ]);
    expect(fixture.left()).toEqual([]);
    const restores = fixture.here.log.filter(({ action }) => action.startsWith('Restore'));
    expect(restores.map(({ params }) => params)).toEqual([
      expect.objectContaining({
        DBSubnetGroupName: DRILL_SUBNET.subnetGroup,
        VpcSecurityGroupIds: [DRILL_SUBNET.securityGroup],
        DeletionProtection: 'false',
        MultiAZ: 'false',
        PubliclyAccessible: 'false',
      }),
      expect.objectContaining({
        DBSubnetGroupName: DRILL_SUBNET.subnetGroup,
        VpcSecurityGroupIds: [DRILL_SUBNET.securityGroup],
      }),
    ]);
  });

  test('a restore test on AWS keeps the backup under test from being deleted by retention', async () => {
    await fixture.drill();
    expect([...(await readActiveHolds(fixture.vault, 'toy-1', fixture.now())).keys()]).toEqual([1]);
    fixture.days(1);
    expect((await readActiveHolds(fixture.vault, 'toy-1', fixture.now())).size).toBe(0);
  });

  test('a restore test on AWS measures how long the restore took', async () => {
    await fixture.drill();
    const record = await fixture.newest();
    // An instance takes 600 s in the fake, and Aurora’s cluster 600 s more for its own instance.
    expect(record?.rtoMilliseconds).toBeGreaterThanOrEqual(1_200_000);
    expect(record?.rtoMilliseconds).toBeLessThan(2_000_000);
  });

  test('a restore test on AWS records how far RDS has loaded an instance, and nothing about Aurora', async () => {
    fixture.here.onCall(() => {
      for (const { shape } of fixture.here.state.instances.values())
        Object.assign(shape, { StorageOperationStatus: 'Initializing', StorageOperationPercentProgress: 12 });
      return undefined;
    });
    await fixture.drill();

    const { text, data } = (await fixture.newest())?.steps[1] ?? {};
    expect(text?.split('; ').slice(1)).toEqual(['app is slow until its storage is loaded, of which RDS has done 12 %']);
    expect(data).toBe('cold-storage');
  });

  test('a restore test on AWS fails if the restored databases are inconsistent with each other', async () => {
    Object.assign(fixture.heights, { app: 9 });
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'failed' });
    expect(record?.steps.at(-1)?.text).toContain('the app would know of what the ledger has forgotten');
    expect(fixture.left()).toEqual([]);
  });

  test('a restore test on AWS fails if a snapshot is gone', async () => {
    fixture.here.state.clusterSnapshots.clear();
    await fixture.drill();
    expect(await outcomes()).toEqual(['prove the set: passed', 'restore the snapshots: failed']);
    expect(fixture.left()).toEqual([]);
  });

  test('a restore test on AWS gives no verdict if a restored database cannot be read', async () => {
    delete fixture.heights['ledger'];
    await fixture.drill();
    expect(await fixture.newest()).toMatchObject({ outcome: 'unknown' });
    expect(fixture.left()).toEqual([]);
  });
});

describe('the restore test of a node with an objective for its recovery time', () => {
  async function drillWith(warm: () => boolean) {
    const text = JSON.stringify({ objectives: { recoveryTime: '2 hours' }, nodes: [{ name: 'toy-1' }] });
    const about = { network: NetworkName.parse('toy-net'), nodes: [NodeName.parse('toy-1')], omitted: [] };
    await storeConfig(fixture.vault, keys.signer, { ...about, storedAt: toInstant(fixture.now()), text });
    fixture.instance.warm = warm;
    await drillWhileBusy(() => {}, false);

    const record = await fixture.newest();
    if (record === undefined) throw new Error('no test was recorded');
    const step = record.steps.find(({ name }) => name === 'warm the databases');
    return { ...record, isCold: hasRunOnColdStorage(record), text: step?.text };
  }

  test('warms the databases in as many rounds as that takes, and counts their time', async () => {
    let rounds = 0;
    const record = await drillWith(() => {
      fixture.days(1 / 24);
      return ++rounds === 2;
    });

    expect(record).toMatchObject({ outcome: 'passed', isCold: false });
    expect(record.rtoMilliseconds).toBeGreaterThan(2 * 3_600_000);
  });

  test('passes, and proves no time, if the warming does not end', async () => {
    const record = await drillWith(() => {
      fixture.days(1 / 8);
      return false;
    });
    expect(record).toMatchObject({ outcome: 'passed', isCold: true, text: 'app was not warm after 4 hours' });
  });

  test('passes, and says why, if the warming fails', async () => {
    const record = await drillWith(() => {
      throw new CopyUnreadable('app', 'permission denied');
    });
    expect(record).toMatchObject({ outcome: 'passed', isCold: true, text: expect.stringContaining('denied') });
  });
});

describe('the database that a restore test reads', () => {
  const deploy = (positions: object) => {
    const nodes = [{ name: 'toy-1', components: { app: { positions }, ledger: { positions } } }];
    const about = { network: NetworkName.parse('toy-net'), nodes: [NodeName.parse('toy-1')], omitted: [] };
    const stored = { ...about, storedAt: toInstant(fixture.now()), text: JSON.stringify({ nodes }) };
    return storeConfig(fixture.vault, keys.signer, stored);
  };
  const secret = { secretsManager: 'login' };

  test('for an older backup, is the one that the config named then', async () => {
    await deploy({ url: secret, databaseName: 'node_3' });
    fixture.days(1);
    await deploy({ url: secret, databaseName: 'node_4' });
    await fixture.seal('2026-11-02T00:00:00Z');

    await fixture.drill('person', 'toy-1', 1);

    expect(await fixture.older()).toMatchObject([{ outcome: 'passed' }]);
  });

  test.each([
    [{ url: secret, databaseName: 'node_3' }, 'passed', 'consistency'],
    [{ url: secret, databaseName: 'node_4' }, 'failed', 'it is empty'],
    [{ url: 'postgres://me@old/node_4?sslmode=verify-full' }, 'failed', 'it is empty'],
    [{ url: 'postgres://me@old/node_4', databaseName: 'node_3' }, 'passed', 'consistency'],
    [{ url: secret, databaseName: 'node_5' }, 'failed', 'it has no database node_5'],
    [{ url: secret }, 'unknown', 'node_3, node_4. Name the one in use'],
  ])(
    'with a whole node_3 and an empty node_4, the positions %j give the result %s',
    async (positions, outcome, text) => {
      fixture.instance.moreDatabases = { node_4: {} };
      await deploy({ url: secret, databaseName: 'earlier' });
      await deploy(positions);
      await fixture.drill();
      expect((await fixture.newest())?.steps.at(-1)).toMatchObject({ outcome, text: expect.stringContaining(text) });
    },
  );
});

describe('a restored database that RDS is still working on', () => {
  test('a restore test waits for it, and passes', async () => {
    await drillWhileBusy(() => Object.assign(fixture.instance, { isBusy: false }));
    expect(await fixture.newest()).toMatchObject({ outcome: 'passed' });
  });

  test('a restore test records that it stayed busy for hours, and deletes it', async () => {
    await drillWhileBusy(() => fixture.days(2 / 24));
    expect((await fixture.newest())?.steps.at(-1)).toMatchObject({ outcome: 'unknown', error: 'CopyBusy' });
    expect(fixture.left()).toEqual([]);
  });
});

describe('after a failed restore test', () => {
  test.each(['drillBegin', 'drillRestore', 'drillCheck'])(
    'a restore test leaves nothing behind after a failure of %s',
    async (name) => {
      const step = fixture.steps[name];
      if (step === undefined) throw new Error(`there is no step ${name}`);
      let calls = 0;
      // The second call of the restore, so that copies exist.
      const due = name === 'drillRestore' ? 2 : 1;
      fixture.steps[name] = {
        ...step,
        run: async (input, signal) => {
          calls += 1;
          if (calls >= due) throw new Error('a bug');
          return step.run(input, signal);
        },
      };
      await fixture.drill().catch(() => undefined);
      expect(calls).toBeGreaterThanOrEqual(due);
      expect(fixture.left()).toEqual([]);
    },
  );

  test('a failed restore test’s record says why it failed', async () => {
    fixture.here.onCall(({ action }) => (action.startsWith('Restore') ? { code: 'InstanceQuotaExceeded' } : undefined));
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'unknown' });
    expect(record?.steps.at(-1)?.text).toContain('InstanceQuotaExceeded');
  });

  test('leftovers of an aborted restore test are removed by the next restore test of any node', async () => {
    const { steps } = fixture;
    const working = { ...steps };
    let leaving = 0;
    for (let last = 1, ended = false; !ended; last += 1) {
      let calls = 0;
      for (const [name, step] of Object.entries(working)) {
        const run = async (input: never, signal: AbortSignal) => {
          calls += 1;
          if (calls > last) throw new Error('stopped');
          return step.run(input, signal);
        };
        steps[name] = { ...step, run };
      }
      ended = await fixture.drill('person').then(
        () => true,
        () => false,
      );
      if (fixture.left().length > 0) leaving += 1;
      Object.assign(steps, working);
      fixture.days(1);
      await fixture.drill('schedule', last % 2 === 0 ? 'toy-1' : 'toy-2');
      expect([last, fixture.left()]).toEqual([last, []]);
    }
    expect(leaving).toBeGreaterThan(5);
  });

  test('leftovers of a restore test’s failed cleanup are removed the next day, even if no test is due', async () => {
    const clean = fixture.steps['drillClean'];
    if (clean === undefined) throw new Error('there is no such step');
    const stopped = async (input: never, signal: AbortSignal) => {
      if (fixture.left().length > 0) throw new Error('stopped');
      return clean.run(input, signal);
    };
    fixture.steps['drillClean'] = { ...clean, run: stopped };
    await expect(fixture.drill()).rejects.toThrow('stopped');
    expect(fixture.left()).toHaveLength(3);
    fixture.steps['drillClean'] = clean;
    fixture.days(1);
    const before = await fixture.newest();
    await fixture.drill();
    expect(fixture.left()).toEqual([]);
    expect(await fixture.newest()).toEqual(before);
  });
});

describe('the schedule of restore tests', () => {
  test('the daily schedule starts a restore test if the last one is old or failed', async () => {
    const frequent = createDrillFixture({ everyDays: 3 });
    await frequent.seal('2026-11-01T00:00:00Z');
    const numbers: number[] = [];
    const days = async (count: number) => {
      for (let n = 0; n < count; n += 1) {
        await frequent.drill();
        const keys = await Array.fromAsync(frequent.vault.list('drills/'), ({ key }) => key);
        numbers.push(keys.filter((key) => /\d{8}\.json$/.test(key)).length);
        frequent.days(1);
      }
    };
    await days(3);
    frequent.heights['app'] = 9;
    await days(1);
    frequent.heights['app'] = 5;
    await days(2);
    expect(numbers).toEqual([1, 1, 1, 2, 3, 3]);
  });

  test('without a backup, a scheduled restore test is skipped, and a manual one fails with an error', async () => {
    const empty = createDrillFixture();
    await empty.drill();
    expect(await empty.newest()).toBeUndefined();
    await expect(empty.drill('person')).rejects.toMatchObject({ name: 'NothingToDrill' });
  });
});

test('a node’s second concurrent restore test is refused, and the first keeps its databases', async () => {
  fixture.running('first', 'toy-1');
  fixture.days(0.01);
  await expect(fixture.drill('person')).rejects.toMatchObject({
    name: 'DrillRunning',
    message: expect.stringContaining('first'),
  });
  expect(fixture.here.log.filter(({ action }) => action.startsWith('Delete'))).toEqual([]);
  fixture.running('first', 'another-node');
  await fixture.drill('person');
  expect(await fixture.newest()).toMatchObject({ outcome: 'passed' });
});
