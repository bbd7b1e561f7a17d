import type { FenceEvidence, OldNode } from '../core/restore/takeover.ts';
import type { NodePorts } from './fetched.ts';
import type { SetNode } from './node-schema.ts';

/** A node that has the keys, and whether it may act with them now. `unknown`: it does not answer, or refuses the call. */
export interface Holder {
  readonly at: string;
  readonly state: 'active' | 'paused' | 'unknown';
}

export interface Fence<Node extends SetNode = SetNode> {
  /** Looks whether the old node can still act with its keys. `node`: the new one, as the config has it. */
  look(node: Node, old: OldNode, ports: NodePorts): Promise<FenceEvidence>;
  /**
   * The same before the new node starts for the first time, with the keys of a stored data folder. `node`: as the config has it,
   * which may still be the old one. Absent: a person’s word decides.
   */
  lookAhead?(node: Node, old: OldNode, ports: NodePorts): Promise<FenceEvidence>;
  /**
   * For a restore that is refused: pauses the new node if it has the old one’s keys already. Resolves to what it did, in one
   * sentence; undefined if that is not needed.
   */
  hold(node: Node, old: OldNode, ports: NodePorts): Promise<string | undefined>;
  /** For `status`: all nodes that have these keys by the config. Empty if that is only the node itself. */
  holders?(node: Node, ports: NodePorts): Promise<readonly Holder[]>;
}
