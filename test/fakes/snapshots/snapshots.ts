import type { DBClusterSnapshot, DBSnapshot } from '@aws-sdk/client-rds';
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
} from './state.ts';
import { type Params, Refusal } from './wire.ts';

const TAKABLE = ['available', 'storage-optimization'];

const matches = <Name extends string>(params: Params, name: Name, shape: Partial<Record<Name, unknown>>): boolean =>
  !(name in params) || params[name] === shape[name];

const isOfType = (params: Params, { SnapshotType = 'manual' }: DBSnapshot | DBClusterSnapshot): boolean =>
  matches(params, 'SnapshotType', { SnapshotType });

/** Automated snapshots count for no quota. */
const countManual = (all: ReadonlyMap<string, Snapshot | ClusterSnapshot>): number =>
  [...all.values()].filter(({ shape }) => shape.SnapshotType !== 'automated').length;

/** The calls about snapshots, of instances and of clusters; what they do is in `rds.md`. */
export const snapshotCalls: Handlers = {
  CreateDBSnapshot: (params, state) => {
    const id = parseIdParam(params, 'DBSnapshotIdentifier');
    const source = requireResource(
      state.instances,
      parseIdParam(params, 'DBInstanceIdentifier'),
      'DBInstanceNotFound',
      'DBInstance',
    );
    assertCanCreateSnapshot(state, state.snapshots, id, 'DBSnapshotAlreadyExists', 'SnapshotQuotaExceeded');
    if (source.shape.Engine?.startsWith('aurora') || source.shape.DBClusterIdentifier !== undefined) {
      throw new Refusal('InvalidParameterValue', 'Snapshots of members of a cluster are taken of the cluster.');
    }
    assertSourceAvailable(state, source, 'InvalidDBInstanceState');
    assertKeyEnabled(state, source.shape.KmsKeyId);
    const snapshot: Snapshot = {
      shape: buildInstanceSnapshot(state, id, source, params),
      ...startLifecycle(state, id),
    };
    state.snapshots.set(id, snapshot);
    return { DBSnapshot: describeSnapshot(state, snapshot) };
  },
  CreateDBClusterSnapshot: (params, state) => {
    const id = parseIdParam(params, 'DBClusterSnapshotIdentifier');
    const source = requireResource(
      state.clusters,
      parseIdParam(params, 'DBClusterIdentifier'),
      'DBClusterNotFoundFault',
      'DBCluster',
    );
    const taken = state.clusterSnapshots;
    assertCanCreateSnapshot(state, taken, id, 'DBClusterSnapshotAlreadyExistsFault', 'SnapshotQuotaExceeded');
    assertSourceAvailable(state, source, 'InvalidDBClusterStateFault');
    assertKeyEnabled(state, source.shape.KmsKeyId);
    const snapshot: ClusterSnapshot = {
      shape: buildClusterSnapshot(state, id, source, params),
      ...startLifecycle(state, id),
    };
    taken.set(id, snapshot);
    return { DBClusterSnapshot: describeClusterSnapshot(state, snapshot) };
  },
  DescribeDBSnapshots: (params, state) => {
    const all = 'DBSnapshotIdentifier' in params ? [getSnapshot(params, state)] : [...state.snapshots.values()];
    const wanted = listWantedSources(params, 'DBInstanceIdentifier', 'db-instance-id');
    const some = all.filter(({ shape }) => wanted === undefined || wanted.includes(shape.DBInstanceIdentifier ?? ''));
    const { some: records, ...more } = paginate(
      some.filter(({ shape }) => matches(params, 'DbiResourceId', shape) && isOfType(params, shape)),
      params,
    );
    return { DBSnapshots: records.map((each) => describeSnapshot(state, each)), ...more };
  },
  DescribeDBClusterSnapshots: (params, state) => {
    const one = 'DBClusterSnapshotIdentifier' in params;
    const all = one ? [getClusterSnapshot(params, state)] : [...state.clusterSnapshots.values()];
    const wanted = listWantedSources(params, 'DBClusterIdentifier', 'db-cluster-id');
    const some = all.filter(({ shape }) => wanted === undefined || wanted.includes(shape.DBClusterIdentifier ?? ''));
    const { some: records, ...more } = paginate(
      some.filter(({ shape }) => matches(params, 'DbClusterResourceId', shape) && isOfType(params, shape)),
      params,
    );
    return { DBClusterSnapshots: records.map((each) => describeClusterSnapshot(state, each)), ...more };
  },
  DeleteDBSnapshot: (params, state) => {
    const snapshot = getSnapshot(params, state);
    assertSnapshotSettled(state, snapshot, 'InvalidDBSnapshotState');
    state.snapshots.delete(parseIdParam(params, 'DBSnapshotIdentifier'));
    return { DBSnapshot: { ...describeSnapshot(state, snapshot), Status: 'deleted' } };
  },
  DeleteDBClusterSnapshot: (params, state) => {
    const snapshot = getClusterSnapshot(params, state);
    assertSnapshotSettled(state, snapshot, 'InvalidDBClusterSnapshotStateFault');
    state.clusterSnapshots.delete(parseIdParam(params, 'DBClusterSnapshotIdentifier'));
    return { DBClusterSnapshot: describeClusterSnapshot(state, snapshot) };
  },
  ListTagsForResource: (params, state) => {
    const name = requireParam(params, 'ResourceName');
    const id = parseIdParam(params, 'ResourceName');
    const one = name.includes(':cluster-snapshot:') ? state.clusterSnapshots.get(id) : state.snapshots.get(id);
    if (one === undefined) throw new Refusal('DBSnapshotNotFound', `${name} not found.`, 404);
    return { TagList: one.shape.TagList ?? [] };
  },
  DescribeAccountAttributes: (_, state) => {
    const buildQuota = (name: string, used: number) => ({ AccountQuotaName: name, Used: used, Max: state.quota });
    return {
      AccountQuotas: [
        buildQuota('ManualSnapshots', countManual(state.snapshots)),
        buildQuota('ManualClusterSnapshots', countManual(state.clusterSnapshots)),
        ...(state.instanceQuota === undefined
          ? []
          : [{ AccountQuotaName: 'DBInstances', Used: state.instances.size, Max: state.instanceQuota }]),
      ],
    };
  },
};

function buildInstanceSnapshot(state: RdsState, id: string, { shape: source }: Instance, params: Params): DBSnapshot {
  const { DBInstanceIdentifier, Engine, EngineVersion, AllocatedStorage, StorageEncrypted, KmsKeyId } = source;
  return {
    ...buildSnapshotNames(state, id),
    DbiResourceId: source.DbiResourceId,
    DBInstanceIdentifier,
    Engine,
    EngineVersion,
    AllocatedStorage,
    SnapshotType: 'manual',
    Encrypted: StorageEncrypted,
    KmsKeyId,
    SnapshotCreateTime: state.now(),
    OriginalSnapshotCreateTime: state.now(),
    TagList: parseTags(params),
  };
}

function buildClusterSnapshot(
  state: RdsState,
  id: string,
  { shape: source }: Cluster,
  params: Params,
): DBClusterSnapshot {
  const { DBClusterIdentifier, Engine, EngineVersion, AllocatedStorage, StorageEncrypted, KmsKeyId } = source;
  return {
    ...buildClusterSnapshotNames(state, id),
    DbClusterResourceId: source.DbClusterResourceId,
    DBClusterIdentifier,
    Engine,
    EngineVersion,
    AllocatedStorage,
    SnapshotType: 'manual',
    StorageEncrypted,
    KmsKeyId,
    SnapshotCreateTime: state.now(),
    TagList: parseTags(params),
  };
}

export const buildSnapshotNames = (state: RdsState, id: string) => ({
  DBSnapshotIdentifier: id,
  DBSnapshotArn: buildArn(state, 'snapshot', id),
});
export const buildClusterSnapshotNames = (state: RdsState, id: string) => ({
  DBClusterSnapshotIdentifier: id,
  DBClusterSnapshotArn: buildArn(state, 'cluster-snapshot', id),
});
export const startLifecycle = (state: RdsState, id: string) => ({
  madeAt: state.now().getTime(),
  course: state.course(id),
});

export const isUnfinished = (status: string): boolean => ['pending', 'creating', 'copying'].includes(status);

export const describeSnapshot = (state: RdsState, snapshot: Snapshot) => {
  const { status, percent = 0 } = getStatus(state, snapshot);
  // A complete snapshot is `copying` while it is the source of a copy.
  const hasNoTime = isUnfinished(status) && status !== 'copying';
  const times = hasNoTime && { SnapshotCreateTime: undefined, OriginalSnapshotCreateTime: undefined };
  return { ...snapshot.shape, ...times, Status: status, PercentProgress: percent };
};
export const describeClusterSnapshot = (state: RdsState, snapshot: ClusterSnapshot) => {
  const { status, percent = 0 } = getStatus(state, snapshot);
  return { ...snapshot.shape, Status: status, PercentProgress: percent };
};

/** The sources that a listing names by a parameter or a filter. Undefined if it asks for all. */
function listWantedSources(params: Params, parameter: string, filterName: string): readonly string[] | undefined {
  if (parameter in params) return [parseIdParam(params, parameter)];

  const [filter] = (params['Filters'] ?? []) as unknown as { Name: string; Values: string[] }[];
  if (filter === undefined || filter.Name === filterName) return filter?.Values;
  throw new Refusal('InvalidParameterValue', `Unrecognized filter name: ${filter.Name}`);
}

export const getSnapshot = (params: Params, state: RdsState) =>
  requireResource(state.snapshots, parseIdParam(params, 'DBSnapshotIdentifier'), 'DBSnapshotNotFound', 'DBSnapshot');
export const getClusterSnapshot = (params: Params, state: RdsState) => {
  const id = parseIdParam(params, 'DBClusterSnapshotIdentifier');
  return requireResource(state.clusterSnapshots, id, 'DBClusterSnapshotNotFoundFault', 'DBClusterSnapshot');
};

export function assertCanCreateSnapshot(
  state: RdsState,
  taken: ReadonlyMap<string, Snapshot | ClusterSnapshot>,
  id: string,
  exists: string,
  full: string,
): void {
  assertValidIdentifier(id, taken === state.clusterSnapshots ? 63 : 255);
  if (taken.has(id)) throw new Refusal(exists, `Cannot create the snapshot because ${id} already exists.`);
  if (countManual(taken) >= state.quota)
    throw new Refusal(full, `The limit of ${state.quota} manual snapshots is reached.`);
}

function assertSourceAvailable(state: RdsState, source: Instance | Cluster, code: string): void {
  const { status } = getStatus(state, source);
  if (!TAKABLE.includes(status)) throw new Refusal(code, `The source is not in the available state (${status}).`);
}

export function assertSnapshotSettled(state: RdsState, snapshot: Snapshot | ClusterSnapshot, code: string): void {
  const { status } = getStatus(state, snapshot);
  if (isUnfinished(status)) throw new Refusal(code, `The snapshot is ${status}.`);
}
