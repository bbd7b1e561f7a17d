import { getSetLedger } from '../../protocols/registry.ts';
import { replicaFault } from '../lightning/commands/faults.ts';
import { type Check, type Finding, fail } from './check.ts';

/** The second machine of a Lightning node answers, and could replace it. The plugin alone protects nothing. */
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
