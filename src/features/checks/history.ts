import { findHistoryAlternative } from '../../config/history.ts';
import { isSetNode } from '../../config/order.ts';
import type { Config } from '../../config/schema.ts';
import { advise, DEPLOY, setting } from '../../core/checks/remedy.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '../../core/checks/results.ts';
import { formatSpan } from '../../core/history/describe.ts';
import { assessHistory, listHistoryGaps } from '../../core/history/gaps.ts';
import { hasPruned } from '../../core/history/range.ts';
import type { HistoryFacts } from '../../core/history/stretches.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { PRUNING_FACT } from '../../core/sets/pruning-windows.ts';
import { keepsAll } from '../../core/sets/retention-policy.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import { findNewestManifest } from '../../vault/sets/newest.ts';
import { getNodeRetention } from '../backup/snapshot-budget.ts';
import { readNodeHistoryFacts } from '../shared/history.ts';
import type { Check } from './check.ts';

/** Reads the manifest of every kept backup, so only `doctor` runs it. */
export const historyCheck: Check = {
  id: 'history',
  title: 'ledger history',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const node of ctx.setNodes) {
      const policy = getNodeRetention(ctx.config, node);
      if (hasArchiveWithHistory(ctx.config, node)) continue;
      if (policy.history !== undefined && ctx.config.readBack?.perDay === 0) findings.push(describeNoReadBack(node));
      if (policy.history === undefined && !isPruning(node, await findNewestManifest(ctx.vault, node.name))) continue;
      const facts = await readNodeHistoryFacts(ctx, node.name);
      if (policy.history === undefined && !keepsAll(policy)) findings.push(describeExpiringHistory(node, facts));
      else if (facts !== undefined) findings.push(...checkGaps(node, facts));
    }
    return findings;
  },
};

const hasArchiveWithHistory = ({ nodes }: Config, { name }: SetNode): boolean =>
  nodes
    .filter(isSetNode)
    .some((each) => 'archiveOf' in each && each.archiveOf === name && each.retention?.history !== undefined);

const describeNoReadBack = ({ name }: SetNode): CheckFinding =>
  toWarnFinding(
    `with \`retention.history\`, backups of ${name} expire only after others were read back, and the read-back is off`,
    'Raise `readBack.perDay`, or schedule `ledgerhold verify --all`.',
  );

function isPruning({ pruningWindow }: SetNode, newest: Manifest | undefined): boolean {
  const hasSchedule = Object.keys(newest?.facts ?? {}).some((name) => name.endsWith(`.${PRUNING_FACT}`));
  return pruningWindow !== undefined || hasSchedule || (newest !== undefined && hasPruned(newest));
}

function checkGaps({ name }: SetNode, facts: HistoryFacts): CheckFinding[] {
  const gaps = listHistoryGaps(facts);
  const newest = gaps.at(-1);
  if (newest === undefined && facts.period === undefined) return [];
  if (newest === undefined) return [toOkFinding(`${name}: the history has no gap`)];
  const count = gaps.length > 1 ? `${gaps.length} gaps, and in the newest` : 'a gap:';
  const remedy = `See \`ledgerhold history --node ${name}\`, and docs/runbooks/history-gap.md.`;
  return [toWarnFinding(`the history of ${name} has ${count} ${newest.text}`, remedy)];
}

function describeExpiringHistory(node: SetNode, facts: HistoryFacts | undefined): CheckFinding {
  const [gap] = (facts ? assessHistory(facts) : []).flatMap(({ component, unit, stretches }) =>
    stretches.flatMap(({ gaps }) =>
      gaps.flatMap((each) => (each.cause === 'unproven' ? [] : `${formatSpan(each, unit)} of ${component}`)),
    ),
  );
  const text = `${node.name} prunes its history, so old transactions will be in no backup once their backups expire${gap === undefined ? '' : `, as ${gap} are already`}`;
  const alternative = findHistoryAlternative(node);
  return toWarnFinding(
    text,
    alternative === undefined
      ? advise`If you must keep them, set ${setting('retention.history', '7 years')}: docs/retention.md.${DEPLOY}`
      : `If you must keep them, use ${alternative}: docs/retention.md.`,
  );
}
