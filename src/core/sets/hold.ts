import * as z from 'zod';
import { Instant, NodeName, Seq } from '../names.ts';

/** Protects a set from retention: `holds/<node>/<n>.json`. For one holder and set, the newest hold counts. */
export const Hold = z.strictObject({
  format: z.literal('ledgerhold/hold/1'),
  node: NodeName,
  /** The number of this record. It and the node must match the vault key `holds/<node>/<n>.json`. */
  n: z.int().min(1),
  seq: Seq,
  /** The holder and the reason, such as `restore of validator-1 by run-17`. */
  by: z.string().min(1).max(200),
  at: Instant,
  /** The set is kept until then. To release it earlier, the holder writes a version that ends now. */
  until: Instant,
});
export type Hold = z.infer<typeof Hold>;
