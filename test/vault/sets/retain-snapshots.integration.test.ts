import { describe, expect, jest, test } from '@jest/globals';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { NodeName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { buildSnapshotTags } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { addFailedRunsIfQuotaTight } from '#lambdas/retain-node/failed-runs.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { endLeaseIfHeld } from '#vault/records/leases.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import {
  buildToyRun,
  createToyCaptures,
  createToySteps,
  generateKeys,
  healthy,
  toyProtocol,
} from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const at = (day: number, hour = 0) => new Date(Date.UTC(2026, 10, day, hour));
const NOW = at(9);

function fixture() {
  const clock = { now: () => NOW };
  const rds = createFakeRds(clock);
  rds.addInstance('app-db');
  rds.addCluster('ledger-db');
  rds.state.course = () => () => ({ status: 'available' });
  const vault = new MemoryVault();
  const janitor = createSnapshotJanitor(rds.client(), 'toy-net', vault);
  const plan = async (keepLast: number, snapshots = true) =>
    planRetention({
      vault,
      node: 'toy-1',
      keep: { keepLast },
      timeZone: 'UTC',
      network: 'toy-net',
      now: NOW,
      publicKeys: [keys.publicKey],
      ...(snapshots && { snapshots: await janitor.list('toy-1') }),
    });
  const ports = { vault, janitor: vault, signer: keys.signer, clock, snapshots: janitor };
  const ids = () => [...rds.state.snapshots.keys(), ...rds.state.clusterSnapshots.keys()].toSorted();
  return { rds, vault, janitor, ports, plan, ids };
}

/** The application's database is an instance and the ledger's a cluster; a set holds references to their snapshots. */
function snapshotSteps({ rds, vault }: ReturnType<typeof fixture>, slot: string, now: Date) {
  const steps = createToySteps({ vault, keys, now: () => now }, buildToyRun(slot, { reason: 'manual' }));
  const toys = createToyCaptures(vault, healthy, () => now);
  const finish = async (handle: string) => {
    const order = JSON.parse(handle) as CaptureOrder;
    await takeSnapshot(rds, order);
    const captured = await toys.finish(handle);
    const key = `${order.prefix}${order.component}.snapshot.json`;
    const [artifact] = captured.artifacts;
    if (artifact === undefined) throw new Error('a toy captures something');
    const body = await vault.get(artifact.key);
    await vault.putOnce(key, body ?? Buffer.alloc(0));
    await vault.remove(artifact.key);
    return { ...captured, artifacts: [{ ...artifact, key, content: 'rds-snapshot' }] };
  };
  const source = ({ component }: CaptureOrder) => ({
    kind: 'rds',
    at: component === 'app' ? 'rds:instance:app-db' : 'rds:cluster:ledger-db',
  });
  Object.assign(steps.ports.captures, { finish, source });
  return steps;
}

async function takeSnapshot(rds: FakeRds, order: CaptureOrder) {
  const id = buildSnapshotId(order, sha256);
  const tags = buildSnapshotTags(order, order.predecessors);
  const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  if (order.component === 'app')
    await rds.call('CreateDBSnapshot', { DBSnapshotIdentifier: id, DBInstanceIdentifier: 'app-db', Tags } as never);
  else
    await rds.call('CreateDBClusterSnapshot', {
      DBClusterSnapshotIdentifier: id,
      DBClusterIdentifier: 'ledger-db',
      Tags,
    } as never);
}

async function withSets(...times: Date[]) {
  const made = fixture();
  for (const time of times) {
    const steps = snapshotSteps(made, time.toISOString().replaceAll(':', '-'), time);
    await steps.claim();
    await steps.capture();
    await steps.seal();
  }
  return made;
}

const deletions = (rds: FakeRds) => rds.log.filter(({ action }) => action.startsWith('Delete'));

describe('retention of backups with RDS snapshots', () => {
  test('retention deletes only the RDS instance and cluster snapshots of expired backups', async () => {
    const { rds, vault, plan, ports, ids } = await withSets(at(1), at(2), at(3));
    rds.state.snapshots.set('somebody-else', [...rds.state.snapshots.values()][0] as never);
    const before = ids();
    const result = await applyRetention(await plan(2), ports);
    expect(result).toMatchObject({ expired: ['toy-1/1'], busy: [] });
    expect(result.snapshots).toHaveLength(2);
    expect(ids()).toEqual(before.filter((id) => !result.snapshots.includes(id)));
    const proof = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: () => toyProtocol,
      depth: 'bytes',
    });
    expect(proof.sets.map(({ expired }) => expired)).toEqual([true, false, false]);
  });

  test('retention records the expiry first, then deletes the RDS snapshot, then its metadata', async () => {
    const { rds, vault, plan, ports } = await withSets(at(1), at(2));
    const seen: [boolean, number][] = [];
    const references = () => [...vault.objects.keys()].filter((key) => key.endsWith('.snapshot.json')).length;
    rds.onCall(({ action }) => {
      if (action.startsWith('Delete'))
        seen.push([vault.objects.has('sets/toy-1/tombstones/00000001.json'), references()]);
      return undefined;
    });
    await applyRetention(await plan(1), ports);
    expect(seen).toEqual([
      [true, 4],
      [true, 3],
    ]);
  });

  test('a retention run killed before or after any deletion is completed by the next', async () => {
    for (const lost of [false, true]) {
      for (const nth of [1, 2]) {
        const { rds, plan, ports, ids } = await withSets(at(1), at(2));
        rds.onCall(({ action }) => {
          if (!action.startsWith('Delete') || deletions(rds).length !== nth) return undefined;
          return lost ? 'answer lost' : { code: 'AccessDenied', status: 403 };
        });
        const first = applyRetention(await plan(1), {
          ...ports,
          snapshots: createSnapshotJanitor(rds.client({ maxAttempts: 1 }), 'toy-net'),
        });
        await expect(first).rejects.toMatchObject({ name: 'SnapshotsUnavailable' });
        rds.onCall(() => undefined);
        await applyRetention(await plan(1), ports);
        expect(ids()).toHaveLength(2);
        const after = await plan(1);
        expect([after.unfinished, after.sets.length]).toEqual([[], 1]);
      }
    }
  });

  test('a snapshot that RDS refuses to delete is retried by the next retention run', async () => {
    const { rds, vault, plan, ports, ids } = await withSets(at(1), at(2));
    rds.onCall(({ action }) =>
      action === 'DeleteDBSnapshot' ? { code: 'InvalidDBSnapshotState', status: 400 } : undefined,
    );
    const { busy, snapshots } = await applyRetention(await plan(1), ports);
    expect([busy.length, snapshots.length]).toEqual([1, 1]);
    expect([...vault.objects.keys()].filter((key) => key.endsWith('app.snapshot.json'))).toHaveLength(2);
    rds.onCall(() => undefined);
    expect((await applyRetention(await plan(1), ports)).snapshots).toEqual(busy);
    expect(ids()).toHaveLength(2);
  });

  test('retention reports a backup as damaged if its RDS snapshot was deleted by hand', async () => {
    const { rds, plan } = await withSets(at(1), at(2));
    const [id = ''] = [...rds.state.snapshots.keys()]
      .filter((name) => rds.state.snapshots.get(name) !== undefined)
      .slice(-1);
    rds.state.snapshots.delete(id);
    const { damaged, sets } = await plan(1);
    expect(damaged).toMatchObject([{ set: { seq: 2 }, key: expect.stringContaining('app.snapshot.json') }]);
    expect(sets.map(({ keep }) => keep)).toEqual([true, true]);
  });

  test('retention deletes the snapshots of a failed attempt after a day', async () => {
    const made = await withSets(at(1));
    const steps = snapshotSteps(made, 'broken-off', at(2));
    await steps.claim();
    await steps.capture();
    expect(made.ids()).toHaveLength(4);
    const { snapshots } = await applyRetention(await made.plan(5), made.ports);
    expect(snapshots).toHaveLength(2);
    expect(made.ids()).toHaveLength(2);
  });

  test('retention without access to RDS keeps backups that have RDS snapshots, and says why', async () => {
    const { plan } = await withSets(at(1), at(2));
    const { sets } = await plan(1, false);
    expect(sets[1]).toMatchObject({ keep: true, reasons: [{ code: 'rds-unlisted' }] });
  });

  test('retention keeps a backup that a restore is using, until it is released or the protection expires', async () => {
    const { vault, plan } = await withSets(at(1), at(2));
    const kept = async () => (await plan(1)).sets.find(({ set }) => set.seq === 1);
    const by = 'restore of toy-1';
    const hold = (seq: number, until: Date, who = by) =>
      placeRetentionHold({ node: 'toy-1', seq, by: who, until }, { vault, clock: { now: () => NOW } });
    await hold(1, at(8), 'an old drill');
    expect((await kept())?.keep).toBe(false);
    await hold(1, at(10));
    expect(await kept()).toMatchObject({
      keep: true,
      reasons: [{ code: 'in-use', by: `${by}, until 2026-11-10T00:00:00.000Z` }],
    });
    await hold(1, NOW);
    expect((await kept())?.keep).toBe(false);
  });

  test('retention deletes nothing if it cannot list all RDS snapshots', async () => {
    const { rds, plan } = await withSets(at(1), at(2));
    rds.onCall(({ action }) =>
      action === 'DescribeDBClusterSnapshots' ? { code: 'AccessDenied', status: 403 } : undefined,
    );
    await expect(plan(1)).rejects.toMatchObject({ name: 'SnapshotsUnavailable' });
    expect(deletions(rds)).toEqual([]);
  });
});

test('retention ignores RDS snapshots that lack Ledgerhold’s name pattern or tags', async () => {
  const { rds, janitor } = await withSets(at(1));
  expect(await janitor.list('toy-1')).toHaveLength(2);
  const id = [...rds.state.snapshots.keys()][0] ?? '';
  const snapshot = rds.state.snapshots.get(id);
  if (snapshot === undefined) throw new Error('there is one');
  const { TagList: _, ...untagged } = snapshot.shape;
  rds.state.snapshots.set(id, { ...snapshot, shape: untagged });
  expect(await janitor.list('toy-1')).toMatchObject([{ kind: 'cluster' }]);
  rds.state.snapshots.set('hand-made', {
    ...snapshot,
    shape: { ...snapshot.shape, DBSnapshotIdentifier: 'hand-made' },
  });
  expect(await janitor.list('toy-1')).toHaveLength(1);
  const foreign = { kind: 'instance', id: 'hand-made', status: 'available', slot: 'x', fence: 1 } as const;
  await expect(janitor.remove(foreign)).rejects.toMatchObject({ name: 'SnapshotsUnavailable' });
});

test('a lost reference to a snapshot that exists is a damaged file, which another vault can replace', async () => {
  const { vault, plan } = await withSets(at(7), at(8));
  const file = [...vault.objects.keys()].find((key) => key.endsWith('.snapshot.json')) ?? '';
  await vault.remove(file);
  expect(toRetentionResults(await plan(2))).toEqual([
    expect.objectContaining({ kind: 'damaged', seq: 1, file }),
    { kind: 'task', task: 'retention' },
  ]);
});

describe('one node among many in an account', () => {
  const countWholeListings = (rds: FakeRds) =>
    rds.log.filter(({ params }) => 'SnapshotType' in params && !('Filters' in params)).length;

  test('only its servers are listed, until a snapshot is not among theirs', async () => {
    const { rds, janitor, plan, ports } = await withSets(at(1), at(2), at(3));
    await applyRetention(await plan(2), ports);
    expect(await janitor.list('toy-1')).toHaveLength(4);
    expect(countWholeListings(rds)).toBe(0);

    for (const { shape } of rds.state.snapshots.values()) shape.DBInstanceIdentifier = 'renamed';
    expect(await janitor.list('toy-1')).toHaveLength(4);
    expect(countWholeListings(rds)).toBe(2);
  });

  test('a snapshot that is being copied is not lost', async () => {
    const { rds, plan } = await withSets(at(1));
    for (const snapshot of rds.state.snapshots.values()) snapshot.course = () => ({ status: 'copying' });

    expect((await plan(1)).damaged).toEqual([]);
    expect((await readSnapshotInventory(rds.client(), 'toy-net')).available.size).toBe(2);
  });

  test.each([
    { state: 'failed', quota: 3, left: 2 },
    { state: 'failed', quota: 4, left: 4 },
    { state: 'running', quota: 3, left: 4 },
  ])('beside a $state run, $left snapshots stay under a quota of $quota', async ({ state, quota, left }) => {
    const made = await withSets(at(1));
    const steps = snapshotSteps(made, 'unsealed', NOW);
    await steps.claim();
    await steps.capture();
    if (state === 'failed') await endLeaseIfHeld(steps.ports, { node: 'toy-1', slot: 'unsealed', fence: 1 }, 'failed');
    made.rds.state.quota = quota;

    await applyRetention(await addFailedRunsIfQuotaTight(await made.plan(1), made.janitor, NOW), made.ports);
    expect(made.ids()).toHaveLength(left);
  });
});

test.each([
  ['before', NOW, 4],
  ['after', at(8), 6],
])(
  'a tight quota spares a running backup, and looks whether another has failed %s the plan',
  async (_, plannedAt, left) => {
    const made = await withSets(at(1));
    for (const slot of ['failed', 'running']) {
      const steps = snapshotSteps(made, slot, NOW);
      await steps.claim();
      await steps.capture();
      if (slot === 'failed') await endLeaseIfHeld(steps.ports, { node: 'toy-1', slot, fence: 1 }, 'failed');
    }
    made.rds.state.quota = 3;

    await applyRetention(await addFailedRunsIfQuotaTight(await made.plan(1), made.janitor, plannedAt), made.ports);
    expect(made.ids()).toHaveLength(left);
  },
);

describe('the retention Lambda', () => {
  const retain = ({ ports }: ReturnType<typeof fixture>, snapshots = ports.snapshots) => {
    const second = { url: 'memory://away', keep: { history: 'forever', monthly: 9 } } as const;
    const policy = { keep: { keepLast: 1, onlyWithSnapshots: true }, timeZone: 'UTC', second } as const;
    return retainNode(
      { node: NodeName.parse('toy-1') },
      {
        ...ports,
        snapshots,
        network: 'toy-net',
        policy: { ...policy, scheduled: ['toy-1'] },
        lookupProtocol: () => toyProtocol,
      },
    );
  };

  test('applies the default for snapshots, none of which waits for a copy', async () => {
    expect((await retain(await withSets(at(0), at(1)))).expired).toEqual(['toy-1/1']);
  });

  test('lists again before it calls a snapshot lost', async () => {
    const made = await withSets(at(1));
    const list = jest.fn(made.janitor.list).mockResolvedValueOnce([]);
    expect((await retain(made, { ...made.janitor, list })).damaged).toEqual([]);
  });

  test('counts a failed snapshot as lost, and keeps the backup before it', async () => {
    const made = await withSets(at(1), at(2));
    for (const snapshot of [...made.rds.state.snapshots.values()].slice(1))
      snapshot.course = () => ({ status: 'failed' });
    expect(await retain(made)).toMatchObject({ expired: [], damaged: ['toy-1/2'] });
  });
});

test('RDS is not asked about a node that has neither a backup nor a started snapshot', async () => {
  const { rds, janitor } = fixture();

  expect(await janitor.list('toy-1')).toEqual([]);
  expect(rds.log).toEqual([]);
});
