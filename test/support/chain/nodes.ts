import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { type ChainNode, type ChainNodeSettings, openChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { type EthereumNode, type EthereumNodeOptions, startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';

export interface ObservedNode extends AsyncDisposable {
  readonly fake: EthereumNode;
  readonly node: ChainNode;
  readonly warnings: readonly string[];
  /** The requested pauses, in seconds. They are recorded and skipped. */
  readonly pauses: readonly number[];
}

/** Starts a fake node, and opens the real client for it with a secret in the URL. */
export async function startObservedNode(
  options: EthereumNodeOptions,
  settings: Partial<ChainNodeSettings> & { readonly totalMs?: number } = {},
): Promise<ObservedNode> {
  const fake = await startFakeEthereumNode(options);
  const warnings: string[] = [];
  const pauses: number[] = [];
  const node = openChainNode({
    name: 'node-1',
    url: `${fake.url}/v3/${SECRET_PATH}`,
    client: 'geth',
    random: () => 0.5,
    http: createGuardedHttp(createOriginAllowlist([fake.url]), { totalMs: settings.totalMs ?? 10_000 }),
    pause: async (seconds) => void pauses.push(seconds),
    warn: (text) => warnings.push(text),
    ...settings,
  });
  return { fake, node, warnings, pauses, [Symbol.asyncDispose]: () => fake[Symbol.asyncDispose]() };
}

export const SECRET_PATH = 'sentinel-of-a-path';
