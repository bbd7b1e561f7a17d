import * as z from 'zod';
import { BlockNumber, BlockRef } from '../chain/chain.ts';
import { ValidatorState } from '../chain/validator-state.ts';
import { Sha256 } from '../names.ts';
import { DAY_MS } from '../time/day.ts';
import { Checkpoint } from '../verify/checkpoint.ts';
import { Seal } from '../verify/seen.ts';

/** Consecutive blocks with the same validators, and who signed them. */
const SignedRange = z.strictObject({
  from: BlockNumber,
  to: BlockNumber,
  protocol: z.enum(['qbft', 'ibft', 'ibft2', 'clique', 'none']),
  validators: z.array(z.string()).readonly().nullable(),
  quorum: z.int().nullable(),
  byContract: z.literal(true).exactOptional(),
  least: z.int(),
  most: z.int(),
  sealed: z.record(z.string(), z.int()),
});

/** What the check of later blocks needs to know about the blocks from 0 to `head`. */
export const VerifiedBlocks = z.strictObject({
  head: BlockRef,
  /** Null if there was no genesis, so that no seal was checked. */
  seals: z.strictObject({ genesis: Sha256, state: ValidatorState, ranges: z.array(SignedRange).readonly() }).nullable(),
});
export type VerifiedBlocks = z.infer<typeof VerifiedBlocks>;

/** A chain's newest verified manifest. `blocks` is null if no chain file was read. */
export const VerifiedChain = Seal.extend({ node: z.string(), blocks: VerifiedBlocks.nullable() });
export type VerifiedChain = z.infer<typeof VerifiedChain>;

export const VerifiedObject = z.strictObject({
  key: z.string(),
  size: z.int().min(0),
  modifiedAtMs: z.number(),
  sha256: Sha256,
});
export type VerifiedObject = z.infer<typeof VerifiedObject>;

export const COPY_CHECKPOINT_FORMAT = 'ledgerhold/copy-checkpoint/1';

/** A member's checkpoint, which each successful check extends. Specified in `spec/formats/checkpoint-v1.md`. */
export const CopyCheckpoint = Checkpoint.omit({ listed: true, members: true }).extend({
  format: z.literal(COPY_CHECKPOINT_FORMAT),
  chains: z.array(VerifiedChain).readonly(),
  /** In both lists, the object that has been unread for longest comes first. */
  files: z.array(VerifiedObject),
  documents: z.array(VerifiedObject),
});
export type CopyCheckpoint = z.infer<typeof CopyCheckpoint>;

/** The checkpoint does not describe this copy, so a full check follows. The message says why. */
export class CheckpointMismatch extends Error {
  override readonly name = 'CheckpointMismatch';
}

/** Every verified object is read again within this many days. */
export const RECHECK_DAYS = 30;

/** Selects the longest-unread objects: a share of the bytes for each day since the last check, and at least one share. */
export function selectObjectsToRecheck(objects: readonly VerifiedObject[], elapsedMs: number): VerifiedObject[] {
  const days = Math.max(1, elapsedMs / DAY_MS);
  const totalBytes = objects.reduce((sum, { size }) => sum + size, 0);
  let remainingBytes = (totalBytes * days) / RECHECK_DAYS;

  const selected: VerifiedObject[] = [];
  for (const object of objects) {
    if (remainingBytes <= 0) break;
    selected.push(object);
    remainingBytes -= object.size;
  }

  return selected;
}
