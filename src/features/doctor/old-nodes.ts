import { assertBackupAllowed, listPossiblyReplacedSources } from '../../core/restore/backup-guard.ts';
import { readBackupGuard } from '../../vault/sets/backup-guard.ts';
import { oldNodeDoubt } from '../backup/old-node.ts';
import { findOutdatedDeployment, listAddresses } from '../backup/source-addresses.ts';
import { type Check, collectFindings, type Finding, warn } from './check.ts';

export const oldNodesCheck: Check = {
  id: 'old-nodes',
  title: 'nodes that a restore has replaced',
  run: async ({ config, nodes, vault }) => {
    const findings: Finding[] = [];
    for (const prepared of nodes) {
      const { node } = prepared;
      const checkNode = async () => {
        const addresses = listAddresses(config, prepared);
        const guard = await readBackupGuard(vault, node.name);
        assertBackupAllowed(node.name, guard, (component) => addresses.get(component));
        const warning = await oldNodeDoubt(vault, node);
        // Only a warning: the new config may already be deployed without having produced a set yet.
        const outdated = await findOutdatedDeployment(vault, config, node);
        return [
          ...listPossiblyReplacedSources(node.name, guard, addresses).map(({ message, remedy }) =>
            warn(message, remedy),
          ),
          ...(warning === undefined ? [] : [warn(warning.text, warning.remedy)]),
          ...(outdated === undefined ? [] : [warn(outdated.message, outdated.remedy)]),
        ];
      };
      findings.push(...(await collectFindings(checkNode)));
    }
    return findings;
  },
};
