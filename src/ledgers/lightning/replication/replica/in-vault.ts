import { join } from 'node:path';
import { writeFileAtomicallySync } from '#io/system/replace-file.ts';
import { readTextIfPresent } from '../log/files.ts';

const getShippedVersionFilePath = (folder: string): string => join(folder, 'in-vault');

/** Writes the vault's version to a file for the replica. No fsync: each start reads the version from the vault. */
export function writeVaultVersion(folder: string, version: number): void {
  if (readVaultVersion(folder) === version) return;
  writeFileAtomicallySync(getShippedVersionFilePath(folder), String(version), { durable: false });
}

/** Undefined if there is no vault, or the vault is still empty. */
export function readVaultVersion(folder: string): number | undefined {
  const text = readTextIfPresent(getShippedVersionFilePath(folder));
  return text === undefined ? undefined : Number(text);
}
