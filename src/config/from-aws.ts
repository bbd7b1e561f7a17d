import { listNonDatabaseComponents } from '../protocols/registry.ts';
import type { AnyNode } from './nodes.ts';
import { isChainNode } from './order.ts';
import type { Config } from './schema.ts';

/**
 * Whether a node's runs happen on AWS: the config has `aws`, and the steps there can reach every component. All other
 * nodes are backed up by the machine that runs `backup` and `serve`.
 */
export function runsOnAws({ aws }: Config, node: AnyNode): boolean {
  if (aws === undefined || isChainNode(node)) return false;
  if (Object.values(node.components).some(({ postgres }) => postgres !== undefined)) return false;
  return listNonDatabaseComponents(node).every(({ onAws }) => !('elsewhere' in onAws));
}

/** Whether a node's dumps and keys get into the vault without encryption. On AWS the stack's own key encrypts them. */
export const writesUnencrypted = (config: Config, node: AnyNode): boolean =>
  config.encryption === 'none' && !isChainNode(node) && !runsOnAws(config, node);

/** Whether the deployed workflow fills the second vault. Only this workflow copies snapshots of RDS too. */
export const isSecondVaultCopiedOnAws = ({ aws, secondVault }: Config): boolean =>
  aws !== undefined && secondVault?.s3 !== undefined && secondVault.s3.endpoint === undefined;
