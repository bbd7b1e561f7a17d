import { explainTooOld } from '../../../core/restore/faults.ts';
import { NoSafeSet } from '../../../core/restore/objections.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';
import { getEarliestCaptureStart } from '../../../vault/sets/catalogue.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';

/** Throws `NoSafeSet` if the plan's state has become too old, unless the plan accepts that. */
export function assertNotTooOld(plan: RestorePlan, set: VerifiedSet, now: Date): void {
  const { accepted } = plan;
  const { protocol } = set.proof;
  if (protocol === undefined || accepted.some(({ hazard }) => hazard === 'old')) return;
  const why = explainTooOld(findEarliestRestorePoint(plan) ?? getEarliestCaptureStart(set), now, protocol.restore);
  if (why !== undefined) throw new NoSafeSet(why, [], { id: set.report.set, accept: ['old'] });
}
