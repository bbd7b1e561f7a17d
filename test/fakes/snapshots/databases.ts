import { randomUUID } from 'node:crypto';
import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import {
  assertKeyEnabled,
  assertValidIdentifier,
  becomeAvailableAfter,
  buildArn,
  getStatus,
  type Handlers,
  type Instance,
  paginate,
  parseIdParam,
  parseTags,
  type RdsState,
  requireParam,
  requireResource,
} from './state.ts';
import { assertFitsVersion, requireOfferedVersion, requireVersionAt } from './versions.ts';
import { type Params, Refusal } from './wire.ts';

/** The calls about instances and clusters; what they do is in `rds.md`. */
export const databaseCalls: Handlers = {
  DescribeDBInstances: (params, state) => {
    const one = 'DBInstanceIdentifier' in params;
    const id = one ? parseIdParam(params, 'DBInstanceIdentifier') : '';
    const all = one
      ? [requireResource(state.instances, id, 'DBInstanceNotFound', 'DBInstance')]
      : [...state.instances.values()];
    const clusters = filter(params, 'db-cluster-id');
    const some = all.filter(({ shape }) => clusters?.includes(shape.DBClusterIdentifier ?? '') ?? true);
    const { some: records, ...more } = paginate(some, params);
    return { DBInstances: records.map((each) => describeInstance(state, each)), ...more };
  },
  DescribeDBClusters: (params, state) => {
    const one = 'DBClusterIdentifier' in params;
    const id = one ? parseIdParam(params, 'DBClusterIdentifier') : '';
    const all = one
      ? [requireResource(state.clusters, id, 'DBClusterNotFoundFault', 'DBCluster')]
      : [...state.clusters.values()];
    const { some: records, ...more } = paginate(all, params);
    return {
      DBClusters: records.map((each) => ({
        ClusterCreateTime: new Date(each.madeAt),
        EarliestRestorableTime: getRestoreWindow(state, each)?.from,
        LatestRestorableTime: getRestoreWindow(state, each)?.to,
        ...each.shape,
        Status: getStatus(state, each).status,
      })),
      ...more,
    };
  },
  RestoreDBInstanceFromDBSnapshot: (params, state) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    const from = requireResource(
      state.snapshots,
      parseIdParam(params, 'DBSnapshotIdentifier'),
      'DBSnapshotNotFound',
      'DBSnapshot',
    );
    assertNameFree(state.instances, id, 'DBInstanceAlreadyExists');
    assertSnapshotAvailable(state, from, 'InvalidDBSnapshotState');
    assertKeyEnabled(state, from.shape.KmsKeyId);
    const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, Encrypted } = from.shape;
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted: Encrypted };
    assertFitsVersion(state, params, shape);
    return { DBInstance: createInstance(state, id, { ...shape, ...parseInstanceParams(params) }) };
  },
  DescribeDBInstanceAutomatedBackups: (params, state) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    const all = listAutomatedBackups(state, state.instances, id, 'DBInstanceAutomatedBackupNotFound');
    const named = all.map(({ resource, ...each }) => ({ DBInstanceIdentifier: id, DbiResourceId: resource, ...each }));
    return { DBInstanceAutomatedBackups: named };
  },
  DescribeDBClusterAutomatedBackups: (params, state) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const all = listAutomatedBackups(state, state.clusters, id, 'DBClusterAutomatedBackupNotFoundFault');
    const named = all.map(({ resource, ...each }) => ({
      DBClusterIdentifier: id,
      DbClusterResourceId: resource,
      ...each,
    }));
    return { DBClusterAutomatedBackups: named };
  },
  RestoreDBInstanceToPointInTime: (params, state) => {
    const id = parseIdParam(params, 'TargetDBInstanceIdentifier');
    const from =
      'SourceDbiResourceId' in params
        ? requireResource(
            state.retained,
            requireParam(params, 'SourceDbiResourceId'),
            'DBInstanceAutomatedBackupNotFound',
            'Backup',
          )
        : requireResource(
            state.instances,
            parseIdParam(params, 'SourceDBInstanceIdentifier'),
            'DBInstanceNotFound',
            'DBInstance',
          );
    assertNameFree(state.instances, id, 'DBInstanceAlreadyExists');
    assertRestorableTime(state, from, requireParam(params, 'RestoreTime'), 'PointInTimeRestoreNotEnabled');
    assertKeyEnabled(state, from.shape.KmsKeyId);
    const { Engine, AllocatedStorage, KmsKeyId, StorageEncrypted } = from.shape;
    const EngineVersion = requireVersionAt(state, from.shape, requireParam(params, 'RestoreTime'));
    assertFitsVersion(state, params, { Engine, EngineVersion });
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
    return { DBInstance: createInstance(state, id, { ...shape, ...parseInstanceParams(params) }) };
  },
  RestoreDBClusterToPointInTime: (params, state) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const deleted =
      'SourceDbClusterResourceId' in params ? requireParam(params, 'SourceDbClusterResourceId') : undefined;
    const from =
      deleted === undefined
        ? requireResource(
            state.clusters,
            parseIdParam(params, 'SourceDBClusterIdentifier'),
            'DBClusterNotFoundFault',
            'DBCluster',
          )
        : requireResource(state.retained, deleted, 'DBClusterAutomatedBackupNotFoundFault', 'backup');
    assertNameFree(state.clusters, id, 'DBClusterAlreadyExistsFault');
    assertRestorableTime(state, from, requireParam(params, 'RestoreToTime'), 'InvalidRestoreFault');
    assertKeyEnabled(state, from.shape.KmsKeyId);
    const EngineVersion = requireVersionAt(state, from.shape, requireParam(params, 'RestoreToTime'));
    return createCluster(state, id, { ...from.shape, EngineVersion }, params);
  },
  RestoreDBClusterFromSnapshot: (params, state) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const source = parseIdParam(params, 'SnapshotIdentifier');
    const from = requireResource(state.clusterSnapshots, source, 'DBClusterSnapshotNotFoundFault', 'DBClusterSnapshot');
    assertNameFree(state.clusters, id, 'DBClusterAlreadyExistsFault');
    assertSnapshotAvailable(state, from, 'InvalidDBClusterSnapshotStateFault');
    assertKeyEnabled(state, from.shape.KmsKeyId);
    const EngineVersion = requireOfferedVersion(state, params, from.shape.EngineVersion);
    return createCluster(state, id, { ...from.shape, Engine: requireParam(params, 'Engine'), EngineVersion }, params);
  },
  CreateDBInstance: (params, state) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    assertNameFree(state.instances, id, 'DBInstanceAlreadyExists');
    const cluster = 'DBClusterIdentifier' in params ? parseIdParam(params, 'DBClusterIdentifier') : undefined;
    if (cluster !== undefined) {
      const one = requireResource(state.clusters, cluster, 'DBClusterNotFoundFault', 'DBCluster');
      const { shape } = one;
      const { status } = getStatus(state, one);
      if (status !== 'available') throw new Refusal('InvalidDBClusterStateFault', `The cluster is ${status}.`);
      if (params['DBInstanceClass'] === 'db.serverless' && shape.ServerlessV2ScalingConfiguration === undefined)
        throw new Refusal('InvalidDBClusterStateFault', 'Set the Serverless v2 scaling configuration first.');
      assertFitsVersion(state, params, shape);
      const writer = (shape.DBClusterMembers ?? []).length === 0;
      shape.DBClusterMembers = [
        ...(shape.DBClusterMembers ?? []),
        { DBInstanceIdentifier: id, IsClusterWriter: writer },
      ];
    }
    const shape = {
      Engine: requireParam(params, 'Engine'),
      DBClusterIdentifier: cluster,
      ...parseInstanceParams(params),
    };
    return { DBInstance: createInstance(state, id, shape) };
  },
  ModifyDBInstance: (params, state) => {
    const { shape } = requireResource(
      state.instances,
      parseIdParam(params, 'DBInstanceIdentifier'),
      'DBInstanceNotFound',
      'DBInstance',
    );
    const name = renameDatabase(state.instances, params, 'DBInstance', 'DBInstanceAlreadyExists');
    if (name !== undefined) {
      for (const member of [...state.clusters.values()].flatMap((each) => each.shape.DBClusterMembers ?? []))
        if (member.DBInstanceIdentifier === shape.DBInstanceIdentifier) member.DBInstanceIdentifier = name;
      Object.assign(shape, buildInstanceNames(state, name));
    }
    if (!('MaxAllocatedStorage' in params)) return { DBInstance: shape };
    const limit = Number(requireParam(params, 'MaxAllocatedStorage'));
    if (limit < (shape.AllocatedStorage ?? 0) * 1.1) {
      throw new Refusal('InvalidParameterCombination', 'The limit is less than 10 % above the allocated storage.');
    }
    shape.MaxAllocatedStorage = limit;
    return { DBInstance: shape };
  },
  ModifyDBCluster: (params, state) => {
    const { shape } = requireResource(
      state.clusters,
      parseIdParam(params, 'DBClusterIdentifier'),
      'DBClusterNotFoundFault',
      'DBCluster',
    );
    if ('NewDBClusterIdentifier' in params && shape.GlobalClusterIdentifier !== undefined)
      throw new Refusal('InvalidDBClusterStateFault', 'A member of a global database cannot be renamed.');

    const name = renameDatabase(state.clusters, params, 'DBCluster', 'DBClusterAlreadyExistsFault');
    return { DBCluster: Object.assign(shape, name && buildClusterNames(state, name)) };
  },
  DescribeDBProxies: (_, { proxies }) => ({
    DBProxies: [...(proxies?.keys() ?? [])].map((DBProxyName) => ({ DBProxyName, EngineFamily: 'POSTGRESQL' })),
  }),
  DescribeDBProxyTargets: (params, { proxies, clusters }) => {
    const RdsResourceId = proxies?.get(requireParam(params, 'DBProxyName')) ?? '';
    return { Targets: [{ Type: clusters.has(RdsResourceId) ? 'TRACKED_CLUSTER' : 'RDS_INSTANCE', RdsResourceId }] };
  },
  DescribeBlueGreenDeployments: (_, { blueGreenDeployments = [] }) => ({ BlueGreenDeployments: blueGreenDeployments }),
  DescribeGlobalClusters: (params, { globalDatabases }) => {
    const GlobalClusterMembers = globalDatabases?.get(requireParam(params, 'GlobalClusterIdentifier'));
    if (GlobalClusterMembers === undefined) throw new Refusal('GlobalClusterNotFoundFault', 'Not found.', 404);
    return { GlobalClusters: [{ GlobalClusterMembers }] };
  },
  DescribeIntegrations: (_, { integrations = [] }) => ({ Integrations: integrations }),
  DescribeDBSubnetGroups: (params, state) => {
    const name = getOptionalParam(params, 'DBSubnetGroupName');
    const names = new Set([...state.instances.values()].flatMap(({ shape }) => shape.DBSubnetGroup?.DBSubnetGroupName));
    const known = [...names, ...state.subnetGroups].filter(
      (each) => each !== undefined && (name === undefined || name === each),
    );
    if (name !== undefined && known.length === 0) {
      throw new Refusal('DBSubnetGroupNotFoundFault', `DBSubnetGroup ${name} not found.`, 404);
    }
    return {
      DBSubnetGroups: known.map((each) => ({ DBSubnetGroupName: each, SubnetGroupStatus: 'Complete', VpcId: 'vpc-1' })),
    };
  },
};

/** Returns the new name, if the call has one. */
function renameDatabase<T>(all: Map<string, T>, params: Params, kind: string, taken: string): string | undefined {
  const name = getOptionalParam(params, `New${kind}Identifier`);
  if (name === undefined || params['ApplyImmediately'] !== 'true') return undefined;
  const id = parseIdParam(params, `${kind}Identifier`);
  assertNameFree(all, name, taken);
  all.set(name, all.get(id) as T).delete(id);
  return name;
}

export const buildClusterNames = (state: RdsState, id: string) => ({
  DBClusterIdentifier: id,
  DBClusterArn: buildArn(state, 'cluster', id),
  Endpoint: `${id}.cluster-fake.${state.region}.rds.amazonaws.com`,
});

export const buildInstanceNames = (state: RdsState, id: string) => ({
  DBInstanceIdentifier: id,
  DBInstanceArn: buildArn(state, 'db', id),
  Endpoint: { Address: `${id}.fake.${state.region}.rds.amazonaws.com`, Port: 5432 },
});

function createInstance(state: RdsState, id: string, fields: DBInstance): DBInstance {
  const shape = {
    MasterUsername: 'postgres',
    DbiResourceId: `db-${randomUUID()}`,
    ...fields,
    ...buildInstanceNames(state, id),
  };
  const instance = { shape, madeAt: state.now().getTime(), course: becomeAvailableAfter(600) };
  state.instances.set(id, instance);
  return describeInstance(state, instance);
}

function describeInstance(state: RdsState, instance: Instance): DBInstance {
  const { shape, madeAt } = instance;
  const { status } = getStatus(state, instance);
  if (status === 'creating') return { ...shape, Endpoint: undefined, DBInstanceStatus: status };

  // A cluster has the log of its instances.
  const window = shape.DBClusterIdentifier === undefined ? getRestoreWindow(state, instance) : undefined;
  return { InstanceCreateTime: new Date(madeAt), LatestRestorableTime: window?.to, ...shape, DBInstanceStatus: status };
}

type InheritedFields = Pick<
  DBCluster,
  'Engine' | 'EngineVersion' | 'AllocatedStorage' | 'KmsKeyId' | 'StorageEncrypted'
>;

function createCluster(state: RdsState, id: string, from: InheritedFields, params: Params) {
  const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted } = from;
  const kept = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
  assertFitsVersion(state, params, kept);
  const groups = {
    VpcSecurityGroups: parseSecurityGroups(params),
    DBSubnetGroup: getOptionalParam(params, 'DBSubnetGroupName'),
  };
  const asked = { Port: Number(params['Port'] ?? 5432), TagList: parseTags(params) };
  const DBClusterInstanceClass = getOptionalParam(params, 'DBClusterInstanceClass');
  const range = params['ServerlessV2ScalingConfiguration'] as Record<'MinCapacity' | 'MaxCapacity', string> | undefined;
  const scales = range && {
    ServerlessV2ScalingConfiguration: {
      MinCapacity: Number(range.MinCapacity),
      MaxCapacity: Number(range.MaxCapacity),
    },
  };
  const names = {
    ...buildClusterNames(state, id),
    MasterUsername: 'postgres',
    DbClusterResourceId: `cluster-${randomUUID()}`,
  };
  const shape: DBCluster = { ...kept, ...groups, ...asked, ...scales, ...names, DBClusterMembers: [] };
  state.clusters.set(id, { shape, madeAt: state.now().getTime(), course: becomeAvailableAfter(600) });
  if (DBClusterInstanceClass !== undefined) addMultiAzInstances(state, { ...shape, DBClusterInstanceClass });
  return { DBCluster: { ...shape, Status: 'creating' } };
}

/** The automated backups of a database, or of deleted ones with its name. */
function listAutomatedBackups(
  state: RdsState,
  living: ReadonlyMap<string, BackedUpDatabase>,
  id: string,
  code: string,
) {
  const own = living.get(id);
  const all =
    own === undefined ? [...state.retained].filter(([, each]) => each.name === id) : [[undefined, own] as const];
  if (all.length === 0) throw new Refusal(code, `${id} has no automated backups.`, 404);
  return all.flatMap(([resource, each]) => {
    const reach = getRestoreWindow(state, each);
    return reach === undefined ? [] : [{ resource, RestoreWindow: { EarliestTime: reach.from, LatestTime: reach.to } }];
  });
}

interface BackedUpDatabase {
  readonly madeAt: number;
  readonly shape: DBInstance | DBCluster;
  readonly deletedAt?: number;
}

/** Undefined without automated backups. */
function getRestoreWindow(state: RdsState, { madeAt, shape, deletedAt }: BackedUpDatabase) {
  const { BackupRetentionPeriod: days = 7 } = shape;
  if (days === 0) return undefined;
  const now = state.now().getTime();
  return { from: new Date(Math.max(madeAt, now - days * 86_400_000)), to: new Date(deletedAt ?? now - 300_000) };
}

function assertRestorableTime(state: RdsState, from: BackedUpDatabase, time: string, disabled: string): void {
  const reach = getRestoreWindow(state, from);
  if (reach === undefined) throw new Refusal(disabled, 'Automated backups are off.');
  if (new Date(time) >= reach.from && new Date(time) < reach.to) return;
  throw new Refusal('InvalidParameterValue', `The time ${time} is not in the restore window.`);
}

/** A Multi-AZ cluster is a writer and two readers. */
function addMultiAzInstances(state: RdsState, cluster: DBCluster): void {
  const { DBClusterIdentifier: id, DBClusterInstanceClass: DBInstanceClass, Engine } = cluster;
  for (const [index, name] of ['one', 'two', 'three'].map((each) => `${id}-instance-${each}`).entries()) {
    cluster.DBClusterMembers?.push({ DBInstanceIdentifier: name, IsClusterWriter: index === 0 });
    createInstance(state, name, { Engine, DBInstanceClass, DBClusterIdentifier: id });
  }
}

/** Reads the settings of a new instance from the request. */
function parseInstanceParams(params: Params): DBInstance {
  const subnets = getOptionalParam(params, 'DBSubnetGroupName');
  const parameters = getOptionalParam(params, 'DBParameterGroupName');
  const options = getOptionalParam(params, 'OptionGroupName');
  return {
    DBInstanceClass: getOptionalParam(params, 'DBInstanceClass'),
    MultiAZ: params['MultiAZ'] === 'true',
    DeletionProtection: params['DeletionProtection'] === 'true',
    IAMDatabaseAuthenticationEnabled: params['EnableIAMDatabaseAuthentication'] === 'true',
    VpcSecurityGroups: parseSecurityGroups(params),
    TagList: parseTags(params),
    ...(subnets === undefined ? {} : { DBSubnetGroup: { DBSubnetGroupName: subnets } }),
    ...(parameters === undefined ? {} : { DBParameterGroups: [{ DBParameterGroupName: parameters }] }),
    ...(options === undefined ? {} : { OptionGroupMemberships: [{ OptionGroupName: options }] }),
  };
}

/** An empty list arrives as an empty string. */
const parseSecurityGroups = (params: Params) =>
  Array.from((params['VpcSecurityGroupIds'] ?? []) as readonly string[], (id) => ({ VpcSecurityGroupId: id }));

const getOptionalParam = (params: Params, name: string): string | undefined =>
  name in params ? requireParam(params, name) : undefined;

const filter = (params: Params, name: string): readonly string[] | undefined =>
  ((params['Filters'] ?? []) as unknown as { Name: string; Values: string[] }[]).find(({ Name }) => Name === name)
    ?.Values;

function assertNameFree(taken: ReadonlyMap<string, unknown>, id: string, code: string): void {
  assertValidIdentifier(id, 63);
  if (taken.has(id)) throw new Refusal(code, `${id} already exists.`);
}

function assertSnapshotAvailable(state: RdsState, snapshot: Parameters<typeof getStatus>[1], code: string): void {
  const { status } = getStatus(state, snapshot);
  if (status !== 'available') throw new Refusal(code, `The snapshot is ${status}.`);
}
