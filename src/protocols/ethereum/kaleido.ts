import * as z from 'zod';
import { BlockHash, BlockNumber } from '#core/chain/chain.ts';

const Block = z.object({ block: BlockNumber, hash: BlockHash, parent_hash: BlockHash });

/** The fields that an import reads from the Kaleido blockchain service's list of exported block files. */
export const KaleidoHistory = z.object({
  history: z.array(
    z.object({
      file: z.string().regex(/^[\w.:+-]+$/, { error: 'is not a valid file name' }),
      canonical_chain: z.boolean(),
      start_block: Block,
      end_block: Block,
    }),
  ),
});
export type KaleidoHistory = z.infer<typeof KaleidoHistory>;
