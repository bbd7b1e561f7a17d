import { assertBackupAllowed, listPossiblyReplacedSources } from '../../core/restore/backup-guard.ts';
import { buildBackupGuardFromRestoreLog } from '../../vault/sets/backup-guard.ts';
import { findReplacedNodeAddressWarning } from '../backup/old-node.ts';
import { findSourceMismatchError, listLocalAndDeployedSourceAddresses } from '../backup/source-addresses.ts';
import { type Check, type CheckFinding, catchErrorAsFinding, toWarnFinding } from './check.ts';

export const oldNodesCheck: Check = {
  id: 'old-nodes',
  title: 'nodes that a restore has replaced',
  run: async ({ config, nodes, vault }) => {
    const findings: CheckFinding[] = [];
    for (const prepared of nodes) {
      const { node } = prepared;
      const checkNodeForReplacedSources = async () => {
        const addresses = listLocalAndDeployedSourceAddresses(config, prepared);
        const guard = await buildBackupGuardFromRestoreLog(vault, node.name);
        assertBackupAllowed(node.name, guard, (component) => addresses.get(component));
        const warning = await findReplacedNodeAddressWarning(vault, node);
        // Only warns if the newest set came from other databases than the config's: no backup may have run since.
        const outdated = await findSourceMismatchError(vault, config, node);
        return [
          ...listPossiblyReplacedSources(node.name, guard, addresses).map(({ message, remedy }) =>
            toWarnFinding(message, remedy),
          ),
          ...(warning === undefined ? [] : [toWarnFinding(warning.text, warning.remedy)]),
          ...(outdated === undefined ? [] : [toWarnFinding(outdated.message, outdated.remedy)]),
        ];
      };
      findings.push(...(await catchErrorAsFinding(checkNodeForReplacedSources)));
    }
    return findings;
  },
};
