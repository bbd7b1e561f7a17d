import type { RestorePlanResult } from '../../../features/restore/plan.ts';
import { formatChainRestorePlan } from './chain.ts';
import { formatNetworkPlan, formatPgBackRestRestorePlan } from './network-plan.ts';
import { formatNodePlan } from './node-plan.ts';

export function formatRestorePlan(result: RestorePlanResult, isVerbose = false): string[] {
  switch (result.kind) {
    case 'node':
      return formatNodePlan(result);
    case 'chain':
      return formatChainRestorePlan(result, isVerbose);
    case 'network':
      return formatNetworkPlan(result.plan, result.folder, result.now);
    case 'servers':
      return formatPgBackRestRestorePlan(result);
    case 'nodes':
      return [
        ...result.plans.flatMap((each) => [...formatRestorePlan(each, isVerbose), '']),
        ...formatRestoreAdvice(result.conflicts),
      ];
  }
}

const formatRestoreAdvice = (conflicts: readonly string[]): string[] =>
  conflicts.length === 0
    ? ['Restore all of these before you start any. Then start them in this order.']
    : [
        'These plans do not fit together. Restore only those of the sources, or plan again with other backups:',
        ...conflicts.map((each) => `  ${each}`),
      ];
