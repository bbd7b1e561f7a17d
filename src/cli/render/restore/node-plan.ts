import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';
import type { NodePlanResult } from '../../../features/restore/plan/node/plan.ts';
import {
  APPROVAL_TITLE,
  describeTarget,
  formatForkWarning,
  OTHER_NODES_TITLE,
} from '../../../features/restore/plan/runbooks/wording.ts';
import { formatBetterRoutes } from '../../../features/shared/better-route.ts';
import { formatMilliseconds, formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny, formatForeseenFixCommands } from './steps.ts';

/** Does the set hold dumps or snapshots? */
const hasDatabaseDumpsOrSnapshots = ({ components }: RestorePlan): boolean =>
  components.some(
    ({ target: { kind }, artifact }) => (kind !== 'file' && kind !== 'node') || artifact.content.startsWith('pg_dump'),
  );

export function formatNodePlan(result: NodePlanResult): string[] {
  const { plan, names, file, conflicts, network, passedOver, drill, full, now, until, approve, apply, preview } =
    result;
  const { set, sealedAt, manifest, accepted, components, deployment, loses, returns = [], after } = plan;
  const applies = components.some(({ target }) => target.kind !== 'file');
  const hasVolumes = components.some(({ target }) => target.kind === 'volume');
  const titles = TITLES[hasVolumes ? 'volumes' : hasDatabaseDumpsOrSnapshots(plan) ? 'stopped' : 'running'];
  const at = findEarliestRestorePoint(plan);
  const duration = drill
    ? `${formatMilliseconds(drill.rtoMilliseconds)} in the restore test of ${drill.set} at ${drill.endedAt}`
    : undefined;
  return [
    ...formatBetterRoutes([{ name: plan.node, protocol: plan.protocol }]),
    at === undefined
      ? `Plan to restore ${plan.node} from ${set}, taken ${sealedAt} (${formatTimeAgo(sealedAt, now)})`
      : `Plan to restore ${plan.node} to ${at} (${formatTimeAgo(at, now)}), by transaction logs`,
    ...formatTable([
      ['  vault', plan.vault],
      ...(at === undefined
        ? [
            ['  manifest', manifest],
            ['  files', full ? 'verified' : 'verified during the restore'],
          ]
        : [['  settings', `of the databases: from ${set}, taken ${sealedAt} (${formatTimeAgo(sealedAt, now)})`]]),
      ['  usable until', until],
      ...(duration === undefined ? [] : [['  duration', duration]]),
      ...(drill && components.some(({ target }) => target.kind === 'node')
        ? [['', 'that is only for reading the backup: a restore test touches no node, whose import can take hours']]
        : []),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
      ...passedOver.map(({ id, why }) => ['  skipped', `${id}: ${why.join('; ')}`]),
    ]),
    '',
    'It restores:',
    ...components.flatMap(({ component, target, notes = [] }) => [
      `  - ${component}: ${describeTarget(target, names.get(component))}`,
      ...notes.map((note) => `    ${note}`),
    ]),
    ...formatBulletSectionIfAny('The node recovers these by itself:', returns),
    ...formatBulletSectionIfAny('It loses:', loses),
    ...formatBulletSectionIfAny(formatForkWarning(plan), conflicts),
    ...formatBulletSectionIfAny(OTHER_NODES_TITLE, network?.aboutOthers ?? []),
    ...formatForeseenFixCommands(plan.foreseen ?? [], 'after'),
    ...formatForeseenFixCommands(plan.foreseen ?? [], 'before'),
    ...formatCommandSectionIfAny(titles.before, deployment.stop),
    ...(applies
      ? [...formatApprovalInstruction(approve), '', titles.apply, `  ${apply}`]
      : formatManualSteps(plan, result.fetchConfig)),
    ...formatCommandSectionIfAny(titles.after, deployment.start),
    ...formatBulletSectionIfAny('And afterwards:', after),
    '',
    `Written to ${file}. Nothing has been changed.`,
    ...(applies ? [`${titles.preview}, now or later: ${preview}`] : []),
    ...(result.runbook === undefined ? [] : [`All of this is also in ${result.runbook}, for the person who restores.`]),
  ];
}

const formatApprovalInstruction = (approveCommand: string | undefined): string[] =>
  approveCommand === undefined ? [] : ['', `${APPROVAL_TITLE}:`, `  ${approveCommand}`];

/** Databases are restored while the node is stopped; other components are restored into a running node. */
const TITLES = {
  stopped: {
    before: 'First, stop the node:',
    apply: 'Then, when all of it has stopped:',
    after: 'Then start it:',
    preview: 'To check it against the databases',
  },
  volumes: {
    before: 'First, stop the node, and restore the files of its databases:',
    apply: 'Then, while PostgreSQL runs without the node. This verifies what the databases have:',
    after: 'Then start it:',
    preview: 'To check it against the databases',
  },
  running: {
    before: 'First:',
    apply: 'Then, while the new node runs:',
    after: 'Then:',
    preview: 'To check the backup',
  },
} as const;

/** Formats the steps for a plan without a config, which does not know where the node runs. */
function formatManualSteps(plan: RestorePlan, fetchConfig: string | undefined): string[] {
  const withConfig =
    fetchConfig === undefined
      ? []
      : ['For `restore apply` to do that, fetch your config from the vault, and plan again:', `  ${fetchConfig}`];
  return hasDatabaseDumpsOrSnapshots(plan)
    ? [
        '',
        'Then get each file with the command above, and restore it as a superuser:',
        '`pg_restore --create --dbname=postgres FILE`. This also creates the database, with its settings',
        'and permissions. If the server has a database of that name, rename it first, or pg_restore writes into it.',
        'pg_restore skips what the server refuses, so correct its errors before you start the node.',
        ...withConfig,
      ]
    : [
        '',
        'Then get each file with the command above.',
        // Suggest `restore apply` only if the ledger can check that the old node is stopped (`fence`), which it needs.
        ...(getSetLedger(plan.protocol).fence === undefined ? [] : withConfig),
      ];
}
