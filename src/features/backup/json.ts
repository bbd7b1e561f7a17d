import * as z from 'zod';
import type { Json } from '../shared/json.ts';
import type { NodeBackup } from './back-up-node.ts';
import { ChainBackupJson, toChainBackupJson } from './chain/json.ts';
import { SetBackupJson, toSetBackupJson } from './sets/json.ts';

export const NodeBackupJson = z.union([SetBackupJson, ChainBackupJson.extend({ payloads: SetBackupJson.optional() })]);

export function toNodeBackupJson(backup: NodeBackup): Json<typeof NodeBackupJson> {
  if (backup.kind === 'set') return toSetBackupJson(backup.set);
  const { chain, payloads } = backup;
  return { ...toChainBackupJson(chain), ...(payloads && { payloads: toSetBackupJson(payloads) }) };
}
