import { LedgerholdError } from '../../../core/errors.ts';
import type { Holder } from '../../fence.ts';
import type { NodePorts } from '../../fetched.ts';
import { walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { otherNode, stateOf } from './other-nodes.ts';

/** Somebody waits in front of `status`. */
const ANSWER_MS = 5_000;

/** The node and its standby. */
export async function holdersOf(node: MultiChainNode, ports: NodePorts): Promise<readonly Holder[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  return await Promise.all([node, otherNode(node, node.name, node.standby)].map((each) => holderAt(each, ports)));
}

async function holderAt(node: MultiChainNode, ports: NodePorts): Promise<Holder> {
  try {
    const rpc = await walletRpc(node, ports, ANSWER_MS);
    // Without patience, unlike a call that reads.
    await rpc.change('getinfo', []);
    return { at: node.rpc, state: (await stateOf(rpc)).isPaused ? 'paused' : 'active' };
  } catch (error) {
    if (error instanceof LedgerholdError) return { at: node.rpc, state: 'unknown' };
    throw error;
  }
}
