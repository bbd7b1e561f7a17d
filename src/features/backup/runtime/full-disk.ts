import { fileURLToPath } from 'node:url';
import type { Run } from '#core/sets/run.ts';
import type { Vault } from '#core/vault.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { removeObject } from '#vault/files/remove.ts';
import { getAttemptPrefix, getChunkKey } from '#vault/layout/layout.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';
import { findSlotManifest, SETS } from '#vault/logs/manifest-log.ts';
import { readLatestLease } from '#vault/records/leases.ts';

/**
 * Deletes the finished files of an attempt that has ended on the full disk of a folder vault. Retention would keep them
 * for a day, and meanwhile the node would lack that space. All steps of the attempt must have stopped.
 */
export async function removeFilesOfFailedAttempt(
  vault: Vault,
  { node, slot }: Pick<Run, 'node' | 'slot'>,
  holder: string,
): Promise<void> {
  const lease = (await readLatestLease(vault, node, slot))?.value;
  if (lease?.holder !== holder || lease.state === 'sealed') return;
  if ((await findSlotManifest(vault, SETS, lease, lease.head)) !== undefined) return;

  const janitor = createFolderJanitor(fileURLToPath(vault.url));
  // oxlint-disable-next-line ledgerhold/no-backup-listings -- the attempt is no backup, and this process alone has written it
  for await (const { key } of vault.list(getAttemptPrefix(node, slot, lease.fence)))
    if (isKeyOfKind(key, 'artifact')) await removeObject(janitor, key, { code: 'failed-run', held: [] });

  for await (const { key } of vault.list(getChunkKey(lease, '')))
    await removeObject(janitor, key, { code: 'unused-chunk', held: [] });
}
