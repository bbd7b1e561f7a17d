import { BOUNDARY_WORDS, formatSpan } from '#core/history/describe.ts';
import { assessHistory } from '#core/history/gaps.ts';
import { getHistoryUnit } from '#core/history/range.ts';
import type { History } from '#core/history/stretches.ts';
import { buildControl, type Control, OPTIONAL_CONTROLS, type RowParts } from '#core/reports/report.ts';
import { formatPeriod } from '#core/sets/retention-policy.ts';
import { formatCount } from '#core/text/format-count.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { createHistoryReader, type HistoryTerms, hasHistory } from '../history/read.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { type Inventory, takeInventory } from '../sets/inventory.ts';
import { hasDataOutside } from '../sets/presence.ts';
import { buildNodeRows, citeEnds, findPolicyNode, type ReportedNode, type ReportFacts } from './backups.ts';

const HEADING = {
  id: 'history',
  title: OPTIONAL_CONTROLS.history,
  criterion:
    'When this report is made, the ranges of each participant’s and sequencer’s intact backups connect, from the oldest backup that the config’s history period covers to the newest, and no earlier backup of that period was lost with positions of its own.',
} as const;

const RESULTS = { connected: 'met', gaps: 'not-met', unknown: 'unknown' } as const;

const NOT_ASSESSED: RowParts = { result: 'not-applicable', basis: 'recorded', text: 'Its ledger is not assessed.' };

type HistoryReader = ReturnType<typeof createHistoryReader>;

/** Has a row for each node in each vault whose policy has `history`. Undefined if there is none. */
export async function assessLedgerHistory(
  facts: ReportFacts,
  readHistory: HistoryReader,
): Promise<Control | undefined> {
  const findPeriod = (node: ReportedNode) => findPolicyNode(facts, node)?.retention?.history;
  const nodes = facts.nodes.filter((node) => findPeriod(node) !== undefined);
  const ofFirst = await buildNodeRows(nodes, (node) =>
    judgeVault(facts, node, node.inventory, findPeriod(node), readHistory),
  );

  const period = facts.policy?.secondHistory;
  const copied = period === undefined ? [] : facts.nodes.filter(({ isChain }) => !isChain);
  const ofSecond = await buildNodeRows(copied, async (node) => {
    const parts = await judgeSecondVault(facts, node, period);
    return { ...parts, text: `Second vault: ${parts.text}` };
  });

  const rows = [...ofFirst, ...ofSecond];
  return rows.length === 0 ? undefined : buildControl(HEADING, rows);
}

async function judgeVault(
  facts: ReportFacts,
  node: ReportedNode,
  inventory: Inventory | undefined,
  period: HistoryTerms['period'],
  readHistory: HistoryReader,
): Promise<RowParts> {
  const newest = inventory?.rows.at(-1)?.manifest;
  if (newest !== undefined && !hasHistory(newest)) return NOT_ASSESSED;

  const terms = { period, pruningWindows: facts.policy?.pruningWindows };
  const history = inventory && newest && (await readOrAddFinding([], node.node, () => readHistory(inventory, terms)));
  if (history === undefined || facts.trust.size === 0)
    return { result: 'unknown', text: 'No backup could be verified.' };

  return judgeHistory(node, history);
}

async function judgeSecondVault(
  facts: ReportFacts,
  node: ReportedNode,
  period: HistoryTerms['period'],
): Promise<RowParts> {
  const { second, vault: firstVault, trust, now } = facts;
  const newest = node.inventory?.rows.at(-1)?.manifest;
  // Only data in the vault can keep the history there.
  if (newest !== undefined && (!hasHistory(newest) || hasDataOutside(newest))) return NOT_ASSESSED;
  if (second === undefined) return { result: 'unknown', text: 'It was not given.' };

  const takeInventoryOf = (name: string) =>
    takeInventory({ vault: second, firstVault, hasRetention: true, node: name, trust, now: new Date(now) });

  try {
    const inventory = await readOrAddFinding([], node.node, () => takeInventoryOf(node.node));
    return await judgeVault(facts, node, inventory, period, createHistoryReader(second, takeInventoryOf));
  } catch (error) {
    if (!(error instanceof VaultUnavailable)) throw error;
    return { result: 'unknown', text: 'It cannot be read.', details: [error.message] };
  }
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
