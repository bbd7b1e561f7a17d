import type { FenceEvidence, OldNode } from '#core/restore/takeover.ts';
import type { SetNode } from '../schema/node-schema.ts';
import type { NodePorts } from './fetched.ts';

/** A node that has the keys, and whether it may use them now. `unknown`: it is unreachable or rejects the call. */
export interface Holder {
  readonly at: string;
  readonly state: 'active' | 'paused' | 'unknown';
}

export interface NodeFence<Node extends SetNode = SetNode> {
  /** Checks whether the old node can still use its keys. `node` is the new node from the config. */
  inspect(node: Node, old: OldNode, ports: NodePorts): Promise<FenceEvidence>;
  /**
   * Like `inspect`, but before the new node's first start, using the keys of a stored data folder. `node` comes from
   * the config and may still be the old node. If absent, the restore relies on the operator's confirmation.
   */
  inspectBeforeStart?(node: Node, old: OldNode, ports: NodePorts): Promise<FenceEvidence>;
  /**
   * Called when a restore is refused: pauses the new node if it already has the old node’s keys. Resolves to a sentence
   * describing the action, or undefined if none was needed.
   */
  pauseNewNode(node: Node, old: OldNode, ports: NodePorts): Promise<string | undefined>;
  /** For `status`: all nodes that have these keys by the config. Empty if that is only the node itself. */
  listKeyHolders?(node: Node, ports: NodePorts): Promise<readonly Holder[]>;
}
