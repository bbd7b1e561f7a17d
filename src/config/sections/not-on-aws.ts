import { defineError } from '#core/errors.ts';
import { getLedger } from '#protocols/registry.ts';
import type { AnyNode, SetNode } from '../nodes.ts';
import { isMachineNode } from './machines.ts';

/** Returns the reason why an AWS deployment cannot back up this node, or undefined if it can. */
export function explainAwsUnsupported(node: AnyNode): string | undefined {
  const ledger = getLedger(node.protocol);
  return ledger.keeps === 'sets' && !isMachineNode(node)
    ? ledger.explainWhyUnsupportedOnAws?.(node as SetNode)
    : undefined;
}

/** A stack was requested for a config with a node that cannot be backed up on AWS. */
export const NotOnAws = defineError('NotOnAws', 'usage', (node: string, why: string) => [
  `no stack can back up ${node}: ${why}`,
  'Name the IAM role of its machine in `machine`. Or give this node a config of its own, and run `ledgerhold serve` with that.',
]);
