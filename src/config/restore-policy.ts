import type { Protocol } from '../protocols/protocol.ts';
import { protocolNamed } from '../protocols/registry.ts';
import type { AnyNode } from './nodes.ts';

type Policy = Pick<Protocol['restore'], 'maxAgeDays' | 'maxAgeReason'>;

/** The age limit for restoring a node's sets, from the config, or else from its ledger. */
export function restorePolicyOf(node: AnyNode): Policy {
  const stated = protocolNamed(node.protocol).restore;
  const seconds = 'maxSetAge' in node ? node.maxSetAge : undefined;
  return seconds === undefined ? stated : { maxAgeDays: seconds / 86_400, maxAgeReason: '`maxSetAge` in the config' };
}

/** Finds protocols by name, with the node's own age limit applied. */
export const protocolsFor =
  (node: AnyNode | undefined) =>
  (name: string): Protocol => {
    const protocol = protocolNamed(name);
    return node?.protocol === name
      ? { ...protocol, restore: { ...protocol.restore, ...restorePolicyOf(node) } }
      : protocol;
  };
