import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import { isOurTag, type SourceSettings } from '../../core/snapshots/snapshots.ts';

export const readInstanceSettings = (instance: DBInstance): SourceSettings =>
  dropUndefined({
    ...readSharedSettings(instance),
    instanceClass: instance.DBInstanceClass,
    subnetGroup: instance.DBSubnetGroup?.DBSubnetGroupName,
    parameterGroup: instance.DBParameterGroups?.[0]?.DBParameterGroupName,
    optionGroup: instance.OptionGroupMemberships?.[0]?.OptionGroupName,
    port: instance.Endpoint?.Port,
    maxStorageGibibytes: instance.MaxAllocatedStorage,
    notRestored: listNotRestored(instance, instance.ReadReplicaDBInstanceIdentifiers),
  });

/** `writer`: of an Aurora cluster, whose instances may differ. A Multi-AZ cluster describes its instances itself. */
export function readClusterSettings(cluster: DBCluster, writer: DBInstance | undefined): SourceSettings {
  const readers = (cluster.DBClusterMembers ?? []).filter(({ IsClusterWriter }) => IsClusterWriter !== true);
  const replicas = [
    ...(writer === undefined ? [] : readers.flatMap(({ DBInstanceIdentifier: id }) => id ?? [])),
    ...(cluster.ReadReplicaIdentifiers ?? []),
  ];
  return dropUndefined({
    ...readSharedSettings(cluster),
    instanceClass: cluster.DBClusterInstanceClass ?? writer?.DBInstanceClass,
    subnetGroup: cluster.DBSubnetGroup,
    parameterGroup: cluster.DBClusterParameterGroup,
    writerParameterGroup: writer?.DBParameterGroups?.[0]?.DBParameterGroupName,
    port: cluster.Port,
    serverless: readServerlessRange(cluster),
    notRestored: listNotRestored(writer ?? cluster, replicas),
  });
}

function readSharedSettings(source: DBInstance | DBCluster) {
  const tags = (source.TagList ?? []).map(({ Key = '', Value = '' }) => [Key, Value] as const);
  return {
    securityGroups: (source.VpcSecurityGroups ?? []).flatMap(({ VpcSecurityGroupId: group }) => group ?? []),
    multiAz: source.MultiAZ === true,
    iamAuthentication: source.IAMDatabaseAuthenticationEnabled === true,
    deletionProtection: source.DeletionProtection === true,
    storageType: source.StorageType,
    iops: source.Iops,
    storageThroughput: source.StorageThroughput,
    // Only AWS may set tags with its prefixes.
    tags: Object.fromEntries(tags.filter(([name]) => !isOurTag(name) && !/^(aws|rds):/i.test(name))),
    logExports: source.EnabledCloudwatchLogsExports,
  };
}

/** What needs a role or a key of its own, costs more instances, or is left off on purpose. */
function listNotRestored(source: DBInstance | DBCluster, replicas: readonly string[] = []): string[] | undefined {
  const names = [
    ...(replicas.length > 0 ? [`its readers and replicas (${replicas.join(', ')})`] : []),
    ...((source.MonitoringInterval ?? 0) > 0 ? [`Enhanced Monitoring every ${source.MonitoringInterval} s`] : []),
    ...(source.PerformanceInsightsEnabled === true ? ['Performance Insights'] : []),
    ...(source.PubliclyAccessible === true ? ['public access'] : []),
    ...(source.CopyTagsToSnapshot === true ? ['copying tags to snapshots'] : []),
    ...('DedicatedLogVolume' in source && source.DedicatedLogVolume === true ? ['a dedicated log volume'] : []),
  ];
  return names.length === 0 ? undefined : names;
}

function readServerlessRange({ ServerlessV2ScalingConfiguration: range }: DBCluster): SourceSettings['serverless'] {
  const { MinCapacity: min, MaxCapacity: max, SecondsUntilAutoPause: pauseAfterSeconds } = range ?? {};
  if (min === undefined || max === undefined) return undefined;
  return { min, max, ...(pauseAfterSeconds === undefined ? {} : { pauseAfterSeconds }) };
}

const dropUndefined = (given: SourceSettings): SourceSettings =>
  Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as SourceSettings;
