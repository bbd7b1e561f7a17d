import { ChainSettings } from '#core/chain/settings.ts';
import { type RecordedSchedule, toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { AnyNode, EthereumNode } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';

/** Seconds between two runs of a node, from the config, or else the ledger's default. */
export function getIntervalSeconds(node: AnyNode): number {
  if (isChainNode(node)) return DAY_SECONDS / node.timesADay;
  if (node.chain !== undefined) return getIntervalSeconds(node.chain);
  return node.every ?? getProtocol(node.protocol).everyHours * 3600;
}

/** The time of day from which a node's runs are counted. It is never stored, because older releases would reject it. */
export const getTimeOfDay = (node: AnyNode): string | undefined => (isChainNode(node) ? node : (node.chain ?? node)).at;

/** A chain's settings until somebody changes them in the vault. */
export const getInitialChainSettings = ({ enabled, timesADay }: EthereumNode): ChainSettings =>
  ChainSettings.parse({ enabled, timesADay });

/** A node's schedule for the vault. A chain's private payloads follow the chain. */
export function getConfiguredSchedule({ timeZone }: Pick<Config, 'timeZone'>, node: AnyNode): RecordedSchedule {
  const chain = isChainNode(node) ? node : node.chain;
  const { enabled } = chain ?? node;
  return toRecordedSchedule({
    enabled,
    everySeconds: getIntervalSeconds(node),
    timeZone,
    ...(chain && { chain: chain.name }),
  });
}
