import { getSetLedger } from '../../protocols/registry.ts';
import { replicaFault } from '../lightning/commands/faults.ts';
import { type Check, type Finding, fail } from './check.ts';

/** Checks that a Lightning node's replica is reachable and could replace the node. The plugin alone protects nothing. */
export const replicasCheck: Check = {
  id: 'lightning-replica',
  title: 'Lightning replica',
  run: async ({ nodes }) => {
    const findings: Finding[] = [];
    for (const { node } of nodes) {
      const folder = getSetLedger(node.protocol).getReplicationFolder?.(node);
      const fault = folder === undefined ? undefined : await replicaFault(folder);
      if (fault !== undefined) findings.push(fail(`${node.name}: ${fault.what}`, fault.remedy));
    }
    return findings;
  },
};
