import {
  type DBCluster,
  type DBClusterSnapshot,
  type DBInstance,
  type DBSnapshot,
  paginateDescribeDBClusterSnapshots,
  paginateDescribeDBEngineVersions,
  paginateDescribeDBSnapshots,
  paginateDescribeOrderableDBInstanceOptions,
  type RDSClient,
} from '@aws-sdk/client-rds';
import { dropFailure } from '#core/errors.ts';
import { type DatedVersion, isSameMajorVersion, type VersionHistory } from '#core/restore/rds-versions.ts';
import type { RdsRef } from '#core/snapshots/snapshots.ts';
import { createRdsClient } from './client.ts';
import { fetchCluster, fetchInstance } from './describe.ts';
import { callRds, RdsRefused } from './errors.ts';

/** Each has the fields of its own kind only. */
type Snapshot = DBSnapshot & DBClusterSnapshot;
type Database = Pick<DBInstance, 'DbiResourceId' | 'DBInstanceStatus' | 'InstanceCreateTime' | 'EngineVersion'> &
  Pick<DBCluster, 'DbClusterResourceId' | 'Status' | 'ClusterCreateTime' | 'PendingModifiedValues'>;

/**
 * The versions that a database has had. RDS's snapshots are left out if they cannot be listed. `deleted`: the resource id
 * of a deleted database. Rejects with `RdsUnavailable` or `RdsRefused`.
 */
export async function fetchVersionHistory(region: string, ref: RdsRef, deleted?: string): Promise<VersionHistory> {
  const client = createRdsClient(region);
  const fetchDatabase = ref.kind === 'cluster' ? fetchCluster : fetchInstance;
  const found: Database = (deleted === undefined && (await fetchDatabase(client, ref.id))) || {};

  const resourceId = deleted ?? found.DbiResourceId ?? found.DbClusterResourceId;
  const list = () => callRds(ref.id, () => listSnapshots(client, ref, resourceId));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without the permission, the present version is the only one known
  const snapshots = (await list().catch(dropFailure(RdsRefused))) ?? [];
  const versions = snapshots.flatMap(toDatedVersion).toSorted((a, b) => a.at - b.at);

  const isUpgrading = isInMajorUpgrade(found, versions.at(-1));
  if (found.EngineVersion)
    versions.push({ at: Number.POSITIVE_INFINITY, version: found.EngineVersion, source: 'present' });
  return { versions, isUpgrading, createdAt: (found.InstanceCreateTime ?? found.ClusterCreateTime)?.getTime() };
}

/** A minor upgrade and a patch of the operating system have the same status. */
function isInMajorUpgrade(database: Database, newest: DatedVersion | undefined): boolean {
  if ((database.DBInstanceStatus ?? database.Status) !== 'upgrading') return false;

  const pending = database.PendingModifiedValues?.EngineVersion;
  if (pending === undefined) return newest?.source === 'pre-upgrade';
  return !isSameMajorVersion(pending, database.EngineVersion ?? pending);
}

/** By the resource id, because a recovery gives the name to another database. */
async function listSnapshots(client: RDSClient, { kind }: RdsRef, resourceId: string | undefined): Promise<Snapshot[]> {
  if (resourceId === undefined) return [];

  if (kind === 'cluster') {
    const pages = paginateDescribeDBClusterSnapshots({ client }, { DbClusterResourceId: resourceId });
    return (await Array.fromAsync(pages)).flatMap(({ DBClusterSnapshots = [] }) => DBClusterSnapshots);
  }
  const pages = paginateDescribeDBSnapshots({ client }, { DbiResourceId: resourceId, SnapshotType: 'automated' });
  return (await Array.fromAsync(pages)).flatMap(({ DBSnapshots = [] }) => DBSnapshots);
}

/** Only RDS's own snapshots count. Any other may be a later copy, or may have been upgraded itself. */
function toDatedVersion(snapshot: Snapshot): DatedVersion[] {
  const { SnapshotCreateTime: time, EngineVersion: version, SnapshotType } = snapshot;
  if (time === undefined || version === undefined) return [];

  const id = snapshot.DBSnapshotIdentifier ?? snapshot.DBClusterSnapshotIdentifier ?? '';
  if (/^(rds:)?preupgrade-/.test(id)) return [{ at: time.getTime(), version, source: 'pre-upgrade' }];
  return SnapshotType === 'automated' ? [{ at: time.getTime(), version, source: 'automated' }] : [];
}

/** The versions with which RDS creates new databases. Rejects with `RdsUnavailable` or `RdsRefused`. */
export const listOfferedVersions = (client: RDSClient, engine: string): Promise<string[]> =>
  callRds('the list of versions', async () => {
    const pages = await Array.fromAsync(paginateDescribeDBEngineVersions({ client }, { Engine: engine }));
    const all = pages.flatMap(({ DBEngineVersions = [] }) => DBEngineVersions);
    return all.flatMap(({ EngineVersion, Status }) => (Status === 'deprecated' ? [] : (EngineVersion ?? [])));
  });

export const fetchOfferedVersions = (region: string, engine: string): Promise<string[]> =>
  listOfferedVersions(createRdsClient(region), engine);

/**
 * Whether RDS offers a class for a version. Undefined if it lists no class at all, as for a deprecated version. Rejects
 * with `RdsUnavailable` or `RdsRefused`.
 */
export async function isClassOffered(
  region: string,
  { engine, version, instanceClass }: Record<'engine' | 'version' | 'instanceClass', string>,
): Promise<boolean | undefined> {
  const client = createRdsClient(region);
  const hasOffer = async (DBInstanceClass?: string): Promise<boolean> => {
    const request = { Engine: engine, EngineVersion: version, DBInstanceClass };
    for await (const page of paginateDescribeOrderableDBInstanceOptions({ client }, request))
      if (page.OrderableDBInstanceOptions?.[0] !== undefined) return true;
    return false;
  };

  return callRds('the list of classes', async () => {
    if (await hasOffer(instanceClass)) return true;
    return (await hasOffer()) ? false : undefined;
  });
}
