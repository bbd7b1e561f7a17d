import type { ReportPolicy } from '../core/report/report.ts';
import { getInitialChainSettings, getIntervalSeconds } from './every.ts';
import { isChainNode } from './order.ts';
import { listChainCompanionNodes } from './payloads.ts';
import type { Config } from './schema.ts';

export const getReportPolicy = (config: Config): ReportPolicy => ({
  network: config.network,
  timeZone: config.timeZone,
  nodes: [...config.nodes, ...listChainCompanionNodes(config)].map((node) => {
    const chain = isChainNode(node) ? node : node.chain;
    return {
      node: node.name,
      enabled: node.enabled,
      everySeconds: getIntervalSeconds(node),
      ...(chain && { chain: { node: chain.name, ...getInitialChainSettings(chain) } }),
    };
  }),
  hasSecondVault: config.secondVault !== undefined,
  ...(config.aws?.drills && { restoreTestDays: config.aws.drills.every }),
  disabledMembers: (config.members ?? []).flatMap(({ id, enabled }) => (enabled ? [] : [id])),
});
