import { ComponentName, NodeName } from '../../core/names.ts';
import type { SetNode } from '../node-schema.ts';
import type { EthereumNode } from './schema.ts';

const SUFFIX = '-tessera';

/** The name of the sets with a chain's private payloads. */
export const payloadNodeName = (chain: string): string => `${chain}${SUFFIX}`;

/** The longest name of a chain for which the name of its payloads is still valid. */
export const LONGEST_CHAIN_NAME = 24 - SUFFIX.length;

/**
 * The Tessera database of a chain as its own node: its sets have their own name, and it is captured after the chain.
 * Undefined for a chain without Tessera in the config.
 */
export function payloadNode(chain: EthereumNode): SetNode | undefined {
  const { name, enabled, rateLimit, components } = chain;
  if (components === undefined) return undefined;
  return {
    ...{ protocol: 'tessera', name: NodeName.parse(payloadNodeName(name)), enabled, rateLimit, chain },
    // There is only one component, so no time passes between components. 60 is the smallest valid value.
    maxSpread: 60,
    components: { [ComponentName.parse('tessera')]: components.tessera },
  };
}
