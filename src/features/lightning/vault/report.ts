import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UNFINISHED_SUFFIX } from '../log/files.ts';
import type { VaultCheck } from '../ports.ts';

/** In the node's folder. `ship` writes it, and the replica reports its content to the node. */
const NAME = 'vault.json';

/** Undefined if the file is missing, corrupt, or about another vault than `url`. The next check starts over. */
export function readVaultCheck(folder: string, url?: string): VaultCheck | undefined {
  const file = join(folder, NAME);
  if (!existsSync(file)) return undefined;
  try {
    const check = JSON.parse(readFileSync(file, 'utf8')) as VaultCheck;
    return url === undefined || check.url === url ? check : undefined;
  } catch {
    return undefined;
  }
}

export function writeVaultCheck(folder: string, check: VaultCheck): void {
  const file = join(folder, NAME);
  writeFileSync(file + UNFINISHED_SUFFIX, `${JSON.stringify(check)}\n`, { mode: 0o600, flush: true });
  renameSync(file + UNFINISHED_SUFFIX, file);
}
