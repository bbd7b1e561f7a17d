import { type IntermediateJanitor, isAbandoned, isKeepable, parseCopyPurpose } from '#core/copies/intermediate.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';

/**
 * Deletes the intermediate copies that stay after their setting or the second vault was removed, when the copy workflow
 * can no longer do so. That needs a listing of the whole account, so a node with snapshots looks once a day, and when
 * its last snapshots expire.
 */
export async function deleteAbandonedCopies(
  { node, sets }: RetentionPlan,
  intermediates: IntermediateJanitor,
  now: Date,
): Promise<void> {
  const inRds = sets.filter(({ set }) => listSnapshotReferences(set.stored.manifest.value).length > 0);
  if (inRds.length === 0) return;

  const isLeavingRds = inRds.every(({ keep }) => !keep);
  if (!isLeavingRds && now.getUTCHours() !== chooseHour(node)) return;

  for (const copy of await intermediates.list()) {
    const purpose = parseCopyPurpose(copy);
    if (purpose === undefined || !isKeepable(copy)) continue;

    if (isAbandoned(copy, now) || (isLeavingRds && purpose.snapshot.node === node)) await intermediates.remove(copy);
  }
}

/** Spreads the nodes over the day, because the account shares the rate limit of RDS. */
const chooseHour = (node: string): number => Number.parseInt(sha256(Buffer.from(node)).slice(0, 6), 16) % 24;
