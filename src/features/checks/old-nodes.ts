import { toWarnFinding } from '../../core/checks/results.ts';
import { findReplacedNodeAddressWarning } from '../backup/old-node.ts';
import type { Check } from './check.ts';

/** Warns if the config still names a node whose keys a restore has given to another one. */
export const oldNodesCheck: Check = {
  id: 'takeover',
  title: 'nodes that a restore has replaced',
  run: async ({ setNodes, vault }) => {
    const warnings = await Promise.all(setNodes.map((node) => findReplacedNodeAddressWarning(vault, node)));
    return warnings.flatMap((warning) => (warning === undefined ? [] : [toWarnFinding(warning.text, warning.remedy)]));
  },
};
