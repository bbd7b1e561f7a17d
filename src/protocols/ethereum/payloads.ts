import { ComponentName, NodeName } from '#core/names.ts';
import { type EthereumNode, PAYLOAD_NODE_SUFFIX } from '../schema/chain-node.ts';
import type { SetNode } from '../schema/node-schema.ts';

/** Returns the node name under which a chain's Tessera database (its private payloads) is backed up. */
export const toTesseraNodeName = (chain: string): string => `${chain}${PAYLOAD_NODE_SUFFIX}`;

/**
 * The Tessera database of a chain as its own node: its sets have their own name, and it is captured after the chain.
 * Undefined for a chain without Tessera in the config.
 */
export function buildTesseraNodeIfConfigured(chain: EthereumNode): SetNode | undefined {
  const { name, enabled, rateLimit, dumpJobs, components } = chain;
  if (components === undefined) return undefined;
  return {
    protocol: 'tessera',
    name: NodeName.parse(toTesseraNodeName(name)),
    enabled,
    rateLimit,
    dumpJobs,
    chain,
    // There is only one component, so no time passes between components. 60 is the smallest valid value.
    maxSpread: 60,
    components: { [ComponentName.parse('tessera')]: components.tessera },
  };
}
