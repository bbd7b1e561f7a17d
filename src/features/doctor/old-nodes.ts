import { assertBackupAllowed, listPossiblyReplacedSources } from '../../core/restore/backup-guard.ts';
import { readBackupGuard } from '../../vault/sets/backup-guard.ts';
import { oldNodeDoubt } from '../backup/old-node.ts';
import { findOutdatedDeployment, listAddresses } from '../backup/source-addresses.ts';
import { type Check, type Finding, findingsOf, warn } from './check.ts';

export const oldNodesCheck: Check = {
  id: 'old-nodes',
  title: 'nodes that a restore has replaced',
  run: async ({ loaded: { config }, nodes, vault }) => {
    const findings: Finding[] = [];
    for (const prepared of nodes) {
      const { node } = prepared;
      const found = async () => {
        const addresses = listAddresses(config, prepared);
        const guard = await readBackupGuard(vault, node.name);
        assertBackupAllowed(node.name, guard, (component) => addresses.get(component));
        const doubt = await oldNodeDoubt(vault, node);
        // Only a warning: the config may be deployed already, and the next set still to come.
        const outdated = await findOutdatedDeployment(vault, config, node);
        return [
          ...listPossiblyReplacedSources(node.name, guard, addresses).map(({ message, remedy }) =>
            warn(message, remedy),
          ),
          ...(doubt === undefined ? [] : [warn(doubt.text, doubt.remedy)]),
          ...(outdated === undefined ? [] : [warn(outdated.message, outdated.remedy)]),
        ];
      };
      findings.push(...(await findingsOf(found)));
    }
    return findings;
  },
};
