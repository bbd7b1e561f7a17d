import { readSecretValue } from '../src/aws/read-secret.ts';
import { type RpcAddress, readAuth } from '../src/protocols/ethereum/nodes/address.ts';
import type { ChainSource } from '../src/protocols/ethereum/nodes/chain-source.ts';
import { openChainSource } from '../src/protocols/ethereum/nodes/open-chain-source.ts';
import { type DeployedChain, DeployedChains, type DeployedValue } from './deployed-chain.ts';

type Rpc = DeployedChain['monitor'];

/** `CHAINS`: the chains of a step, as JSON. Secret addresses are read when they are needed. */
export function chainsOf({ CHAINS }: { readonly CHAINS: string }): (node: string) => Promise<ChainSource> {
  const chains = DeployedChains.parse(JSON.parse(CHAINS));
  const clock = { now: () => new Date() };
  const read = async (value: DeployedValue) =>
    typeof value === 'string' ? value : await readSecretValue(value.secretArn);
  const at = async (rpc: Rpc): Promise<RpcAddress> => ({
    name: rpc.name,
    url: await read('url' in rpc ? rpc.url : rpc),
    ...(rpc.auth !== undefined && { auth: await readAuth(rpc.auth, read) }),
  });
  return async (node) => {
    const chain = chains[node];
    if (chain === undefined) throw new Error(`this stack has no chain ${node}`);
    const monitor = await at(chain.monitor);
    const validators = await Promise.all(chain.validators.map(at));
    return openChainSource({ ...chain, monitor, validators }, clock);
  };
}
