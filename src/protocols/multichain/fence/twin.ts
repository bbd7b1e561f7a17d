import { dropFailure, readOrElse } from '#core/errors.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { ignoreAbsentNode } from '../../shared/answers.ts';
import { WrongChainName } from '../errors.ts';
import { createWalletRpc, type MultiChainRpcNode } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { formatReplacedName, type Handshakes, readHandshakeAddresses, readNodeState } from './other-nodes.ts';
import type { OtherNodeConfig } from './schema.ts';

export type TwinNode = MultiChainRpcNode & Pick<MultiChainNode, 'standby' | 'replaces'>;

/** Short, so that an unreachable node does not delay a backup. */
const RPC_TIMEOUT_MS = 5_000;

/**
 * Returns an address of this node that another active node uses in handshakes, such as an old master that was
 * restarted. On chains where anyone can connect, peers send no address, so only the node in `replaces` can be detected.
 * Rejects if that node is there and fails.
 */
export async function findOwnAddressUsedByOtherActiveNode(
  node: TwinNode,
  { peers }: Handshakes,
  ownedAddresses: ReadonlySet<string>,
  ports: NodePorts,
): Promise<string | undefined> {
  const twins = peers.filter((address) => address !== undefined && ownedAddresses.has(address));
  const standby =
    twins.length === 0
      ? undefined
      : await readOrElse(
          () => readPeerState(node, node.standby, ports),
          // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a standby that is not seen to be paused counts as a twin
          () => undefined,
        );
  const [twin] = twins.filter((address) => standby?.isPaused !== true || address !== standby.identity);
  if (twin !== undefined) return twin;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a node of another chain is no twin
  const old = await ignoreAbsentNode(readPeerState(node, node.replaces, ports)).catch(dropFailure(WrongChainName));
  return old !== undefined && !old.isPaused && ownedAddresses.has(old.identity) ? old.identity : undefined;
}

/** Returns undefined if the config has no such node. */
async function readPeerState(
  node: TwinNode,
  other: OtherNodeConfig | undefined,
  ports: NodePorts,
): Promise<{ readonly identity: string; readonly isPaused: boolean } | undefined> {
  if (other === undefined || other.rpc === node.rpc) return undefined;

  const name = other === node.replaces ? formatReplacedName(other) : `the node at ${other.rpc}`;
  const rpc = await readOrElse(
    () => createWalletRpc({ ...node, ...other, name }, ports, RPC_TIMEOUT_MS),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a lost node takes its password along, and the fence asks without one
    () => undefined,
  );
  if (rpc === undefined) return undefined;

  // Probe first without retries, so that an unreachable node fails fast.
  await rpc.callOnce('getblockcount', []);
  return { identity: (await readHandshakeAddresses(rpc)).identity, isPaused: (await readNodeState(rpc)).isPaused };
}
