import { toInstant } from '#core/names.ts';
import { measureLoss, type Objective } from '#core/reports/loss.ts';
import {
  buildControl,
  buildRow,
  type Control,
  type NodeObjectives,
  OPTIONAL_CONTROLS,
  type Row,
  type RowParts,
} from '#core/reports/report.ts';
import { COLD_TEST_CAVEAT, hasRunOnColdStorage } from '#core/restore/lazy-loading.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { getDrillsPrefix } from '../layout/layout.ts';
import { readLog } from '../logs/numbered.ts';
import { citeEnds, findPolicyNode, getBasis, listProblems, type ReportedNode, type ReportFacts } from './backups.ts';
import { judgeByObjectives } from './objectives.ts';
import { describeGap } from './rpo.ts';

const HEADING = {
  id: 'objectives',
  title: OPTIONAL_CONTROLS.objectives,
  criterion:
    'At every moment of the period, a restore would have lost no more than the config’s objective, and no restore test took longer than its objective.',
} as const;

/** Undefined unless the config has `objectives`. */
export async function assessTargets(facts: ReportFacts): Promise<Control | undefined> {
  const rows: Row[] = [];
  for (const node of facts.nodes) {
    const objectives = findPolicyNode(facts, node)?.objectives ?? {};
    const { dataLoss, recoveryTime } = objectives;
    if (dataLoss !== undefined) {
      const loss = await judgeByObjectives(facts, node, (each) => judgeLoss(facts, node, dataLoss, objectives, each));
      rows.push(buildRow(node.node, loss));
    }
    if (recoveryTime !== undefined) rows.push(buildRow(node.node, await judgeRecoveryTime(facts, node, recoveryTime)));
  }
  return rows.length === 0 ? undefined : buildControl(HEADING, rows);
}

function judgeLoss(
  facts: ReportFacts,
  node: ReportedNode,
  limitSeconds: number,
  { isContinuous }: NodeObjectives,
  schedules: readonly Objective[] = [{ since: -Infinity, maxLoss: 0 }],
): RowParts {
  const { period } = facts;
  const usable = [node.before ?? [], node.inPeriod].flat().filter(({ status }) => status !== 'violated');
  // The objective applies whenever backups were on, whatever their interval was.
  const limits = schedules
    .map(({ since, maxLoss }) => ({ since, maxLoss: maxLoss === null ? null : limitSeconds * 1000 }))
    .filter(({ maxLoss }, index, all) => maxLoss !== all[index - 1]?.maxLoss);
  const { worst, gaps } = measureLoss(usable, limits, period);
  const objective = `The objective for data loss is ${formatSeconds(limitSeconds)}.`;
  if (gaps.some(({ kind, from, to }) => kind === 'off' && from === period.from && to === period.to))
    return { result: 'not-applicable', basis: 'recorded', text: `Scheduled backups were off. ${objective}` };
  if (usable.length === 0)
    return { result: 'not-met', basis: 'recorded', text: `There is no intact backup. ${objective}` };
  const isExceeded = gaps.some(({ kind }) => kind === 'exceeded');
  const isUnknown = isExceeded ? isContinuous === true : gaps.some(({ kind }) => kind === 'unknown');
  const unseen = isExceeded && isContinuous ? ' Its transaction log or replica is not assessed.' : '';
  return {
    result: isUnknown ? 'unknown' : isExceeded ? 'not-met' : 'met',
    basis: node.misdated.length > 0 ? 'unknown' : getBasis(usable),
    text: `At worst, the restore of a backup would have lost ${formatSeconds(worst.loss / 1000)}. ${objective}${unseen}`,
    details: gaps.map((gap) => describeGap(gap, facts)),
    figures: { worstLossSeconds: Math.round(worst.loss / 1000), objectiveSeconds: limitSeconds },
    gaps: gaps.map(({ from, to, kind }) => ({ from: toInstant(new Date(from)), to: toInstant(new Date(to)), kind })),
    evidence: [worst.after, ...citeEnds(usable)],
  };
}

async function judgeRecoveryTime(facts: ReportFacts, { node }: ReportedNode, limitSeconds: number): Promise<RowParts> {
  const { vault, verified, period, trust, formatTime } = facts;
  const objective = `The objective for recovery time is ${formatSeconds(limitSeconds)}.`;
  const prefix = getDrillsPrefix(node);
  if (listProblems(verified.findings).some(({ about }) => about.startsWith(prefix)))
    return { result: 'unknown', text: `Records of its tests fail verification. ${objective}` };
  const measured = (await readLog(vault, prefix, DrillRecord)).filter(
    ({ value }) => value.outcome === 'passed' && value.rtoMilliseconds > 0 && Date.parse(value.endedAt) < period.to,
  );
  const inPeriod = measured.filter(({ value }) => Date.parse(value.endedAt) >= period.from);
  const counted = inPeriod.length > 0 ? inPeriod : measured.slice(-1);
  const [slowest] = counted.toSorted((a, b) => b.value.rtoMilliseconds - a.value.rtoMilliseconds);
  if (slowest === undefined) return { result: 'unknown', text: `No restore test has measured it. ${objective}` };
  const { set, endedAt, rtoMilliseconds } = slowest.value;
  const which = inPeriod.length > 0 ? 'The slowest test of the period' : 'The last test before the period';
  // One test that has warmed the databases proves the objective, and a quicker one without that does not refute it.
  const isCold = counted.every(({ value }) => hasRunOnColdStorage(value));
  const withinLimit = isCold ? 'unknown' : 'met';
  const took = `took ${formatSeconds(rtoMilliseconds / 1000)}.${isCold ? ` ${COLD_TEST_CAVEAT}` : ''}`;
  return {
    result: rtoMilliseconds <= limitSeconds * 1000 ? withinLimit : 'not-met',
    basis: trust.size > 0 ? 'verified' : 'unknown',
    text: `${which}, of ${set} on ${formatTime(endedAt)}, ${took} ${objective}`,
    figures: { recoverySeconds: rtoMilliseconds / 1000, objectiveSeconds: limitSeconds },
    evidence: [slowest],
  };
}
