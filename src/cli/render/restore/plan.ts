import type { RestorePlanResult } from '#features/restore/plan/plan.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatChainRestorePlan } from './chain.ts';
import { formatOutline } from './outline.ts';

export function formatRestorePlan(result: RestorePlanResult, isVerbose: boolean, render: RenderAdvice): string[] {
  switch (result.kind) {
    case 'chain':
      return formatChainRestorePlan(result, isVerbose, render);
    case 'node':
    case 'network':
    case 'servers':
      return formatOutline(result.outline, render);
    case 'nodes':
      return [
        ...result.plans.flatMap((each) => [...formatRestorePlan(each, isVerbose, render), '']),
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
