import { beforeEach, describe, expect, test } from '@jest/globals';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import type { RdsDeps, RdsSource } from '#aws/snapshots/source.ts';
import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Fence, NetworkName, NodeName, Sha256, Slot } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { EndReceipt, PredecessorNotEnded } from '#core/sets/receipts.ts';
import type { ManagedSnapshot } from '#core/snapshots/janitor.ts';
import { buildSnapshotTags, SnapshotReference } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus, holdStatusThen } from '../../fakes/snapshots/state.ts';

const order: CaptureOrder = {
  network: NetworkName.parse('acme'),
  node: NodeName.parse('node-1'),
  protocol: 'splice',
  slot: Slot.parse('2026-11-01T00:00:00Z'),
  fence: Fence.parse(1),
  role: 'participant',
  component: 'participant' as CaptureOrder['component'],
  prefix: 'sets/node-1/runs/2026-11-01T00:00:00Z/1/',
  predecessors: [{ component: 'app' as CaptureOrder['component'], end: Sha256.parse('a'.repeat(64)) }],
};
const ID = buildSnapshotId(order, sha256);
const STACK_TAGS = [
  { Key: 'network', Value: order.network },
  { Key: 'managed-by', Value: 'ledgerhold' },
];
const TAGS = Object.entries(buildSnapshotTags(order, order.predecessors)).map(([Key, Value]) => ({ Key, Value }));

let time: number;
let rds: ReturnType<typeof createFakeRds>;
let vault: MemoryVault;

beforeEach(() => {
  time = Date.parse('2026-11-01T00:00:00Z');
  rds = createFakeRds({ now: () => new Date(time) });
  rds.addInstance('ledger');
  vault = new MemoryVault();
});

const pass = (seconds: number) => void (time += seconds * 1000);
const reach = (more: Partial<RdsDeps> = {}) => ({
  rds: rds.client({ maxAttempts: 1 }),
  vault,
  clock: { now: () => new Date(time) },
  ...more,
});
const ends = () => createRdsTracker(reach());
const start = (address: RdsSource = { kind: 'instance', id: 'ledger' }, more?: Partial<RdsDeps>) =>
  createRdsSource(address, reach(more)).start?.(order) ?? Promise.reject(new Error('no start'));
const created = () => rds.log.filter(({ action }) => action.startsWith('Create'));

async function taken(address?: RdsSource) {
  const handle = await start(address);
  pass(120);
  expect(await ends().poll(handle, 0)).toMatchObject({ ended: true });
  return ends().finish(handle);
}

describe('an RDS snapshot', () => {
  test.each([
    ['instance', 'db-A'],
    ['cluster', 'cluster-A'],
  ] as const)('the receipt notes the resource id of the %s', async (kind, resourceId) => {
    rds.addInstance('ledger', { DbiResourceId: 'db-A' });
    rds.addCluster('ledger', { DbClusterResourceId: 'cluster-A' });
    expect((await taken({ kind, id: 'ledger' })).notes).toMatchObject({ resourceId });
  });

  test('an RDS snapshot gets the config’s and the database’s tags, within the limits of RDS', async () => {
    const many = Array.from({ length: 48 }, (_, n) => ({ Key: `tag-${n}`, Value: '' }));
    rds.addInstance('ledger', { TagList: [{ Key: 'team', Value: 'db' }, { Key: 'aws:stack', Value: 'x' }, ...many] });
    const ownerTags = { team: 'all', 'cost-center': '7', odd: 'a, b', 'ledgerhold:node': 'other' };
    const handle = await start(undefined, { ownerTags });
    const owners = [{ Key: 'team', Value: 'db' }, { Key: 'cost-center', Value: '7' }, ...many];
    expect(created()).toMatchObject([
      { params: { Tags: [...TAGS, ...owners].slice(0, 49).map(({ Key }) => ({ Key })) } },
    ]);
    expect(rds.state.snapshots.get(ID)?.shape.TagList?.slice(0, 8)).toEqual([...TAGS, ...owners.slice(0, 2)]);
    pass(120);
    expect(await ends().poll(handle, 0)).toMatchObject({ ended: true });
  });

  test('an RDS snapshot is requested with its name and tags, awaited, and recorded in the vault', async () => {
    const captured = await taken();
    expect(created()).toMatchObject([
      { params: { DBSnapshotIdentifier: ID, DBInstanceIdentifier: 'ledger', Tags: [...TAGS, ...STACK_TAGS] } },
    ]);
    const key = `${order.prefix}participant.snapshot.json`;
    const reference = await readDocument(vault, key, SnapshotReference);
    expect(reference?.value).toMatchObject({
      id: ID,
      arn: `arn:aws:rds:eu-central-1:111111111111:snapshot:${ID}`,
      source: 'ledger',
      kind: 'instance',
      settings: { instanceClass: 'db.m7g.large', subnetGroup: 'private', securityGroups: ['sg-1'], multiAz: true },
    });
    expect(captured).toMatchObject({
      startedAt: '2026-11-01T00:00:00.000Z',
      endedAt: '2026-11-01T00:02:00.000Z',
      artifacts: [{ key, sha256: reference?.sha256, content: 'rds-snapshot' }],
      versions: { engine: 'postgres 15.8' },
    });
  });

  test('an RDS cluster is backed up by a cluster snapshot, and its writer’s instance class is recorded', async () => {
    rds.addCluster('aurora', { DBClusterMembers: [{ DBInstanceIdentifier: 'aurora-2', IsClusterWriter: true }] });
    rds.addInstance('aurora-2', { DBClusterIdentifier: 'aurora', DBInstanceClass: 'db.r7g.xlarge' });
    const { artifacts } = await taken({ kind: 'cluster', id: 'aurora' });
    const reference = await readDocument(vault, artifacts[0]?.key ?? '', SnapshotReference);
    expect(reference?.value).toMatchObject({ kind: 'cluster', settings: { instanceClass: 'db.r7g.xlarge' } });
    expect(created()).toMatchObject([{ action: 'CreateDBClusterSnapshot' }]);
  });

  test('a cluster snapshot’s name has at most 63 characters, and it is found and removed by its tags', async () => {
    rds.addCluster('aurora');
    const long = { ...order, network: NetworkName.parse('my-network'), node: NodeName.parse('my-synchronizer-node-1') };
    const cluster = createRdsSource({ kind: 'cluster', id: 'aurora' }, reach());
    const handle = await cluster.start?.(long);
    expect(await cluster.start?.(long)).toBe(handle);
    const [name = ''] = [...rds.state.clusterSnapshots.keys()];
    expect(name).toMatch(/^ledgerhold-10-my-network-22-my-synchronizer-node-1-[0-9a-f]+$/);
    expect([name.length, created().length]).toEqual([63, 1]);
    pass(120);
    const { available } = await readSnapshotInventory(rds.client(), 'my-network');
    expect([...available]).toEqual([buildSnapshotId(long, sha256)]);
    const janitor = createSnapshotJanitor(rds.client(), 'my-network');
    const [found] = await janitor.list(long.node);
    expect(found).toMatchObject({ id: buildSnapshotId(long, sha256), name, fence: 1 });
    expect(await janitor.remove(found as ManagedSnapshot)).toBe('removed');
    expect(rds.state.clusterSnapshots.size).toBe(0);
  });

  test('an RDS snapshot is requested only once, despite lost responses and repeated steps', async () => {
    rds.onCall(({ action }) => (action === 'CreateDBSnapshot' && created().length === 1 ? 'answer lost' : undefined));
    await expect(start()).rejects.toMatchObject({ name: 'RdsUnavailable' });
    pass(5);
    const handle = await start();
    pass(120);
    const one = await ends().finish(handle);
    expect(one.startedAt).toBe('2026-11-01T00:00:00.000Z');
    const two = await ends().finish(handle);
    expect(two).toEqual(one);
    expect(created()).toHaveLength(1);
  });

  test('a backup fails if an RDS snapshot of the same name exists for another database or with other tags', async () => {
    const foreign = async (source: string, tags: typeof TAGS) => {
      rds.state.snapshots.clear();
      rds.addInstance('other');
      await rds.call('CreateDBSnapshot', { DBSnapshotIdentifier: ID, DBInstanceIdentifier: source, Tags: tags });
      return start();
    };
    const changed = (key: string, Value: string) => TAGS.map((tag) => (tag.Key === key ? { ...tag, Value } : tag));
    for (const [source, tags] of [
      ['other', TAGS],
      ['ledger', changed('ledgerhold:fence', '2')],
      ['ledger', changed('ledgerhold:after:app', 'b'.repeat(64))],
      ['ledger', TAGS.slice(1)],
      ['ledger', [...TAGS, { Key: 'ledgerhold:after:wallet', Value: 'c' }]],
    ] as const) {
      await expect(foreign(source, [...tags])).rejects.toMatchObject({ name: 'SnapshotFailed' });
    }
    await expect(foreign('ledger', [...TAGS, { Key: 'cost-centre', Value: '7' }])).resolves.toContain(ID);
  });
});

describe('the RDS database to snapshot', () => {
  const refused = async (name: string, text: string, address?: RdsSource) => {
    await expect(start(address)).rejects.toMatchObject({ name, message: expect.stringContaining(text) });
    expect(rds.state.snapshots.size + rds.state.clusterSnapshots.size).toBe(0);
  };

  test.each([
    ['modifying', 'DatabaseBusy'],
    ['backing-up', 'DatabaseBusy'],
    ['deleting', 'SourceUnusable'],
    ['inaccessible-encryption-credentials-recoverable', 'SourceUnusable'],
    ['on-holiday', 'UnknownStatus'],
  ])('snapshotting a database that is %s fails with %s, and reports its state', async (status, name) => {
    rds.addInstance('ledger', {}, holdStatus(status));
    await refused(name, status);
    expect(created()).toHaveLength(0);
  });

  test('an RDS snapshot fails if the database is busy, but not during storage optimization', async () => {
    rds.onCall(({ action }) => (action === 'CreateDBSnapshot' ? { code: 'InvalidDBInstanceState' } : undefined));
    await refused('DatabaseBusy', 'ledger');
    rds.onCall(() => undefined);
    rds.addInstance('ledger', {}, holdStatus('storage-optimization'));
    await expect(start()).resolves.toContain(ID);
  });

  test('a read replica, or a missing or wrong kind of database, is refused before snapshotting', async () => {
    rds.addInstance('replica', { ReadReplicaSourceDBInstanceIdentifier: 'ledger' });
    rds.addInstance('member', { DBClusterIdentifier: 'aurora' });
    rds.addCluster('aurora');
    rds.addCluster('far', { ReplicationSourceIdentifier: 'arn:aws:rds:us-east-1:1:cluster:near' });
    await refused('SourceUnusable', 'replica of ledger', { kind: 'instance', id: 'replica' });
    await refused('SourceUnusable', 'near', { kind: 'cluster', id: 'far' });
    await refused('SourceUnusable', 'an instance of the cluster aurora', { kind: 'instance', id: 'member' });
    await refused('SourceUnusable', 'no instance aurora', { kind: 'instance', id: 'aurora' });
    await refused('SourceUnusable', 'no cluster ledger', { kind: 'cluster', id: 'ledger' });
    await refused('SourceUnusable', 'none', { kind: 'instance', id: 'none' });
    expect(created()).toHaveLength(0);
  });

  test('an RDS backup is refused if the database’s KMS key is disabled', async () => {
    const { KmsKeyId = '' } = rds.state.instances.get('ledger')?.shape ?? {};
    const address = { kind: 'instance', id: 'ledger' } as const;
    rds.state.disabledKeys.add(KmsKeyId);
    await refused('SourceUnusable', 'cannot use the KMS key', address);
  });

  test('other RDS errors are not mistaken for quota or throttling errors', async () => {
    rds.state.quota = 0;
    await refused('SourceUnusable', 'no more snapshots');
    for (const [code, name] of [
      ['Throttling', 'RdsUnavailable'],
      ['RequestLimitExceeded', 'RdsUnavailable'],
      ['AccessDenied', 'RdsRefused'],
      ['InvalidParameterValue', 'RdsRefused'],
    ] as const) {
      rds.onCall(() => ({ code }));
      await refused(name, code);
    }
    rds.onCall(() => ({ code: 'InternalFailure', status: 500 }));
    await refused('RdsUnavailable', 'InternalFailure');
  });
});

describe('polling an RDS snapshot', () => {
  test.each([
    ['failed', 'SnapshotFailed'],
    ['deleting', 'SnapshotFailed'],
    ['paused', 'UnknownStatus'],
  ])('polling a snapshot that is %s fails with %s', async (status, name) => {
    rds.state.course = () => holdStatusThen(30, 'creating', holdStatus(status));
    const handle = await start();
    await expect(ends().poll(handle, 0)).resolves.toMatchObject({ ended: false, lookAgainSeconds: 15 });
    pass(60);
    await expect(ends().poll(handle, 0)).rejects.toMatchObject({ name, message: expect.stringContaining(status) });
    await expect(ends().finish(handle)).rejects.toMatchObject({ name });
  });

  test('polling continues while RDS does not list the snapshot yet', async () => {
    const handle = await start();
    const own = rds.state.snapshots.get(ID);
    rds.state.snapshots.delete(ID);
    pass(30);
    expect(await ends().poll(handle, 0)).toMatchObject({ ended: false, progress: { message: 'not listed yet' } });
    if (own) rds.state.snapshots.set(ID, own);
    pass(90);
    expect(await ends().poll(handle, 0)).toMatchObject({ ended: true });
  });

  test('waiting for an RDS snapshot fails if it was deleted or replaced', async () => {
    const handle = await start();
    pass(120);
    const own = rds.state.snapshots.get(ID);
    rds.state.snapshots.delete(ID);
    await expect(ends().poll(handle, 0)).rejects.toMatchObject({ name: 'SnapshotFailed' });
    if (own) rds.state.snapshots.set(ID, { ...own, shape: { ...own.shape, TagList: [] } });
    await expect(ends().poll(handle, 0)).rejects.toMatchObject({ name: 'SnapshotFailed' });
    await expect(ends().finish(handle)).rejects.toMatchObject({ name: 'SnapshotFailed' });
  });

  test('a snapshot gets a warning after 45 minutes without progress, and fails after 4 hours of that', async () => {
    rds.state.course = () => (seconds) =>
      seconds < 4 * 3600 - 1 ? { status: 'creating', percent: seconds < 60 ? 0 : 40 } : { status: 'available' };
    const handle = await start();
    const polled = async (seconds: number) => {
      time = Date.parse('2026-11-01T00:00:00Z') + seconds * 1000;
      return ends().poll(handle, 0);
    };
    const warnings: (string | undefined)[] = [];
    for (const minute of [0, 1, 20, 45, 46, 90]) warnings.push((await polled(minute * 60)).warning);
    expect(warnings.slice(0, 4)).toEqual([undefined, undefined, undefined, undefined]);
    expect(warnings.slice(4)).toEqual([expect.stringContaining('45 minutes'), expect.stringContaining('89 minutes')]);
    await polled(4 * 3600 - 1);
    const { notes } = await ends().finish(handle);
    expect(notes).toEqual({ 'snapshot.stoodStill': '238 minutes', sealedWith: expect.stringContaining(':key/') });
    turned('creating');
    await expect(polled(4 * 3600 + 1)).rejects.toMatchObject({ name: 'SnapshotFailed' });
  });

  test('a snapshot that makes progress has not failed, however long it takes', async () => {
    rds.state.course = () => (seconds) => ({ status: 'creating', percent: Math.floor(seconds / 3600) });
    const handle = await start();
    for (let hour = 0; hour < 10; hour++) {
      time += 3_600_000;
      expect(await ends().poll(handle, 0)).toMatchObject({ ended: false });
    }
  });
});

describe('evidence that an earlier snapshot came first', () => {
  async function predecessor() {
    const captured = await taken();
    const { network, node, slot, fence, component } = order;
    const half = { format: 'ledgerhold/receipt-end/1', network, node, slot, fence, component, start: 'a'.repeat(64) };
    return EndReceipt.parse({ ...half, ...captured });
  }

  test('the next database’s backup may start once RDS reports the previous snapshot as available', async () => {
    const receipt = await predecessor();
    await expect(ends().attest(receipt)).resolves.toBeUndefined();
    expect(rds.log.at(-1)).toMatchObject({ action: 'DescribeDBSnapshots', params: { DBSnapshotIdentifier: ID } });
  });

  test.each([
    ['gone', () => void rds.state.snapshots.delete(ID)],
    ['being deleted', () => turned('deleting')],
    ['in an unknown status', () => turned('napping')],
  ])('a database’s backup is refused if the RDS snapshot that must be taken before it is %s', async (_, damage) => {
    const receipt = await predecessor();
    damage();
    await expect(ends().attest(receipt)).rejects.toBeInstanceOf(PredecessorNotEnded);
  });

  test('an RDS snapshot’s metadata in the vault is rejected if it was altered or is from another backup', async () => {
    const receipt = await predecessor();
    const key = `${order.prefix}participant.snapshot.json`;
    const { value } = (await readDocument(vault, key, SnapshotReference)) ?? {};
    vault.objects.set(key, toCanonicalBytes({ ...value, id: 'another' }));
    await expect(ends().attest(receipt)).rejects.toMatchObject({ name: 'ArtifactDamaged' });
    const sha = sha256(vault.objects.get(key) ?? Buffer.of());
    const foreign = { ...receipt, fence: Fence.parse(receipt.fence + 1) };
    const cited = { ...foreign, artifacts: receipt.artifacts.map((each) => ({ ...each, sha256: sha })) };
    await expect(ends().attest(cited)).rejects.toThrow('about another backup');
  });
});

const turned = (status: string): void => {
  const snapshot = rds.state.snapshots.get(ID);
  if (snapshot !== undefined) snapshot.course = holdStatus(status);
};
