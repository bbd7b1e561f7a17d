import { ledgerNamed } from '../protocols/registry.ts';
import type { AnyNode, EthereumNode, SetNode } from './nodes.ts';

/** The components that are captured after each run of a chain, as a separate node. Undefined for other nodes. */
export function payloadNodeOf(node: AnyNode): SetNode | undefined {
  const ledger = ledgerNamed(node.protocol);
  return ledger.keeps === 'chain' ? ledger.besides(node as EthereumNode) : undefined;
}

export const payloadNodes = ({ nodes }: { readonly nodes: readonly AnyNode[] }): SetNode[] =>
  nodes.flatMap((node) => payloadNodeOf(node) ?? []);
