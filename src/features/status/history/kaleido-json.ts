import * as z from 'zod';
import type { ChainRecord } from '#core/chain/chain.ts';
import type { Json } from '../../shared/json.ts';
import type { ChainHistory } from './history.ts';

const KaleidoBlockJson = z.object({ block: z.int(), hash: z.string(), parent_hash: z.string() });

/** The format of the history file that Kaleido's backup service stores with a chain's files. */
export const KaleidoHistoryJson = z.object({
  latest_backup: z.string().nullable(),
  provider: z.string(),
  history: z.array(
    z.object({
      file: z.string(),
      date: z.string(),
      canonical_chain: z.boolean(),
      /** Kaleido does not document this field. It is always false here. */
      raftSwapFile: z.boolean(),
      start_block: KaleidoBlockJson,
      end_block: KaleidoBlockJson,
    }),
  ),
});

export const toKaleidoHistoryJson = ({ entries, head }: ChainHistory): Json<typeof KaleidoHistoryJson> => ({
  latest_backup: head?.value.sealedAt ?? null,
  provider: entries.at(-1)?.record.value.client ?? 'unknown',
  history: entries.map(({ record: { value }, canonical }) => ({
    file: value.file.name,
    date: value.exportedAt,
    canonical_chain: canonical,
    raftSwapFile: false,
    start_block: toKaleidoBlock(value.start),
    end_block: toKaleidoBlock(value.end),
  })),
});

const toKaleidoBlock = ({ number, hash, parentHash }: ChainRecord['start']): Json<typeof KaleidoBlockJson> => ({
  block: number,
  hash,
  parent_hash: parentHash,
});
