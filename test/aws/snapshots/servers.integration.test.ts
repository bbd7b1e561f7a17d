import { beforeEach, describe, expect, test } from '@jest/globals';
import { takeRdsSnapshots } from '#aws/snapshots/servers.ts';
import type { RdsSource } from '#aws/snapshots/source.ts';
import { ComponentName, Fence, NetworkName, NodeName, Slot } from '#core/names.ts';
import { NotQuiet } from '#core/sets/quiesce.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';

const ledger: RdsSource = { kind: 'instance', id: 'ledger' };
const aurora: RdsSource = { kind: 'cluster', id: 'aurora' };

const orderOf = (source: RdsSource) => ({
  source,
  order: {
    network: NetworkName.parse('acme'),
    node: NodeName.parse('node-1'),
    protocol: 'canton',
    slot: Slot.parse('2026-11-01T00:00:00Z'),
    fence: Fence.parse(1),
    role: 'participant',
    predecessors: [],
    component: ComponentName.parse(`at-${source.id}`),
    prefix: 'sets/node-1/runs/2026-11-01T00:00:00Z/1/',
  },
});

let time: number;
let rds: FakeRds;

beforeEach(() => {
  time = Date.parse('2026-11-01T00:00:00Z');
  rds = createFakeRds({ now: () => new Date(time) });
  rds.addInstance('ledger');
  rds.addCluster('aurora');
});

/** `between`: what is called after a minute, again and again. */
const capture = (sources: readonly RdsSource[], between: (progress: string) => Promise<void> = async () => {}) =>
  takeRdsSnapshots(
    sources.map(orderOf),
    { rds: rds.client({ maxAttempts: 1 }), vault: new MemoryVault(), clock: { now: () => new Date(time) } },
    async (progress) => {
      time += 60_000;
      await between(progress);
    },
  );
const created = () => rds.log.filter(({ action }) => action.startsWith('Create')).map(({ at }) => at.getTime());

describe('servers whose writers are stopped', () => {
  test('while a node is stopped, its RDS servers are snapshotted in parallel, and all are awaited', async () => {
    const messages: string[] = [];
    const captured = await capture([ledger, aurora], async (progress) => void messages.push(progress));
    expect(created()).toEqual([Date.parse('2026-11-01T00:00:00Z'), Date.parse('2026-11-01T00:00:00Z')]);
    expect(captured.map(({ artifacts }) => artifacts[0]?.key.split('/').at(-1))).toEqual([
      'at-ledger.snapshot.json',
      'at-aurora.snapshot.json',
    ]);
    expect(messages).toEqual([
      'snapshot of ledger: 0 %, snapshot of aurora: 0 %',
      'snapshot of ledger: 50 %, snapshot of aurora: 50 %',
    ]);
  });

  test.each([1, 2, 3, 4, 5, 6])(
    'a backup takes only one RDS snapshot, even if the response to API call number %i is lost',
    async (silent) => {
      rds.onCall(() => (rds.log.length === silent ? 'answer lost' : undefined));
      expect(await capture([ledger])).toHaveLength(1);
      expect(rds.state.snapshots.size).toBe(1);
    },
  );

  test('a backup of a stopped node gives up if a client writes to its database during the snapshot', async () => {
    const written = capture([ledger], async () => {
      throw new NotQuiet('participant', '1 rows were changed');
    });
    await expect(written).rejects.toThrow(NotQuiet);
    expect(time).toBe(Date.parse('2026-11-01T00:01:00Z'));
  });

  test('a backup that stopped the node fails if its RDS snapshots take more than 30 minutes', async () => {
    rds.state.course = () => holdStatus('creating');
    await expect(capture([ledger, aurora])).rejects.toMatchObject({
      name: 'StoppedTooLong',
      message: expect.stringContaining('the snapshot of ledger, aurora was not available after 30 minutes'),
    });
    expect(time).toBe(Date.parse('2026-11-01T00:31:00Z'));
  });

  test('the backup fails if RDS cannot make a snapshot', async () => {
    rds.state.course = () => holdStatus('failed');
    await expect(capture([ledger])).rejects.toMatchObject({ name: 'SnapshotFailed' });
  });
});
