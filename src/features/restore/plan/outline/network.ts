import { dirname } from 'node:path';
import { describeChoice } from '#core/restore/choose-states.ts';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { PlanPart } from '#core/restore/network-plan.ts';
import { describePlannedPart, formatPartId } from '../../shared/wording.ts';
import { type ListedRecovery, outlinePlan, type PlanOutline } from './outline.ts';

export function outlineNetworkPlan(plan: DatabasePlan, listed: ListedRecovery, isOnlyOfServers: boolean): PlanOutline {
  const { network, parts } = plan;
  const lost = parts.filter((part) => part.lost).map(formatPartId);

  return {
    ...outlinePlan(plan, listed),
    subject: network,
    headline: isOnlyOfServers
      ? `Plan to restore ${network} by the logs that pgBackRest has archived`
      : `The network ${network} has lost ${lost.join(', ')}`,
    details: parts.map((part) => [formatPartId(part), describePlannedPart(part)]),
    rejected: parts.flatMap(describeRejectedChoices),
    repairs: parts.flatMap((part) =>
      part.choice.kind === 'repair' ? `${formatPartId(part)}: ${part.choice.how}` : [],
    ),
    ending: [
      listed.steps.length === 0
        ? 'Nothing was written. To restore the others anyway, add --with-repairs.'
        : `Written to ${dirname(plan.file)}, with all these steps in runbook.md. Nothing has been changed.`,
    ],
  };
}

/** The maximum number of reasons shown for a part. The plan file has all of them. */
const MAX_REASONS = 3;

function describeRejectedChoices(part: PlanPart): string[] {
  const reasons = part.rejected.map(({ choice, why }) => {
    const state = choice.kind === 'set' ? `from ${choice.set}` : describeChoice(choice);
    return `${formatPartId(part)} ${state}: ${why}`;
  });
  const more = reasons.length - MAX_REASONS;
  return more > 0 ? [...reasons.slice(0, MAX_REASONS), `${formatPartId(part)}: ${more} more, in the plan`] : reasons;
}
