import type { RDSClient } from '@aws-sdk/client-rds';
import type { RdsReplicationInfo } from '#core/replication/rds-replication.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { createRdsClient } from './client.ts';
import { fetchCluster, fetchInstance } from './describe.ts';
import type { RdsSource } from './source.ts';

/**
 * Reads a database's engine, Multi-AZ setting and replicas. Rejects with `SourceUnusable`, `RdsUnavailable` or
 * `RdsRefused`.
 */
export type ReadRdsTopology = (source: RdsSource) => Promise<RdsReplicationInfo>;

export const createTopologyReader =
  (client: RDSClient): ReadRdsTopology =>
  async ({ kind, id }) => {
    const found = await (kind === 'cluster' ? fetchClusterTopology(client, id) : fetchInstanceTopology(client, id));
    if (found !== undefined) return found;
    throw new SourceUnusable(`RDS has no ${kind} ${id} in this account and Region`, 'Correct its name in the config.');
  };

/** The SDK's default chain supplies credentials, and the Region if absent. */
export const openTopologyReader = (region?: string): ReadRdsTopology => createTopologyReader(createRdsClient(region));

async function fetchInstanceTopology(client: RDSClient, id: string): Promise<RdsReplicationInfo | undefined> {
  const found = await fetchInstance(client, id);
  if (found === undefined) return undefined;
  const { Engine: engine = '', MultiAZ, ReadReplicaDBInstanceIdentifiers: replicas = [] } = found;
  return { engine, multiAz: MultiAZ === true, replicas };
}

async function fetchClusterTopology(client: RDSClient, id: string): Promise<RdsReplicationInfo | undefined> {
  const found = await fetchCluster(client, id);
  if (found === undefined) return undefined;
  const { Engine: engine = '', DBClusterMembers = [], ReadReplicaIdentifiers: replicas = [] } = found;
  // A commit in a Multi-AZ cluster waits for one of its readers.
  return { engine, multiAz: DBClusterMembers.some(({ IsClusterWriter }) => IsClusterWriter === false), replicas };
}
