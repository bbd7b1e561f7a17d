import type { DeployedChain, DeployedValue } from '../../lambdas/deployed-chain.ts';
import { everySecondsOf } from '../../src/config/every.ts';
import type { EthereumNode, RpcNode, Secret, VpcPlace } from '../../src/config/nodes.ts';
import { isChainNode } from '../../src/config/order.ts';
import type { Config } from '../../src/config/schema.ts';
import { defineError } from '../../src/core/errors.ts';
import type { NodeName } from '../../src/core/names.ts';

/** A chain whose runs are scheduled on AWS. */
export interface ChainNodeProps {
  readonly node: NodeName;
  readonly protocol: string;
  readonly chain: DeployedChain;
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly vpc: VpcPlace | undefined;
  /** The path of the network's genesis file. With it, the validators' seals are checked. */
  readonly genesis?: string | undefined;
}

/** A node's address is in an environment variable or a file, which a Lambda does not have. */
export const RpcOutOfReach = defineError('RpcOutOfReach', 'usage');

/** The chains in a config. Throws `RpcOutOfReach`. */
export const chainNodes = ({ nodes }: Config): ChainNodeProps[] => nodes.filter(isChainNode).map(chainNode);

function chainNode(node: EthereumNode): ChainNodeProps {
  const { name, protocol, client, agreement, confirmations, blocksPerFile, compression, enabled, vpc, restore } = node;
  const monitor = addressOf('the monitor', node.monitor, name);
  const validators = node.validators.map((each) => addressOf(each.name, each, name));
  const chain = { client, monitor, validators, agreement, confirmations, blocksPerFile, compression };
  return { node: name, protocol, chain, everySeconds: everySecondsOf(node), enabled, vpc, genesis: restore?.genesis };
}

function addressOf(name: string, { rpc, auth }: RpcNode, node: string): DeployedChain['monitor'] {
  const at = reachable(rpc, `the address of ${name} of ${node}`);
  const place = typeof at === 'string' ? { name, url: at } : { name, ...at };
  if (auth === undefined) return place;
  const own = (value: string | Secret) => reachable(value, `the \`auth\` of ${name} of ${node}`);
  if ('bearer' in auth) return { ...place, auth: { bearer: own(auth.bearer) } };
  return { ...place, auth: { user: own(auth.user), password: own(auth.password) } };
}

/** The value as a Lambda reads it. `what`: its name in an error. */
function reachable(value: string | Secret, what: string): DeployedValue {
  if (typeof value === 'string') return value;
  const secretArn = value.secretsManager;
  if (secretArn?.startsWith('arn:') === true) return { secretArn };
  throw new RpcOutOfReach(
    `a Lambda cannot read ${what}`,
    'Write { secretsManager: ARN }. An address without a key may be in the config itself.',
  );
}
