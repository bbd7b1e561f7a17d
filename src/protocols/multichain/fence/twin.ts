import { LedgerholdError } from '../../../core/errors.ts';
import type { NodePorts } from '../../fetched.ts';
import { type RpcNode, type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { type Greeting, greetingOf, stateOf } from './other-nodes.ts';
import type { OtherNode } from './schema.ts';

export type TwinNode = RpcNode & Pick<MultiChainNode, 'standby' | 'replaces'>;

/** A node that is gone must not hold up a backup. */
const ANSWER_MS = 5_000;

/**
 * The address of the node's own that another working node greets with, such as an old master that was started again. Where anyone
 * can connect, peers greet with none: then only the node of `replaces` is found.
 */
export async function findTwin(
  node: TwinNode,
  { peers }: Greeting,
  own: ReadonlySet<string>,
  ports: NodePorts,
): Promise<string | undefined> {
  const twins = peers.filter((address) => address !== undefined && own.has(address));
  const standby = twins.length === 0 ? undefined : await inspect(node, node.standby, ports);
  const [twin] = twins.filter((address) => standby?.isPaused !== true || address !== standby.identity);
  if (twin !== undefined) return twin;
  const old = await inspect(node, node.replaces, ports);
  return old !== undefined && !old.isPaused && own.has(old.identity) ? old.identity : undefined;
}

/** Undefined if the config has no such node, or it does not answer. */
async function inspect(
  node: RpcNode,
  other: OtherNode | undefined,
  ports: NodePorts,
): Promise<{ readonly identity: string; readonly isPaused: boolean } | undefined> {
  if (other === undefined || other.rpc === node.rpc) return undefined;
  try {
    const rpc: WalletRpc = await walletRpc({ ...node, ...other }, ports, ANSWER_MS);
    // Without retries, unlike a call that reads.
    await rpc.change('getblockcount', []);
    return { identity: (await greetingOf(rpc)).identity, isPaused: (await stateOf(rpc)).isPaused };
  } catch (error) {
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  }
}
