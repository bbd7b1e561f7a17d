import { groupNodes, type NodeGroup } from '../../config/node-groups.ts';
import type { Config } from '../../config/schema.ts';
import { getBackupMachineName } from '../../core/deployed-names.ts';
import type { Executions } from '../../core/executions.ts';
import { NotSupportedYet } from '../shared/config.ts';

/**
 * Opens the Step Functions client for a node's backups, without calling AWS. A large network has one state machine for
 * each group of nodes.
 */
export async function executionsOf(config: Config, node: string): Promise<Executions> {
  const group = groupNodes(config).findIndex((each) => hasNode(each, node)) + 1;
  return openGroupExecutions(config, Math.max(1, group));
}

/** Opens a Step Functions client for each group that contains one of these nodes. */
export const executionsOfAll = (config: Config, nodes: readonly string[]): Promise<readonly Executions[]> =>
  Promise.all(
    groupNodes(config).flatMap((group, index) =>
      nodes.some((node) => hasNode(group, node)) ? [openGroupExecutions(config, index + 1)] : [],
    ),
  );

const hasNode = ({ nodes }: NodeGroup, name: string): boolean => nodes.some(({ run }) => run.node === name);

async function openGroupExecutions({ aws, network }: Config, group: number): Promise<Executions> {
  if (aws === undefined) {
    throw new NotSupportedYet('the config does not say where it is deployed', 'Give aws: { account, region }.');
  }
  const { openExecutions } = await import('../../aws/executions.ts');
  return openExecutions(aws, getBackupMachineName(network, group));
}
