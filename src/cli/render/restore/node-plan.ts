import { findLatestRestorePoint } from '../../../core/restore/points.ts';
import { describeTarget, goesIntoRunningNode, listPlacedComponents } from '../../../core/restore/targets.ts';
import type { NodePlanResult } from '../../../features/restore/plan/node/plan.ts';
import { formatForkWarning, OTHER_NODES_TITLE } from '../../../features/restore/shared/wording.ts';
import { formatMilliseconds, formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatRecoverySteps } from './steps.ts';

export function formatNodePlan(result: NodePlanResult, render: RenderAdvice): string[] {
  const { plan, names, file, conflicts, passedOver, drill, full, now, until, preview, fetchConfig } = result;
  const { set, manifest, accepted, components, loses, returns = [], after } = plan;
  const others = result.otherNodes.map(({ advice }) => render(advice));
  const applies = listPlacedComponents(plan).length > 0;
  const at = findLatestRestorePoint(plan);
  const taken = `taken ${result.recoveryPoint} (${formatTimeAgo(result.recoveryPoint, now)})`;
  const duration = drill
    ? `${formatMilliseconds(drill.rtoMilliseconds)} in the restore test of ${drill.set} at ${drill.endedAt}`
    : undefined;
  return [
    at === undefined
      ? `Plan to restore ${plan.node} from ${set}, ${taken}`
      : `Plan to restore ${plan.node} to ${at} (${formatTimeAgo(at, now)}), by transaction logs`,
    ...formatTable([
      ['  vault', plan.vault],
      ...(at === undefined
        ? [
            ['  manifest', manifest],
            ['  files', full ? 'verified' : 'verified during the restore'],
          ]
        : [['  settings', `of the databases: from ${set}, ${taken}`]]),
      ['  usable until', until],
      ...(duration === undefined ? [] : [['  duration', duration]]),
      ...(drill && goesIntoRunningNode(plan)
        ? [['', 'that is only for reading the backup: a restore test touches no node, whose import can take hours']]
        : []),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
      ...passedOver.map(({ id, why }) => ['  skipped', `${id}: ${why.join('; ')}`]),
    ]),
    ...result.facts,
    '',
    'It restores:',
    ...components.flatMap(({ component, target, notes = [] }) => [
      `  - ${component}: ${describeTarget(target, names.get(component))}`,
      ...notes.map((note) => `    ${render(note)}`),
    ]),
    ...formatBulletSectionIfAny('The node recovers these by itself:', returns),
    ...formatBulletSectionIfAny('It loses:', loses),
    ...formatBulletSectionIfAny(render(formatForkWarning(plan)), conflicts),
    ...formatBulletSectionIfAny(OTHER_NODES_TITLE, others),
    ...formatRecoverySteps(result.steps, fetchConfig === undefined ? result.run : undefined, render),
    ...(fetchConfig === undefined
      ? []
      : ['', 'For `restore run` to carry them out, first fetch your config from the vault:', `  ${fetchConfig}`]),
    ...formatBulletSectionIfAny('And afterwards:', after.map(render)),
    '',
    `Written to ${file}. Nothing has been changed.`,
    ...(applies ? [`To check it, now or later: ${preview}`] : []),
    ...(result.runbook === undefined ? [] : [`All of this is also in ${result.runbook}, for the person who restores.`]),
  ];
}
