import { DescribeGlobalClustersCommand, type RDSClient } from '@aws-sdk/client-rds';
import { readOrElse } from '#core/errors.ts';
import type { RdsSourceFacts } from './describe.ts';
import { callRds } from './errors.ts';

/**
 * Corrects `replicaOf` for a member of a global database, whose documented role is `IsWriter` in the list of members.
 * If that cannot be read, the cluster's own description decides, so that backups continue.
 */
export async function addGlobalRole(client: RDSClient, facts: RdsSourceFacts): Promise<RdsSourceFacts> {
  const { globalDatabase, arn, replicaOf } = facts;
  if (globalDatabase === undefined) return facts;

  const readRole = async (): Promise<RdsSourceFacts> => {
    const command = new DescribeGlobalClustersCommand({ GlobalClusterIdentifier: globalDatabase });
    const { GlobalClusters } = await callRds(globalDatabase, () => client.send(command));
    const members = GlobalClusters?.[0]?.GlobalClusterMembers ?? [];
    const own = members.find(({ DBClusterArn }) => DBClusterArn === arn);
    if (own === undefined) return { ...facts, unreadGlobalRole: `${globalDatabase} does not list it` };

    if (own.IsWriter !== true) {
      const primary = members.find(({ IsWriter }) => IsWriter === true)?.DBClusterArn;
      return { ...facts, replicaOf: primary ?? `the primary of ${globalDatabase}` };
    }
    // A primary may still replicate from a database outside the global one.
    const namesMember = members.some(({ DBClusterArn }) => DBClusterArn === replicaOf);
    return namesMember ? { ...facts, replicaOf: undefined } : facts;
  };
  return readOrElse(readRole, ({ message }) => ({ ...facts, unreadGlobalRole: message }));
}
