import { getLedger } from '#protocols/registry.ts';
import type { AnyNode, EthereumNode, SetNode } from '../nodes.ts';

/** The components that are captured after each run of a chain, as a separate node. Undefined for other nodes. */
export function getChainCompanionNode(node: AnyNode): SetNode | undefined {
  const ledger = getLedger(node.protocol);
  return ledger.keeps === 'chain' ? ledger.getCompanionNode(node as EthereumNode) : undefined;
}

export const listChainCompanionNodes = ({ nodes }: { readonly nodes: readonly AnyNode[] }): SetNode[] =>
  nodes.flatMap((node) => getChainCompanionNode(node) ?? []);
