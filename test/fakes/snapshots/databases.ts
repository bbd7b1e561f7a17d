import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import { type Params, Refusal } from './wire.ts';
import {
  assertKeyEnabled,
  assertValidIdentifier,
  becomeAvailableAfter,
  buildArn,
  getStatus,
  type Handlers,
  paginate,
  parseIdParam,
  parseTags,
  type RdsState,
  requireParam,
  requireResource,
} from './world.ts';

/** The calls about instances and clusters; what they do is in `rds.md`. */
export const databaseCalls: Handlers = {
  DescribeDBInstances: (params, world) => {
    const one = 'DBInstanceIdentifier' in params;
    const id = one ? parseIdParam(params, 'DBInstanceIdentifier') : '';
    const all = one
      ? [requireResource(world.instances, id, 'DBInstanceNotFound', 'DBInstance')]
      : [...world.instances.values()];
    const clusters = filter(params, 'db-cluster-id');
    const some = all.filter(({ shape }) => clusters?.includes(shape.DBClusterIdentifier ?? '') ?? true);
    const { some: records, ...more } = paginate(some, params);
    return {
      DBInstances: records.map((each) => ({
        InstanceCreateTime: new Date(each.madeAt),
        LatestRestorableTime: getRestoreWindow(world, each)?.to,
        ...each.shape,
        DBInstanceStatus: getStatus(world, each).status,
      })),
      ...more,
    };
  },
  DescribeDBClusters: (params, world) => {
    const one = 'DBClusterIdentifier' in params;
    const id = one ? parseIdParam(params, 'DBClusterIdentifier') : '';
    const all = one
      ? [requireResource(world.clusters, id, 'DBClusterNotFoundFault', 'DBCluster')]
      : [...world.clusters.values()];
    const { some: records, ...more } = paginate(all, params);
    return {
      DBClusters: records.map((each) => ({
        ClusterCreateTime: new Date(each.madeAt),
        EarliestRestorableTime: getRestoreWindow(world, each)?.from,
        LatestRestorableTime: getRestoreWindow(world, each)?.to,
        ...each.shape,
        Status: getStatus(world, each).status,
      })),
      ...more,
    };
  },
  RestoreDBInstanceFromDBSnapshot: (params, world) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    const from = requireResource(
      world.snapshots,
      parseIdParam(params, 'DBSnapshotIdentifier'),
      'DBSnapshotNotFound',
      'DBSnapshot',
    );
    assertNameFree(world.instances, id, 'DBInstanceAlreadyExists');
    assertSnapshotAvailable(world, from, 'InvalidDBSnapshotState');
    assertKeyEnabled(world, from.shape.KmsKeyId);
    const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, Encrypted } = from.shape;
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted: Encrypted };
    return { DBInstance: createInstance(world, id, { ...shape, ...parseInstanceParams(params) }) };
  },
  DescribeDBInstanceAutomatedBackups: (params, world) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    const all = listAutomatedBackups(world, world.instances, id, 'DBInstanceAutomatedBackupNotFound');
    const named = all.map(({ resource, ...each }) => ({ DBInstanceIdentifier: id, DbiResourceId: resource, ...each }));
    return { DBInstanceAutomatedBackups: named };
  },
  DescribeDBClusterAutomatedBackups: (params, world) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const all = listAutomatedBackups(world, world.clusters, id, 'DBClusterAutomatedBackupNotFoundFault');
    const named = all.map(({ resource, ...each }) => ({
      DBClusterIdentifier: id,
      DbClusterResourceId: resource,
      ...each,
    }));
    return { DBClusterAutomatedBackups: named };
  },
  RestoreDBInstanceToPointInTime: (params, world) => {
    const id = parseIdParam(params, 'TargetDBInstanceIdentifier');
    const from =
      'SourceDbiResourceId' in params
        ? requireResource(
            world.retained,
            requireParam(params, 'SourceDbiResourceId'),
            'DBInstanceAutomatedBackupNotFound',
            'Backup',
          )
        : requireResource(
            world.instances,
            parseIdParam(params, 'SourceDBInstanceIdentifier'),
            'DBInstanceNotFound',
            'DBInstance',
          );
    assertNameFree(world.instances, id, 'DBInstanceAlreadyExists');
    assertRestorableTime(world, from, requireParam(params, 'RestoreTime'), 'PointInTimeRestoreNotEnabled');
    assertKeyEnabled(world, from.shape.KmsKeyId);
    const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted } = from.shape;
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
    return { DBInstance: createInstance(world, id, { ...shape, ...parseInstanceParams(params) }) };
  },
  RestoreDBClusterToPointInTime: (params, world) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const deleted =
      'SourceDbClusterResourceId' in params ? requireParam(params, 'SourceDbClusterResourceId') : undefined;
    const from =
      deleted === undefined
        ? requireResource(
            world.clusters,
            parseIdParam(params, 'SourceDBClusterIdentifier'),
            'DBClusterNotFoundFault',
            'DBCluster',
          )
        : requireResource(world.retained, deleted, 'DBClusterAutomatedBackupNotFoundFault', 'backup');
    assertNameFree(world.clusters, id, 'DBClusterAlreadyExistsFault');
    assertRestorableTime(world, from, requireParam(params, 'RestoreToTime'), 'InvalidRestoreFault');
    assertKeyEnabled(world, from.shape.KmsKeyId);
    return createCluster(world, id, from.shape, params);
  },
  RestoreDBClusterFromSnapshot: (params, world) => {
    const id = parseIdParam(params, 'DBClusterIdentifier');
    const source = parseIdParam(params, 'SnapshotIdentifier');
    const from = requireResource(world.clusterSnapshots, source, 'DBClusterSnapshotNotFoundFault', 'DBClusterSnapshot');
    assertNameFree(world.clusters, id, 'DBClusterAlreadyExistsFault');
    assertSnapshotAvailable(world, from, 'InvalidDBClusterSnapshotStateFault');
    assertKeyEnabled(world, from.shape.KmsKeyId);
    return createCluster(world, id, { ...from.shape, Engine: requireParam(params, 'Engine') }, params);
  },
  CreateDBInstance: (params, world) => {
    const id = parseIdParam(params, 'DBInstanceIdentifier');
    assertNameFree(world.instances, id, 'DBInstanceAlreadyExists');
    const cluster = 'DBClusterIdentifier' in params ? parseIdParam(params, 'DBClusterIdentifier') : undefined;
    if (cluster !== undefined) {
      const one = requireResource(world.clusters, cluster, 'DBClusterNotFoundFault', 'DBCluster');
      const { shape } = one;
      const { status } = getStatus(world, one);
      if (status !== 'available') throw new Refusal('InvalidDBClusterStateFault', `The cluster is ${status}.`);
      if (params['DBInstanceClass'] === 'db.serverless' && shape.ServerlessV2ScalingConfiguration === undefined)
        throw new Refusal('InvalidDBClusterStateFault', 'Set the Serverless v2 scaling configuration first.');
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
    return { DBInstance: createInstance(world, id, shape) };
  },
  ModifyDBInstance: (params, world) => {
    const { shape } = requireResource(
      world.instances,
      parseIdParam(params, 'DBInstanceIdentifier'),
      'DBInstanceNotFound',
      'DBInstance',
    );
    const limit = Number(requireParam(params, 'MaxAllocatedStorage'));
    if (limit < (shape.AllocatedStorage ?? 0) * 1.1) {
      throw new Refusal('InvalidParameterCombination', 'The limit is less than 10 % above the allocated storage.');
    }
    shape.MaxAllocatedStorage = limit;
    return { DBInstance: shape };
  },
  DescribeDBSubnetGroups: (params, world) => {
    const name = getOptionalParam(params, 'DBSubnetGroupName');
    const names = new Set([...world.instances.values()].flatMap(({ shape }) => shape.DBSubnetGroup?.DBSubnetGroupName));
    const known = [...names].filter((each) => each !== undefined && (name === undefined || name === each));
    if (name !== undefined && known.length === 0) {
      throw new Refusal('DBSubnetGroupNotFoundFault', `DBSubnetGroup ${name} not found.`, 404);
    }
    return {
      DBSubnetGroups: known.map((each) => ({ DBSubnetGroupName: each, SubnetGroupStatus: 'Complete', VpcId: 'vpc-1' })),
    };
  },
};

export const buildClusterNames = (world: RdsState, id: string) => ({
  DBClusterIdentifier: id,
  DBClusterArn: buildArn(world, 'cluster', id),
  Endpoint: `${id}.cluster-fake.${world.region}.rds.amazonaws.com`,
});

export const buildInstanceNames = (world: RdsState, id: string) => ({
  DBInstanceIdentifier: id,
  DBInstanceArn: buildArn(world, 'db', id),
  Endpoint: { Address: `${id}.fake.${world.region}.rds.amazonaws.com`, Port: 5432 },
});

function createInstance(world: RdsState, id: string, fields: DBInstance): DBInstance {
  const shape = { ...fields, ...buildInstanceNames(world, id) };
  world.instances.set(id, { shape, madeAt: world.now().getTime(), course: becomeAvailableAfter(600) });
  return { ...shape, DBInstanceStatus: 'creating' };
}

type InheritedFields = Pick<
  DBCluster,
  'Engine' | 'EngineVersion' | 'AllocatedStorage' | 'KmsKeyId' | 'StorageEncrypted'
>;

function createCluster(world: RdsState, id: string, from: InheritedFields, params: Params) {
  const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted } = from;
  const kept = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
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
  const names = buildClusterNames(world, id);
  const shape: DBCluster = { ...kept, ...groups, ...asked, ...scales, ...names, DBClusterMembers: [] };
  world.clusters.set(id, { shape, madeAt: world.now().getTime(), course: becomeAvailableAfter(600) });
  if (DBClusterInstanceClass !== undefined) addMultiAzInstances(world, { ...shape, DBClusterInstanceClass });
  return { DBCluster: { ...shape, Status: 'creating' } };
}

/** The automated backups of a database, or of deleted ones with its name. */
function listAutomatedBackups(
  world: RdsState,
  living: ReadonlyMap<string, BackedUpDatabase>,
  id: string,
  code: string,
) {
  const own = living.get(id);
  const all =
    own === undefined ? [...world.retained].filter(([, each]) => each.name === id) : [[undefined, own] as const];
  if (all.length === 0) throw new Refusal(code, `${id} has no automated backups.`, 404);
  return all.flatMap(([resource, each]) => {
    const reach = getRestoreWindow(world, each);
    return reach === undefined ? [] : [{ resource, RestoreWindow: { EarliestTime: reach.from, LatestTime: reach.to } }];
  });
}

interface BackedUpDatabase {
  readonly madeAt: number;
  readonly shape: DBInstance | DBCluster;
  readonly deletedAt?: number;
}

/** Undefined without automated backups. */
function getRestoreWindow(world: RdsState, { madeAt, shape, deletedAt }: BackedUpDatabase) {
  const { BackupRetentionPeriod: days = 7 } = shape;
  if (days === 0) return undefined;
  const now = world.now().getTime();
  return { from: new Date(Math.max(madeAt, now - days * 86_400_000)), to: new Date(deletedAt ?? now - 300_000) };
}

function assertRestorableTime(world: RdsState, from: BackedUpDatabase, time: string, disabled: string): void {
  const reach = getRestoreWindow(world, from);
  if (reach === undefined) throw new Refusal(disabled, 'Automated backups are off.');
  if (new Date(time) >= reach.from && new Date(time) < reach.to) return;
  throw new Refusal('InvalidParameterValue', `The time ${time} is not in the restore window.`);
}

/** A Multi-AZ cluster is a writer and two readers. */
function addMultiAzInstances(world: RdsState, cluster: DBCluster): void {
  const { DBClusterIdentifier: id, DBClusterInstanceClass: DBInstanceClass, Engine } = cluster;
  for (const [index, name] of ['one', 'two', 'three'].map((each) => `${id}-instance-${each}`).entries()) {
    cluster.DBClusterMembers?.push({ DBInstanceIdentifier: name, IsClusterWriter: index === 0 });
    createInstance(world, name, { Engine, DBInstanceClass, DBClusterIdentifier: id });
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

const parseSecurityGroups = (params: Params) =>
  ((params['VpcSecurityGroupIds'] ?? []) as readonly string[]).map((id) => ({ VpcSecurityGroupId: id }));

const getOptionalParam = (params: Params, name: string): string | undefined =>
  name in params ? requireParam(params, name) : undefined;

const filter = (params: Params, name: string): readonly string[] | undefined =>
  ((params['Filters'] ?? []) as unknown as { Name: string; Values: string[] }[]).find(({ Name }) => Name === name)
    ?.Values;

function assertNameFree(taken: ReadonlyMap<string, unknown>, id: string, code: string): void {
  assertValidIdentifier(id, 63);
  if (taken.has(id)) throw new Refusal(code, `${id} already exists.`);
}

function assertSnapshotAvailable(world: RdsState, snapshot: Parameters<typeof getStatus>[1], code: string): void {
  const { status } = getStatus(world, snapshot);
  if (status !== 'available') throw new Refusal(code, `The snapshot is ${status}.`);
}
