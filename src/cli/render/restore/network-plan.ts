import { describeChoice } from '../../../core/restore/choose-states.ts';
import type { PlanPart } from '../../../core/restore/network-plan.ts';
import type { NetworkPlanResult } from '../../../features/restore/plan/network/plan-folder.ts';
import {
  describeAfterStart,
  describePlannedPart,
  formatPartId,
  listOtherNodeCautionTexts,
  listSetCautions,
  OTHER_NODES_TITLE,
  SERVER_TROUBLESHOOTING,
} from '../../../features/restore/shared/wording.ts';
import { formatTable } from '../../../features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatRecoverySteps } from './steps.ts';

export function formatNetworkPlan(
  { kind, plan, folder, steps, notices = [], run }: NetworkPlanResult,
  render: RenderAdvice,
): string[] {
  const { network, parts, servers, waits } = plan;
  const repairs = parts.flatMap((part) => (part.choice.kind === 'repair' ? [{ ...part, how: part.choice.how }] : []));
  const lost = parts.filter((part) => part.lost).map(formatPartId);
  return [
    kind === 'servers'
      ? `Plan to restore ${network} by the logs that pgBackRest has archived`
      : `The network ${network} has lost ${lost.join(', ')}`,
    ...formatTable(parts.map((part) => [`  ${formatPartId(part)}`, describePlannedPart(part)])),
    ...formatRejectedChoices(parts),
    ...formatBulletSectionIfAny(
      'No backup of these is consistent with the rest. What you can do instead:',
      repairs.map(({ how, ...part }) => `${formatPartId(part)}: ${render(how)}`),
    ),
    ...(folder === null
      ? ['', 'Nothing was written. To restore the others anyway, add --with-repairs.']
      : [
          ...formatBulletSectionIfAny(OTHER_NODES_TITLE, listOtherNodeCautionTexts(plan).map(render)),
          ...formatBulletSectionIfAny('This is lost:', plan.loses),
          ...formatBulletSectionIfAny(
            'Before you begin:',
            [...listSetCautions(plan), ...notices.map(({ message }) => message)].map(render),
          ),
          ...formatRecoverySteps(steps, run, render),
          ...formatBulletSectionIfAny('And afterwards:', describeAfterStart(plan).map(render)),
          ...(waits.length === 0 ? [] : ['`restore check` shows when these waits are over.']),
          ...formatBulletSectionIfAny('If something goes wrong:', servers === undefined ? [] : SERVER_TROUBLESHOOTING),
          '',
          `Written to ${folder}, with all these steps in runbook.md. Nothing has been changed.`,
        ]),
  ];
}

/** The maximum number of reasons shown for a part. The plan file has all of them. */
const MAX_REASONS = 3;

function formatRejectedChoices(parts: readonly PlanPart[]): string[] {
  const lines = parts.flatMap((part) => {
    const reasons = part.rejected.map(({ choice, why }) => {
      const state = choice.kind === 'set' ? `from ${choice.set}` : describeChoice(choice);
      return `${formatPartId(part)} ${state}: ${why}`;
    });
    const more = reasons.length - MAX_REASONS;
    return more > 0 ? [...reasons.slice(0, MAX_REASONS), `${formatPartId(part)}: ${more} more, in the plan`] : reasons;
  });
  return formatBulletSectionIfAny('Not chosen:', lines);
}
