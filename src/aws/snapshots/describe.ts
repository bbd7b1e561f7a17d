import {
  type DBCluster,
  type DBClusterSnapshot,
  type DBInstance,
  type DBSnapshot,
  DescribeDBClusterSnapshotsCommand,
  DescribeDBClustersCommand,
  DescribeDBInstancesCommand,
  DescribeDBSnapshotsCommand,
  type RDSClient,
  type Tag,
} from '@aws-sdk/client-rds';
import type { FoundSnapshot } from '#core/copies/copies.ts';
import { buildOriginNotes } from '#core/restore/rds.ts';
import type { SnapshotKind, SourceSettings } from '#core/snapshots/snapshots.ts';
import { callRds, callRdsIgnoringError } from './errors.ts';
import { extractClusterSettings, extractInstanceSettings } from './settings.ts';

/** The properties of an RDS instance or cluster that a capture needs. */
export interface RdsSourceFacts {
  readonly arn: string;
  /** A rename keeps it, and a new database under the old name has another. */
  readonly resourceId?: string | undefined;
  readonly status: string;
  readonly engine: string;
  readonly engineVersion: string;
  readonly encrypted: boolean;
  readonly kmsKey: string | undefined;
  /** For how long RDS keeps its transaction log. */
  readonly logDays?: number | undefined;
  /** The database that this replica replicates from; undefined for a primary. */
  readonly replicaOf: string | undefined;
  /** The cluster that this instance belongs to, if any. */
  readonly memberOf: string | undefined;
  readonly settings: SourceSettings;
  /** The size of an instance's disk. */
  readonly gibibytes?: number | undefined;
  /** The global database that this cluster belongs to, if any. */
  readonly globalDatabase?: string | undefined;
  /** Why it is not known whether this cluster is the primary of its global database. */
  readonly unreadGlobalRole?: string;
  /** As `buildOriginNotes` returns it. */
  readonly origin?: Record<string, string> | undefined;
}

/** The properties of an RDS snapshot that a capture needs. */
export interface SnapshotFacts extends FoundSnapshot {
  /** The resource id of the database that it was taken from. */
  readonly resourceId: string | undefined;
  readonly engine: string;
  readonly engineVersion: string;
  readonly allocatedGibibytes: number;
}

/** Returns undefined if no instance or cluster has that name. */
export const fetchRdsSourceFacts = (
  client: RDSClient,
  kind: SnapshotKind,
  id: string,
): Promise<RdsSourceFacts | undefined> =>
  kind === 'cluster' ? fetchClusterFacts(client, id) : fetchInstanceFacts(client, id);

/** Undefined if no instance has that name. */
export async function fetchInstance(client: RDSClient, id: string): Promise<DBInstance | undefined> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: id });
  return (await callRdsIgnoringError(id, 'DBInstanceNotFound', () => client.send(command)))?.DBInstances?.[0];
}

/** Undefined if no cluster has that name. */
export async function fetchCluster(client: RDSClient, id: string): Promise<DBCluster | undefined> {
  const command = new DescribeDBClustersCommand({ DBClusterIdentifier: id });
  return (await callRdsIgnoringError(id, 'DBClusterNotFound', () => client.send(command)))?.DBClusters?.[0];
}

async function fetchInstanceFacts(client: RDSClient, id: string): Promise<RdsSourceFacts | undefined> {
  const found = await fetchInstance(client, id);
  if (found === undefined) return undefined;
  return {
    arn: found.DBInstanceArn ?? '',
    resourceId: found.DbiResourceId,
    status: found.DBInstanceStatus ?? 'without a status',
    engine: found.Engine ?? '',
    engineVersion: found.EngineVersion ?? '',
    encrypted: found.StorageEncrypted === true,
    kmsKey: found.KmsKeyId,
    logDays: found.BackupRetentionPeriod,
    replicaOf: found.ReadReplicaSourceDBInstanceIdentifier ?? found.ReadReplicaSourceDBClusterIdentifier,
    memberOf: found.DBClusterIdentifier,
    settings: extractInstanceSettings(found),
    gibibytes: found.AllocatedStorage,
    origin: buildOriginNotes(toTagRecord(found.TagList), found.InstanceCreateTime),
  };
}

async function fetchClusterFacts(client: RDSClient, id: string): Promise<RdsSourceFacts | undefined> {
  const found = await fetchCluster(client, id);
  if (found === undefined) return undefined;
  return {
    arn: found.DBClusterArn ?? '',
    resourceId: found.DbClusterResourceId,
    status: found.Status ?? 'without a status',
    engine: found.Engine ?? '',
    engineVersion: found.EngineVersion ?? '',
    encrypted: found.StorageEncrypted === true,
    kmsKey: found.KmsKeyId,
    replicaOf: found.ReplicationSourceIdentifier,
    memberOf: undefined,
    settings: extractClusterSettings(found, await fetchAuroraWriterInstance(client, found)),
    globalDatabase: found.GlobalClusterIdentifier,
    origin: buildOriginNotes(toTagRecord(found.TagList), found.ClusterCreateTime),
  };
}

/** Undefined for a Multi-AZ cluster, and for a cluster without instances. */
async function fetchAuroraWriterInstance(client: RDSClient, cluster: DBCluster): Promise<DBInstance | undefined> {
  const id = cluster.DBClusterMembers?.find(({ IsClusterWriter }) => IsClusterWriter === true)?.DBInstanceIdentifier;
  if (id === undefined || cluster.DBClusterInstanceClass !== undefined) return undefined;
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: id });
  const { DBInstances } = await callRds(id, () => client.send(command));
  return DBInstances?.[0];
}

/** Returns undefined if no snapshot has that name. */
export async function fetchSnapshotFacts(
  client: RDSClient,
  kind: SnapshotKind,
  id: string,
): Promise<SnapshotFacts | undefined> {
  const found = await (kind === 'cluster' ? fetchClusterSnapshot(client, id) : fetchInstanceSnapshot(client, id));
  return found && toSnapshotFacts(found);
}

async function fetchInstanceSnapshot(client: RDSClient, id: string): Promise<DBSnapshot | undefined> {
  const command = new DescribeDBSnapshotsCommand({ DBSnapshotIdentifier: id });
  return (await callRdsIgnoringError(id, 'DBSnapshotNotFound', () => client.send(command)))?.DBSnapshots?.[0];
}

async function fetchClusterSnapshot(client: RDSClient, id: string): Promise<DBClusterSnapshot | undefined> {
  const command = new DescribeDBClusterSnapshotsCommand({ DBClusterSnapshotIdentifier: id });
  const response = await callRdsIgnoringError(id, 'DBClusterSnapshotNotFound', () => client.send(command));
  return response?.DBClusterSnapshots?.[0];
}

/** A snapshot has the fields of its own kind only. */
export const toSnapshotFacts = (found: DBSnapshot & DBClusterSnapshot): SnapshotFacts => ({
  arn: found.DBSnapshotArn ?? found.DBClusterSnapshotArn ?? '',
  status: found.Status ?? 'without a status',
  source: found.DBInstanceIdentifier ?? found.DBClusterIdentifier ?? '',
  resourceId: (found.DbiResourceId ?? found.DbClusterResourceId) || undefined,
  copyOf: found.SourceDBSnapshotIdentifier ?? found.SourceDBClusterSnapshotArn,
  engine: found.Engine ?? '',
  engineVersion: found.EngineVersion ?? '',
  createdAt: found.SnapshotCreateTime,
  allocatedGibibytes: found.AllocatedStorage ?? 0,
  kmsKey: found.KmsKeyId,
  percent: found.PercentProgress ?? 0,
  tags: toTagRecord(found.TagList),
});

export const toTagRecord = (tags: readonly Tag[] = []): Record<string, string> =>
  Object.fromEntries(tags.map(({ Key = '', Value = '' }) => [Key, Value]));

export const toRdsTags = (tags: Readonly<Record<string, string>>): Tag[] =>
  Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
