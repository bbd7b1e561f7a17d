import { dropFailure } from '#core/errors.ts';
import type { Leftover } from '#core/sets/leftovers.ts';
import { type SnapshotJanitor, SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { getHighestQuotaPercent, isQuotaTight } from '#core/snapshots/quota.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import type { AttemptContents } from '#vault/sets/expire.ts';

/**
 * A failed run keeps its snapshots for a day, unless the next backups need the room. `plannedAt`: a time before the plan
 * read the manifests.
 */
export async function addFailedRunsIfQuotaTight(
  plan: RetentionPlan,
  snapshots: SnapshotJanitor,
  plannedAt: Date,
): Promise<RetentionPlan> {
  const failed = plan.leftovers.filter((leftover) => isFailedRunWithSnapshots(leftover, plannedAt));
  if (failed.length === 0) return plan;

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- nothing is deleted early then
  const quotas = await snapshots.fetchQuotas?.().catch(dropFailure(SnapshotsUnavailable));
  if (quotas === undefined || !isQuotaTight(getHighestQuotaPercent(quotas))) return plan;

  const reason = 'its run has failed, and the snapshot quota is tight';
  const leftovers = plan.leftovers.map((each) => (failed.includes(each) ? { ...each, sweep: true, reason } : each));
  return { ...plan, leftovers };
}

function isFailedRunWithSnapshots({ run, sweep }: Leftover<AttemptContents>, plannedAt: Date): boolean {
  const { lease, fence, cited, snapshots } = run;
  if (sweep || cited || lease === undefined || snapshots.length === 0) return false;

  // A run that has ended since then may have written a manifest that the plan has not seen.
  if (Date.parse(lease.at) > plannedAt.getTime()) return false;

  const isSuperseded = fence < lease.fence;
  const hasFailed = fence === lease.fence && lease.state === 'failed';
  return isSuperseded || hasFailed;
}
