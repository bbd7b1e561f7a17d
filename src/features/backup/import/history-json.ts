import * as z from 'zod';
import type { Json } from '../../shared/json.ts';
import { fileNouns } from '../chain/backup.ts';
import { ChainBackupJson } from '../chain/json.ts';
import type { ImportedHistory } from './import-history.ts';

export const ImportedHistoryJson = ChainBackupJson.pick({
  node: true,
  seq: true,
  manifest: true,
  vault: true,
  head: true,
  files: true,
}).extend({ leftOut: z.array(z.string()) });

export function toImportedHistoryJson(imported: ImportedHistory): Json<typeof ImportedHistoryJson> {
  const { manifest, vault, records, leftOut } = imported;
  const { node, seq, head } = manifest.value;
  return { node, seq, manifest: manifest.sha256, vault: vault.url, head, files: records.map(fileNouns), leftOut };
}
