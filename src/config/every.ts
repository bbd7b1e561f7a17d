import { ChainSettings } from '../core/chain/settings.ts';
import { DAY_SECONDS } from '../core/time/schedule.ts';
import { getProtocol } from '../protocols/registry.ts';
import type { AnyNode, EthereumNode } from './nodes.ts';
import { isChainNode } from './order.ts';

/** Seconds between two runs of a node, from the config, or else the ledger's default. */
export function getIntervalSeconds(node: AnyNode): number {
  if (isChainNode(node)) return DAY_SECONDS / node.timesADay;
  if (node.chain !== undefined) return getIntervalSeconds(node.chain);
  return node.every ?? getProtocol(node.protocol).everyHours * 3600;
}

/** A chain's settings until somebody changes them in the vault. */
export const getInitialChainSettings = ({ enabled, timesADay }: EthereumNode): ChainSettings =>
  ChainSettings.parse({ enabled, timesADay });
