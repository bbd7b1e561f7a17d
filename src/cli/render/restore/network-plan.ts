import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { NetworkPlanResult } from '../../../features/restore/plan/network/plan-folder.ts';
import { listServerRestoreSections } from '../../../features/restore/plan/runbooks/servers.ts';
import {
  APPROVAL_TITLE,
  describeAfterStart,
  describeCaution,
  describePlannedPart,
  describeStepsForOutsideMembers,
  describeWait,
  formatPartId,
  listOtherNodeCautionTexts,
  OTHER_NODES_TITLE,
  OUTSIDE_MEMBERS_TITLE,
  SERVER_TROUBLESHOOTING,
} from '../../../features/restore/plan/runbooks/wording.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny, formatForeseenFixCommands } from './steps.ts';

type PlannedPart = NetworkPlan['parts'][number];

/** `folder`: where the plans were written; null if nothing was. */
export function formatNetworkPlan(plan: NetworkPlan, folder: string | null, now: Date): string[] {
  const { network, parts, restores, servers, stop, start, check, waits, foreseen = [] } = plan;
  const repairs = parts.flatMap((part) => (part.choice.kind === 'repair' ? [{ ...part, how: part.choice.how }] : []));
  const lost = parts.filter((part) => part.lost).map(formatPartId);
  const approvals = restores.flatMap(({ approve }) => approve ?? []);
  return [
    `The network ${network} has lost ${lost.join(', ')}`,
    ...formatTable(parts.map((part) => [`  ${formatPartId(part)}`, describePlannedPart(part)])),
    ...formatRejectedChoices(parts),
    ...formatBulletSectionIfAny(
      'No backup of these is consistent with the rest. What you can do instead:',
      repairs.map(({ how, ...part }) => `${formatPartId(part)}: ${how}`),
    ),
    ...(folder === null
      ? ['', 'Nothing was written. To restore the others anyway, add --with-repairs.']
      : [
          ...formatBulletSectionIfAny(OTHER_NODES_TITLE, listOtherNodeCautionTexts(plan)),
          ...formatCommandSectionIfAny('First, stop the nodes that will be restored:', stop),
          ...formatForeseenFixCommands(foreseen, 'before'),
          ...(approvals.length === 0 ? [] : ['', `${APPROVAL_TITLE}:`, ...approvals.map((run) => `  ${run}`)]),
          ...formatCommandSectionIfAny('Then restore each server into a new folder:', servers?.restore ?? []),
          ...(restores.length === 0
            ? []
            : ['', `Then restore${servers === undefined ? '' : ' the others'}, one after the other:`]),
          ...restores.flatMap(({ node, set, sealedAt, to, components, apply }) => [
            `  # ${to === undefined ? `${set}, ${formatTimeAgo(sealedAt, now)}` : `${node} at ${to}, by its log`}: ${components.join(' ')}`,
            `  ${apply}`,
          ]),
          ...formatForeseenFixCommands(foreseen, 'after'),
          '',
          'Before you start anything, compare all positions:',
          `  ${check}`,
          ...formatBulletSectionIfAny(`${OUTSIDE_MEMBERS_TITLE}:`, describeStepsForOutsideMembers(plan)),
          ...formatCommandSectionIfAny('Then let the servers archive again:', servers?.archive ?? []),
          ...formatCommandSectionIfAny('Then start them, in this order:', start),
          ...formatCommandSectionIfAny('When they run, make new base backups:', servers?.backup ?? []),
          ...formatBulletSectionIfAny('And afterwards:', describeAfterStart(plan)),
          ...(waits.length === 0 ? [] : ['`restore check` shows when these waits are over.']),
          ...formatBulletSectionIfAny('If something goes wrong:', servers === undefined ? [] : SERVER_TROUBLESHOOTING),
          '',
          `Written to ${folder}, with all these steps in runbook.md. Nothing has been changed.`,
        ]),
  ];
}

export const formatPgBackRestRestorePlan = ({ plan, folder }: NetworkPlanResult): string[] => [
  `Plan to restore ${plan.network} by the logs that pgBackRest has archived`,
  ...formatTable(plan.parts.map((part) => [`  ${formatPartId(part)}`, describePlannedPart(part)])),
  ...formatBulletSectionIfAny('This is lost:', plan.loses),
  ...formatBulletSectionIfAny('Before you begin:', plan.cautions.map(describeCaution)),
  ...listServerRestoreSections(plan).flatMap(([title, steps], index) =>
    formatCommandSectionIfAny(`${index + 1}. ${title}:`, steps),
  ),
  ...formatBulletSectionIfAny('And afterwards:', plan.waits.map(describeWait)),
  ...formatBulletSectionIfAny('If something goes wrong:', SERVER_TROUBLESHOOTING),
  '',
  `Written to ${folder}, with all these steps in runbook.md. Nothing has been changed.`,
];

function describeRejectedRestorePoint(choice: PlannedPart['rejected'][number]['choice']): string {
  if (choice.kind === 'stay') return 'as it is';
  return choice.kind === 'time' ? `at ${choice.at}` : `from ${choice.set}`;
}

/** The maximum number of reasons shown for a part. The plan file has all of them. */
const MAX_REASONS = 3;

function formatRejectedChoices(parts: readonly PlannedPart[]): string[] {
  const lines = parts.flatMap((part) => {
    const reasons = part.rejected.map(({ choice, why }) => {
      return `${formatPartId(part)} ${describeRejectedRestorePoint(choice)}: ${why}`;
    });
    const more = reasons.length - MAX_REASONS;
    return more > 0 ? [...reasons.slice(0, MAX_REASONS), `${formatPartId(part)}: ${more} more, in the plan`] : reasons;
  });
  return formatBulletSectionIfAny('Not chosen:', lines);
}
