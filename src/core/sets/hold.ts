import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256, Slot } from '../names.ts';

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

/** The `until` of a hold that lasts until it is released. */
export const HELD_FOREVER = Instant.parse('9999-12-31T00:00:00.000Z');

export const MAX_HOLD_REASON_LENGTH = 500;

/** A thief of the first account can sign a release, so the second account obeys it only after this many days. */
export const RELEASE_DELAY_DAYS = 30;

/** The second account's retention logs this for a new release, and an alarm watches the log for it. */
export const RELEASE_RECEIVED = 'release-received';

/** Below `ledgers/`, where every release copies and accepts records that it does not know. */
export const HOLD_STATEMENTS_PREFIX = 'ledgers/all/holds/';

/** What a user has signed about a backup. It names the backup by its slot, because `catch-up` may change the number. */
export const HoldStatement = z.strictObject({
  format: z.literal('ledgerhold/hold-statement/1'),
  act: z.enum(['hold', 'release']),
  network: NetworkName,
  node: NodeName,
  seq: Seq,
  slot: Slot,
  reason: z.string().max(MAX_HOLD_REASON_LENGTH),
  by: z.string(),
  at: Instant,
  /** Only in a hold. Absent if it lasts until it is released. */
  until: Instant.optional(),
  /** Only in a release: the ids of the holds that it ends. It also ends the backup's pin. */
  ends: z.array(z.string()).optional(),
  signer: Sha256,
});
export type HoldStatement = z.infer<typeof HoldStatement>;

/** Each signed hold also has a plain `Hold` with this `by`, which every release obeys. */
export const formatUserHolder = (id: string): string => `ledgerhold hold ${id}`;

/** The id of a user's hold. Undefined for the holds of restores and restore tests. */
export const parseUserHolder = (by: string): string | undefined => /^ledgerhold hold ([0-9a-f]{16})$/.exec(by)?.[1];
