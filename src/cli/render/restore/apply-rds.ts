import { HOW_TO_WARM, isLazilyLoaded } from '#core/restore/lazy-loading.ts';
import { findLatestRestorePoint } from '#core/restore/points.ts';
import { type CopyStep, listRdsTargets, takesOldNames } from '#core/restore/rds.ts';
import type { RdsPreviewed, RdsRestored, RdsUndone } from '#features/restore/contracts/results.ts';
import { describeFailedClientQueries } from '#features/restore/kinds/rds/old-clients.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatDatabaseRestoreDryRun, renderRestoredDatabases, renderUndoneDatabases } from './apply-databases.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

const STEP_TEXTS: Readonly<Record<CopyStep['next'], string>> = {
  restore: 'will be created',
  'add-instance': 'exists, and will get an instance',
  wait: 'is being created',
  done: 'is available',
  taken: 'belongs to something else',
  failed: 'has failed',
};

export const formatRdsRestoreDryRun = ({ plan, copies, old, databases }: RdsPreviewed): string[] => [
  findLatestRestorePoint(plan) === undefined
    ? `${plan.set} is valid, and its snapshots have not changed since the backup. Nothing was changed.`
    : 'The transaction logs reach the planned times. Nothing was changed.',
  ...copies.map(({ component, identifier, step }) => `  ${component}: ${identifier} ${STEP_TEXTS[step.next]}`),
  ...old.flatMap(({ instance, clients }) => clients.map(({ text }) => `  the old ${instance} is in use by ${text}`)),
  ...describeFailedClientQueries(old).map((line) => `  ${line}`),
  ...(databases.length === 0 ? [] : formatDatabaseRestoreDryRun({ plan, databases })),
];

const DEPLOY = 'After you have changed the config, deploy it: npx cdk deploy --all';

const DEPLOY_LINES: Readonly<Record<RdsRestored['deploy'], readonly string[]>> = {
  none: [],
  'same-region': [DEPLOY],
  'other-region': [
    'Deploy the changed config. If this Region has no stack yet, first run `ledgerhold init --take-over` (docs/region-lost.md).',
  ],
};

export function renderRestoredRds(result: RdsRestored, render: RenderAdvice): string[] {
  const { status, plan, copies, positionsUnknown, databases, isRecorded, undoCommand, removeCommand } = result;
  const { node, set, deployment, loses, after, partOf } = plan;
  const to = findLatestRestorePoint(plan);
  const isCold = listRdsTargets(plan).some(([, { snapshot }]) => isLazilyLoaded(snapshot));
  const checkLines =
    positionsUnknown.length === 0
      ? ['The restored databases satisfy the ledger’s consistency rules.']
      : [
          `NOT CHECKED: the positions of ${positionsUnknown.join(', ')} are unknown. Before you switch the node, give \`positions\` in`,
          'the config, and run this again from inside the network: it finds the restored databases and reads them.',
        ];
  return [
    `${node} is restored ${to === undefined ? `from ${set}` : `to ${to}`}, next to the old instances, which have not changed.`,
    ...checkLines,
    ...formatBulletSectionIfAny(
      takesOldNames(plan)
        ? render('Run `ledgerhold restore run` with this plan, which gives these the names of the old ones:')
        : 'Switch the node to these endpoints, and name their databases in the config:',
      copies.map(({ component, identifier, old, endpoint: { host, port } }) => {
        return `${component}: ${host}:${port} (${identifier}, in place of ${old})`;
      }),
    ),
    isRecorded ? 'Backups of the old ones are refused.' : 'Backups of the old ones are not blocked: keep them stopped.',
    ...DEPLOY_LINES[takesOldNames(plan) ? 'none' : result.deploy].map(render),
    ...(isCold ? [render(`They are slow until RDS has loaded their storage. ${HOW_TO_WARM}`)] : []),
    ...formatBulletSectionIfAny('Settings that did not come back:', result.dropped),
    ...formatBulletSectionIfAny('It loses:', loses),
    ...(partOf === undefined
      ? [
          ...formatCommandSectionIfAny('Then start it:', deployment.start),
          ...formatBulletSectionIfAny('And afterwards:', after.map(render)),
        ]
      : ['', `Do not start it yet. First restore the other nodes of ${partOf}, and run its \`restore check\`.`]),
    ...(isRecorded ? ['', 'To go back to the old instances, stop the node and run:', `  ${undoCommand}`] : []),
    ...(databases.length === 0 ? [] : renderRestoredDatabases({ status, plan, databases, removeCommand }, render)),
  ];
}

export const renderUndoneRds = ({ plan, copies, databases, isDeployed }: RdsUndone): string[] => [
  `The restore of ${plan.node} is undone. ${takesOldNames(plan) ? 'Nothing in RDS was deleted.' : 'Nothing in RDS has changed.'}`,
  ...formatBulletSectionIfAny(
    takesOldNames(plan)
      ? 'The old databases have their names again:'
      : 'Switch the node back to these, and name them in the config:',
    copies.map(({ component, identifier, old }) => `${component}: ${old}, in place of ${identifier}`),
  ),
  `Backups of the restored ones are refused; delete them when you no longer need them.${isDeployed && !takesOldNames(plan) ? ` ${DEPLOY}` : ''}`,
  ...(databases.length === 0 ? [] : renderUndoneDatabases(plan, databases, [])),
  ...(plan.partOf === undefined
    ? []
    : [`Undo every other restore of ${plan.partOf} before you start it, or the network forks.`]),
];
