import type { BackupCopy } from '#core/copies/copy-retention.ts';
import { isChunked } from '#core/sets/chunks.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { isKeyOfKind, parseAttempt } from '../layout/parse-key.ts';
import { findSlotManifest, SETS } from '../logs/manifest-log.ts';
import { readLatestLease } from '../records/leases.ts';

/** The files of one backup that a second vault still has. */
export interface CopiedFiles extends BackupCopy {
  readonly kind: 'files';
  readonly keys: readonly string[];
  readonly sizes: ReadonlyMap<string, number>;
}

/** Lists a node's backups whose files have all arrived after `since`. Backups that share chunks are left out. */
export async function listCopiedFiles(vault: Vault, node: string, since: Date): Promise<CopiedFiles[]> {
  const artifacts = (await Array.fromAsync(vault.list(`sets/${node}/runs/`))).filter(({ key }) =>
    isKeyOfKind(key, 'artifact'),
  );
  const bySlot = Map.groupBy(artifacts, ({ key }) => parseAttempt(key)?.slot ?? '');
  const backups = await mapConcurrent(bySlot, async ([slot, files]): Promise<CopiedFiles[]> => {
    if (files.some((file) => file.modifiedAt <= since || isChunked(file))) return [];
    const lease = await readLatestLease(vault, node, slot);
    const manifest = await findSlotManifest(vault, SETS, { node, slot }, lease?.value.head ?? 0);
    if (manifest === undefined) return [];
    const copiedAt = new Date(Math.max(...files.map(({ modifiedAt }) => modifiedAt.getTime())));
    const backup = { node, seq: manifest.value.seq, slot, isPinned: false };
    const sizes = new Map(files.map(({ key, size }) => [key, size]));
    return [{ kind: 'files', source: node, copiedAt, takenAt: copiedAt, ...backup, keys: [...sizes.keys()], sizes }];
  });
  return backups.flat();
}
