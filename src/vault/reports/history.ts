import { formatCount } from '../../core/format-count.ts';
import { BOUNDARY_WORDS, formatSpan } from '../../core/history/describe.ts';
import { assessHistory, listHistoryGaps } from '../../core/history/gaps.ts';
import { getHistoryUnit } from '../../core/history/range.ts';
import type { HistoryFacts } from '../../core/history/stretches.ts';
import { buildControl, buildRow, type Control, OPTIONAL_CONTROLS, type Row } from '../../core/report/report.ts';
import { formatPeriod } from '../../core/sets/retention-policy.ts';
import { readHistoryFacts } from '../sets/history.ts';
import { readOrAddFinding } from '../verify-log.ts';
import { citeEnds, findPolicyNode, listStoredSets, type ReportedNode, type ReportFacts } from './backups.ts';

const HEADING = {
  id: 'history',
  title: OPTIONAL_CONTROLS.history,
  criterion:
    'When this report is made, the ranges of each participant’s and sequencer’s intact backups connect, from the oldest backup that the config’s history period covers to the newest.',
} as const;

/** Undefined unless the config has `retention.history`. */
export async function assessLedgerHistory(facts: ReportFacts): Promise<Control | undefined> {
  const { vault, trust, policy } = facts;
  const nodes = facts.nodes.filter((node) => findPolicyNode(facts, node)?.retention?.history !== undefined);
  const rows: Row[] = [];
  for (const node of nodes) {
    const period = findPolicyNode(facts, node)?.retention?.history;
    const damaged = new Set(listStoredSets(facts, node).flatMap(({ seq, isDamaged }) => (isDamaged ? seq : [])));
    const reader = { vault, trust, now: new Date(facts.now), period, pruningWindows: policy?.pruningWindows, damaged };
    const history = await readOrAddFinding(
      [],
      node.node,
      async () => (await readHistoryFacts(reader, node.node)) ?? null,
    );
    if (history === null && node.manifests.length > 0)
      rows.push(
        buildRow(node.node, { result: 'not-applicable', basis: 'recorded', text: 'Its ledger is not assessed.' }),
      );
    else if (history && trust.size > 0) rows.push(judgeHistory(node, history));
    else rows.push(buildRow(node.node, { result: 'unknown', text: 'No backup could be verified.' }));
  }
  return rows.length === 0 ? undefined : buildControl(HEADING, rows);
}

function judgeHistory({ node, manifests }: ReportedNode, facts: HistoryFacts): Row {
  const gaps = listHistoryGaps(facts);
  const timelines = assessHistory(facts);
  const ranges = timelines.map(({ component, unit, stretches }) => {
    const parts = stretches.flatMap(({ boundary, spans }) => [
      ...(boundary === undefined ? [] : [`then ${BOUNDARY_WORDS[boundary.cause]}`]),
      ...spans.map((span) => formatSpan(span, unit)),
    ]);
    return `${component}: ${parts.join(', ') || 'no proven range'}`;
  });
  const isProven =
    timelines.length > 0 && timelines.every(({ stretches }) => stretches.some(({ spans }) => spans.length > 0));
  const others = facts.backups.at(-1)?.manifest.components.filter(({ role }) => !getHistoryUnit(role)) ?? [];
  const { period = 'forever' } = facts;
  const kept = `The config keeps it ${period === 'forever' ? 'for ever' : `for ${formatPeriod(period)}`}.`;
  const isBroken = gaps.some(({ cause }) => cause !== 'unproven');
  return buildRow(node, {
    result: isBroken ? 'not-met' : gaps.length > 0 || !isProven ? 'unknown' : 'met',
    basis: 'verified',
    text: `The history has ${gaps.length === 0 ? 'no gap' : formatCount(gaps.length, 'gap')}. ${kept}`,
    details: [
      ...gaps.toReversed().map(({ text }) => text),
      ...ranges,
      ...(others.length === 0 ? [] : [`Not assessed: ${others.map(({ component }) => component).join(', ')}`]),
    ],
    figures: { gaps: gaps.length, backups: facts.backups.length },
    evidence: citeEnds(manifests),
  });
}
