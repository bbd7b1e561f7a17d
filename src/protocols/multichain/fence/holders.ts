import { readOrElse } from '#core/errors.ts';
import type { Holder } from '../../contracts/fence.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { createWalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { copyNodeConfigWithEndpoint, readNodeState } from './other-nodes.ts';

/** Short, because a user is waiting for `status`. */
const RPC_TIMEOUT_MS = 5_000;

/** Reads the state of the node and of its standby. Returns nothing if there is no separate standby. */
export async function readPauseStates(node: MultiChainNode, ports: NodePorts): Promise<readonly Holder[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  const readState = async (holder: MultiChainNode) => {
    const rpc = await createWalletRpc(holder, ports, RPC_TIMEOUT_MS);
    // Probe first without retries, so that an unreachable node fails fast.
    await rpc.callOnce('getinfo', []);
    return (await readNodeState(rpc)).isPaused ? 'paused' : 'active';
  };
  const holders = [node, copyNodeConfigWithEndpoint(node, node.name, node.standby)];
  return Promise.all(
    holders.map(async (each) => ({
      at: each.rpc,
      state: await readOrElse(
        () => readState(each),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the state says that it is not known
        () => 'unknown' as const,
      ),
    })),
  );
}
