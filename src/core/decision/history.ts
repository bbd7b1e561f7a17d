/**
 * A node that prunes has only a range of its ledger in each backup. The *cover* is the fewest good backups whose ranges
 * contain every transaction of `retention.history`: from each chosen backup, it jumps to the newest one that still
 * connects. A doubtful component replaces none, but is added if it alone has a range. A damaged one is never chosen.
 * `../history` has the arithmetic of ranges.
 */

import { chooseHistoryCover, type HistoryCover } from '../history/cover.ts';
import type { ComponentState, HistoryBackup } from '../history/facts.ts';
import { buildHistory, type History } from '../history/stretches.ts';
import type { Fact } from '../restore/faults.ts';
import type { LedgerFacts, NodeFacts } from './facts.ts';

export interface RetainedHistory {
  readonly facts: History;
  /** Absent unless the policy has `history`. */
  readonly cover?: HistoryCover;
}

export function planHistory(node: NodeFacts): RetainedHistory {
  const { backups, policy, recoveries = [], pruningWindows, hasAcceptedGap } = node;
  const entries = backups.flatMap(({ ledger }) => ledger ?? []).map(toHistoryEntry);
  const facts = buildHistory({ backups: entries, recoveries, period: policy.history, pruningWindows });
  if (policy.history === undefined) return { facts };

  return { facts, cover: chooseHistoryCover(facts, hasAcceptedGap) };
}

export const toHistoryEntry = (ledger: LedgerFacts): HistoryBackup => ({
  manifest: ledger.manifest,
  hasDefect: ledger.hasDefect,
  isOpened: ledger.opens === true,
  getState: (name) => judgeComponent(ledger, name),
  isRead: (name) => ledger.components.some(({ component, isRead }) => component === name && isRead),
});

/** Damage to the data of another component does not count. */
function judgeComponent(ledger: LedgerFacts, name: string): Fact<ComponentState> {
  const own = ledger.components.find(({ component }) => component === name);
  if (own === undefined || own.isWhole === false) return 'damaged';
  if (own.hasFailedRestore || ledger.hasDamagedReceipt || ledger.opens === false) return 'doubtful';

  return own.isWhole === true ? 'good' : own.isWhole;
}
