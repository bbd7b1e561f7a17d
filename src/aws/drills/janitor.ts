import {
  type DBInstance,
  DeleteDBClusterCommand,
  DeleteDBInstanceCommand,
  paginateDescribeDBClusters,
  paginateDescribeDBInstances,
  type RDSClient,
  type Tag,
} from '@aws-sdk/client-rds';
import { DRILL_PREFIX, isOwnOrExpiredDrillCopy } from '#core/drills/copies.ts';
import type { DrillJanitor } from '#core/drills/ports.ts';
import type { Clock } from '#core/ports.ts';
import { toTagRecord } from '../snapshots/describe.ts';
import { callRds, RdsRefused } from '../snapshots/errors.ts';

/**
 * RDS cannot delete the copy yet: it is being created or deleted, or it is a cluster that still has instances. The next
 * sweep tries again.
 */
const BUSY_CODES = ['InvalidDBInstanceState', 'InvalidDBClusterState'];
const NOT_FOUND_CODES = ['DBInstanceNotFound', 'DBClusterNotFound'];

export interface TemporaryDatabase {
  readonly id: string;
  readonly status: string | undefined;
  /** RDS omits it while it creates an instance. */
  readonly createdAt: Date | undefined;
  readonly remove: () => Promise<unknown>;
}

/** Deletes the database copies that this network's drills restored. Both the name prefix and the tags must match. */
export function createDrillJanitor(rds: RDSClient, network: string, clock: Clock): DrillJanitor {
  return {
    sweep: async (node) => {
      const shouldDelete = (tags: readonly Tag[]) =>
        isOwnOrExpiredDrillCopy(toTagRecord(tags), { network, node }, clock.now());
      const copies = await callRds('the copies of restore tests', () =>
        listTemporaryDatabases(rds, DRILL_PREFIX, shouldDelete),
      );
      for (const each of copies) await deleteUnlessBusy(each);
      return copies.map(({ id }) => id);
    },
  };
}

/** RDS refuses to delete a single instance of a Multi-AZ cluster. Deleting the cluster deletes its instances. */
const isNonAuroraClusterMember = ({ DBClusterIdentifier, Engine = '' }: DBInstance): boolean =>
  DBClusterIdentifier !== undefined && !Engine.startsWith('aurora');

/** Lists instances before clusters, because an Aurora cluster that still has instances cannot be deleted. */
export async function listTemporaryDatabases(
  rds: RDSClient,
  prefix: string,
  shouldDelete: (tags: readonly Tag[]) => boolean,
): Promise<TemporaryDatabase[]> {
  const isDeletable = (id: string, tags: readonly Tag[] = []): boolean => id.startsWith(prefix) && shouldDelete(tags);
  const copies: TemporaryDatabase[] = [];
  for await (const { DBInstances = [] } of paginateDescribeDBInstances({ client: rds }, {})) {
    const standalone = DBInstances.filter((each) => !isNonAuroraClusterMember(each));
    for (const {
      DBInstanceIdentifier: id = '',
      DBInstanceStatus: status,
      InstanceCreateTime: createdAt,
      TagList,
    } of standalone) {
      const command = { DBInstanceIdentifier: id, SkipFinalSnapshot: true, DeleteAutomatedBackups: true };
      if (isDeletable(id, TagList))
        copies.push({ id, status, createdAt, remove: () => rds.send(new DeleteDBInstanceCommand(command)) });
    }
  }
  for await (const { DBClusters = [] } of paginateDescribeDBClusters({ client: rds }, {})) {
    for (const { DBClusterIdentifier: id = '', Status: status, ClusterCreateTime: createdAt, TagList } of DBClusters) {
      const command = { DBClusterIdentifier: id, SkipFinalSnapshot: true };
      if (isDeletable(id, TagList))
        copies.push({ id, status, createdAt, remove: () => rds.send(new DeleteDBClusterCommand(command)) });
    }
  }
  return copies;
}

/** Resolves to false if RDS cannot delete the database yet. */
export async function deleteUnlessBusy({ id, status, remove }: TemporaryDatabase): Promise<boolean> {
  if (status === 'deleting') return true;
  try {
    await callRds(id, remove);
    return true;
  } catch (error) {
    if (!(error instanceof RdsRefused) || ![...BUSY_CODES, ...NOT_FOUND_CODES].includes(error.code)) throw error;
    return NOT_FOUND_CODES.includes(error.code);
  }
}
