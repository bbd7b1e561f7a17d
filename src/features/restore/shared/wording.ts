import { type DatabasePlan } from '#core/restore/database-plan.ts';
import type { NetworkPlan, PlanPart } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { ListedStep } from '#core/restore/steps.ts';
import { describeActionsForOutsideMembers, type OutsideMembers } from '#core/sets/outside-members.ts';

// The sentences that the runbooks share with the printed plans.

export const APPROVAL_TITLE = 'Another person runs this first, under their own user name';

export const LOG_END_NOTE =
  'The end of the log repeats every mistake until then, such as deleted rows. To leave one out, choose an earlier time with --at.';

export const OTHER_NODES_TITLE =
  'Compared with the backups of other nodes in the vault, not with what these nodes have now:';

export const formatForkWarning = ({ node }: RestorePlan): string =>
  `Do not apply this plan alone: the network would fork. Make one with \`ledgerhold restore plan --lost ${node}\`.`;

export const OUTSIDE_MEMBERS_TITLE = 'Check the members that are not in the config';

export const describeStepsForOutsideMembers = (outside: readonly OutsideMembers[] = []): string[] =>
  outside.flatMap(describeActionsForOutsideMembers);

export const listOtherNodeCautionTexts = ({ cautions }: Pick<DatabasePlan, 'cautions'>): string[] =>
  cautions.filter(({ kind }) => kind === 'node').map(({ text }) => text);

export const REPAIRS_TITLE = 'No backup of these is consistent with the rest. What you can do instead:';

export const formatPartId = ({ node, component }: Pick<PlanPart, 'node' | 'component'>): string =>
  `${node}/${component}`;

export function describePlannedPart({ lost, choice }: PlanPart): string {
  if (choice.kind === 'stay') return 'stays as it is';
  if (choice.kind === 'repair') return 'needs a repair';
  if (choice.kind === 'time') return `${lost ? 'comes back' : 'survives, but goes back'} to ${choice.at}, by its log`;
  return lost ? `comes back from ${choice.set}` : `survives, but goes back to ${choice.set}`;
}

export const describeCaution = ({ about, text }: NetworkPlan['cautions'][number]): string =>
  // oxlint-disable-next-line ledgerhold/no-message-search -- only avoids printing it twice
  text.startsWith(about) ? text : `${about}: ${text}`;

export const listSetCautions = ({ cautions }: Pick<DatabasePlan, 'cautions'>): string[] =>
  cautions.filter(({ kind }) => kind === 'set' || kind === 'upgrade').map(describeCaution);

export const describeWait = (wait: NetworkPlan['waits'][number]): string => `${formatPartId(wait)}: ${wait.text}`;

/** What the operator must check and wait for after the nodes have started. */
export const describeAfterStart = ({ cautions, waits }: Pick<DatabasePlan, 'cautions' | 'waits'>): string[] => [
  ...cautions.filter(({ kind }) => kind === 'reader').map(describeCaution),
  ...waits.map(describeWait),
];

export const formatStepTitle = ({ title, by }: ListedStep): string => (by === 'person' ? `${title} (you)` : title);
