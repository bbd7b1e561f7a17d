import type { RetentionPlan } from './retain.ts';

/**
 * Changes a plan so that it also expires damaged backups, if a newer one is whole and verified. Retention never does
 * this by itself, because it would hide the damage. But a deleted snapshot cannot be put back.
 */
export function expireDamagedSetsToo(plan: RetentionPlan): RetentionPlan {
  const damagedSeqs = new Set(plan.damaged.map(({ set }) => set.seq));
  const isExpiring = (seq: number) => damagedSeqs.has(seq) && seq < plan.newestGoodSeq && !plan.blocked.has(seq);
  return {
    ...plan,
    sets: plan.sets.map((each) => (isExpiring(each.set.seq) ? { ...each, keep: false } : each)),
    damaged: plan.damaged.filter(({ set }) => !isExpiring(set.seq)),
  };
}
