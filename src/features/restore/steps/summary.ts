import { formatIsoSeconds } from '../../../core/names.ts';
import { listRestoredParts, type NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findLatestRestorePoint, isPlannedToLogEnd, LOG_END_NOTE } from '../../../core/restore/points.ts';
import { listRdsTargets } from '../../../core/restore/rds.ts';
import { getTargetForm } from '../../../core/restore/targets.ts';
import { formatSeconds, formatTimeAgo } from '../../shared/format.ts';
import type { Recovering } from '../contracts/kind.ts';
import type { Recovery } from '../contracts/recovery.ts';
import { describePlannedPart, formatPartId, listOtherNodeCautionTexts, listSetCautions } from '../shared/wording.ts';

export function summarizeRecovery(
  recovering: Recovering,
): Required<Pick<Recovery, 'summary' | 'loses' | 'overview' | 'cleanUp'>> {
  const { source, plan, sets } = recovering;
  const now = source.ctx.clock.now();
  const summary = 'parts' in plan ? summarizeNetwork(plan, now) : summarizeNode(plan, now);
  const isNoted = sets.some((set) => isPlannedToLogEnd(set.plan));
  const caution = isNoted || source.options?.points?.at === 'latest' ? [LOG_END_NOTE] : [];
  const amount = describeAmountLost(recovering, now);
  const kept = sets.flatMap((set) =>
    listRdsTargets(set.plan).flatMap(([, { replaces }]) => (replaces?.resourceId === undefined ? [] : replaces.keptAs)),
  );
  return {
    summary: [...summary, ...(isNoted ? [] : caution)],
    loses: [amount, ...plan.loses],
    overview: [summary[0], `It loses ${amount}.`, ...caution].join(' '),
    cleanUp: [...new Set(kept)].map((name) => `No stack has ${name}. Delete it when you no longer need it.`),
  };
}

export function summarizeNode(plan: RestorePlan, now: Date): string[] {
  const at = findLatestRestorePoint(plan);
  const route = at === undefined ? `from ${plan.set}, taken` : `by its transaction logs, to ${at},`;
  const isKept = plan.components.some(({ target }) => getTargetForm(target).changes === 'databases');
  return [
    `Restore ${plan.node} ${route} ${formatTimeAgo(at ?? plan.sealedAt, now)}.${isKept ? ' The old databases are kept.' : ''}`,
  ];
}

function summarizeNetwork(plan: NetworkPlan, now: Date): string[] {
  const parts = listRestoredParts(plan);
  const nodes = [...new Set(parts.map(({ node }) => node))].join(', ');
  const sets = [...new Set(parts.flatMap(({ choice }) => (choice.kind === 'set' ? choice.set : [])))];
  const times = parts.flatMap(({ choice }) => (choice.kind === 'time' ? Date.parse(choice.at) : []));
  const at = times.length === 0 ? undefined : formatIsoSeconds(Math.max(...times));
  const routes = [
    ...(sets.length === 0 ? [] : [`from ${sets.join(', ')}`]),
    ...(at === undefined ? [] : [`by transaction logs, to ${at}, ${formatTimeAgo(at, now)}`]),
  ];
  return [
    `Restore ${nodes} ${routes.join(', and ')}. The old databases are kept.`,
    ...plan.parts.map((part) => `  ${formatPartId(part)} ${describePlannedPart(part)}`),
    ...listSetCautions(plan),
    ...listOtherNodeCautionTexts(plan),
  ];
}

/** An upper bound, because the node may have stopped earlier, and may get a part again from its network. */
function describeAmountLost({ source, plan, sets }: Recovering, now: Date): string {
  const parts = listRestoredParts(plan);
  const points = parts.flatMap(({ choice }) => (choice.kind === 'time' ? Date.parse(choice.at) : []));
  const backups = sets
    .filter((set) => parts.some(({ choice }) => choice.kind === 'set' && choice.set === set.plan.set))
    .map(({ manifest }) => Date.parse(manifest.sealedAt));
  const since = Math.min(...backups, points.length === 0 ? now.getTime() : Math.max(...points));
  const span = formatSeconds(Math.max(0, Math.ceil((now.getTime() - since) / 1000)));
  const amount = `the changes after ${formatIsoSeconds(since)} (${span} so far)`;
  return backups.length === 0 && source.options?.points?.at === 'latest'
    ? `at most ${amount}, and none of them if the log reaches the node’s stop, for which the run waits`
    : amount;
}
