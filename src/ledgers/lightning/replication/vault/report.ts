import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '#io/system/replace-file.ts';
import type { LightningVaultCheck } from '../ports.ts';

/** The file in the node's folder with the last vault check. `ship` writes it, and the replica reports its content. */
const VAULT_CHECK_FILE = 'vault.json';

/** Undefined if the file is missing, corrupt, or about another vault than `expectedVaultUrl`. The next check starts over. */
export function readLastVaultCheckResult(folder: string, expectedVaultUrl?: string): LightningVaultCheck | undefined {
  try {
    const check = JSON.parse(readFileSync(join(folder, VAULT_CHECK_FILE), 'utf8')) as LightningVaultCheck;
    return expectedVaultUrl === undefined || check.url === expectedVaultUrl ? check : undefined;
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the vault is then checked again
    return undefined;
  }
}

export function saveVaultCheckResult(folder: string, check: LightningVaultCheck): void {
  writeFileAtomicallySync(join(folder, VAULT_CHECK_FILE), `${JSON.stringify(check)}\n`);
}
