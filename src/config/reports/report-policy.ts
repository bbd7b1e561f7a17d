import type { ReportPolicy } from '#core/reports/report.ts';
import { getPruningWindows } from '#core/retention/node-settings.ts';
import { toLockPolicy } from '#core/storage/object-lock.ts';
import { listChainCompanionNodes } from '../chain/payloads.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { isMachineNode } from '../sections/machines.ts';
import { getInitialChainSettings, getIntervalSeconds } from '../sets/every.ts';
import { getObjectives } from './objectives.ts';

export const getReportPolicy = (config: Config): ReportPolicy => ({
  network: config.network,
  timeZone: config.timeZone,
  nodes: [...config.nodes, ...listChainCompanionNodes(config)].map((node) => {
    const chain = isChainNode(node) ? node : node.chain;
    const retention = isChainNode(node) ? undefined : (node.retention ?? config.retention);
    const objectives = config.nodes.includes(node) ? getObjectives(config, node) : undefined;
    return {
      node: node.name,
      enabled: node.enabled,
      everySeconds: getIntervalSeconds(node),
      ...(chain && { chain: { node: chain.name, ...getInitialChainSettings(chain) } }),
      ...(retention && { retention }),
      ...(objectives && { objectives }),
      ...(isMachineNode(node) && { hasMachine: true }),
    };
  }),
  hasSecondVault: config.secondVault !== undefined,
  ...getSecondHistory(config),
  ...(config.readBack?.perDay === 0 && { isReadBackOff: true }),
  ...(config.aws?.drills && { restoreTestDays: config.aws.drills.every }),
  disabledMembers: (config.members ?? []).flatMap(({ id, enabled }) => (enabled ? [] : [id])),
  ...(hasLongRetention(config) && { assessesRetention: true, pruningWindows: getPruningWindows(config.nodes) }),
  ...getLocks(config),
});

function getSecondHistory({ secondVault, nodes }: Config): Pick<ReportPolicy, 'secondHistory' | 'pruningWindows'> {
  const secondHistory = secondVault?.retention?.history;
  return secondHistory === undefined ? {} : { secondHistory, pruningWindows: getPruningWindows(nodes) };
}

/** Whether the config has a key for retention that release 0.6.0 lacks, as it lacks the control. */
function hasLongRetention({ retention = {}, nodes }: Config): boolean {
  const { within, monthly, yearly, history } = retention;
  const hasOwn = nodes.some((node) => !isChainNode(node) && node.retention !== undefined);
  return hasOwn || (within ?? monthly ?? yearly ?? history) !== undefined;
}

/** `aws.objectLock` counts only if its locks are renewed, for the same reason. */
function getLocks({ aws, vault }: Config): Pick<ReportPolicy, 'locks'> {
  const settings = aws === undefined ? (vault.s3?.objectLock ?? 'none') : aws.objectLock;
  if (settings === 'none') return {};

  const { recordDays, artifactDays, renew = false } = toLockPolicy(settings, aws ? 'deployed' : 'self-hosted');
  if (aws !== undefined && !renew) return {};
  return { locks: { days: Math.min(recordDays, artifactDays), renew } };
}
