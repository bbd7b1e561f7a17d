import type { CliContext } from '../../../cli/command.ts';
import type { EthereumNode, RpcNode } from '../../../config/nodes.ts';
import { readSecret } from '../../../config/secrets.ts';
import { type RpcAddress, readAuth } from '../../../protocols/ethereum/nodes/address.ts';
import type { ChainSource } from '../../../protocols/ethereum/nodes/chain-source.ts';
import {
  type ChainAddresses,
  openChainNodes,
  openChainSource,
} from '../../../protocols/ethereum/nodes/open-chain-source.ts';
import type { Secret } from '../../../protocols/values.ts';
import type { LoadedConfig } from '../../shared/config.ts';

/** Opens a chain of the config. Makes no calls. Rejects with `SecretMissing`. */
export async function chainSourceOf(
  loaded: LoadedConfig,
  node: EthereumNode,
  { clock, warn }: Pick<CliContext, 'clock' | 'warn'>,
): Promise<ChainSource> {
  return openChainSource(await addressesOf(loaded, node), clock, warn);
}

/** Opens the chain's nodes one by one. */
export const chainNodesOf = async (loaded: LoadedConfig, node: EthereumNode, warn: CliContext['warn']) =>
  openChainNodes(await addressesOf(loaded, node), warn);

async function addressesOf(loaded: LoadedConfig, node: EthereumNode): Promise<ChainAddresses> {
  const monitor = await readAddress(loaded, 'the monitor', node.monitor);
  const validators = await Promise.all(node.validators.map((each) => readAddress(loaded, each.name, each)));
  return { ...node, monitor, validators };
}

/** Rejects with `SecretMissing`. */
export async function readAddress(
  { secrets }: LoadedConfig,
  name: string,
  { rpc, auth }: RpcNode,
): Promise<RpcAddress> {
  const read = async (value: string | Secret) => (typeof value === 'string' ? value : await readSecret(value, secrets));
  return { name, url: await read(rpc), ...(auth !== undefined && { auth: await readAuth(auth, read) }) };
}
