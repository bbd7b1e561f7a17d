import type { NodePorts } from '../../contracts/fetched.ts';
import { ignoreNodeError } from '../../shared/answers.ts';
import { createWalletRpc, type MultiChainRpcNode } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { type Handshakes, readHandshakeAddresses, readNodeState } from './other-nodes.ts';
import type { OtherNodeConfig } from './schema.ts';

export type TwinNode = MultiChainRpcNode & Pick<MultiChainNode, 'standby' | 'replaces'>;

/** Short, so that an unreachable node does not delay a backup. */
const RPC_TIMEOUT_MS = 5_000;

/**
 * Returns an address of this node that another active node uses in handshakes, such as an old master that was
 * restarted. On chains where anyone can connect, peers send no address, so only the node in `replaces` can be detected.
 * `askReplaced` decides which failures of that node count as its absence.
 */
export async function findOwnAddressUsedByOtherActiveNode(
  node: TwinNode,
  { peers }: Handshakes,
  ownedAddresses: ReadonlySet<string>,
  ports: NodePorts,
  askReplaced = ignoreNodeError,
): Promise<string | undefined> {
  const twins = peers.filter((address) => address !== undefined && ownedAddresses.has(address));
  const standby = twins.length === 0 ? undefined : await ignoreNodeError(readPeerState(node, node.standby, ports));
  const [twin] = twins.filter((address) => standby?.isPaused !== true || address !== standby.identity);
  if (twin !== undefined) return twin;
  const old = await askReplaced(readPeerState(node, node.replaces, ports));
  return old !== undefined && !old.isPaused && ownedAddresses.has(old.identity) ? old.identity : undefined;
}

/** Returns undefined if the config has no such node. */
async function readPeerState(
  node: MultiChainRpcNode,
  other: OtherNodeConfig | undefined,
  ports: NodePorts,
): Promise<{ readonly identity: string; readonly isPaused: boolean } | undefined> {
  if (other === undefined || other.rpc === node.rpc) return undefined;
  const rpc = await createWalletRpc({ ...node, ...other }, ports, RPC_TIMEOUT_MS);
  // Probe first without retries, so that an unreachable node fails fast.
  await rpc.callOnce('getblockcount', []);
  return { identity: (await readHandshakeAddresses(rpc)).identity, isPaused: (await readNodeState(rpc)).isPaused };
}
