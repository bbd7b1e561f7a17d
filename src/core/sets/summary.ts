import * as z from 'zod';
import { Instant, NodeName, Seq, Sha256 } from '../names.ts';
import type { EndReceipt } from './receipts.ts';

/**
 * Says which of a node's backups have expired and left nothing to delete, so that readers can skip them. An expired
 * backup stays expired, so an old summary is still true.
 */
export const RetentionSummary = z.strictObject({
  format: z.literal('ledgerhold/retention-summary/1'),
  node: NodeName,
  /** The newest backup that the summary is about, and the digest of its manifest. */
  seq: Seq,
  manifest: Sha256,
  /** The backups up to `seq` that are kept, or still have something to delete. All others have expired. */
  open: z.array(Seq),
  /** The backups before and after a break in the node's positions. Restore plans compare nodes by them. */
  breaks: z.array(Seq),
  /** Of the holds up to number `n`, only the `active` ones had not ended at `at`. */
  holds: z.strictObject({ n: z.int().min(0), active: z.array(z.int().min(1)) }),
  /** Digest of the vault's URL: another copy may still have the files that were deleted here. */
  vault: Sha256,
  at: Instant,
  signer: Sha256,
});
export type RetentionSummary = z.infer<typeof RetentionSummary>;

/** Whether a backup's captures simply continue those of the one before: the same counters, and none has fallen. */
export function continuesPositions(before: readonly EndReceipt[], after: readonly EndReceipt[]): boolean {
  return (
    before.length === after.length &&
    before.every((earlier) => {
      const later = after.find(({ component }) => component === earlier.component);
      return later !== undefined && later.startedAt > earlier.startedAt && continuesReading(earlier, later);
    })
  );
}

function continuesReading({ reading: before }: EndReceipt, { reading: after }: EndReceipt): boolean {
  if (before?.status !== 'known' || after?.status !== 'known') return before?.status === after?.status;
  return (
    before.identity === after.identity &&
    String(before.readsFrom) === String(after.readsFrom) &&
    before.counters.length === after.counters.length &&
    before.counters.every(({ name, scope, value }) =>
      after.counters.some((each) => each.name === name && each.scope === scope && BigInt(each.value) >= BigInt(value)),
    )
  );
}
