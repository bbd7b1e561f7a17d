import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import { type Params, Refusal } from './wire.ts';
import {
  arn,
  availableAfter,
  found,
  type Handlers,
  idIn,
  page,
  refuseBadName,
  refuseDisabledKey,
  statusOf,
  tagsIn,
  text,
  type World,
} from './world.ts';

/** The calls about instances and clusters; what they do is in `rds.md`. */
export const databaseCalls: Handlers = {
  DescribeDBInstances: (params, world) => {
    const one = 'DBInstanceIdentifier' in params;
    const id = one ? idIn(params, 'DBInstanceIdentifier') : '';
    const all = one ? [found(world.instances, id, 'DBInstanceNotFound', 'DBInstance')] : [...world.instances.values()];
    const clusters = filter(params, 'db-cluster-id');
    const some = all.filter(({ shape }) => clusters?.includes(shape.DBClusterIdentifier ?? '') ?? true);
    const { some: records, ...more } = page(some, params);
    return {
      DBInstances: records.map((each) => ({
        InstanceCreateTime: new Date(each.madeAt),
        LatestRestorableTime: reachOf(world, each)?.to,
        ...each.shape,
        DBInstanceStatus: statusOf(world, each).status,
      })),
      ...more,
    };
  },
  DescribeDBClusters: (params, world) => {
    const one = 'DBClusterIdentifier' in params;
    const id = one ? idIn(params, 'DBClusterIdentifier') : '';
    const all = one ? [found(world.clusters, id, 'DBClusterNotFoundFault', 'DBCluster')] : [...world.clusters.values()];
    const { some: records, ...more } = page(all, params);
    return {
      DBClusters: records.map((each) => ({
        ClusterCreateTime: new Date(each.madeAt),
        EarliestRestorableTime: reachOf(world, each)?.from,
        LatestRestorableTime: reachOf(world, each)?.to,
        ...each.shape,
        Status: statusOf(world, each).status,
      })),
      ...more,
    };
  },
  RestoreDBInstanceFromDBSnapshot: (params, world) => {
    const id = idIn(params, 'DBInstanceIdentifier');
    const from = found(world.snapshots, idIn(params, 'DBSnapshotIdentifier'), 'DBSnapshotNotFound', 'DBSnapshot');
    refuseTaken(world.instances, id, 'DBInstanceAlreadyExists');
    refuseUnavailable(world, from, 'InvalidDBSnapshotState');
    refuseDisabledKey(world, from.shape.KmsKeyId);
    const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, Encrypted } = from.shape;
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted: Encrypted };
    return { DBInstance: bornInstance(world, id, { ...shape, ...asAsked(params) }) };
  },
  DescribeDBInstanceAutomatedBackups: (params, world) => {
    const id = idIn(params, 'DBInstanceIdentifier');
    const all = loggedAs(world, world.instances, id, 'DBInstanceAutomatedBackupNotFound');
    const named = all.map(({ resource, ...each }) => ({ DBInstanceIdentifier: id, DbiResourceId: resource, ...each }));
    return { DBInstanceAutomatedBackups: named };
  },
  DescribeDBClusterAutomatedBackups: (params, world) => {
    const id = idIn(params, 'DBClusterIdentifier');
    const all = loggedAs(world, world.clusters, id, 'DBClusterAutomatedBackupNotFoundFault');
    const named = all.map(({ resource, ...each }) => ({
      DBClusterIdentifier: id,
      DbClusterResourceId: resource,
      ...each,
    }));
    return { DBClusterAutomatedBackups: named };
  },
  RestoreDBInstanceToPointInTime: (params, world) => {
    const id = idIn(params, 'TargetDBInstanceIdentifier');
    const from =
      'SourceDbiResourceId' in params
        ? found(world.retained, text(params, 'SourceDbiResourceId'), 'DBInstanceAutomatedBackupNotFound', 'Backup')
        : found(world.instances, idIn(params, 'SourceDBInstanceIdentifier'), 'DBInstanceNotFound', 'DBInstance');
    refuseTaken(world.instances, id, 'DBInstanceAlreadyExists');
    refuseTimeOutside(world, from, text(params, 'RestoreTime'), 'PointInTimeRestoreNotEnabled');
    refuseDisabledKey(world, from.shape.KmsKeyId);
    const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted } = from.shape;
    const shape = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
    return { DBInstance: bornInstance(world, id, { ...shape, ...asAsked(params) }) };
  },
  RestoreDBClusterToPointInTime: (params, world) => {
    const id = idIn(params, 'DBClusterIdentifier');
    const deleted = 'SourceDbClusterResourceId' in params ? text(params, 'SourceDbClusterResourceId') : undefined;
    const from =
      deleted === undefined
        ? found(world.clusters, idIn(params, 'SourceDBClusterIdentifier'), 'DBClusterNotFoundFault', 'DBCluster')
        : found(world.retained, deleted, 'DBClusterAutomatedBackupNotFoundFault', 'backup');
    refuseTaken(world.clusters, id, 'DBClusterAlreadyExistsFault');
    refuseTimeOutside(world, from, text(params, 'RestoreToTime'), 'InvalidRestoreFault');
    refuseDisabledKey(world, from.shape.KmsKeyId);
    return bornCluster(world, id, from.shape, params);
  },
  RestoreDBClusterFromSnapshot: (params, world) => {
    const id = idIn(params, 'DBClusterIdentifier');
    const source = idIn(params, 'SnapshotIdentifier');
    const from = found(world.clusterSnapshots, source, 'DBClusterSnapshotNotFoundFault', 'DBClusterSnapshot');
    refuseTaken(world.clusters, id, 'DBClusterAlreadyExistsFault');
    refuseUnavailable(world, from, 'InvalidDBClusterSnapshotStateFault');
    refuseDisabledKey(world, from.shape.KmsKeyId);
    return bornCluster(world, id, { ...from.shape, Engine: text(params, 'Engine') }, params);
  },
  CreateDBInstance: (params, world) => {
    const id = idIn(params, 'DBInstanceIdentifier');
    refuseTaken(world.instances, id, 'DBInstanceAlreadyExists');
    const cluster = 'DBClusterIdentifier' in params ? idIn(params, 'DBClusterIdentifier') : undefined;
    if (cluster !== undefined) {
      const one = found(world.clusters, cluster, 'DBClusterNotFoundFault', 'DBCluster');
      const { shape } = one;
      const { status } = statusOf(world, one);
      if (status !== 'available') throw new Refusal('InvalidDBClusterStateFault', `The cluster is ${status}.`);
      if (params['DBInstanceClass'] === 'db.serverless' && shape.ServerlessV2ScalingConfiguration === undefined)
        throw new Refusal('InvalidDBClusterStateFault', 'Set the Serverless v2 scaling configuration first.');
      const writer = (shape.DBClusterMembers ?? []).length === 0;
      shape.DBClusterMembers = [
        ...(shape.DBClusterMembers ?? []),
        { DBInstanceIdentifier: id, IsClusterWriter: writer },
      ];
    }
    const shape = { Engine: text(params, 'Engine'), DBClusterIdentifier: cluster, ...asAsked(params) };
    return { DBInstance: bornInstance(world, id, shape) };
  },
  ModifyDBInstance: (params, world) => {
    const { shape } = found(world.instances, idIn(params, 'DBInstanceIdentifier'), 'DBInstanceNotFound', 'DBInstance');
    const limit = Number(text(params, 'MaxAllocatedStorage'));
    if (limit < (shape.AllocatedStorage ?? 0) * 1.1) {
      throw new Refusal('InvalidParameterCombination', 'The limit is less than 10 % above the allocated storage.');
    }
    shape.MaxAllocatedStorage = limit;
    return { DBInstance: shape };
  },
  DescribeDBSubnetGroups: (params, world) => {
    const name = optional(params, 'DBSubnetGroupName');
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

export const clusterNames = (world: World, id: string) => ({
  DBClusterIdentifier: id,
  DBClusterArn: arn(world, 'cluster', id),
  Endpoint: `${id}.cluster-fake.${world.region}.rds.amazonaws.com`,
});

export const instanceNames = (world: World, id: string) => ({
  DBInstanceIdentifier: id,
  DBInstanceArn: arn(world, 'db', id),
  Endpoint: { Address: `${id}.fake.${world.region}.rds.amazonaws.com`, Port: 5432 },
});

function bornInstance(world: World, id: string, fields: DBInstance): DBInstance {
  const shape = { ...fields, ...instanceNames(world, id) };
  world.instances.set(id, { shape, madeAt: world.now().getTime(), course: availableAfter(600) });
  return { ...shape, DBInstanceStatus: 'creating' };
}

type Born = Pick<DBCluster, 'Engine' | 'EngineVersion' | 'AllocatedStorage' | 'KmsKeyId' | 'StorageEncrypted'>;

function bornCluster(world: World, id: string, from: Born, params: Params) {
  const { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted } = from;
  const kept = { Engine, EngineVersion, AllocatedStorage, KmsKeyId, StorageEncrypted };
  const groups = { VpcSecurityGroups: securityGroups(params), DBSubnetGroup: optional(params, 'DBSubnetGroupName') };
  const asked = { Port: Number(params['Port'] ?? 5432), TagList: tagsIn(params) };
  const DBClusterInstanceClass = optional(params, 'DBClusterInstanceClass');
  const range = params['ServerlessV2ScalingConfiguration'] as Record<'MinCapacity' | 'MaxCapacity', string> | undefined;
  const scales = range && {
    ServerlessV2ScalingConfiguration: {
      MinCapacity: Number(range.MinCapacity),
      MaxCapacity: Number(range.MaxCapacity),
    },
  };
  const names = clusterNames(world, id);
  const shape: DBCluster = { ...kept, ...groups, ...asked, ...scales, ...names, DBClusterMembers: [] };
  world.clusters.set(id, { shape, madeAt: world.now().getTime(), course: availableAfter(600) });
  if (DBClusterInstanceClass !== undefined) bringInstances(world, { ...shape, DBClusterInstanceClass });
  return { DBCluster: { ...shape, Status: 'creating' } };
}

/** The automated backups of a database, or of deleted ones with its name. */
function loggedAs(world: World, living: ReadonlyMap<string, Logged>, id: string, code: string) {
  const own = living.get(id);
  const all =
    own === undefined ? [...world.retained].filter(([, each]) => each.name === id) : [[undefined, own] as const];
  if (all.length === 0) throw new Refusal(code, `${id} has no automated backups.`, 404);
  return all.flatMap(([resource, each]) => {
    const reach = reachOf(world, each);
    return reach === undefined ? [] : [{ resource, RestoreWindow: { EarliestTime: reach.from, LatestTime: reach.to } }];
  });
}

interface Logged {
  readonly madeAt: number;
  readonly shape: DBInstance | DBCluster;
  readonly deletedAt?: number;
}

/** Undefined without automated backups. */
function reachOf(world: World, { madeAt, shape, deletedAt }: Logged) {
  const { BackupRetentionPeriod: days = 7 } = shape;
  if (days === 0) return undefined;
  const now = world.now().getTime();
  return { from: new Date(Math.max(madeAt, now - days * 86_400_000)), to: new Date(deletedAt ?? now - 300_000) };
}

function refuseTimeOutside(world: World, from: Logged, time: string, disabled: string): void {
  const reach = reachOf(world, from);
  if (reach === undefined) throw new Refusal(disabled, 'Automated backups are off.');
  if (new Date(time) >= reach.from && new Date(time) < reach.to) return;
  throw new Refusal('InvalidParameterValue', `The time ${time} is not in the restore window.`);
}

/** A Multi-AZ cluster is a writer and two readers. */
function bringInstances(world: World, cluster: DBCluster): void {
  const { DBClusterIdentifier: id, DBClusterInstanceClass: DBInstanceClass, Engine } = cluster;
  for (const [index, name] of ['one', 'two', 'three'].map((each) => `${id}-instance-${each}`).entries()) {
    cluster.DBClusterMembers?.push({ DBInstanceIdentifier: name, IsClusterWriter: index === 0 });
    bornInstance(world, name, { Engine, DBInstanceClass, DBClusterIdentifier: id });
  }
}

/** Reads the settings of a new instance from the request. */
function asAsked(params: Params): DBInstance {
  const subnets = optional(params, 'DBSubnetGroupName');
  const parameters = optional(params, 'DBParameterGroupName');
  const options = optional(params, 'OptionGroupName');
  return {
    DBInstanceClass: optional(params, 'DBInstanceClass'),
    MultiAZ: params['MultiAZ'] === 'true',
    DeletionProtection: params['DeletionProtection'] === 'true',
    IAMDatabaseAuthenticationEnabled: params['EnableIAMDatabaseAuthentication'] === 'true',
    VpcSecurityGroups: securityGroups(params),
    TagList: tagsIn(params),
    ...(subnets === undefined ? {} : { DBSubnetGroup: { DBSubnetGroupName: subnets } }),
    ...(parameters === undefined ? {} : { DBParameterGroups: [{ DBParameterGroupName: parameters }] }),
    ...(options === undefined ? {} : { OptionGroupMemberships: [{ OptionGroupName: options }] }),
  };
}

const securityGroups = (params: Params) =>
  ((params['VpcSecurityGroupIds'] ?? []) as readonly string[]).map((id) => ({ VpcSecurityGroupId: id }));

const optional = (params: Params, name: string): string | undefined =>
  name in params ? text(params, name) : undefined;

const filter = (params: Params, name: string): readonly string[] | undefined =>
  ((params['Filters'] ?? []) as unknown as { Name: string; Values: string[] }[]).find(({ Name }) => Name === name)
    ?.Values;

function refuseTaken(taken: ReadonlyMap<string, unknown>, id: string, code: string): void {
  refuseBadName(id, 63);
  if (taken.has(id)) throw new Refusal(code, `${id} already exists.`);
}

function refuseUnavailable(world: World, snapshot: Parameters<typeof statusOf>[1], code: string): void {
  const { status } = statusOf(world, snapshot);
  if (status !== 'available') throw new Refusal(code, `The snapshot is ${status}.`);
}
