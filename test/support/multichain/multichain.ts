import type { NodeName } from '#core/names.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import type { LocalFetchPorts } from '#protocols/contracts/fetched.ts';
import { MultiChainNode } from '#protocols/multichain/schema.ts';
import type { Network } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, type NodeOptions, startNode } from '../../fakes/multichain/node.ts';

export const password = 'not-to-be-shown';

/** A node that owns all keys of the network. */
export async function startNodeWithAllKeys(
  { chain, keys }: Network,
  options: Partial<NodeOptions> = {},
): Promise<MockMultiChainNode> {
  const node = await startNode({ chain, password, ...options });
  for (const key of keys) node.put({ address: key.address, key, label: '' });
  return node;
}

export const buildNodeConfig = (rpc: string, more: object = {}): MultiChainNode =>
  MultiChainNode.parse({
    name: 'master' as NodeName,
    protocol: 'multichain',
    blockchain: 'chain-1',
    rpc,
    auth: { password: { env: 'PASSWORD' } },
    ...more,
  });

const artifact = { key: 'keys.json' } as Artifact;

/** Ports whose `store` keeps what it is given in `stored`. */
export function createFetchPorts(stored: Buffer[], given: string = password): LocalFetchPorts {
  return {
    http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), settings),
    secret: async () => given,
    now: () => new Date('2026-11-21T08:00:00Z'),
    environment: {},
    signal: new AbortController().signal,
    store: async (bytes) => {
      stored.push(Buffer.from(bytes));
      return artifact;
    },
    storeChunks: async () => Promise.reject(new Error('not for large artifacts')),
    withServiceStopped: async () => Promise.reject(new Error('it must not stop the node')),
    readIdentity: async () => undefined,
    recordAbsence: async (why) => Promise.reject(why),
  };
}
