import type { EthereumNode, RpcNode, Secret, VpcPlacement } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { defineError } from '#core/errors.ts';
import type { NodeName } from '#core/names.ts';
import { type SealSettings, selectSealSettings } from '#lambdas/seal-chain/contract.ts';
import type { DeployedChain, DeployedValue } from '#lambdas/shared/deployed-chain.ts';

/** A chain whose runs are scheduled on AWS. */
export interface ChainNodeProps {
  readonly node: NodeName;
  readonly protocol: string;
  readonly chain: DeployedChain;
  readonly everySeconds: number;
  readonly at?: string | undefined;
  readonly enabled: boolean;
  readonly vpc: VpcPlacement | undefined;
  /** The path of the network's genesis file. With it, the validators' seals are checked. */
  readonly genesis?: string | undefined;
  /** What `chainsOf` has selected from the config for the step that seals a backup. */
  readonly sealSettings?: SealSettings | undefined;
}

/** Thrown if the config takes an RPC address from an environment variable or a file, which a Lambda cannot read. */
export const RpcOutOfReach = defineError('RpcOutOfReach', 'usage');

/** The chains in a config. Throws `RpcOutOfReach`. */
export const listChainNodes = (config: Config): ChainNodeProps[] =>
  config.nodes
    .filter(isChainNode)
    .map((node) => ({ ...toChainNodeProps(node), sealSettings: selectSealSettings(config, node) }));

function toChainNodeProps(node: EthereumNode): ChainNodeProps {
  const { name, protocol, client, agreement, confirmations, blocksPerFile, compression, enabled, vpc, restore } = node;
  const monitor = toDeployedRpcNode('the monitor', node.monitor, name);
  const validators = node.validators.map((each) => toDeployedRpcNode(each.name, each, name));
  const chain = { client, monitor, validators, agreement, confirmations, blocksPerFile, compression };
  return {
    node: name,
    protocol,
    chain,
    everySeconds: getIntervalSeconds(node),
    at: node.at,
    enabled,
    vpc,
    genesis: restore?.genesis,
  };
}

function toDeployedRpcNode(name: string, { rpc, auth }: RpcNode, node: string): DeployedChain['monitor'] {
  const at = requireLiteralOrSecretArn(rpc, `the address of ${name} of ${node}`);
  const endpoint = typeof at === 'string' ? { name, url: at } : { name, ...at };
  if (auth === undefined) return endpoint;
  const toDeployedAuthValue = (value: string | Secret) =>
    requireLiteralOrSecretArn(value, `the \`auth\` of ${name} of ${node}`);
  if ('bearer' in auth) return { ...endpoint, auth: { bearer: toDeployedAuthValue(auth.bearer) } };
  return { ...endpoint, auth: { user: toDeployedAuthValue(auth.user), password: toDeployedAuthValue(auth.password) } };
}

/** Converts a config value to a literal or a secret ARN that a Lambda can read. `label` names the value in errors. */
function requireLiteralOrSecretArn(value: string | Secret, label: string): DeployedValue {
  if (typeof value === 'string') return value;
  const secretArn = value.secretsManager;
  if (secretArn?.startsWith('arn:') === true) return { secretArn };
  throw new RpcOutOfReach(
    `a Lambda cannot read ${label}`,
    'Write { secretsManager: ARN }. An address without a key may be in the config itself.',
  );
}
