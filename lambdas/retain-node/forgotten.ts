import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import type { Trust } from '#vault/logs/trust.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import { FORGET_WAIT_DAYS, readForgetRequests } from '#vault/sets/forget-requests.ts';

/**
 * The backups that `prune --forget` has named, and whose wait has ended. Undefined if none of them is left. Makes no
 * request for a node that is still backed up.
 */
export async function findForgotten(
  plan: RetentionPlan,
  vault: Vault,
  trust: Trust,
  now: Date,
): Promise<ReadonlySet<number> | undefined> {
  const { node, sets } = plan;
  const isRecent = sets.some(
    ({ set }) => now.getTime() - Date.parse(set.row.manifest.sealedAt) < FORGET_WAIT_DAYS * DAY_MS,
  );
  if (sets.length === 0 || isRecent) return undefined;

  const due = (await readForgetRequests(vault, node, trust)).filter(({ dueAt }) => dueAt <= now);
  const forgotten = new Set<number>(due.flatMap(({ seqs }) => seqs));
  return sets.some(({ set }) => forgotten.has(set.seq)) || hasRemains(plan, forgotten) ? forgotten : undefined;
}

/** Whether the removal of one of these backups was interrupted. No other pass finishes it for another scheduler's node. */
export const hasRemains = ({ unfinished }: RetentionPlan, forgotten: ReadonlySet<number>): boolean =>
  unfinished.some(({ stored }) => forgotten.has(stored.manifest.value.seq));
