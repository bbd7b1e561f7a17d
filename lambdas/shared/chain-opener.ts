import { readSecretValue } from '#aws/secrets/read-secret.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { openChainSource } from '#protocols/ethereum/nodes/open-chain-source.ts';
import { type RpcAddress, resolveAuthSecrets } from '#protocols/schema/rpc-address.ts';
import { type ChainEnvironment, type DeployedChain, DeployedChains, type DeployedValue } from './deployed-chain.ts';

type Rpc = DeployedChain['monitor'];

/** `CHAINS` is the step's chain settings as JSON. URLs stored in secrets are fetched when a chain is opened. */
export function createChainOpener({ CHAINS }: ChainEnvironment): (node: string) => Promise<ChainSource> {
  const chains = DeployedChains.parse(JSON.parse(CHAINS));
  const clock = { now: () => new Date() };
  const resolveLiteralOrSecret = async (value: DeployedValue) =>
    typeof value === 'string' ? value : await readSecretValue(value.secretArn);
  const resolveRpcAddress = async (rpc: Rpc): Promise<RpcAddress> => ({
    name: rpc.name,
    url: await resolveLiteralOrSecret('url' in rpc ? rpc.url : rpc),
    ...(rpc.auth !== undefined && { auth: await resolveAuthSecrets(rpc.auth, resolveLiteralOrSecret) }),
  });
  return async (node) => {
    const chain = chains[node];
    if (chain === undefined) throw new Error(`this stack has no chain ${node}`);
    const monitor = await resolveRpcAddress(chain.monitor);
    const validators = await Promise.all(chain.validators.map(resolveRpcAddress));
    const source = await openChainSource({ ...chain, monitor, validators }, clock);
    return (await source.chooseMonitor?.()) ?? source;
  };
}
