import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { AnyNode } from '../nodes.ts';

type AgeLimit = Pick<Protocol['restore'], 'maxAgeDays' | 'maxAgeReason'>;

/** The age limit for restoring a node's sets, from the config, or else from its ledger. */
export function getRestoreAgeLimit(node: AnyNode): AgeLimit {
  const stated = getProtocol(node.protocol).restore;
  const seconds = 'maxSetAge' in node ? node.maxSetAge : undefined;
  return seconds === undefined ? stated : { maxAgeDays: seconds / 86_400, maxAgeReason: '`maxSetAge` in the config' };
}

/** Finds protocols by name, with the node's own age limit applied. */
export const createProtocolLookupWithNodeAgeLimit =
  (node: AnyNode | undefined) =>
  (name: string): Protocol => {
    const protocol = getProtocol(name);
    return node?.protocol === name
      ? { ...protocol, restore: { ...protocol.restore, ...getRestoreAgeLimit(node) } }
      : protocol;
  };
