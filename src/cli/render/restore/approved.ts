import type { RestorePlan } from '#core/restore/plan.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { getTargetForm } from '#core/restore/targets.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny } from './steps.ts';

export const formatApproval = (
  plan: RestorePlan,
  recoveryPoint: string,
  { by, until }: RestoreEntry,
  isOfWorkflow: boolean,
  render: RenderAdvice,
): string[] => [
  `This restore of ${plan.node} is approved until ${until}, by ${by}`,
  `  from ${plan.set}, taken ${recoveryPoint}`,
  ...plan.components.flatMap(({ component, target }) => {
    const change = getTargetForm(target).describeChange?.(target);
    return change === undefined ? [] : `  ${component}: ${change}`;
  }),
  ...formatBulletSectionIfAny('It loses:', plan.loses),
  '',
  isOfWorkflow
    ? 'The recovery workflow can carry out this plan when enough people have approved it.'
    : render(
        'Another user can now run `ledgerhold restore apply` with the same file. If it changes, it needs a new approval.',
      ),
];
