import type { AwsEnvironment } from '#core/aws/executions.ts';
import { listNonDatabaseComponents } from '#protocols/registry.ts';
import type { AnyNode, EthereumNode, RpcNode, Secret } from './nodes.ts';
import { isChainNode } from './order.ts';
import type { Config } from './schema.ts';

/**
 * Whether a node's runs happen on AWS: the config has `aws`, and the steps there can reach every component. All other
 * nodes are backed up by the machine that runs `backup` and `serve`.
 */
export function runsOnAws({ aws }: Config, node: AnyNode): boolean {
  if (aws === undefined || isChainNode(node) || node.machine !== undefined) return false;
  const isDumped = Object.values(node.components).some(({ postgres }) => postgres !== undefined);
  if (isDumped && node.archiveOf === undefined) return false;
  return listNonDatabaseComponents(node).every(({ onAws }) => !('elsewhere' in onAws));
}

/**
 * Returns the AWS account and Region of a chain's stack. Undefined if the config has no `aws`, or if a Lambda could not
 * read one of the chain's addresses or credentials: such a chain has no stack.
 */
export const getDeploymentIfChainRunsOnAws = ({ aws }: Config, node: EthereumNode): AwsEnvironment | undefined =>
  canLambdaReadRpcSettings(node) ? aws : undefined;

export const canLambdaReadRpcSettings = ({ monitor, validators }: EthereumNode): boolean =>
  [monitor, ...validators].flatMap(listRpcSettings).every(isReadableByLambda);

const listRpcSettings = ({ rpc, auth }: RpcNode): (string | Secret)[] => [rpc, ...Object.values(auth ?? {})];

const isReadableByLambda = (value: string | Secret): boolean =>
  typeof value === 'string' || value.secretsManager?.startsWith('arn:') === true;

/** Whether a node's dumps and keys get into the vault without encryption. On AWS the stack's own key encrypts them. */
export const writesUnencrypted = (config: Config, node: AnyNode): boolean =>
  config.encryption === 'none' && !isChainNode(node) && !runsOnAws(config, node);

/** Whether the deployed workflow fills the second vault. Only this workflow copies snapshots of RDS too. */
export const isSecondVaultCopiedOnAws = ({ aws, secondVault }: Config): boolean =>
  aws !== undefined && secondVault?.s3 !== undefined && secondVault.s3.endpoint === undefined;

/** Whether snapshots under `aws/rds` get an intermediate copy. Within one account, they need none. */
export const usesIntermediateCopies = ({ aws, secondVault }: Pick<Config, 'aws' | 'secondVault'>): boolean =>
  secondVault?.intermediateCopies === true && secondVault.s3?.account !== aws?.account;
