import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import { DUAL_STACK, NO_MINOR_UPGRADES } from '#core/restore/rds-settings.ts';
import { isLedgerholdTag, type SourceSettings } from '#core/snapshots/snapshots.ts';

export const extractInstanceSettings = (instance: DBInstance): SourceSettings =>
  dropUndefined({
    ...extractCommonSettings(instance),
    instanceClass: instance.DBInstanceClass,
    subnetGroup: instance.DBSubnetGroup?.DBSubnetGroupName,
    parameterGroup: instance.DBParameterGroups?.[0]?.DBParameterGroupName,
    optionGroup: instance.OptionGroupMemberships?.[0]?.OptionGroupName,
    port: instance.Endpoint?.Port,
    maxStorageGibibytes: instance.MaxAllocatedStorage,
    notRestored: listOtherSettings(instance, instance.NetworkType, instance.ReadReplicaDBInstanceIdentifiers),
  });

/** Pass `writer` for an Aurora cluster, whose instances may differ. A Multi-AZ cluster has its instances' settings. */
export function extractClusterSettings(cluster: DBCluster, writer: DBInstance | undefined): SourceSettings {
  const readers = (cluster.DBClusterMembers ?? []).filter(({ IsClusterWriter }) => IsClusterWriter !== true);
  const replicas = [
    ...(writer === undefined ? [] : readers.flatMap(({ DBInstanceIdentifier: id }) => id ?? [])),
    ...(cluster.ReadReplicaIdentifiers ?? []),
  ];
  return dropUndefined({
    ...extractCommonSettings(cluster),
    instanceClass: cluster.DBClusterInstanceClass ?? writer?.DBInstanceClass,
    subnetGroup: cluster.DBSubnetGroup,
    parameterGroup: cluster.DBClusterParameterGroup,
    writerParameterGroup: writer?.DBParameterGroups?.[0]?.DBParameterGroupName,
    port: cluster.Port,
    serverless: extractServerlessCapacityRange(cluster),
    notRestored: listOtherSettings(writer ?? cluster, cluster.NetworkType, replicas),
  });
}

function extractCommonSettings(source: DBInstance | DBCluster) {
  const tags = (source.TagList ?? []).map(({ Key = '', Value = '' }) => [Key, Value] as const);
  return {
    securityGroups: (source.VpcSecurityGroups ?? []).flatMap(({ VpcSecurityGroupId: group }) => group ?? []),
    multiAz: source.MultiAZ === true,
    iamAuthentication: source.IAMDatabaseAuthenticationEnabled === true,
    deletionProtection: source.DeletionProtection === true,
    storageType: source.StorageType,
    iops: source.Iops,
    storageThroughput: source.StorageThroughput,
    // Drop `aws:` and `rds:` tags, which only AWS may set.
    tags: Object.fromEntries(tags.filter(([name]) => !isLedgerholdTag(name) && !/^(aws|rds):/i.test(name))),
    logExports: source.EnabledCloudwatchLogsExports,
  };
}

/**
 * Lists the features that a restore omits: they need their own role, key or instances, or are off on purpose. The last
 * two entries are settings that have no field of their own.
 */
function listOtherSettings(
  source: DBInstance | DBCluster,
  networkType: string | undefined,
  replicas: readonly string[] = [],
): string[] | undefined {
  const names = [
    ...(replicas.length > 0 ? [`its readers and replicas (${replicas.join(', ')})`] : []),
    ...((source.MonitoringInterval ?? 0) > 0 ? [`Enhanced Monitoring every ${source.MonitoringInterval} s`] : []),
    ...(source.PerformanceInsightsEnabled === true ? ['Performance Insights'] : []),
    ...(source.PubliclyAccessible === true ? ['public access'] : []),
    ...(source.CopyTagsToSnapshot === true ? ['copying tags to snapshots'] : []),
    ...('DedicatedLogVolume' in source && source.DedicatedLogVolume === true ? ['a dedicated log volume'] : []),
    ...(source.AutoMinorVersionUpgrade === false ? [NO_MINOR_UPGRADES] : []),
    ...(networkType === 'DUAL' ? [DUAL_STACK] : []),
  ];
  return names.length === 0 ? undefined : names;
}

function extractServerlessCapacityRange({
  ServerlessV2ScalingConfiguration: range,
}: DBCluster): SourceSettings['serverless'] {
  const { MinCapacity: min, MaxCapacity: max, SecondsUntilAutoPause: pauseAfterSeconds } = range ?? {};
  if (min === undefined || max === undefined) return undefined;
  return { min, max, ...(pauseAfterSeconds === undefined ? {} : { pauseAfterSeconds }) };
}

const dropUndefined = (sourceSettings: SourceSettings): SourceSettings =>
  Object.fromEntries(Object.entries(sourceSettings).filter(([, value]) => value !== undefined)) as SourceSettings;
