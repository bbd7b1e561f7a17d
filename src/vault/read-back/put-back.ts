import type { Vault, VaultJanitor } from '#core/vault.ts';
import { copyObjectOrMarkDamaged } from '../copies/copy-object.ts';
import { type CitedObject, hashObject } from '../files/cited-objects.ts';
import { removeObject } from '../files/remove.ts';

/** A vault to repair. Without a janitor, only missing files can be put back. */
export interface RepairedVault {
  readonly vault: Vault;
  readonly janitor?: Pick<VaultJanitor, 'remove'> | undefined;
  /** The caller may not write there, so nothing is put back. */
  readonly isReadOnly?: boolean;
}

/**
 * Replaces a missing or changed file by its copy in the other vault, and reads it again. Resolves to true if it is whole
 * afterwards. Removes nothing unless the copy is whole. Rejects with `VaultUnavailable`.
 */
export async function putBackFile(
  { key, sha256 }: CitedObject,
  from: Vault,
  { vault: to, janitor }: RepairedVault,
  signal: AbortSignal,
): Promise<boolean> {
  const exists = (await to.stat(key)) !== undefined;
  if ((exists && janitor === undefined) || (await hashObject(from, key, signal)) !== sha256) return false;
  if (exists && janitor !== undefined) await removeObject(janitor, key, { code: 'repair' });
  const context = { from, to, signal, damaged: new Set<string>(), onObject: () => {}, large: undefined };
  await copyObjectOrMarkDamaged(context, { key, size: 0 }, sha256);
  return (await hashObject(to, key, signal)) === sha256;
}
