import type { DBClusterSnapshot, DBSnapshot } from '@aws-sdk/client-rds';
import { type Params, Refusal } from './wire.ts';
import {
  assertKeyEnabled,
  assertValidIdentifier,
  buildArn,
  type Cluster,
  type ClusterSnapshot,
  getStatus,
  type Handlers,
  type Instance,
  paginate,
  parseIdParam,
  parseTags,
  type RdsState,
  requireParam,
  requireResource,
  type Snapshot,
} from './world.ts';

const TAKABLE = ['available', 'storage-optimization'];

/** The calls about snapshots, of instances and of clusters; what they do is in `rds.md`. */
export const snapshotCalls: Handlers = {
  CreateDBSnapshot: (params, world) => {
    const id = parseIdParam(params, 'DBSnapshotIdentifier');
    const source = requireResource(
      world.instances,
      parseIdParam(params, 'DBInstanceIdentifier'),
      'DBInstanceNotFound',
      'DBInstance',
    );
    assertCanCreateSnapshot(world, world.snapshots, id, 'DBSnapshotAlreadyExists', 'SnapshotQuotaExceeded');
    if (source.shape.Engine?.startsWith('aurora') || source.shape.DBClusterIdentifier !== undefined) {
      throw new Refusal('InvalidParameterValue', 'Snapshots of members of a cluster are taken of the cluster.');
    }
    assertSourceAvailable(world, source, 'InvalidDBInstanceState');
    assertKeyEnabled(world, source.shape.KmsKeyId);
    const snapshot: Snapshot = {
      shape: buildInstanceSnapshot(world, id, source, params),
      ...startLifecycle(world, id),
    };
    world.snapshots.set(id, snapshot);
    return { DBSnapshot: describeSnapshot(world, snapshot) };
  },
  CreateDBClusterSnapshot: (params, world) => {
    const id = parseIdParam(params, 'DBClusterSnapshotIdentifier');
    const source = requireResource(
      world.clusters,
      parseIdParam(params, 'DBClusterIdentifier'),
      'DBClusterNotFoundFault',
      'DBCluster',
    );
    const taken = world.clusterSnapshots;
    assertCanCreateSnapshot(world, taken, id, 'DBClusterSnapshotAlreadyExistsFault', 'SnapshotQuotaExceeded');
    assertSourceAvailable(world, source, 'InvalidDBClusterStateFault');
    assertKeyEnabled(world, source.shape.KmsKeyId);
    const snapshot: ClusterSnapshot = {
      shape: buildClusterSnapshot(world, id, source, params),
      ...startLifecycle(world, id),
    };
    taken.set(id, snapshot);
    return { DBClusterSnapshot: describeClusterSnapshot(world, snapshot) };
  },
  DescribeDBSnapshots: (params, world) => {
    const all = 'DBSnapshotIdentifier' in params ? [getSnapshot(params, world)] : [...world.snapshots.values()];
    const wanted = getOptionalId(params, 'DBInstanceIdentifier');
    const some = all.filter(({ shape }) => wanted === undefined || shape.DBInstanceIdentifier === wanted);
    const { some: records, ...more } = paginate(some, params);
    return { DBSnapshots: records.map((each) => describeSnapshot(world, each)), ...more };
  },
  DescribeDBClusterSnapshots: (params, world) => {
    const one = 'DBClusterSnapshotIdentifier' in params;
    const all = one ? [getClusterSnapshot(params, world)] : [...world.clusterSnapshots.values()];
    const wanted = getOptionalId(params, 'DBClusterIdentifier');
    const some = all.filter(({ shape }) => wanted === undefined || shape.DBClusterIdentifier === wanted);
    const { some: records, ...more } = paginate(some, params);
    return { DBClusterSnapshots: records.map((each) => describeClusterSnapshot(world, each)), ...more };
  },
  DeleteDBSnapshot: (params, world) => {
    const snapshot = getSnapshot(params, world);
    assertSnapshotSettled(world, snapshot, 'InvalidDBSnapshotState');
    world.snapshots.delete(parseIdParam(params, 'DBSnapshotIdentifier'));
    return { DBSnapshot: { ...describeSnapshot(world, snapshot), Status: 'deleted' } };
  },
  DeleteDBClusterSnapshot: (params, world) => {
    const snapshot = getClusterSnapshot(params, world);
    assertSnapshotSettled(world, snapshot, 'InvalidDBClusterSnapshotStateFault');
    world.clusterSnapshots.delete(parseIdParam(params, 'DBClusterSnapshotIdentifier'));
    return { DBClusterSnapshot: { ...describeClusterSnapshot(world, snapshot), Status: 'deleted' } };
  },
  ListTagsForResource: (params, world) => {
    const name = requireParam(params, 'ResourceName');
    const id = parseIdParam(params, 'ResourceName');
    const one = name.includes(':cluster-snapshot:') ? world.clusterSnapshots.get(id) : world.snapshots.get(id);
    if (one === undefined) throw new Refusal('DBSnapshotNotFound', `${name} not found.`, 404);
    return { TagList: one.shape.TagList ?? [] };
  },
  DescribeAccountAttributes: (_, world) => {
    const buildQuota = (name: string, used: number) => ({ AccountQuotaName: name, Used: used, Max: world.quota });
    return {
      AccountQuotas: [
        buildQuota('ManualSnapshots', world.snapshots.size),
        buildQuota('ManualClusterSnapshots', world.clusterSnapshots.size),
      ],
    };
  },
};

function buildInstanceSnapshot(world: RdsState, id: string, { shape: source }: Instance, params: Params): DBSnapshot {
  const { DBInstanceIdentifier, Engine, EngineVersion, AllocatedStorage, StorageEncrypted, KmsKeyId } = source;
  return {
    ...buildSnapshotNames(world, id),
    DBInstanceIdentifier,
    Engine,
    EngineVersion,
    AllocatedStorage,
    SnapshotType: 'manual',
    Encrypted: StorageEncrypted,
    KmsKeyId,
    SnapshotCreateTime: world.now(),
    TagList: parseTags(params),
  };
}

function buildClusterSnapshot(
  world: RdsState,
  id: string,
  { shape: source }: Cluster,
  params: Params,
): DBClusterSnapshot {
  const { DBClusterIdentifier, Engine, EngineVersion, AllocatedStorage, StorageEncrypted, KmsKeyId } = source;
  return {
    ...buildClusterSnapshotNames(world, id),
    DBClusterIdentifier,
    Engine,
    EngineVersion,
    AllocatedStorage,
    SnapshotType: 'manual',
    StorageEncrypted,
    KmsKeyId,
    SnapshotCreateTime: world.now(),
    TagList: parseTags(params),
  };
}

export const buildSnapshotNames = (world: RdsState, id: string) => ({
  DBSnapshotIdentifier: id,
  DBSnapshotArn: buildArn(world, 'snapshot', id),
});
export const buildClusterSnapshotNames = (world: RdsState, id: string) => ({
  DBClusterSnapshotIdentifier: id,
  DBClusterSnapshotArn: buildArn(world, 'cluster-snapshot', id),
});
export const startLifecycle = (world: RdsState, id: string) => ({
  madeAt: world.now().getTime(),
  course: world.course(id),
});

export const describeSnapshot = (world: RdsState, snapshot: Snapshot) => {
  const { status, percent = 0 } = getStatus(world, snapshot);
  return { ...snapshot.shape, Status: status, PercentProgress: percent };
};
export const describeClusterSnapshot = (world: RdsState, snapshot: ClusterSnapshot) => {
  const { status, percent = 0 } = getStatus(world, snapshot);
  return { ...snapshot.shape, Status: status, PercentProgress: percent };
};

const getOptionalId = (params: Params, name: string) => (name in params ? parseIdParam(params, name) : undefined);
export const getSnapshot = (params: Params, world: RdsState) =>
  requireResource(world.snapshots, parseIdParam(params, 'DBSnapshotIdentifier'), 'DBSnapshotNotFound', 'DBSnapshot');
export const getClusterSnapshot = (params: Params, world: RdsState) => {
  const id = parseIdParam(params, 'DBClusterSnapshotIdentifier');
  return requireResource(world.clusterSnapshots, id, 'DBClusterSnapshotNotFoundFault', 'DBClusterSnapshot');
};

export function assertCanCreateSnapshot(
  world: RdsState,
  taken: ReadonlyMap<string, unknown>,
  id: string,
  exists: string,
  full: string,
): void {
  assertValidIdentifier(id, taken === world.clusterSnapshots ? 63 : 255);
  if (taken.has(id)) throw new Refusal(exists, `Cannot create the snapshot because ${id} already exists.`);
  if (taken.size >= world.quota) throw new Refusal(full, `The limit of ${world.quota} manual snapshots is reached.`);
}

function assertSourceAvailable(world: RdsState, source: Instance | Cluster, code: string): void {
  const { status } = getStatus(world, source);
  if (!TAKABLE.includes(status)) throw new Refusal(code, `The source is not in the available state (${status}).`);
}

export function assertSnapshotSettled(world: RdsState, snapshot: Snapshot | ClusterSnapshot, code: string): void {
  const { status } = getStatus(world, snapshot);
  if (status === 'creating' || status === 'copying') throw new Refusal(code, `The snapshot is ${status}.`);
}
