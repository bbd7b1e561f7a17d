import { beforeEach, describe, expect, test } from '@jest/globals';
import { createRestoreWindowReader } from '#aws/snapshots/logs.ts';
import { formatIsoSeconds, Instant } from '#core/names.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { captureRestoreTarget, type RdsFixture, runRestoreSteps } from '../../support/snapshots/rds-copies.ts';

const DAY = 86_400_000;
const SOURCES = [
  ['instance', 'ledger'],
  ['cluster', 'aurora'],
] as const;

let time: number;
let rds: FakeRds;
let place: RdsFixture;

beforeEach(() => {
  time = Date.parse('2026-11-01T00:00:00Z');
  rds = createFakeRds({ now: () => new Date(time) });
  rds.addInstance('ledger');
  rds.addCluster('aurora');
  place = {
    client: rds.client({ maxAttempts: 1 }),
    vault: new MemoryVault(),
    now: () => new Date(time),
    pass: () => void (time += 300_000),
  };
});

/** Deletes a database. RDS retains its log. */
function remove(kind: 'instance' | 'cluster', id: string, resource: string): void {
  const living = kind === 'instance' ? rds.state.instances : rds.state.clusters;
  const gone = living.get(id);
  if (gone === undefined) throw new Error(`there is no ${id}`);
  living.delete(id);
  rds.state.retained.set(resource, { ...gone, name: id, deletedAt: time });
}

describe.each(SOURCES)('an RDS %s can be recovered to a point in time only within its recovery window', (kind, id) => {
  test('the RDS point-in-time recovery window is limited by database age and retention', async () => {
    const born = time;
    time += 3 * DAY;
    expect(await createRestoreWindowReader(place.client)({ kind, id })).toMatchObject({
      from: born,
      to: time - 300_000,
    });
    time += 30 * DAY;
    expect(await createRestoreWindowReader(place.client)({ kind, id })).toMatchObject({ from: time - 7 * DAY });
  });

  test('if several deleted RDS databases had the same name, a point-in-time restore uses the newest', async () => {
    const target = await captureRestoreTarget({ kind, id }, `${id}-back`, place);
    time += DAY;
    remove(kind, id, 'db-old');
    if (kind === 'instance') rds.addInstance(id);
    else rds.addCluster(id);
    time += DAY;
    remove(kind, id, 'db-new');
    const reach = await createRestoreWindowReader(place.client)({ kind, id });
    expect(reach).toMatchObject({ deleted: 'db-new', to: time });
    const log = { source: id, to: Instant.parse(formatIsoSeconds(time - 1000)), deleted: 'db-new' };
    expect((await runRestoreSteps({ ...target, log }, place)).steps.at(-1)).toBe('done');
  });

  test('looking up the recovery window of an unknown RDS database fails with SourceUnusable', async () => {
    const gone = { name: 'SourceUnusable', message: expect.stringContaining('no retained log') };
    await expect(createRestoreWindowReader(place.client)({ kind, id: 'another' })).rejects.toMatchObject(gone);
    if (kind === 'instance') rds.addInstance(id, { BackupRetentionPeriod: 0 });
    else rds.addCluster(id, { BackupRetentionPeriod: 0 });
    expect(await createRestoreWindowReader(place.client)({ kind, id })).toBeUndefined();
  });
});
