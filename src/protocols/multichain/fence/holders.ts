import { LedgerholdError } from '../../../core/errors.ts';
import type { Holder } from '../../fence.ts';
import type { NodePorts } from '../../fetched.ts';
import { createWalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { copyNodeConfigWithEndpoint, readNodeState } from './other-nodes.ts';

/** Short, because a user is waiting for `status`. */
const RPC_TIMEOUT_MS = 5_000;

/** Reads the state of the node and of its standby. Returns nothing if there is no separate standby. */
export async function readPauseStates(node: MultiChainNode, ports: NodePorts): Promise<readonly Holder[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  return await Promise.all(
    [node, copyNodeConfigWithEndpoint(node, node.name, node.standby)].map((each) =>
      readPauseStateOrUnknown(each, ports),
    ),
  );
}

async function readPauseStateOrUnknown(node: MultiChainNode, ports: NodePorts): Promise<Holder> {
  try {
    const rpc = await createWalletRpc(node, ports, RPC_TIMEOUT_MS);
    // Probe first without retries, so that an unreachable node fails fast.
    await rpc.callOnce('getinfo', []);
    return { at: node.rpc, state: (await readNodeState(rpc)).isPaused ? 'paused' : 'active' };
  } catch (error) {
    if (error instanceof LedgerholdError) return { at: node.rpc, state: 'unknown' };
    throw error;
  }
}
