import * as z from 'zod';
import { ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { Backlog, Replaced } from '#core/chain/observations.ts';
import type { Json } from '../../shared/json.ts';
import { runFields, toRunJson } from '../run-json.ts';
import { type ChainBackupOutcome, toChainFileJson } from './backup.ts';

export const ChainFileJson = ChainRecord.shape.file.extend({
  start: ChainRecord.shape.start,
  end: ChainRecord.shape.end,
  blocks: z.int(),
  transactions: ChainRecord.shape.transactions,
});

export const ChainBackupJson = z.object({
  ...runFields,
  head: ChainManifest.shape.head,
  files: z.array(ChainFileJson),
  /** The keys of the records that a reorganisation removed from the chain. */
  orphaned: z.array(z.string()),
  historyFiles: z.int(),
  /** The number of blocks that remain because the run reached its file limit; null if unknown. */
  left: z.int().nullable(),
  warnings: z.array(z.string()),
  execution: z.string().optional(),
  backlog: Backlog.nullable(),
  replaced: Replaced.extend({ at: z.string(), set: z.string() }).nullable(),
});

export function toChainBackupJson(backup: ChainBackupOutcome): Json<typeof ChainBackupJson> {
  const { outcome, manifest, files, historyFiles, warnings, execution } = backup;
  return {
    outcome,
    ...toRunJson(backup),
    head: manifest.value.head,
    files: files.map(toChainFileJson),
    orphaned: manifest.value.orphaned.map(({ key }) => key),
    historyFiles,
    left: backup.left ?? null,
    warnings,
    ...(execution !== undefined && { execution }),
    backlog: backup.backlog ?? null,
    replaced: backup.replaced ?? null,
  };
}
