import { type BackupGuard, deriveBackupRestrictions } from '#core/restore/backup-guard.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getRestoreKey, getRestoresPrefix, parseKeyNumber } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { findAdoptionPause } from './adoptions.ts';
import { readManifestsNewestFirst } from './newest.ts';

/** The entries that were read before, by key, size and time. Each capture of a run asks for the log. */
const knownEntries = new WeakMap<Vault, Map<string, RestoreEntry>>();

/**
 * Reads a node's restore entries, oldest first, and skips unreadable ones. Leaves signatures to `verify`, because a run
 * has no trusted key.
 */
export async function readRestoreLog(vault: Vault, node: string): Promise<RestoreEntry[]> {
  const known = knownEntries.get(vault) ?? new Map<string, RestoreEntry>();
  knownEntries.set(vault, known);
  const listed: { key: string; version: string }[] = [];
  for await (const { key, size, modifiedAt } of vault.list(getRestoresPrefix(node)))
    if (parseKeyNumber(key) !== undefined) listed.push({ key, version: `${key} ${size} ${modifiedAt.getTime()}` });
  const unread = listed.filter(({ version }) => !known.has(version));
  await mapConcurrent(unread, async ({ key, version }) => {
    const entry = (await readIfIntact(vault, key, RestoreEntry))?.value;
    if (entry !== undefined && getRestoreKey(entry.node, entry.n) === key) known.set(version, entry);
  });
  return listed.map(({ version }) => known.get(version)).filter((entry) => entry !== undefined);
}

/** `known`: the restore log, if the caller has just read it. */
export async function buildBackupGuardFromRestoreLog(
  vault: Vault,
  node: string,
  known?: readonly RestoreEntry[],
): Promise<BackupGuard> {
  const log = known ?? (await readRestoreLog(vault, node));
  const logged = deriveBackupRestrictions(log);
  const pause = await findAdoptionPause(vault, node, log);
  const guard = pause ? { ...logged, unfinished: logged.unfinished ?? pause, awaitsRestore: true } : logged;
  if (guard.implied.length === 0) return guard;
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    const doubted = guard.implied.filter(({ since }) => Date.parse(since) < Date.parse(value.sealedAt));
    return { ...guard, implied: guard.implied.filter((move) => !doubted.includes(move)), doubted };
  }
  return guard;
}
