import {
  CreateDBInstanceCommand,
  DescribeDBClustersCommand,
  DescribeDBInstancesCommand,
  ModifyDBInstanceCommand,
  type RDSClient,
  RestoreDBClusterFromSnapshotCommand,
  RestoreDBClusterToPointInTimeCommand,
  RestoreDBInstanceFromDBSnapshotCommand,
  RestoreDBInstanceToPointInTimeCommand,
  type ServerlessV2ScalingConfiguration,
} from '@aws-sdk/client-rds';
import {
  type FoundCopy,
  type NamedInRds,
  needsInstance,
  type RdsTarget,
  type SnapshotCopies,
} from '../../core/restore/rds.ts';
import {
  listRequestedSettings,
  REFUSED_SETTINGS_TAG,
  selectOwnerTags,
  selectStorage,
} from '../../core/restore/rds-settings.ts';
import { asTags, describeSnapshot, tagsOf } from './describe.ts';
import { callRds, RdsRefused, unlessRds } from './errors.ts';

/** Restores RDS snapshots and points in time. It changes only what it has created, and deletes nothing. */
export function snapshotCopies(client: RDSClient): SnapshotCopies {
  return {
    snapshot: ({ snapshot: { kind, id } }) => describeSnapshot(client, kind, id),
    find: (target) => (ofCluster(target) ? findCluster(client, target) : findInstance(client, target)),
    restore: (target, tags) => restoreWithFallback(client, target, tags),
    addInstance: (target, tags) => addInstance(client, target, tags),
    enableAutoscaling: (target) => enableAutoscaling(client, target),
  };
}

const ofCluster = ({ snapshot }: NamedInRds): boolean => snapshot.kind === 'cluster';

async function findInstance(client: RDSClient, { beside }: NamedInRds): Promise<FoundCopy | undefined> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: beside });
  const answer = await unlessRds(beside, 'DBInstanceNotFound', () => client.send(command));
  const found = answer?.DBInstances?.[0];
  if (found === undefined) return undefined;
  const { Address: host, Port: port } = found.Endpoint ?? {};
  return {
    status: String(found.DBInstanceStatus),
    tags: tagsOf(found.TagList),
    createdAt: found.InstanceCreateTime,
    members: [],
    maxStorageGibibytes: found.MaxAllocatedStorage,
    ...(host !== undefined && port !== undefined && { endpoint: { host, port } }),
  };
}

async function findCluster(client: RDSClient, { beside }: NamedInRds): Promise<FoundCopy | undefined> {
  const command = new DescribeDBClustersCommand({ DBClusterIdentifier: beside });
  const answer = await unlessRds(beside, 'DBClusterNotFoundFault', () => client.send(command));
  const found = answer?.DBClusters?.[0];
  if (found === undefined) return undefined;
  const members: FoundCopy['members'][number][] = [];
  for (const { DBInstanceIdentifier: id } of found.DBClusterMembers ?? []) {
    if (id !== undefined) members.push({ id, status: await instanceStatus(client, id) });
  }
  const { Endpoint: host, Port: port } = found;
  return {
    status: String(found.Status),
    tags: tagsOf(found.TagList),
    createdAt: found.ClusterCreateTime,
    members,
    ...(host !== undefined && port !== undefined && { endpoint: { host, port } }),
  };
}

async function instanceStatus(client: RDSClient, id: string): Promise<string> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: id });
  const { DBInstances } = await callRds(id, () => client.send(command));
  return String(DBInstances?.[0]?.DBInstanceStatus);
}

/** The errors with which RDS may refuse a kind of storage or a log export. */
const SETTINGS_REFUSED = [
  'InvalidParameterCombination',
  'InvalidParameterValue',
  'StorageTypeNotSupported',
  'ProvisionedIopsNotAvailableInAZ',
];

/**
 * Storage and log exports must not stop a restore: another Region may lack them, and the source may have changed since the
 * set. The tag lets a later call, too, say what is missing.
 */
async function restoreWithFallback(
  client: RDSClient,
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
): Promise<void> {
  const restore = ofCluster(target) ? restoreCluster : restoreInstance;
  const { snapshot } = target;
  try {
    await restore(client, target, tags);
  } catch (error) {
    if (!(error instanceof RdsRefused) || !SETTINGS_REFUSED.includes(error.code)) throw error;
    if (listRequestedSettings(snapshot).length === 0) throw error;
    const { storageType: _storageType, logExports: _logExports, ...settings } = snapshot.settings;
    const plain = { ...target, snapshot: { ...snapshot, settings } };
    await restore(client, plain, { ...tags, [REFUSED_SETTINGS_TAG]: error.code });
  }
}

/** If the name is taken, an earlier call with a lost answer may have made it. The next look shows whose it is. */
async function restoreInstance(
  client: RDSClient,
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
): Promise<void> {
  const { beside, log } = target;
  const { id, settings } = target.snapshot;
  const wanted = {
    DBInstanceClass: settings.instanceClass,
    DBSubnetGroupName: settings.subnetGroup,
    DBParameterGroupName: settings.parameterGroup,
    OptionGroupName: settings.optionGroup,
    VpcSecurityGroupIds: settings.securityGroups,
    Port: settings.port,
    MultiAZ: settings.multiAz,
    StorageThroughput: selectStorage(target.snapshot).storageThroughput,
    PubliclyAccessible: false,
    ...buildSharedRequest(target, tags),
  };
  await unlessRds(beside, 'DBInstanceAlreadyExists', async () => {
    if (log === undefined) {
      const names = { DBInstanceIdentifier: beside, DBSnapshotIdentifier: id };
      return client.send(new RestoreDBInstanceFromDBSnapshotCommand({ ...names, ...wanted }));
    }
    const { source, deleted, to } = log;
    const from = deleted === undefined ? { SourceDBInstanceIdentifier: source } : { SourceDbiResourceId: deleted };
    const names = { ...from, TargetDBInstanceIdentifier: beside, RestoreTime: new Date(to) };
    return client.send(new RestoreDBInstanceToPointInTimeCommand({ ...names, ...wanted }));
  });
}

async function restoreCluster(
  client: RDSClient,
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
): Promise<void> {
  const { beside, log } = target;
  const { id, engine, engineVersion, settings } = target.snapshot;
  const wanted = {
    DBClusterIdentifier: beside,
    // A Multi-AZ cluster creates its own instances, so it needs their class.
    // They would be public in a VPC with an internet gateway (RestoreDBClusterFromSnapshot, RDS API reference).
    ...(!needsInstance(target) && { DBClusterInstanceClass: settings.instanceClass, PubliclyAccessible: false }),
    DBSubnetGroupName: settings.subnetGroup,
    DBClusterParameterGroupName: settings.parameterGroup,
    VpcSecurityGroupIds: settings.securityGroups,
    Port: settings.port,
    ServerlessV2ScalingConfiguration: rangeFor(target),
    ...buildSharedRequest(target, tags),
  };
  await unlessRds(beside, 'DBClusterAlreadyExistsFault', async () => {
    if (log === undefined) {
      const from = { SnapshotIdentifier: id, Engine: engine, EngineVersion: engineVersion };
      return client.send(new RestoreDBClusterFromSnapshotCommand({ ...wanted, ...from }));
    }
    const { source, deleted, to } = log;
    const from = deleted === undefined ? { SourceDBClusterIdentifier: source } : { SourceDbClusterResourceId: deleted };
    return client.send(new RestoreDBClusterToPointInTimeCommand({ ...wanted, ...from, RestoreToTime: new Date(to) }));
  });
}

const SERVERLESS = 'db.serverless';

const classOf = ({ snapshot: { settings } }: RdsTarget): string => settings.instanceClass ?? SERVERLESS;

/**
 * "Set the Serverless v2 scaling configuration on the parent DB cluster before creating a Serverless v2 DB instance"
 * (RDS, InvalidDBClusterStateFault). Sets of earlier versions do not have the source's range, and get the widest one
 * that each version of Aurora takes.
 */
function rangeFor(target: RdsTarget): ServerlessV2ScalingConfiguration | undefined {
  const { serverless } = target.snapshot.settings;
  if (serverless !== undefined) {
    const { min, max, pauseAfterSeconds } = serverless;
    return { MinCapacity: min, MaxCapacity: max, SecondsUntilAutoPause: pauseAfterSeconds };
  }
  return needsInstance(target) && classOf(target) === SERVERLESS ? { MinCapacity: 0.5, MaxCapacity: 128 } : undefined;
}

async function addInstance(
  client: RDSClient,
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
): Promise<void> {
  const { snapshot, beside } = target;
  const command = new CreateDBInstanceCommand({
    DBInstanceIdentifier: `${beside}-1`,
    DBClusterIdentifier: beside,
    DBInstanceClass: classOf(target),
    Engine: snapshot.engine,
    DBParameterGroupName: snapshot.settings.writerParameterGroup,
    PubliclyAccessible: false,
    Tags: asTags({ ...selectOwnerTags(target.snapshot), ...tags }),
  });
  await unlessRds(beside, 'DBInstanceAlreadyExists', () => client.send(command));
}

/** A call of its own: a restore from a snapshot has no such parameter, and a limit that RDS refuses must not stop a restore. */
async function enableAutoscaling(client: RDSClient, { beside, snapshot }: RdsTarget): Promise<string | undefined> {
  const command = new ModifyDBInstanceCommand({
    DBInstanceIdentifier: beside,
    MaxAllocatedStorage: snapshot.settings.maxStorageGibibytes,
    ApplyImmediately: true,
  });
  try {
    await callRds(beside, () => client.send(command));
    return undefined;
  } catch (error) {
    if (error instanceof RdsRefused) return error.message;
    throw error;
  }
}

/** The parameters that instances and clusters have in common. */
function buildSharedRequest(target: RdsTarget, tags: Readonly<Record<string, string>>) {
  const { iamAuthentication, deletionProtection, logExports = [] } = target.snapshot.settings;
  const { storageType, iops } = selectStorage(target.snapshot);
  return {
    EnableIAMDatabaseAuthentication: iamAuthentication,
    DeletionProtection: deletionProtection,
    StorageType: storageType,
    Iops: iops,
    EnableCloudwatchLogsExports: logExports.length === 0 ? undefined : logExports,
    // Its tags mark a restored copy. A snapshot of the copy belongs to no set.
    CopyTagsToSnapshot: false,
    Tags: asTags({ ...selectOwnerTags(target.snapshot), ...tags }),
  };
}
