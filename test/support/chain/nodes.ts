import { createGuardedHttp } from '../../../src/io/http.ts';
import { createOriginAllowlist } from '../../../src/io/http-guard.ts';
import {
  type ChainNode,
  type ChainNodeSettings,
  openChainNode,
} from '../../../src/protocols/ethereum/nodes/chain-node.ts';
import { type EthereumNode, type EthereumNodeOptions, startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';

export interface ObservedNode extends AsyncDisposable {
  readonly fake: EthereumNode;
  readonly node: ChainNode;
  readonly warnings: readonly string[];
  /** Each pause that was made, in seconds; none of them takes any time. */
  readonly pauses: readonly number[];
}

/** A fake of a node, and the product's view of it, whose URL holds a secret. */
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
