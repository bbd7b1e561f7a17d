import {
  type DBInstance,
  DeleteDBClusterCommand,
  DeleteDBInstanceCommand,
  paginateDescribeDBClusters,
  paginateDescribeDBInstances,
  type RDSClient,
  type Tag,
} from '@aws-sdk/client-rds';
import { DRILL_PREFIX, isToDelete } from '../../core/drills/copies.ts';
import type { DrillJanitor } from '../../core/drills/ports.ts';
import type { Clock } from '../../core/ports.ts';
import { tagsOf } from '../snapshots/describe.ts';
import { callRds, RdsRefused } from '../snapshots/errors.ts';

/** RDS cannot delete it now: it is being created or deleted, or a cluster still has instances. The next sweep does. */
const BUSY = ['InvalidDBInstanceState', 'InvalidDBClusterStateFault', 'InvalidDBClusterState'];
const GONE = ['DBInstanceNotFound', 'DBClusterNotFound'];

interface Left {
  readonly id: string;
  readonly status: string | undefined;
  readonly remove: () => Promise<unknown>;
}

/** Deletes copies of this network's drills, never anything without their name and tags. */
export function drillJanitor(rds: RDSClient, network: string, clock: Clock): DrillJanitor {
  return {
    sweep: async (node) => {
      const wanted = (tags: readonly Tag[]) => isToDelete(tagsOf(tags), { network, node }, clock.now());
      const left = await callRds('the copies of drills', () => copiesOf(rds, wanted));
      for (const each of left) if (each.status !== 'deleting') await remove(each);
      return left.map(({ id }) => id);
    },
  };
}

/** RDS refuses to delete an instance of a Multi-AZ cluster alone. It goes with its cluster. */
const goesWithCluster = ({ DBClusterIdentifier, Engine = '' }: DBInstance): boolean =>
  DBClusterIdentifier !== undefined && !Engine.startsWith('aurora');

/** Instances first, because an Aurora cluster with instances cannot be deleted. */
async function copiesOf(rds: RDSClient, wanted: (tags: readonly Tag[]) => boolean): Promise<Left[]> {
  const isOurs = (id: string, tags: readonly Tag[] = []): boolean => id.startsWith(DRILL_PREFIX) && wanted(tags);
  const left: Left[] = [];
  for await (const { DBInstances = [] } of paginateDescribeDBInstances({ client: rds }, {})) {
    const alone = DBInstances.filter((each) => !goesWithCluster(each));
    for (const { DBInstanceIdentifier: id = '', DBInstanceStatus: status, TagList } of alone) {
      const command = { DBInstanceIdentifier: id, SkipFinalSnapshot: true, DeleteAutomatedBackups: true };
      if (isOurs(id, TagList)) left.push({ id, status, remove: () => rds.send(new DeleteDBInstanceCommand(command)) });
    }
  }
  for await (const { DBClusters = [] } of paginateDescribeDBClusters({ client: rds }, {})) {
    for (const { DBClusterIdentifier: id = '', Status: status, TagList } of DBClusters) {
      const command = { DBClusterIdentifier: id, SkipFinalSnapshot: true };
      if (isOurs(id, TagList)) left.push({ id, status, remove: () => rds.send(new DeleteDBClusterCommand(command)) });
    }
  }
  return left;
}

async function remove(copy: Left): Promise<void> {
  try {
    await callRds(copy.id, copy.remove);
  } catch (error) {
    if (!(error instanceof RdsRefused) || ![...BUSY, ...GONE].includes(error.code)) throw error;
  }
}
