import { type BackupGuard, deriveBackupRestrictions } from '../../core/restore/backup-guard.ts';
import type { RestoreEntry } from '../../core/restore/restore-log.ts';
import type { Vault } from '../../core/vault.ts';
import { readRestoresNewestFirst } from '../restores.ts';
import { readManifestsNewestFirst } from './newest.ts';

/** Reads a node's restore entries, oldest first. Leaves signatures to `verify`, because a run has no trusted key. */
export async function readRestoreLog(vault: Vault, node: string): Promise<RestoreEntry[]> {
  return (await Array.fromAsync(readRestoresNewestFirst(vault, node), ({ value }) => value)).toReversed();
}

export async function buildBackupGuardFromRestoreLog(vault: Vault, node: string): Promise<BackupGuard> {
  const guard = deriveBackupRestrictions(await readRestoreLog(vault, node));
  if (guard.implied.length === 0) return guard;
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    const doubted = guard.implied.filter(({ since }) => Date.parse(since) < Date.parse(value.sealedAt));
    return { ...guard, implied: guard.implied.filter((move) => !doubted.includes(move)), doubted };
  }
  return guard;
}
