import type { AnyNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { getPruningWindows } from '#core/retention/node-settings.ts';
import type { NodeOutlook } from '#vault/read-back/load.ts';
import { findRetentionPolicy } from './snapshot-budget.ts';

/** How often a node is backed up, and how long each vault keeps its backups. */
export function getNodeOutlook(config: Config, node: AnyNode): NodeOutlook {
  const { secondVault, timeZone } = config;
  const first = findRetentionPolicy(config, node.name);
  // Without a policy of its own, a second folder follows the first vault, and a second bucket keeps everything.
  const inherited = secondVault?.folder === undefined ? {} : first;

  return {
    policies: { first, second: secondVault && (secondVault.retention ?? inherited), timeZone },
    pruningWindows: getPruningWindows(config.nodes),
    everySeconds: getIntervalSeconds(node),
  };
}
