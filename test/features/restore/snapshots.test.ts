import { beforeEach, describe, expect, test } from '@jest/globals';
import { Instant } from '#core/names.ts';
import { buildRestorePlan, type RestorePlan } from '#core/restore/plan.ts';
import { type LogWindow, toPointInTimePlan } from '#core/restore/points.ts';
import type { FoundCopy, RdsTarget, SnapshotCopies } from '#core/restore/rds.ts';
import type { Facts } from '#core/sets/facts.ts';
import {
  previewSnapshotRestores,
  restoreSnapshots,
  type SnapshotRestoreOptions,
} from '#features/restore/kinds/rds/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';
import { createSnapshotCaptures } from '../../support/snapshots/sets.ts';

/** Tells positions from the facts it is given. */
const protocol: Protocol = {
  ...toyProtocol,
  positions: {
    queries: [{ table: 'heights', columns: ['height'] }],
    read: (role, { heights }) => {
      const answer = heights?.[0];
      const height = answer?.status === 'rows' ? Number(answer.rows[0]?.['height']) : Number.NaN;
      if (Number.isNaN(height)) return { status: 'unknown', reason: 'no schema has a table heights' };
      return buildReading(role, role === 'app' ? 'seen' : 'end', height);
    },
  },
};
const facts = (height: number): Facts => ({
  heights: [{ schema: 'public', status: 'rows', rows: [{ height: String(height) }] }],
});

/** An RDS that brings a copy up in two looks, and of which a test can be any part. */
function toyRds() {
  const made = new Map<string, { tags: Record<string, string>; looks: number; members: number }>();
  const calls: string[] = [];
  const snapshots = { status: 'available', tags: (target: RdsTarget): Record<string, string> => target.snapshot.tags };
  const status = { of: (looks: number): string => (looks > 2 ? 'available' : 'creating') };
  const copies: SnapshotCopies = {
    modify: async () => true,
    snapshot: async (target) => ({ status: snapshots.status, tags: snapshots.tags(target) }),
    find: async ({ beside }): Promise<FoundCopy | undefined> => {
      const found = made.get(beside);
      if (found === undefined) return undefined;
      found.looks += 1;
      const members = Array.from({ length: found.members }, (_, n) => ({
        id: `${beside}-${n + 1}`,
        status: 'available',
      }));
      const endpoint = { host: `${beside}.example.com`, port: 5433 };
      return { status: status.of(found.looks), tags: found.tags, members, endpoint };
    },
    restore: async ({ beside }, tags) => {
      calls.push(`restore ${beside}`);
      made.set(beside, { tags: { ...tags }, looks: 0, members: 0 });
    },
    addInstance: async ({ beside }) => {
      calls.push(`add ${beside}-1`);
      const found = made.get(beside);
      if (found !== undefined) found.members = 1;
    },
    enableAutoscaling: async () => undefined,
    listProxies: async () => [],
    listTies: async () => ({ ties: [], unchecked: [] }),
  };
  return { made, calls, snapshots, status, copies };
}

let rds: ReturnType<typeof toyRds>;
let plan: RestorePlan;
let options: SnapshotRestoreOptions;
let heights: Record<string, number | undefined>;
let reach: LogWindow | undefined;

beforeEach(async () => {
  const vault = new MemoryVault();
  const keys = generateKeys();
  const now = () => new Date('2026-11-01T00:00:00Z');
  const steps = createToySteps({ vault, keys, protocol, now }, buildToyRun('2026-11-01T00:00:00Z'));
  const captures = createSnapshotCaptures(vault, { ledger: 'cluster' }, now);
  Object.assign(steps.ports, { captures });
  await steps.claim();
  await steps.capture();
  await steps.seal();
  const prove = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => protocol };
  const { manifest, proof } = await loadCheckedSet('toy-1', 1, prove);
  const targets: Record<string, { snapshot: Awaited<ReturnType<typeof readSnapshotReference>> }> = {};
  for (const { component, artifact } of proof.artifacts) {
    targets[component] = { snapshot: await readSnapshotReference(vault, artifact) };
  }
  plan = buildRestorePlan({
    id: 'a plan',
    createdAt: Instant.parse('2026-11-01T01:00:00.000Z'),
    vault: vault.url,
    manifest,
    protocol,
    targets,
    digest: sha256,
    accepted: [],
    artifacts: Object.fromEntries(proof.artifacts.map(({ component, artifact }) => [component, artifact])),
  });
  rds = toyRds();
  heights = { app: 5, ledger: 7 };
  reach = {
    from: Date.parse('2026-10-25T00:00:00Z'),
    to: Date.parse('2026-11-01T01:55:00Z'),
    now: Date.parse('2026-11-01T02:00:00Z'),
  };
  let seconds = 0;
  options = {
    ...prove,
    copies: rds.copies,
    fencedBy: 'a test',
    readLogWindow: async () => reach,
    clock: { now: () => new Date(Date.parse('2026-11-01T02:00:00Z') + seconds * 1000) },
    pause: async (wait) => void (seconds += wait),
    queryPositions: async (component) => {
      const height = heights[component];
      return height === undefined ? undefined : facts(height);
    },
  };
});

describe('a restore of snapshots', () => {
  test('a snapshot restore creates new instances, waits for them, and reports their endpoints', async () => {
    const { copies, positionsUnknown } = await restoreSnapshots(plan, options);
    expect(copies).toEqual([
      {
        component: 'app',
        kind: 'instance',
        identifier: 'db-app-toy-1-1',
        old: 'db-app',
        endpoint: { host: 'db-app-toy-1-1.example.com', port: 5433 },
      },
      {
        component: 'ledger',
        kind: 'cluster',
        identifier: 'db-ledger-toy-1-1',
        old: 'db-ledger',
        endpoint: { host: 'db-ledger-toy-1-1.example.com', port: 5433 },
      },
    ]);
    expect(positionsUnknown).toEqual([]);
    expect(rds.calls).toEqual(['restore db-app-toy-1-1', 'restore db-ledger-toy-1-1', 'add db-ledger-toy-1-1-1']);
  });

  test('a snapshot restore creates one RDS instance for a snapshot that has several databases', async () => {
    const [first] = plan.components;
    if (first === undefined) throw new Error('a plan has components');
    const together = { ...plan, components: plan.components.map((each) => ({ ...each, target: first.target })) };
    const { copies } = await restoreSnapshots(together, options);
    expect(copies.map(({ component }) => component)).toEqual(plan.components.map(({ component }) => component));
    expect(new Set(copies.map(({ identifier }) => identifier)).size).toBe(1);
    expect(rds.calls.filter((call) => call.startsWith('restore'))).toHaveLength(1);
  });

  test('an interrupted RDS snapshot restore resumes with the instances that it already created', async () => {
    const broken = { ...options, pause: async () => Promise.reject(new Error('killed')) };
    await expect(restoreSnapshots(plan, broken)).rejects.toThrow('killed');
    await restoreSnapshots(plan, options);
    expect(rds.calls.filter((call) => call.startsWith('restore'))).toHaveLength(2);
  });

  test('an RDS snapshot restore names the databases whose position in the ledger it could not read', async () => {
    heights['ledger'] = undefined;
    expect(await restoreSnapshots(plan, options)).toMatchObject({ positionsUnknown: ['ledger'] });
  });

  test('a snapshot restore fails if a restored database is not at the ledger position that was expected', async () => {
    heights['app'] = 8;
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({
      name: 'RestoredDiffers',
      message: expect.stringContaining('8'),
    });
  });

  test.each([
    ['gone', async () => undefined, 'RDS does not have it'],
    ['being deleted', async () => ({ status: 'deleting', tags: {} }), 'its status is deleting'],
    ['another run’s', async () => ({ status: 'available', tags: { 'ledgerhold:fence': '2' } }), 'its tags'],
  ])('a snapshot restore creates nothing if a snapshot is %s', async (_, snapshot, why) => {
    options = { ...options, copies: { ...rds.copies, snapshot } };
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({
      name: 'SnapshotGone',
      message: expect.stringContaining(why),
    });
    expect(rds.calls).toEqual([]);
  });

  test('a snapshot restore waits while its snapshots are being copied', async () => {
    rds.snapshots.status = 'copying';
    const callsAtPauses: number[] = [];
    const pause = async () => {
      callsAtPauses.push(rds.calls.length);
      rds.snapshots.status = 'available';
    };

    const { copies } = await restoreSnapshots(plan, { ...options, pause });
    expect(callsAtPauses[0]).toBe(0);
    expect(copies).toHaveLength(2);
  });

  test('a snapshot restore never touches an instance that it did not create', async () => {
    rds.made.set('db-ledger-toy-1-1', { tags: { team: 'another' }, looks: 9, members: 1 });
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({ name: 'InstanceNameTaken' });
    expect(rds.calls).toEqual([]);
  });

  test('an RDS snapshot restore is refused until it is confirmed that the old node can no longer run', async () => {
    const { fencedBy: _, ...open } = options;
    await expect(restoreSnapshots(plan, open)).rejects.toMatchObject({ name: 'FenceMissing' });
    expect(rds.calls).toEqual([]);
  });

  test.each(['failed', 'inaccessible-encryption-credentials', 'a status of next year'])(
    'a snapshot restore fails if the new RDS instance has the status %s',
    async (status) => {
      rds.status.of = () => status;
      await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({
        name: 'CopyFailed',
        message: expect.stringContaining(status),
      });
    },
  );

  test('a snapshot restore times out instead of waiting forever', async () => {
    rds.status.of = () => 'creating';
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({ name: 'RestoreTooSlow' });
  });

  test('a dry run of a snapshot restore lists what would be created, and creates nothing', async () => {
    const previews = await previewSnapshotRestores(plan, options);
    expect(previews).toEqual([
      { component: 'app', identifier: 'db-app-toy-1-1', step: { next: 'restore' } },
      { component: 'ledger', identifier: 'db-ledger-toy-1-1', step: { next: 'restore' } },
    ]);
    expect(rds.calls).toEqual([]);
  });
});

describe('a restore to points in time', () => {
  const at = (time: string) => ({ source: 'db-now', at: Date.parse(time) });

  beforeEach(() => {
    const points = new Map([
      ['app', at('2026-11-01T01:00:00Z')],
      ['ledger', at('2026-11-01T01:01:00Z')],
    ]);
    plan = toPointInTimePlan(plan, points, sha256);
    // No snapshot is needed.
    options = { ...options, copies: { ...rds.copies, snapshot: async () => undefined } };
  });

  test('a point-in-time restore puts the target time in each new RDS instance’s name, and checks its data', async () => {
    const { copies } = await restoreSnapshots(plan, options);
    expect(copies.map(({ identifier, old }) => [identifier, old])).toEqual([
      ['db-now-toy-1-20261101t010000z', 'db-now'],
      ['db-now-toy-1-20261101t010100z', 'db-now'],
    ]);
    heights['app'] = 8;
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject({ name: 'RestoredDiffers' });
  });

  test.each([
    ['shorter', { from: 0, to: Date.parse('2026-11-01T01:00:30Z'), now: 0 }, 'reaches from'],
    ['missing', undefined, 'RDS keeps no log of it'],
  ])(
    'a point-in-time restore creates nothing if RDS cannot go back to the requested time (log: %s)',
    async (_, window, why) => {
      reach = window;
      const refused = { name: 'OutsideLog', message: expect.stringContaining(why) };
      await expect(restoreSnapshots(plan, options)).rejects.toMatchObject(refused);
      expect(rds.calls).toEqual([]);
    },
  );

  test('a log that has repeated the drop of a table is refused, with the advice to choose an earlier time', async () => {
    heights['app'] = Number.NaN;
    const refusal = { name: 'SetNotProven', remedy: expect.stringMatching(/a dropped table.*--abandon.* give --at /) };
    await expect(restoreSnapshots(plan, options)).rejects.toMatchObject(refusal);
  });

  test('an interrupted point-in-time restore continues even if RDS no longer has the WAL for that time', async () => {
    const broken = { ...options, pause: async () => Promise.reject(new Error('killed')) };
    await expect(restoreSnapshots(plan, broken)).rejects.toThrow('killed');
    reach = undefined;
    await restoreSnapshots(plan, options);
    expect(rds.calls.filter((call) => call.startsWith('restore'))).toHaveLength(2);
  });
});
