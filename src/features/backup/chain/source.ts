import type { EthereumNode, RpcNode } from '#config/nodes.ts';
import { readSecret } from '#config/secrets.ts';
import type { Clock } from '#core/ports.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { type ChainAddresses, openChainNodes, openChainSource } from '#protocols/ethereum/nodes/open-chain-source.ts';
import { type RpcAddress, resolveAuthSecrets } from '#protocols/schema/rpc-address.ts';
import type { Secret } from '#protocols/schema/values.ts';
import type { LoadedConfig } from '../../shared/config.ts';

/** Opens a chain of the config as a source of blocks, without calling its nodes. Rejects with `SecretMissing`. */
export async function openConfiguredChain(
  ctx: LoadedConfig,
  node: EthereumNode,
  { clock, warn }: { readonly clock: Clock; readonly warn: (line: string) => void },
): Promise<ChainSource> {
  return openChainSource(await resolveChainRpcAddresses(ctx, node), clock, warn);
}

/** Opens a separate client for the chain's monitor and for each validator. */
export const openChainClients = async (ctx: LoadedConfig, node: EthereumNode, warn: (line: string) => void) =>
  openChainNodes(await resolveChainRpcAddresses(ctx, node), warn);

async function resolveChainRpcAddresses(ctx: LoadedConfig, node: EthereumNode): Promise<ChainAddresses> {
  const monitor = await resolveRpcAddressSecrets(ctx, 'the monitor', node.monitor);
  const validators = await Promise.all(node.validators.map((each) => resolveRpcAddressSecrets(ctx, each.name, each)));
  return { ...node, monitor, validators };
}

/** Resolves the secrets in the RPC address of a node. Rejects with `SecretMissing`. */
export async function resolveRpcAddressSecrets(
  { secrets }: LoadedConfig,
  name: string,
  { rpc, auth }: RpcNode,
): Promise<RpcAddress> {
  const resolveLiteralOrSecret = async (value: string | Secret) =>
    typeof value === 'string' ? value : await readSecret(value, secrets);
  return {
    name,
    url: await resolveLiteralOrSecret(rpc),
    isHostShown: typeof rpc === 'string',
    ...(auth !== undefined && { auth: await resolveAuthSecrets(auth, resolveLiteralOrSecret) }),
  };
}
