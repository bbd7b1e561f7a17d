import {
  CopyDBSnapshotCommand,
  CreateDBInstanceCommand,
  type DBInstance,
  ModifyDBClusterCommand,
  ModifyDBInstanceCommand,
  type RDSClient,
  RestoreDBClusterFromSnapshotCommand,
  RestoreDBClusterToPointInTimeCommand,
  RestoreDBInstanceFromDBSnapshotCommand,
  RestoreDBInstanceToPointInTimeCommand,
  type ServerlessV2ScalingConfiguration,
} from '@aws-sdk/client-rds';
import { DRILL_TAG } from '#core/drills/copies.ts';
import { readOrElse } from '#core/errors.ts';
import { COPY_TAG } from '#core/restore/database-copy.ts';
import { type FoundCopy, isAuroraClusterTarget, type RdsTarget, type SnapshotCopies } from '#core/restore/rds.ts';
import {
  DUAL_STACK,
  describeRequestedSettings,
  getSourceTagsUpToLimit,
  hasSetting,
  NO_MINOR_UPGRADES,
  REFUSED_SETTINGS_TAG,
  selectRequestableStorageSettings,
} from '#core/restore/rds-settings.ts';
import { chooseOfferedVersion } from '#core/restore/rds-versions.ts';
import { ANSWERING_STATUSES, BACKING_UP, SourceUnusable } from '#core/snapshots/rds.ts';
import { fetchCluster, fetchInstance, fetchSnapshotFacts, toRdsTags, toTagRecord } from './describe.ts';
import { callRds, callRdsIgnoringError, RdsRefused } from './errors.ts';
import { listProxiesOfDatabase, listTiesOfDatabase } from './ties.ts';
import { listOfferedVersions } from './versions.ts';

/** Restores RDS snapshots and points in time. It deletes nothing. */
export function createSnapshotRestorer(client: RDSClient): SnapshotCopies {
  return {
    snapshot: ({ snapshot: { kind, id } }) => fetchSnapshotFacts(client, kind, id),
    find: async (target) => {
      const find = target.snapshot.kind === 'cluster' ? findRestoredCluster : findRestoredInstance;
      const found = await find(client, target.beside);
      if (found !== undefined || target.replaces === undefined) return found;
      const named = await find(client, target.replaces.id);
      return named?.resourceId === target.replaces.resourceId ? undefined : named;
    },
    modify: (...args) => modifyDatabase(client, ...args),
    restore: (target, tags) => restoreWithFallback(client, target, tags),
    addInstance: (...args) => addInstanceToRestoredCluster(client, ...args),
    enableAutoscaling: (target) => tryEnableStorageAutoscaling(client, target),
    listTies: (...args) => listTiesOfDatabase(client, ...args),
    listProxies: (kind, id) => listProxiesOfDatabase(client, kind, id),
  };
}

async function findRestoredInstance(client: RDSClient, beside: string): Promise<FoundCopy | undefined> {
  const found = await fetchInstance(client, beside);
  if (found === undefined) return undefined;
  const { Address: host, Port: port } = found.Endpoint ?? {};
  return {
    id: beside,
    resourceId: found.DbiResourceId,
    initialDatabase: found.DBName,
    masterUser: found.MasterUsername,
    instanceClass: found.DBInstanceClass,
    status: getStatus(found.DBInstanceStatus, found.PendingModifiedValues),
    tags: toTagRecord(found.TagList),
    createdAt: found.InstanceCreateTime,
    members: [],
    maxStorageGibibytes: found.MaxAllocatedStorage,
    loadedPercent: findLoadedPercent(found),
    ...(host !== undefined && port !== undefined && { endpoint: { host, port } }),
  };
}

function findLoadedPercent(instance: DBInstance): number | undefined {
  const volumes = [instance, ...(instance.AdditionalStorageVolumes ?? [])];
  const loading = volumes.filter(({ StorageOperationStatus }) => StorageOperationStatus === 'Initializing');
  return findLeast(loading.map(({ StorageOperationPercentProgress }) => StorageOperationPercentProgress));
}

const findLeast = (values: readonly (number | undefined)[]): number | undefined =>
  values.filter((value) => value !== undefined).sort((a, b) => a - b)[0];

async function findRestoredCluster(client: RDSClient, beside: string): Promise<FoundCopy | undefined> {
  const found = await fetchCluster(client, beside);
  if (found === undefined) return undefined;
  const members: FoundCopy['members'][number][] = [];
  const percentages: (number | undefined)[] = [];
  for (const { DBInstanceIdentifier: id = '', IsClusterWriter } of found.DBClusterMembers ?? []) {
    const {
      status = 'renaming',
      resourceId,
      instanceClass,
      loadedPercent,
    } = (await findRestoredInstance(client, id)) ?? {};
    percentages.push(loadedPercent);
    members[IsClusterWriter === true ? 'unshift' : 'push']({ id, status, resourceId, instanceClass });
  }
  const { Endpoint: host, Port: port } = found;
  return {
    id: beside,
    resourceId: found.DbClusterResourceId,
    initialDatabase: found.DatabaseName,
    masterUser: found.MasterUsername,
    status: getStatus(found.Status, found.PendingModifiedValues),
    tags: toTagRecord(found.TagList),
    createdAt: found.ClusterCreateTime,
    members,
    loadedPercent: findLeast(percentages),
    ...(host !== undefined && port !== undefined && { endpoint: { host, port } }),
  };
}

type Tags = Readonly<Record<string, string>>;

type Pending = Partial<
  Record<'MasterUserPassword' | 'DBInstanceIdentifier' | 'DBClusterIdentifier', string | undefined>
>;

/** A database keeps its status for a moment after it was given a name or a password, or until its backup has ended. */
function getStatus(status = '', pending: Pending = {}): string {
  if (!ANSWERING_STATUSES.includes(status)) return status;
  if ((pending.DBInstanceIdentifier ?? pending.DBClusterIdentifier) !== undefined) return 'renaming';
  return pending.MasterUserPassword === undefined ? status : 'resetting-master-credentials';
}

async function modifyDatabase(
  client: RDSClient,
  ...[kind, id, { name, password }]: Parameters<SnapshotCopies['modify']>
): Promise<boolean> {
  const common = { MasterUserPassword: password, ApplyImmediately: true };
  try {
    await callRds<unknown>(id, () =>
      kind === 'cluster'
        ? client.send(new ModifyDBClusterCommand({ DBClusterIdentifier: id, NewDBClusterIdentifier: name, ...common }))
        : client.send(
            new ModifyDBInstanceCommand({ DBInstanceIdentifier: id, NewDBInstanceIdentifier: name, ...common }),
          ),
    );
    return true;
  } catch (error) {
    if (error instanceof RdsRefused && /DB(Instance|Cluster)(State|AlreadyExists|NotFound)$/.test(error.code))
      return false;
    throw error;
  }
}

/** An instance has the key of its snapshot, so another key needs a copy. Undefined while RDS makes that. */
async function prepareSnapshot(
  client: RDSClient,
  { snapshot, beside, key }: RdsTarget,
  tags: Tags,
): Promise<string | undefined> {
  if (key === undefined) return snapshot.id;
  const copy = await fetchSnapshotFacts(client, 'instance', beside);
  if (copy === undefined) {
    const names = { SourceDBSnapshotIdentifier: snapshot.id, TargetDBSnapshotIdentifier: beside };
    const command = new CopyDBSnapshotCommand({ ...names, KmsKeyId: key, Tags: toRdsTags(tags) });
    await callRdsIgnoringError(beside, 'DBSnapshotAlreadyExists', () => client.send(command));
  } else if (copy.status === 'failed' || Object.keys(tags).some((tag) => copy.tags[tag] !== tags[tag]))
    throw new SourceUnusable(
      `the snapshot ${beside} is no usable copy of ${snapshot.id}`,
      'Delete it, and run this again.',
    );
  return copy?.status === 'available' ? beside : undefined;
}

/** The errors with which RDS may refuse a kind of storage, a log export or a network type. */
const SETTINGS_REFUSED = [
  'InvalidParameterCombination',
  'InvalidParameterValue',
  'StorageTypeNotSupported',
  'ProvisionedIopsNotAvailableInAZ',
  'NetworkTypeNotSupported',
];

/**
 * Retries without the storage, log export and network type settings if RDS refuses them: another Region may not support
 * them, and the source may have changed since the set was taken. A tag records the refusal, so that later calls can report it too.
 */
async function restoreWithFallback(client: RDSClient, target: RdsTarget, tags: Tags): Promise<void> {
  const restore = target.snapshot.kind === 'cluster' ? restoreCluster : restoreInstance;
  const { snapshot } = target;
  try {
    await restore(client, target, tags);
  } catch (error) {
    if (!(error instanceof RdsRefused) || !SETTINGS_REFUSED.includes(error.code)) throw error;
    if (describeRequestedSettings(snapshot).length === 0) throw error;
    const { storageType: _storageType, logExports: _logExports, ...settings } = snapshot.settings;
    const notRestored = settings.notRestored?.filter((each) => each !== DUAL_STACK);
    const plain = { ...target, snapshot: { ...snapshot, settings: { ...settings, notRestored } } };
    await restore(client, plain, { ...tags, [REFUSED_SETTINGS_TAG]: error.code });
  }
}

/** Ignores "already exists": an earlier call may have lost its response. The next poll checks who owns the instance. */
async function restoreInstance(client: RDSClient, target: RdsTarget, tags: Tags): Promise<void> {
  const { beside, log } = target;
  const { settings } = target.snapshot;
  const id = await prepareSnapshot(client, target, tags);
  if (id === undefined) return;
  const params = {
    DBInstanceClass: settings.instanceClass,
    DBParameterGroupName: settings.parameterGroup,
    OptionGroupName: settings.optionGroup,
    MultiAZ: settings.multiAz,
    AutoMinorVersionUpgrade: getAutoMinorVersionUpgrade(target),
    AllocatedStorage: target.gibibytes,
    StorageThroughput: selectRequestableStorageSettings(target.snapshot).storageThroughput,
    PubliclyAccessible: false,
    // A temporary copy is soon deleted, and would wait for its first automated backup. A cluster cannot do without.
    BackupRetentionPeriod: DRILL_TAG.network in tags || COPY_TAG in tags ? 0 : undefined,
    ...buildCommonRestoreParams(target, tags),
  };
  await callRdsIgnoringError(beside, 'DBInstanceAlreadyExists', async () => {
    if (log === undefined) {
      const names = { DBInstanceIdentifier: beside, DBSnapshotIdentifier: id };
      return client.send(new RestoreDBInstanceFromDBSnapshotCommand({ ...names, ...params }));
    }
    const { source, deleted, to } = log;
    const from = deleted === undefined ? { SourceDBInstanceIdentifier: source } : { SourceDbiResourceId: deleted };
    const names = { ...from, TargetDBInstanceIdentifier: beside, RestoreTime: new Date(to) };
    return client.send(new RestoreDBInstanceToPointInTimeCommand({ ...names, ...params }));
  });
}

async function restoreCluster(client: RDSClient, target: RdsTarget, tags: Tags): Promise<void> {
  const { beside, log } = target;
  const { id, engine, settings } = target.snapshot;
  const params = {
    DBClusterIdentifier: beside,
    KmsKeyId: target.key,
    // A Multi-AZ cluster creates its own instances, so it needs their class.
    // They would be public in a VPC with an internet gateway (RestoreDBClusterFromSnapshot, RDS API reference).
    ...(!isAuroraClusterTarget(target) && {
      DBClusterInstanceClass: settings.instanceClass,
      PubliclyAccessible: false,
    }),
    DBClusterParameterGroupName: settings.parameterGroup,
    ServerlessV2ScalingConfiguration: getServerlessScaling(target),
    ...buildCommonRestoreParams(target, tags),
  };
  await callRdsIgnoringError(beside, 'DBClusterAlreadyExistsFault', async () => {
    if (log === undefined) {
      const from = {
        SnapshotIdentifier: id,
        Engine: engine,
        EngineVersion: await chooseClusterVersion(client, target),
      };
      return client.send(new RestoreDBClusterFromSnapshotCommand({ ...params, ...from }));
    }
    const { source, deleted, to } = log;
    const from = deleted === undefined ? { SourceDBClusterIdentifier: source } : { SourceDbClusterResourceId: deleted };
    return client.send(new RestoreDBClusterToPointInTimeCommand({ ...params, ...from, RestoreToTime: new Date(to) }));
  });
}

/** A request without a version would get the engine's default, which may be another major version. */
async function chooseClusterVersion(client: RDSClient, { snapshot }: RdsTarget): Promise<string> {
  const offered = await readOrElse(
    async () => listOfferedVersions(client, snapshot.engine),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- RDS itself refuses the snapshot's version if it is not offered
    () => [],
  );
  return chooseOfferedVersion(snapshot.engineVersion, offered) ?? snapshot.engineVersion;
}

const SERVERLESS = 'db.serverless';

const getInstanceClass = ({ snapshot: { settings } }: RdsTarget): string => settings.instanceClass ?? SERVERLESS;

/**
 * "Set the Serverless v2 scaling configuration on the parent DB cluster before creating a Serverless v2 DB instance"
 * (RDS, InvalidDBClusterStateFault). Older sets do not record the source's capacity range, and get the widest range
 * that every Aurora version accepts.
 */
function getServerlessScaling(target: RdsTarget): ServerlessV2ScalingConfiguration | undefined {
  const { serverless } = target.snapshot.settings;
  if (serverless !== undefined) {
    const { min, max, pauseAfterSeconds } = serverless;
    return { MinCapacity: min, MaxCapacity: max, SecondsUntilAutoPause: pauseAfterSeconds };
  }
  return isAuroraClusterTarget(target) && getInstanceClass(target) === SERVERLESS
    ? { MinCapacity: 0.5, MaxCapacity: 128 }
    : undefined;
}

async function addInstanceToRestoredCluster(
  client: RDSClient,
  ...[target, tags, reader]: Parameters<SnapshotCopies['addInstance']>
): Promise<void> {
  const { snapshot, beside, replaces } = target;
  const cluster = reader === undefined ? beside : (replaces?.id ?? beside);
  const command = new CreateDBInstanceCommand({
    DBInstanceIdentifier: reader?.id ?? `${beside}-1`,
    DBClusterIdentifier: cluster,
    DBInstanceClass: reader?.instanceClass ?? getInstanceClass(target),
    Engine: snapshot.engine,
    DBParameterGroupName: snapshot.settings.writerParameterGroup,
    AutoMinorVersionUpgrade: getAutoMinorVersionUpgrade(target),
    PubliclyAccessible: false,
    // The cluster decides this, but a common service control policy denies a request without it.
    StorageEncrypted: (target.key ?? snapshot.kmsKey) ? true : undefined,
    Tags: toRdsTags({ ...getSourceTagsUpToLimit(target.snapshot), ...tags }),
  });
  try {
    await callRdsIgnoringError(beside, 'DBInstanceAlreadyExists', () => client.send(command));
  } catch (error) {
    const isRefusedForState = error instanceof RdsRefused && error.code === 'InvalidDBClusterState';
    // RDS gives other refusals the same code.
    if (!isRefusedForState || (await fetchCluster(client, cluster))?.Status !== BACKING_UP) throw error;
  }
}

/** A separate call: restoring a snapshot has no such parameter, and a refused limit must not fail the restore. */
async function tryEnableStorageAutoscaling(
  client: RDSClient,
  { beside, snapshot }: RdsTarget,
): Promise<string | undefined> {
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

/** RDS turns it on by default. */
const getAutoMinorVersionUpgrade = ({ snapshot }: RdsTarget): false | undefined =>
  hasSetting(snapshot.settings, NO_MINOR_UPGRADES) ? false : undefined;

/** The parameters that instances and clusters have in common. */
function buildCommonRestoreParams(target: RdsTarget, tags: Tags) {
  const { settings } = target.snapshot;
  const { iamAuthentication, deletionProtection, logExports = [] } = settings;
  const { storageType, iops } = selectRequestableStorageSettings(target.snapshot);
  return {
    DBSubnetGroupName: settings.subnetGroup,
    VpcSecurityGroupIds: settings.securityGroups,
    Port: settings.port,
    NetworkType: hasSetting(settings, DUAL_STACK) ? 'DUAL' : undefined,
    EnableIAMDatabaseAuthentication: iamAuthentication,
    DeletionProtection: deletionProtection,
    StorageType: storageType,
    Iops: iops,
    EnableCloudwatchLogsExports: logExports.length === 0 ? undefined : logExports,
    // The copy's tags mark it as restored. Its snapshots belong to no set, so they must not inherit those tags.
    CopyTagsToSnapshot: false,
    Tags: toRdsTags({ ...getSourceTagsUpToLimit(target.snapshot), ...tags }),
  };
}
