import { type CheckFinding, toFailFinding } from '../../core/checks/results.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { findSpoolOrReplicaFault } from '../lightning/use-cases/faults.ts';
import type { Check } from './check.ts';

/** Checks that a Lightning node's replica is reachable and could replace the node. The plugin alone protects nothing. */
export const replicasCheck: Check = {
  id: 'lightning-replica',
  title: 'Lightning replica',
  run: async ({ nodes }) => {
    const findings: CheckFinding[] = [];
    for (const { node } of nodes) {
      const folder = getSetLedger(node.protocol).getReplicationFolder?.(node);
      const fault = folder === undefined ? undefined : await findSpoolOrReplicaFault(folder);
      if (fault !== undefined)
        findings.push({ ...toFailFinding(`${node.name}: ${fault.what}`, fault.remedy), code: fault.code });
    }
    return findings;
  },
};
