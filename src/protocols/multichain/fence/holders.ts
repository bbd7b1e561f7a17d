import { LedgerholdError } from '../../../core/errors.ts';
import type { Holder } from '../../fence.ts';
import type { NodePorts } from '../../fetched.ts';
import { walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { otherNode, stateOf } from './other-nodes.ts';

/** Short, because a user is waiting for `status`. */
const ANSWER_MS = 5_000;

/** Reads the state of the node and of its standby. Returns nothing if there is no separate standby. */
export async function holdersOf(node: MultiChainNode, ports: NodePorts): Promise<readonly Holder[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  return await Promise.all([node, otherNode(node, node.name, node.standby)].map((each) => holderAt(each, ports)));
}

async function holderAt(node: MultiChainNode, ports: NodePorts): Promise<Holder> {
  try {
    const rpc = await walletRpc(node, ports, ANSWER_MS);
    // Probe first without retries, so that an unreachable node fails fast.
    await rpc.change('getinfo', []);
    return { at: node.rpc, state: (await stateOf(rpc)).isPaused ? 'paused' : 'active' };
  } catch (error) {
    if (error instanceof LedgerholdError) return { at: node.rpc, state: 'unknown' };
    throw error;
  }
}
