import { RPO_FACTOR } from '#core/alarms/alarms.ts';
import type { Maintenance } from '#core/alarms/maintenance.ts';
import { toInstant } from '#core/names.ts';
import { type LossGap, measureLoss, type Objective } from '#core/reports/loss.ts';
import { buildControl, buildRow, type Control, type RowParts } from '#core/reports/report.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readMaintenanceHistory } from '../records/maintenance.ts';
import { citeEnds, getBasis, type ReportedBackup, type ReportedNode, type ReportFacts } from './backups.ts';
import { judgeByObjectives } from './objectives.ts';

const HEADING = {
  id: 'rpo',
  title: 'Recovery point objective (RPO) kept',
  criterion: `At every moment of the period, the newest backup’s data was at most ${RPO_FACTOR} times the backup interval old. Backups that are damaged now do not count.`,
} as const;

export async function assessRpo(facts: ReportFacts): Promise<Control> {
  const maintenance = await readMaintenanceHistory({ ...facts, network: facts.verified.network }, new Date(facts.now));
  const rows = await mapConcurrent(facts.nodes, async (node) => {
    const { details = [], ...judged } = await judgeByObjectives(facts, node, (each) => judgeRpo(facts, node, each));
    const announced = maintenance.filter((each) => each.node === node.node);
    return buildRow(node.node, { ...judged, details: [...details, ...describeMaintenance(announced, facts)] });
  });
  return buildControl(HEADING, rows);
}

const formatDuration = (milliseconds: number): string => formatSeconds(milliseconds / 1000);

function judgeRpo(facts: ReportFacts, node: ReportedNode, objectives: readonly Objective[] | undefined): RowParts {
  const { period, policy } = facts;
  const usable = [node.before ?? [], node.inPeriod].flat().filter(({ status }) => status !== 'violated');
  const { worst, gaps } = measureLoss(usable, objectives ?? [{ since: -Infinity, maxLoss: Infinity }], period);
  const measured = usable.length === 0 ? '' : `At worst, a restore would have lost ${formatDuration(worst.loss)}.`;
  const cited = { evidence: [worst.after, ...gaps.map(({ after }) => after), ...citeEnds(usable)] };
  if (objectives === undefined) {
    const isRetired = policy?.nodes.some((each) => each.node === node.node) === false && node.inPeriod.length === 0;
    if (isRetired) return { result: 'not-applicable', basis: 'recorded', text: 'No longer in the config.', ...cited };
    return { result: 'unknown', text: `${measured} No config or intact setting gives its objective.`.trim(), ...cited };
  }
  const sumGaps = (kind: LossGap<ReportedBackup>['kind']) =>
    gaps.reduce((sum, gap) => sum + (gap.kind === kind ? gap.to - gap.from : 0), 0);
  const exceeded = sumGaps('exceeded');
  const off = sumGaps('off');
  const unknown = sumGaps('unknown');
  if (off === period.to - period.from)
    return { result: 'not-applicable', basis: 'recorded', text: 'Scheduled backups were off.', ...cited };
  const inForce = objectives.filter(
    ({ since }, index) => since < period.to && (objectives[index + 1]?.since ?? Infinity) > period.from,
  );
  const limits = [...new Set(inForce.flatMap(({ maxLoss }) => maxLoss ?? []))];
  const objective = `The objective was ${limits.map(formatDuration).join(', then ')}`;
  const hasNoBackup = usable.length === 0 && (node.manifests.length === 0 || node.inPeriod.length > 0);
  // A chain's settings are not signed. They can excuse time only by a change in the period, or by switching it off.
  const dependsOnSettings = off > 0 || inForce.length > 1;
  const isOffToday =
    policy !== undefined &&
    !node.isChain &&
    !policy.nodes.some((each) => each.node === node.node && (each.enabled || each.chain));
  const isEndUnrecorded = isOffToday && objectives.at(-1)?.maxLoss !== null;
  const basis = node.misdated.length > 0 ? 'unknown' : getBasis(usable);
  return {
    result: exceeded > 0 || hasNoBackup ? 'not-met' : unknown > 0 || usable.length === 0 ? 'unknown' : 'met',
    basis: basis === 'verified' && (dependsOnSettings || usable.length === 0) ? 'recorded' : basis,
    text:
      usable.length === 0
        ? `There is no intact backup from before the end of the period. ${objective}.`
        : `${measured} ${objective}${exceeded > 0 ? `, and was exceeded for ${formatDuration(exceeded)}` : ''}.`,
    details: [
      ...gaps.map((gap) => describeGap(gap, facts)),
      ...(isEndUnrecorded
        ? [`Not scheduled in today’s config; \`ledgerhold prune --node ${node.node}\` records that`]
        : []),
      ...node.misdated.map((id) => `${id} is dated after a later backup: a clock was wrong`),
    ],
    figures: {
      worstLossSeconds: Math.round(worst.loss / 1000),
      objectiveSeconds: (limits.at(-1) ?? 0) / 1000,
      exceededSeconds: Math.round(exceeded / 1000),
    },
    gaps: gaps.map(({ from, to, kind }) => ({ from: toInstant(new Date(from)), to: toInstant(new Date(to)), kind })),
    ...cited,
  };
}

export function describeGap({ from, to, kind, after }: LossGap<ReportedBackup>, { formatTime }: ReportFacts): string {
  const what = {
    exceeded: `exceeded${after === undefined ? '' : `, after ${after.id}`}`,
    off: 'backups were off; not counted',
    unknown: 'no backup yet; the vault does not say whether the node existed',
  }[kind];
  return `${formatTime(from)} to ${formatTime(to)}: ${what}`;
}

/** Maintenance explains a gap, but does not excuse it: the data could have been lost all the same. */
const describeMaintenance = (all: readonly Maintenance[], { period, formatTime }: ReportFacts): string[] =>
  all.flatMap(({ reason, by, ...times }) => {
    const from = Date.parse(times.from);
    const until = Date.parse(times.until);
    if (from >= period.to || until <= period.from) return [];
    return `${formatTime(from)} to ${formatTime(until)}: ${by} announced maintenance: ${reason}`;
  });
