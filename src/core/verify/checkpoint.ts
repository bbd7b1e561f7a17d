import * as z from 'zod';
import { BlockRef } from '../chain/chain.ts';
import { Instant, NetworkName, NodeName, Seq, Sha256, Slot } from '../names.ts';

/** The verified manifests of one log, and their totals. */
export const KnownLog = z.strictObject({
  kind: z.enum(['chain', 'sets']),
  node: NodeName,
  /** The digest and slot of each verified manifest, in sequence order from manifest 1. */
  manifests: z.array(z.strictObject({ sha256: Sha256, slot: Slot })),
  /** For a chain: the counts of files and orphaned files up to the last manifest, and the last block. */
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
  /** Whether the member got objects of manifests not yet fully delivered. Finding them needs all of its receipts. */
  isAhead: z.boolean(),
});
export type KnownMember = z.infer<typeof KnownMember>;

/** The result of a full verification of a vault's documents. Specified in `spec/formats/checkpoint-v1.md`. */
export const Checkpoint = z.strictObject({
  format: z.literal('ledgerhold/checkpoint/1'),
  vault: z.string(),
  network: NetworkName,
  /** When the verification began. */
  at: Instant,
  /** The Ledgerhold version that wrote the checkpoint. Another version may run more checks. */
  version: z.string(),
  /** Digest of the names, sizes and times of all documents in the vault at that time. */
  listed: z.strictObject({ upTo: Instant, objects: z.int().min(1), sha256: Sha256 }),
  /** Whether all chain files were read, and not only the newest ones. */
  filesRead: z.boolean(),
  logs: z.array(KnownLog),
  members: z.array(KnownMember),
  signers: z.array(Sha256),
});
export type Checkpoint = z.infer<typeof Checkpoint>;

/** A checkpoint expires after this many days, and a full verification is due again. */
export const CHECKPOINT_DAYS = 7;

/**
 * This many of each log's newest manifests are verified again despite a checkpoint: members may still miss some of
 * them, and a reorganisation may orphan their blocks.
 */
export const ALWAYS_VERIFIED_MANIFESTS = 32;
