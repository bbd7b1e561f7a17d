import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import type { RestorePlan, Target } from '../../../../core/restore/plan.ts';
import type { ListedStep } from '../../../../core/restore/steps.ts';
import { describeActionsForOutsideMembers } from '../../../../core/sets/outside-members.ts';
import type { CurrentNames } from '../../shared/current-names.ts';

// The sentences that the runbooks share with the printed plans.

export const APPROVAL_TITLE = 'Another person runs this first, under their own user name';

export const OTHER_NODES_TITLE =
  'Compared with the backups of other nodes in the vault, not with what these nodes have now:';

export const formatForkWarning = ({ node }: RestorePlan): string =>
  `Do not apply this plan alone: the network would fork. Make one with \`ledgerhold restore plan --lost ${node}\`.`;

export function describeTarget(target: Target, currentDatabaseNames: CurrentNames | undefined): string {
  switch (target.kind) {
    case 'file':
      return `as a file, by \`${target.how}\``;
    case 'node':
      return `into the node that runs at ${target.at}; what it has already stays`;
    case 'volume':
      return `database ${target.database} on ${target.server}, with all its files from ${target.snapshot}`;
    case 'rds': {
      const { log, snapshot, beside, replaces } = target;
      const origin = log === undefined ? `snapshot ${snapshot.id}` : `as it was at ${log.to},`;
      if (replaces === undefined) return `${origin} as ${beside}; ${(log ?? snapshot).source} does not change`;
      const old = replaces.resourceId === undefined ? '' : `; the old one is kept as ${replaces.keptAs}`;
      return `${origin} becomes ${replaces.id}, with all databases in it${old}`;
    }
    case 'database': {
      const { beside, keptAs } = currentDatabaseNames ?? target;
      const old = keptAs === null ? 'there is no old one' : `the old one is kept as ${keptAs}`;
      return `database ${target.database} on ${target.server}; it is loaded as ${beside}, then renamed to ${target.database}; ${old}`;
    }
  }
}

type PlannedPart = NetworkPlan['parts'][number];

export const OUTSIDE_MEMBERS_TITLE = 'Check the members that are not in the config';

export const describeStepsForOutsideMembers = ({
  outside = [],
}: {
  readonly outside?: Readonly<NetworkPlan['outside']>;
}): string[] => outside.flatMap(describeActionsForOutsideMembers);

export const listOtherNodeCautionTexts = ({ cautions }: NetworkPlan): string[] =>
  cautions.filter(({ kind }) => kind === 'node').map(({ text }) => text);

/** Troubleshooting for a server that is restored from archived WAL. */
export const SERVER_TROUBLESHOOTING = [
  'PostgreSQL exits with “recovery ended before configured recovery target was reached”: its archive lacks a later commit. Plan again with an earlier --at.',
  'To go back, stop the nodes and PostgreSQL, and start it with the old data folder.',
];

export const formatPartId = ({ node, component }: Pick<PlannedPart, 'node' | 'component'>): string =>
  `${node}/${component}`;

export function describePlannedPart({ lost, choice }: PlannedPart): string {
  if (choice.kind === 'stay') return 'stays as it is';
  if (choice.kind === 'repair') return 'needs a repair';
  if (choice.kind === 'time') return `${lost ? 'comes back' : 'survives, but goes back'} to ${choice.at}, by its log`;
  return lost ? `comes back from ${choice.set}` : `survives, but goes back to ${choice.set}`;
}

export const describeCaution = ({ about, text }: NetworkPlan['cautions'][number]): string =>
  text.startsWith(about) ? text : `${about}: ${text}`;

export const listSetCautions = ({ cautions }: NetworkPlan): string[] =>
  cautions.filter(({ kind }) => kind === 'set' || kind === 'upgrade').map(describeCaution);

export const describeWait = (wait: NetworkPlan['waits'][number]): string => `${formatPartId(wait)}: ${wait.text}`;

/** What the operator must check and wait for after the nodes have started. */
export const describeAfterStart = ({ cautions, waits }: NetworkPlan): string[] => [
  ...cautions.filter(({ kind }) => kind === 'reader').map(describeCaution),
  ...waits.map(describeWait),
];

export const formatStepTitle = ({ title, by }: ListedStep): string => (by === 'person' ? `${title} (you)` : title);
