import type { SnapshotReference, SourceSettings } from '../snapshots/snapshots.ts';

/** Below this size, gp3 has a fixed performance, and RDS for PostgreSQL refuses a request that names one. */
const GP3_PROVISIONED_GIBIBYTES = 400;

/** RDS allows 50 tags on a resource, and a restore adds up to five. */
const MAX_OWNER_TAGS = 45;

/** Marks a database that was restored with default storage, without log exports and for IPv4 only. Its value is the error code of RDS. */
export const REFUSED_SETTINGS_TAG = 'ledgerhold:restored-without-settings';

// Earlier releases refuse a snapshot reference with an unknown field. So these two settings are stored as entries of
// `notRestored`, which those releases show, and this one applies. Their texts are part of the format.
export const NO_MINOR_UPGRADES = 'AutoMinorVersionUpgrade=false';
export const DUAL_STACK = 'NetworkType=DUAL';

export const hasSetting = (
  { notRestored = [] }: SourceSettings,
  entry: typeof NO_MINOR_UPGRADES | typeof DUAL_STACK,
): boolean => notRestored.includes(entry);

type Storage = Pick<SourceSettings, 'storageType' | 'iops' | 'storageThroughput'>;

/** The storage that a restore asks for. RDS reports IOPS also for storage that cannot be provisioned. */
export function selectRequestableStorageSettings({ settings, allocatedGibibytes }: SnapshotReference): Storage {
  const { storageType, iops, storageThroughput } = settings;
  if (storageType === 'io1' || storageType === 'io2') return { storageType, iops };
  if (storageType === 'gp3' && allocatedGibibytes >= GP3_PROVISIONED_GIBIBYTES) {
    return { storageType, iops, storageThroughput };
  }
  return { storageType };
}

/** Describes the storage, log export and network type settings that a restore requests. Empty if it requests none. */
export function describeRequestedSettings(snapshot: SnapshotReference): string[] {
  const { storageType, iops, storageThroughput } = selectRequestableStorageSettings(snapshot);
  const { logExports = [] } = snapshot.settings;
  return [
    ...(storageType === undefined ? [] : [`storage type ${storageType}`]),
    ...(iops === undefined ? [] : [`${iops} IOPS`]),
    ...(storageThroughput === undefined ? [] : [`${storageThroughput} MiB/s`]),
    ...(logExports.length === 0 ? [] : [`log exports ${logExports.join(', ')}`]),
    ...(hasSetting(snapshot.settings, DUAL_STACK) ? ['network type DUAL'] : []),
  ];
}

/** Returns the source database's own tags to copy to the restored one, cut to stay within RDS's tag limit. */
export const getSourceTagsUpToLimit = ({ settings }: SnapshotReference): Record<string, string> =>
  Object.fromEntries(Object.entries(settings.tags ?? {}).slice(0, MAX_OWNER_TAGS));

/** What the source had and the restored database lacks, one sentence each. */
export function describeSettingsNotRestored(snapshot: SnapshotReference): string[] {
  const { kind, source, settings } = snapshot;
  if (settings.tags === undefined) {
    return [
      `the backup does not record storage type, IOPS, throughput, autoscaling, tags and log exports of ${source}: the restored ${kind} gets the defaults of RDS, so set them by hand`,
    ];
  }
  const throughput = selectRequestableStorageSettings(snapshot).storageThroughput;
  const tags = Object.keys(settings.tags).slice(MAX_OWNER_TAGS);
  // Only the calls that create an instance have `AutoMinorVersionUpgrade`, and a Multi-AZ cluster creates its own.
  const isMultiAzCluster = kind === 'cluster' && !snapshot.engine.startsWith('aurora');
  const applied = isMultiAzCluster ? [DUAL_STACK] : [DUAL_STACK, NO_MINOR_UPGRADES];
  const dropped = [
    // The RDS calls that restore a cluster have no parameter for storage throughput, so that setting is lost.
    ...(kind === 'cluster' && throughput !== undefined ? [`a storage throughput of ${throughput} MiB/s`] : []),
    ...(tags.length > 0 ? [`the tags ${tags.join(', ')}`] : []),
    ...(settings.notRestored ?? []).filter((each) => !applied.includes(each)),
  ];
  return dropped.length === 0
    ? []
    : [`the restored ${kind} lacks these settings of ${source}, so set them by hand: ${dropped.join('; ')}`];
}
