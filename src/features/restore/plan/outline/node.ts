import { toPlanOfNode } from '#core/restore/database-plan.ts';
import { findLatestRestorePoint } from '#core/restore/points.ts';
import { describeTarget, goesIntoRunningNode, listPlacedComponents } from '#core/restore/targets.ts';
import { splitCoverage } from '#core/sets/drill.ts';
import { getStepLabel } from '#core/sets/drill-step-labels.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { formatMilliseconds, formatTimeAgo } from '#features/shared/format.ts';
import { formatForkWarning } from '../../shared/wording.ts';
import type { PlannedNode } from '../node/planned.ts';
import { isUndoable, outlinePlan, type PlanOutline, type Row } from './outline.ts';

/** `runbook`: its file, if one is written. */
export function outlineNodePlan(
  ctx: Pick<BaseContext, 'formatCommand'>,
  planned: PlannedNode,
  runbook?: string,
): PlanOutline {
  const { plan, file, names, conflicts, now } = planned;
  const whole = toPlanOfNode(planned);
  const at = findLatestRestorePoint(plan);
  const backup = `from ${plan.set}, taken ${planned.recoveryPoint} (${formatTimeAgo(planned.recoveryPoint, now)})`;
  const route = at === undefined ? backup : `to ${at} (${formatTimeAgo(at, now)}), by transaction logs`;
  const undo = ctx.formatCommand(['restore', 'apply', quoteShellPath(file), '--fenced', '--undo']);

  const ending = [`Written to ${file}. Nothing has been changed.`];
  if (listPlacedComponents(plan).length > 0) ending.push(`To check it, now or later: ${planned.preview}`);
  if (runbook !== undefined) ending.push(`All of this is also in ${runbook}, for the person who restores.`);

  return {
    ...outlinePlan(whole, planned),
    subject: plan.node,
    headline: `Plan to restore ${plan.node} ${route}`,
    details: listDetails(planned, at === undefined ? undefined : backup),
    targets: plan.components.map(({ component, target, notes = [] }) => ({
      component,
      where: describeTarget(target, names.get(component)),
      notes,
    })),
    returns: plan.returns ?? [],
    fork: { warning: formatForkWarning(plan), conflicts },
    otherNodes: planned.otherNodes.map(({ advice }) => advice),
    duration: describeDuration(planned),
    fetchConfig: planned.fetchConfig,
    undo: isUndoable(whole) ? undo : undefined,
    ending,
  };
}

const ONLY_READING = 'that is only for reading the backup: a restore test touches no node, whose import can take hours';

/** `settings`: the backup, if a restore by transaction logs takes only the settings from it. */
function listDetails({ plan, full, until, drill, passedOver }: PlannedNode, settings: string | undefined): Row[] {
  const rows: Row[] = [['vault', plan.vault]];

  if (settings !== undefined) rows.push(['settings', `of the databases: ${settings}`]);
  else rows.push(['manifest', plan.manifest], ['files', full ? 'verified' : 'verified during the restore']);
  rows.push(['usable until', until]);

  if (drill !== undefined) {
    const time = formatMilliseconds(drill.rtoMilliseconds);
    rows.push(['duration', `${time} in the restore test of ${drill.set} at ${drill.endedAt}`]);
    if (goesIntoRunningNode(plan)) rows.push(['', ONLY_READING]);
  }
  for (const { hazard, why } of plan.accepted) rows.push(['accepted', `${hazard}: ${why}`]);
  for (const { id, why } of passedOver) rows.push(['skipped', `${id}: ${why.join('; ')}`]);
  return rows;
}

function describeDuration({ drill }: PlannedNode): NonNullable<PlanOutline['duration']> {
  if (drill === undefined) {
    const text =
      'No restore test has passed yet, so the time is not known. `ledgerhold restore test` measures it, and changes nothing.';
    return { text, steps: [] };
  }

  const { set, endedAt, steps, rtoMilliseconds } = drill;
  return {
    text: `${formatMilliseconds(rtoMilliseconds)} in the last restore test that passed, of ${set} at ${endedAt}:`,
    steps: splitCoverage(steps).steps.map(({ name, milliseconds }) => [
      getStepLabel(name),
      formatMilliseconds(milliseconds),
    ]),
  };
}
