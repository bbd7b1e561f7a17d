import * as z from 'zod';
import { BlockRef } from '../chain/chain.ts';
import { Sha256 } from '../names.ts';
import type { Json } from '../parsing/json.ts';
import { Comparison } from '../sets/positions.ts';
import { DeliveryTotals } from './delivery-totals.ts';

export const VerifyStatusJson = z.enum(['proven', 'violated', 'unknown']);
export type Status = z.infer<typeof VerifyStatusJson>;

/**
 * One result of a verification. `violation`: a check failed. `unknown`: it cannot be checked here. `note`: for
 * information only. The meaning of a `code` never changes.
 */
export const FindingJson = z.object({
  level: z.enum(['violation', 'unknown', 'note']),
  code: z.string(),
  /** The component, key or chain that the finding concerns. */
  about: z.string(),
  text: z.string(),
});

/** Something that a verification did not or cannot check. `code` never changes its meaning. */
export const Limit = z.object({ code: z.string(), text: z.string() });
export type Limit = Json<typeof Limit>;

export const SetReport = z.object({
  set: z.string(),
  slot: z.string().optional(),
  sealedAt: z.string().optional(),
  status: VerifyStatusJson,
  /** Retention has removed the set's artifacts. Its documents are still verified. */
  expired: z.boolean(),
  comparisons: z.array(Comparison),
  findings: z.array(FindingJson),
  /** Artifact bytes read. */
  bytes: z.int(),
});
export type SetReport = Json<typeof SetReport>;

/** The result for one chain's history. */
export const ChainReport = z.object({
  node: z.string(),
  status: VerifyStatusJson,
  /** Files that are part of the chain. `orphaned` counts those that a reorganisation removed; they are verified too. */
  files: z.int(),
  orphaned: z.int(),
  /** The last block; null while there is none. Has no `parentHash` if it comes from a checkpoint. */
  head: BlockRef.extend({ parentHash: z.string().optional() }).nullable(),
  /** Files that were not read, because only the newest ones were asked for. */
  filesSkipped: z.int(),
  /** File bytes read. */
  bytes: z.int(),
  findings: z.array(FindingJson),
});

export const SecondVaultReport = z.object({
  vault: z.string(),
  status: VerifyStatusJson,
  bytes: z.int(),
  findings: z.array(FindingJson),
});
export type SecondVaultReport = Json<typeof SecondVaultReport>;

/** The result for one member's receipts and proofs. */
export const MemberReport = z.object({
  member: z.string(),
  status: VerifyStatusJson,
  /** Number of the newest receipt and of the newest proof, over all registrations. */
  receipts: z.int(),
  proofs: z.int(),
  /** From the newest receipt; null if none can be read. */
  totals: DeliveryTotals.nullable(),
  /** The newest receipt. Compare it with a copy from elsewhere: nothing else shows a missing last receipt. */
  head: z.object({ seq: z.int(), sha256: Sha256 }).nullable(),
  findings: z.array(FindingJson),
});
export type MemberReport = Json<typeof MemberReport>;
