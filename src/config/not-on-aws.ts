import { defineError } from '../core/errors.ts';
import { ledgerNamed } from '../protocols/registry.ts';
import type { AnyNode, SetNode } from './nodes.ts';

/** Why nothing that is deployed can back a node up; undefined where something can. */
export function whyNotOnAws(node: AnyNode): string | undefined {
  const ledger = ledgerNamed(node.protocol);
  return ledger.keeps === 'sets' ? ledger.notOnAws?.(node as SetNode) : undefined;
}

/** A stack is to be made of a config with such a node. */
export const NotOnAws = defineError('NotOnAws', 'usage', (node: string, why: string) => [
  `no stack can back up ${node}: ${why}`,
  'Give this node a config of its own, and run `ledgerhold serve` with that.',
]);
