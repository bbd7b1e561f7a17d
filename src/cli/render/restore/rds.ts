import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';
import type { CopyStep } from '../../../core/restore/rds.ts';
import type { RestoredCopy, SnapshotsRestored } from '../../../features/restore/apply/snapshots.ts';
import type { Undone } from '../../../features/restore/apply/undo.ts';
import { undoneText } from './apply.ts';
import { commands, list } from './steps.ts';

export const copiesText = (
  plan: RestorePlan,
  copies: readonly { readonly component: string; readonly identifier: string; readonly step: CopyStep }[],
): string[] => [
  findEarliestRestorePoint(plan) === undefined
    ? `${plan.set} is sound, and its snapshots have not changed since the seal. Nothing was changed.`
    : `The transaction logs reach the planned times. Nothing was changed.`,
  ...copies.map(({ component, identifier, step }) => `  ${component}: ${identifier} ${STANDS[step.next]}`),
];

const STANDS: Readonly<Record<CopyStep['next'], string>> = {
  restore: 'will be created',
  'add-instance': 'exists, and will get an instance',
  wait: 'is being made',
  done: 'is available',
  taken: 'belongs to something else',
  failed: 'has failed',
};

interface AfterCopies {
  /** The command. */
  readonly undo: string;
  readonly isDeployed: boolean;
  /** Whether the vault says which instances are replaced. */
  readonly isRecorded: boolean;
}

export function restoredCopiesText(
  plan: RestorePlan,
  { copies, unasked, dropped }: Omit<SnapshotsRestored, 'readings'>,
  { undo, isDeployed, isRecorded }: AfterCopies,
): string[] {
  const { node, set, deployment, loses, after, partOf } = plan;
  const to = findEarliestRestorePoint(plan);
  const unknown =
    unasked.length === 0
      ? ['The restored databases fulfil the ledger’s laws.']
      : [
          `NOT CHECKED: the positions of ${unasked.join(', ')} are unknown. Before you switch the node, give \`positions\` in`,
          'the config, and run this again from inside the network: it finds the restored databases and reads them.',
        ];
  return [
    `${node} is restored ${to === undefined ? `from ${set}` : `to ${to}`}, beside the old instances, which have not changed.`,
    ...unknown,
    ...list(
      'Switch the node to these endpoints, and name their databases in the config:',
      copies.map(({ component, identifier, old, endpoint: { host, port } }) => {
        return `${component}: ${host}:${port} (${identifier}, in place of ${old})`;
      }),
    ),
    isRecorded ? 'Backups of the old ones are refused.' : 'Nothing refuses backups of the old ones: keep them stopped.',
    ...(isDeployed ? [isFromCopies(plan) ? DEPLOY_ELSEWHERE : DEPLOY] : []),
    ...list('Settings that did not come back:', dropped),
    ...list('It loses:', loses),
    ...(partOf === undefined
      ? [...commands('Then start it:', deployment.start), ...list('And afterwards:', after)]
      : ['', `Do not start it yet. First restore the other nodes of ${partOf}, and run its \`restore check\`.`]),
    ...(isRecorded ? ['', 'To go back to the old instances, stop the node and run:', `  ${undo}`] : []),
  ];
}

const DEPLOY = 'After you have changed the config, deploy it: npx cdk deploy --all';
const DEPLOY_ELSEWHERE =
  'Deploy the changed config. If this Region has no stack yet, follow steps 5 and 6 of docs/region-lost.md: `cdk deploy` alone would create an empty vault.';

/** Whether the snapshots are in another account or Region than their sources were. */
function isFromCopies({ components }: RestorePlan): boolean {
  const readPlace = (arn: string): string => arn.split(':').slice(3, 5).join(':');
  return components.some(
    ({ target }) => target.kind === 'rds' && readPlace(target.snapshot.arn) !== readPlace(target.snapshot.sourceArn),
  );
}

interface UndoneCopies {
  readonly copies: readonly Pick<RestoredCopy, 'component' | 'identifier' | 'old'>[];
  readonly databases: readonly Undone[];
}

export function renderUndoneCopies(
  plan: RestorePlan,
  { copies, databases }: UndoneCopies,
  isDeployed: boolean,
): string[] {
  return [
    `The restore of ${plan.node} is undone. Nothing in RDS has changed.`,
    ...list(
      'Switch the node back to these, and name them in the config:',
      copies.map(({ component, identifier, old }) => `${component}: ${old}, in place of ${identifier}`),
    ),
    `Backups of the restored ones are refused; delete them when you no longer need them.${isDeployed ? ` ${DEPLOY}` : ''}`,
    ...(databases.length === 0 ? [] : undoneText(plan, databases, [])),
    ...(plan.partOf === undefined
      ? []
      : [`Undo every other restore of ${plan.partOf} before you start it, or the network forks.`]),
  ];
}
