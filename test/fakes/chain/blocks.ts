import { computeBlockHash } from '#protocols/ethereum/blocks/hash.ts';
import { getCandidateHashRules } from '#protocols/ethereum/blocks/hash-rules.ts';
import { createKeccak256, toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { createEmptyBlockLayout, parseBlockOffsetsIntoLayout } from '#protocols/ethereum/blocks/layout.ts';

export interface ChainBlock {
  readonly bytes: Uint8Array;
  /** Computes the block hash with the most likely hash rule for its header. */
  readonly hash: () => string;
}

/** Indexes blocks by the number in their header. */
export async function indexBlocks(blocks: readonly Uint8Array[]): Promise<ReadonlyMap<number, ChainBlock>> {
  const keccak = await createKeccak256();
  const layout = createEmptyBlockLayout();
  return new Map(
    blocks.map((bytes) => {
      parseBlockOffsetsIntoLayout(bytes, 0, bytes.length, layout);
      let kept: string | undefined;
      const hash = () => {
        if (kept !== undefined) return kept;
        parseBlockOffsetsIntoLayout(bytes, 0, bytes.length, layout);
        const [rule = 'keccak'] = getCandidateHashRules(bytes, layout, 'auto');
        kept = toHex(computeBlockHash(bytes, layout, rule, keccak));
        return kept;
      };
      return [layout.number, { bytes, hash }];
    }),
  );
}
