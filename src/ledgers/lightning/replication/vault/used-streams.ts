import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { VaultUnavailable } from '#core/vault.ts';
import { writeFileAtomicallySync } from '#io/system/replace-file.ts';
import type { LogLocation } from './log.ts';

/**
 * Records in the node's `folder` that a stream in a vault has entries. Throws `VaultUnavailable` if it has none, but
 * had some: a stream begun anew under a bare mount point would let the true vault restore an old state.
 */
export function assertStreamNotVanished(folder: string, { vault, node }: LogLocation, hasEntries: boolean): void {
  const file = join(folder, 'vaults');
  const used = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const line = `${vault.url} ${node}\n`;
  const wasUsed = used.includes(line);
  if (hasEntries && !wasUsed) writeFileAtomicallySync(file, used + line, { shared: true });
  if (hasEntries || !wasUsed) return;
  throw new VaultUnavailable(
    `${vault.url} has none of the entries of ${node} that were stored there`,
    `Mount its disk. Only if they are lost for good, remove ${file} and start again: the whole database is then stored again.`,
  );
}
