import * as z from 'zod';
import { BlockRef } from './chain/chain.ts';
import { Instant, NetworkName, NodeName, Seq, Sha256, Slot } from './names.ts';

/** The manifests of one log up to a number, and what they add up to. */
export const KnownLog = z.strictObject({
  kind: z.enum(['chain', 'sets']),
  node: NodeName,
  /** Manifest 1 first. */
  manifests: z.array(z.strictObject({ sha256: Sha256, slot: Slot })),
  /** For a chain: its files up to there, those that it has left, and its last block. */
  files: z.int().min(0),
  orphaned: z.int().min(0),
  head: BlockRef.nullable(),
});
export type KnownLog = z.infer<typeof KnownLog>;

/** The newest receipt and the newest proof of a member. */
export const KnownMember = z.strictObject({
  member: z.string(),
  receipts: z.strictObject({ seq: Seq, sha256: Sha256 }),
  proofs: z.strictObject({ seq: Seq, sha256: Sha256 }).nullable(),
  /** It has objects beyond its cursors. Only all its receipts tell which. */
  isAhead: z.boolean(),
});
export type KnownMember = z.infer<typeof KnownMember>;

/** What a complete proof of a vault's documents has found good. `docs/formats/checkpoint-v1.md` specifies it. */
export const Checkpoint = z.strictObject({
  format: z.literal('ledgerhold/checkpoint/1'),
  vault: z.string(),
  network: NetworkName,
  /** When the proof began. */
  at: Instant,
  /** The version of this software: another one may prove more. */
  version: z.string(),
  /** Names, sizes and times of all documents that were there. */
  listed: z.strictObject({ upTo: Instant, objects: z.int().min(1), sha256: Sha256 }),
  /** Whether all chain files were read, and not only the newest ones. */
  filesRead: z.boolean(),
  logs: z.array(KnownLog),
  members: z.array(KnownMember),
  signers: z.array(Sha256),
});
export type Checkpoint = z.infer<typeof Checkpoint>;

/** A proof from the beginning is due again after this time. */
export const CHECKPOINT_DAYS = 7;

/**
 * The newest manifests of each log are always proved again. Members may lack some of them, and a chain may leave their
 * blocks.
 */
export const ALWAYS_PROVED = 32;
