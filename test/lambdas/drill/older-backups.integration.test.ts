import { beforeEach, describe, expect, test } from '@jest/globals';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { findUnpassedOlderTest, omitOlderFailures } from '#vault/sets/older-tests.ts';
import { createDrillFixture, type DrillFixture } from '../../support/drills/fixture.ts';
import { keys } from '../../support/snapshots/copies.ts';

let fixture: DrillFixture;
beforeEach(async () => {
  fixture = createDrillFixture({ oldestEveryDays: 90 });
  for (const hour of ['00', '04', '08']) await fixture.seal(`2026-11-01T${hour}:00:00Z`);
});

const readTrust = () => resolveTrustedKeys(fixture.vault, [keys.publicKey]);
const findUnpassed = async () => findUnpassedOlderTest(fixture.vault, 'toy-1', await readTrust());
const readStoredEvidence = async () =>
  readEvidence({ vault: fixture.vault, network: undefined, trust: await readTrust() }, 'toy-1', fixture.now());
const listOlderTests = async () => (await fixture.older()).map(({ set, outcome }) => `${set} ${outcome}`);

/** All from which any release derives DRILL_FAILED, DRILL_OVERDUE and the next test's date. */
const readAlarmFacts = async () => [await fixture.newest(), (await readStoredEvidence()).restores.at(-1)];

describe('the test of a chosen backup', () => {
  test('restores the snapshots of that backup, and removes the copies', async () => {
    await fixture.drill('person', 'toy-1', 2);

    const [, second] = fixture.here.state.snapshots.keys();
    const restore = fixture.here.log.find(({ action }) => action === 'RestoreDBInstanceFromDBSnapshot');
    expect(restore?.params).toMatchObject({ DBSnapshotIdentifier: second });
    expect(await listOlderTests()).toEqual(['toy-1/2 passed']);
    expect(fixture.left()).toEqual([]);
  });

  test('counts as usual if it is the newest', async () => {
    await fixture.drill('person', 'toy-1', 3);
    expect(await fixture.newest()).toMatchObject({ set: 'toy-1/3', outcome: 'passed' });
    expect(await listOlderTests()).toEqual([]);
  });

  test.each([
    ['is missing', undefined],
    ['has passed long ago', 5],
    ['has failed', 9],
  ])('changes no alarm by passing, if the usual test %s', async (_, height) => {
    if (height !== undefined) {
      fixture.heights['app'] = height;
      await fixture.drill();
    }
    fixture.heights['app'] = 5;
    for (const day of ['02', '03']) await fixture.seal(`2026-11-${day}T00:00:00Z`);
    fixture.days(40);
    const before = await readAlarmFacts();

    for (const seq of [2, 3, 4]) await fixture.drill('person', 'toy-1', seq);

    expect(await listOlderTests()).toEqual(['toy-1/2 passed', 'toy-1/3 passed', 'toy-1/4 passed']);
    expect(await readAlarmFacts()).toEqual(before);
  });

  test('keeps plans from a backup that fails, without the result that pages', async () => {
    fixture.heights['app'] = 9;
    for (const seq of [1, 2]) await fixture.drill('person', 'toy-1', seq);

    const evidence = await readStoredEvidence();
    expect(evidence.restores).toMatchObject([1, 2].map((seq) => ({ seq, failure: expect.any(String) })));
    expect((await omitOlderFailures(evidence, fixture.vault, 'toy-1', await readTrust())).restores).toEqual([]);
    expect(await findUnpassed()).toMatchObject({ set: 'toy-1/2', outcome: 'failed' });
  });

  test('reports an expired backup as not tested, and blames nothing', async () => {
    await fixture.expire(1);
    await fixture.drill('person', 'toy-1', 1);

    expect(await fixture.older()).toMatchObject([{ outcome: 'unknown', steps: [{ error: 'BackupExpired' }] }]);
    expect(await findUnpassed()).toBeUndefined();
    expect((await readStoredEvidence()).restores).toEqual([]);
  });

  test('is refused for a backup that does not exist', async () => {
    await expect(fixture.drill('person', 'toy-1', 9)).rejects.toMatchObject({ name: 'NoSuchSet' });
  });
});

describe('the schedule for the oldest backup', () => {
  const runAfter = async (days: number) => {
    fixture.days(days);
    await fixture.drill('oldest');
  };

  test('tests the oldest kept backup once in each interval, whatever a person has tested', async () => {
    await runAfter(0);
    await runAfter(88);
    await fixture.seal('2026-11-02T00:00:00Z');
    await fixture.expire(1);
    await fixture.drill('person', 'toy-1', 3);
    await runAfter(2);

    expect(await listOlderTests()).toEqual(['toy-1/1 passed', 'toy-1/3 passed', 'toy-1/2 passed']);
    expect(await fixture.newest()).toBeUndefined();
  });

  test('repeats an unfinished test the next day, and reports a failed one until its backup expires', async () => {
    delete fixture.heights['ledger'];
    await runAfter(0);
    expect(await findUnpassed()).toMatchObject({ outcome: 'unknown' });

    Object.assign(fixture.heights, { ledger: 7, app: 9 });
    await runAfter(1);
    await runAfter(1);
    expect(await listOlderTests()).toEqual(['toy-1/1 unknown', 'toy-1/1 failed']);
    expect(await findUnpassed()).toMatchObject({ outcome: 'failed' });

    await fixture.expire(1);
    expect(await findUnpassed()).toBeUndefined();
  });

  test('leaves a node’s only backup to the usual test', async () => {
    for (const seq of [1, 2]) await fixture.expire(seq);
    await runAfter(0);
    expect(await listOlderTests()).toEqual([]);
  });
});
