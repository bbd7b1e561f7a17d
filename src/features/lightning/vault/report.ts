import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UNFINISHED } from '../log/files.ts';
import type { VaultCheck } from '../ports.ts';

/** In the node’s folder: `ship` writes it, and the replica tells it to the node. */
const NAME = 'vault.json';

/** Undefined if there was none, if it was of another vault than `url`, or if the file is harmed: the next check reads everything. */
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
  writeFileSync(file + UNFINISHED, `${JSON.stringify(check)}\n`, { mode: 0o600, flush: true });
  renameSync(file + UNFINISHED, file);
}
