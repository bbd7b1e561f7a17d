import { DescribeDBClustersCommand, DescribeDBInstancesCommand, type RDSClient } from '@aws-sdk/client-rds';
import type { RdsNature } from '../../core/replication/in-rds.ts';
import { SourceUnusable } from '../../core/snapshots/rds.ts';
import { rdsClient } from '../snapshots/client.ts';
import { unlessRds } from '../snapshots/errors.ts';
import type { RdsSource } from '../snapshots/source.ts';

/** Resolves to how RDS keeps a database. Rejects with `SourceUnusable`, `RdsUnavailable` or `RdsRefused`. */
export type LookAtNature = (source: RdsSource) => Promise<RdsNature>;

export const natureIn =
  (client: RDSClient): LookAtNature =>
  async ({ kind, id }) => {
    const found = await (kind === 'cluster' ? ofCluster(client, id) : ofInstance(client, id));
    if (found !== undefined) return found;
    throw new SourceUnusable(`RDS has no ${kind} ${id} in this account and Region`, 'Correct its name in the config.');
  };

/** Credentials, and the Region if absent, come from where the SDK finds them. */
export const openNatureLook = (region?: string): LookAtNature => natureIn(rdsClient(region));

async function ofInstance(client: RDSClient, id: string): Promise<RdsNature | undefined> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: id });
  const found = (await unlessRds(id, 'DBInstanceNotFound', () => client.send(command)))?.DBInstances?.[0];
  if (found === undefined) return undefined;
  const { Engine: engine = '', MultiAZ, ReadReplicaDBInstanceIdentifiers: replicas = [] } = found;
  return { engine, multiAz: MultiAZ === true, replicas };
}

async function ofCluster(client: RDSClient, id: string): Promise<RdsNature | undefined> {
  const command = new DescribeDBClustersCommand({ DBClusterIdentifier: id });
  const found = (await unlessRds(id, 'DBClusterNotFound', () => client.send(command)))?.DBClusters?.[0];
  if (found === undefined) return undefined;
  const { Engine: engine = '', DBClusterMembers = [], ReadReplicaIdentifiers: replicas = [] } = found;
  // A commit in a Multi-AZ cluster waits for one of its readers.
  return { engine, multiAz: DBClusterMembers.some(({ IsClusterWriter }) => IsClusterWriter === false), replicas };
}
