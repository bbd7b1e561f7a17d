/**
 * A vault that was a second vault, or was filled from one, keeps backups that have a tombstone. Each is copied once, and
 * the second vault's own retention then decides about it.
 */

import { hasNumber } from '#core/audit/audit.ts';
import { runBestEffort } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { createSeqRange } from '../access/concurrency.ts';
import { listCitedObjects } from '../files/cited-objects.ts';
import { getTombstoneKey } from '../layout/layout.ts';
import type { StoredManifest } from '../logs/manifests.ts';
import type { LogComparison } from '../members/compare-logs.ts';
import { listArtifacts, readUndeletedSets } from '../sets/files.ts';
import { hasDataOutside } from '../sets/presence.ts';
import { type CopiedBackups, openCopyProgress } from './copied-backups.ts';
import { type BackupCopyContext, copyCitedObjects, createPass, hasArrivedWhole } from './copy-pass.ts';

export interface CopiedLog {
  readonly node: string;
  readonly heads: LogComparison;
  /** For the backups without a tombstone that this copy has compared: whether each is whole in the second vault. */
  readonly whole: ReadonlyMap<number, boolean>;
}

/**
 * Records which of a node's backups have no copy. With `copiesRemaining`, also copies those that have a tombstone. A
 * record that cannot be written fails no copy: it only means "not copied".
 */
export async function recordCopiedBackups(context: BackupCopyContext, log: CopiedLog, copiesRemaining: boolean) {
  const { from, to } = context;
  const { node, heads } = log;
  if (heads.ours === 0) return;

  const progress = await openCopyProgress(from, node, to);
  const lacking = await listUncopied(from, log, progress.copied);
  const record = () => runBestEffort(() => progress.record(heads.ours, [...lacking.keys()]));
  await record();

  // The manifests have arrived, so these files count as those of earlier copies.
  const pass = createPass({ ...context, recheck: undefined }, { ...heads, theirs: heads.ours }, `sets/${node}/`);
  for (const [seq, manifest] of copiesRemaining ? [...lacking] : []) {
    if ((await from.stat(getTombstoneKey(node, seq))) === undefined) continue;

    const backup = { manifest, isExpired: false, cited: await listCitedObjects(from, manifest.value) };
    const absent = await copyCitedObjects(pass, backup);
    if (absent.length > 0 || !hasArrivedWhole(pass, backup)) continue;

    lacking.delete(seq);
    await record();
  }
}

/** By number. Reads nothing if each backup is known to have a copy. */
async function listUncopied(from: Vault, log: CopiedLog, copied: CopiedBackups | undefined) {
  const { node, heads, whole } = log;
  // The second vault may have been emptied, or be the other of two disks.
  const head = Math.min(copied?.head ?? 0, heads.theirs);
  const wasCopied = (seq: number): boolean => seq <= head && !hasNumber(copied?.lacking, seq);
  const isOpen = (seq: number): boolean => seq <= heads.ours && !(whole.get(seq) ?? wasCopied(seq));

  const oldest = createSeqRange(heads.ours).find(isOpen);
  const uncopied = new Map<number, StoredManifest>();
  if (oldest === undefined) return uncopied;

  for await (const { manifest } of readUndeletedSets(from, node)) {
    const { seq } = manifest.value;
    if (seq < oldest) break;
    if (isOpen(seq) && (await hasAllFiles(from, manifest.value))) uncopied.set(seq, manifest);
  }

  return uncopied;
}

/** Data outside the vault is deleted with the original, and has its own way to a second vault. */
async function hasAllFiles(vault: Vault, manifest: Manifest): Promise<boolean> {
  if (hasDataOutside(manifest)) return false;

  for (const { key, size } of listArtifacts(manifest)) if ((await vault.stat(key))?.size !== size) return false;
  return true;
}
