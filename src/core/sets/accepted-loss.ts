import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';

/** Below `ledgers/`, where every release copies and accepts records that it does not know. */
export const ACCEPTED_LOSSES_PREFIX = 'ledgers/all/losses/';

/** A signed statement that parts of a backup will not be repaired. It ends their alarm. They still count as lost. */
export const AcceptedLoss = z.strictObject({
  format: z.literal('ledgerhold/accepted-loss/1'),
  network: NetworkName,
  node: NodeName,
  seq: Seq,
  /** The `about` of each defect. */
  lost: z.array(z.string()),
  /** The person who has given the backup up. Without one, only the alarm ends, and the backup stays. */
  by: z.string().optional(),
  at: Instant,
  signer: Sha256,
});
export type AcceptedLoss = z.infer<typeof AcceptedLoss>;

export const isLossAccepted = (accepted: readonly AcceptedLoss[], seq: number | undefined, about: string): boolean =>
  accepted.some((each) => each.seq === seq && each.lost.includes(about));
