import * as z from 'zod';
import { ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import type { HistoryEntry } from '#vault/chain/history.ts';
import type { Json } from '../../shared/json.ts';
import type { ChainHistory } from './history.ts';

export const HistoryFileJson = z.object({
  /** The number of the manifest that added the file. */
  seq: z.int(),
  /** False if a reorganisation has replaced the file. */
  canonical: z.boolean(),
  ...ChainRecord.pick({ slot: true, exportedAt: true, start: true, end: true, transactions: true }).shape,
  ...ChainRecord.shape.file.shape,
  blocks: z.int(),
});

export const HistoryJson = z.object({
  vault: z.string(),
  node: z.string(),
  head: ChainManifest.shape.head,
  files: z.array(HistoryFileJson),
});

export const toHistoryJson = ({ vault, node, head, entries }: ChainHistory): Json<typeof HistoryJson> => ({
  vault,
  node,
  head: head?.value.head ?? null,
  files: entries.map(toHistoryFileJson),
});

export function toHistoryFileJson({ record, seq, canonical }: HistoryEntry): Json<typeof HistoryFileJson> {
  const { slot, exportedAt, file, start, end, transactions } = record.value;
  return { seq, canonical, slot, exportedAt, ...file, start, end, blocks: end.number - start.number + 1, transactions };
}
