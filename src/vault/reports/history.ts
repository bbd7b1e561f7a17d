import { BOUNDARY_WORDS, formatSpan } from '../../core/history/describe.ts';
import { assessHistory } from '../../core/history/gaps.ts';
import { getHistoryUnit } from '../../core/history/range.ts';
import type { History } from '../../core/history/stretches.ts';
import { buildControl, type Control, OPTIONAL_CONTROLS, type RowParts } from '../../core/reports/report.ts';
import { formatPeriod } from '../../core/sets/retention-policy.ts';
import { formatCount } from '../../core/text/format-count.ts';
import { type createHistoryReader, hasHistory } from '../history/read.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { buildNodeRows, citeEnds, findPolicyNode, type ReportedNode, type ReportFacts } from './backups.ts';

const HEADING = {
  id: 'history',
  title: OPTIONAL_CONTROLS.history,
  criterion:
    'When this report is made, the ranges of each participant’s and sequencer’s intact backups connect, from the oldest backup that the config’s history period covers to the newest, and no earlier backup of that period was lost with positions of its own.',
} as const;

const RESULTS = { connected: 'met', gaps: 'not-met', unknown: 'unknown' } as const;

/** Undefined unless the config has `retention.history`. */
export async function assessLedgerHistory(
  facts: ReportFacts,
  readHistory: ReturnType<typeof createHistoryReader>,
): Promise<Control | undefined> {
  const findPeriod = (node: ReportedNode) => findPolicyNode(facts, node)?.retention?.history;
  const judge = async (node: ReportedNode): Promise<RowParts> => {
    const { inventory } = node;
    const newest = inventory?.rows.at(-1)?.manifest;
    if (newest !== undefined && !hasHistory(newest))
      return { result: 'not-applicable', basis: 'recorded', text: 'Its ledger is not assessed.' };
    const terms = { period: findPeriod(node), pruningWindows: facts.policy?.pruningWindows };
    const history = inventory && newest && (await readOrAddFinding([], node.node, () => readHistory(inventory, terms)));
    if (history === undefined || facts.trust.size === 0)
      return { result: 'unknown', text: 'No backup could be verified.' };
    return judgeHistory(node, history);
  };
  const nodes = facts.nodes.filter((node) => findPeriod(node) !== undefined);
  const rows = await buildNodeRows(nodes, judge);
  return rows.length === 0 ? undefined : buildControl(HEADING, rows);
}

function judgeHistory({ manifests }: ReportedNode, history: History): RowParts {
  const { status, gaps, timelines, notChecked } = assessHistory(history);
  const ranges = timelines.map(({ component, unit, stretches }) => {
    const parts = stretches.flatMap(({ boundary, spans }) => [
      ...(boundary === undefined ? [] : [`then ${BOUNDARY_WORDS[boundary.cause]}`]),
      ...spans.map((span) => formatSpan(span, unit)),
    ]);
    return `${component}: ${parts.join(', ') || 'no proven range'}`;
  });
  const others = history.backups.at(-1)?.manifest.components.filter(({ role }) => !getHistoryUnit(role)) ?? [];
  const { period = 'forever' } = history;
  const kept = `The config keeps it ${period === 'forever' ? 'for ever' : `for ${formatPeriod(period)}`}.`;
  const count = gaps.length === 0 ? 'no gap' : formatCount(gaps.length, 'gap');
  return {
    result: RESULTS[status],
    basis: 'verified',
    text: `${status === 'unknown' ? 'It is not known whether the history is complete' : `The history has ${count}`}. ${kept}`,
    details: [
      ...notChecked.slice(-1),
      ...gaps.toReversed().map(({ text }) => text),
      ...ranges,
      ...(others.length === 0 ? [] : [`Not assessed: ${others.map(({ component }) => component).join(', ')}`]),
    ],
    figures: { gaps: gaps.length, backups: history.backups.length },
    evidence: citeEnds(manifests),
  };
}
