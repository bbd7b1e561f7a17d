import { isSetNode } from '#config/order.ts';
import { findHistoryAlternative } from '#config/retention/history.ts';
import type { Config } from '#config/schema.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import { assignNodes, type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { formatSpan } from '#core/history/describe.ts';
import { assessHistory, type HistoryGap, listHistoryGaps } from '#core/history/gaps.ts';
import { formatLinkId } from '#core/history/links.ts';
import { hasPruned } from '#core/history/range.ts';
import { type History, listLinks } from '#core/history/stretches.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readNotes } from '#core/sets/notes.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { getNodeRetention } from '../../backup/snapshot-budget.ts';
import { readNodeHistory } from '../../shared/inventory/history.ts';
import type { Check, CheckContext } from '../check.ts';

/** Reads the manifest of every kept backup, so only `doctor` runs it. */
export const historyCheck: Check = {
  id: 'history',
  title: 'ledger history',
  run: async (ctx) =>
    (await mapNodes(ctx.setNodes, async (node) => assignNodes([node.name], await checkHistory(ctx, node)))).flat(),
};

async function checkHistory(ctx: CheckContext, node: SetNode): Promise<CheckFinding[]> {
  const policy = getNodeRetention(ctx.config, node);
  const keepsHistory = policy.history !== undefined;
  if (hasArchiveWithHistory(ctx.config, node)) return [];
  if (!keepsHistory && !isPruning(node, await findNewestManifest(ctx.vault, node.name))) return [];

  const history = await readNodeHistory(ctx, node.name);
  if (!keepsHistory && !keepsAll(policy)) return [describeExpiringHistory(node, history)];

  const gaps = history === undefined ? [] : checkGaps(node, history);
  return keepsHistory && ctx.config.readBack?.perDay === 0 ? [describeNoReadBack(node), ...gaps] : gaps;
}

const hasArchiveWithHistory = ({ nodes }: Config, { name }: SetNode): boolean =>
  nodes
    .filter(isSetNode)
    .some((each) => 'archiveOf' in each && each.archiveOf === name && each.retention?.history !== undefined);

const describeNoReadBack = ({ name }: SetNode): CheckFinding =>
  toWarnFinding(
    'HISTORY_NEEDS_READ_BACK',
    `with \`retention.history\`, backups of ${name} expire only after others were read back, and the read-back is off`,
    'Raise `readBack.perDay`, or schedule `ledgerhold verify --all`.',
  );

function isPruning({ pruningWindow }: SetNode, newest: Manifest | undefined): boolean {
  if (pruningWindow !== undefined || newest === undefined) return pruningWindow !== undefined;
  const hasSchedule = newest.components.some(({ component }) => readNotes(newest, component).pruningSeconds);
  return hasSchedule || hasPruned(newest);
}

function checkGaps({ name }: SetNode, history: History): CheckFinding[] {
  const gaps = listHistoryGaps(history);
  const newest = gaps.at(-1);
  const see = `See \`ledgerhold history --node ${name}\`, and docs/runbooks/history-gap.md.`;
  if (newest !== undefined) {
    const count = gaps.length > 1 ? `${gaps.length} gaps, and in the newest` : 'a gap:';
    const text = `the history of ${name} has ${count} ${newest.text}`;
    return [toWarnFinding('HISTORY_INCOMPLETE', text, `${explainInternalPruning(history, gaps)}${see}`)];
  }
  if (history.period === undefined) return [];
  const { status, notChecked } = assessHistory(history);
  if (status === 'connected') return [toOkFinding(`${name}: the history has no gap`)];
  return [
    toWarnFinding(
      'HISTORY_UNKNOWN',
      `the history of ${name} is not known: ${notChecked[0] ?? 'no good backup has a range'}`,
      see,
    ),
  ];
}

/** Empty unless a participant has pruned only its internal stores where a gap is. */
function explainInternalPruning({ timelines }: History, gaps: readonly HistoryGap[]): string {
  for (const timeline of timelines) {
    const own = gaps.filter(({ component }) => component === timeline.component);
    const link = listLinks(timeline).findLast(({ notes: { internallyPrunedUpTo = 0n } }) =>
      own.some(({ after = 0n }) => after < internallyPrunedUpTo),
    );
    if (link === undefined) continue;
    const { prunedUpTo, internallyPrunedUpTo } = link.notes;
    const cause = `${timeline.component} has pruned its internal stores up to offset ${internallyPrunedUpTo}.`;
    return prunedUpTo === internallyPrunedUpTo
      ? `${cause} That counts as pruning, because Canton 3.4 then deletes the archived contracts. `
      : `${cause} Earlier backups counted that as pruning, but ${formatLinkId(link)} may have these offsets: hold it. `;
  }
  return '';
}

function describeExpiringHistory(node: SetNode, history: History | undefined): CheckFinding {
  const [gap] = (history ? assessHistory(history).timelines : []).flatMap(({ component, unit, stretches }) =>
    stretches.flatMap(({ gaps }) =>
      gaps.flatMap((each) => (each.cause === 'unproven' ? [] : `${formatSpan(each, unit)} of ${component}`)),
    ),
  );
  const text = `${node.name} prunes its history, so old transactions will be in no backup of this vault once their backups expire${gap === undefined ? '' : `, as ${gap} are already`}`;
  const alternative = findHistoryAlternative(node);
  return toWarnFinding(
    'PRUNED_HISTORY_EXPIRES',
    text,
    alternative === undefined
      ? advise`If you must keep them, set ${setting('retention.history', '7 years')}: docs/ledger-history.md.${DEPLOY}`
      : `If you must keep them, use ${alternative}: docs/ledger-history.md.`,
  );
}
