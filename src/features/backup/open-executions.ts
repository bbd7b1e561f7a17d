import { groupNodesIntoStacks, type NodeGroup } from '#config/aws/node-groups.ts';
import type { Config } from '#config/schema.ts';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import type { Executions } from '#core/aws/executions.ts';
import { NotSupportedYet } from '../shared/config.ts';

/**
 * Opens the Step Functions client for a node's backups, without calling AWS. A large network has one state machine for
 * each group of nodes.
 */
export async function openExecutionsClientForNode(config: Config, node: string): Promise<Executions> {
  const group = groupNodesIntoStacks(config).findIndex((each) => hasNode(each, node)) + 1;
  return openExecutionsClientForGroup(config, Math.max(1, group));
}

/** Opens a Step Functions client for each group that contains one of these nodes. */
export const openExecutionsClientsForNodes = (
  config: Config,
  nodes: readonly string[],
): Promise<readonly Executions[]> =>
  Promise.all(
    groupNodesIntoStacks(config).flatMap((group, index) =>
      nodes.some((node) => hasNode(group, node)) ? [openExecutionsClientForGroup(config, index + 1)] : [],
    ),
  );

const hasNode = ({ nodes }: NodeGroup, name: string): boolean => nodes.some(({ run }) => run.node === name);

async function openExecutionsClientForGroup({ aws, network }: Config, group: number): Promise<Executions> {
  if (aws === undefined) {
    throw new NotSupportedYet('the config does not say where it is deployed', 'Give aws: { account, region }.');
  }
  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  return createDeploymentExecutionsClient(aws, getBackupMachineName(network, group));
}
