import type { Vault, VaultVersions } from '../core/vault.ts';
import { parseKeyNumber } from './layout.ts';

/** Where numbers count down: the newest document, its signature, and those that competing writers have left. */
export const NEWEST_KEYS = 6;

/** Lists the names in a folder, with one listing for each. */
export async function listFolderNames(vault: Pick<Vault | VaultVersions, 'list'>, folder: string): Promise<string[]> {
  const names: string[] = [];
  for (let after = `${folder}/`; ; ) {
    let name: string | undefined;
    for await (const { key } of vault.list(`${folder}/`, after, 1)) {
      name = key.slice(folder.length + 1).split('/')[0];
      break;
    }
    if (name === undefined) return names;
    names.push(name);
    // '0' is the byte after '/', so this skips all other keys of this name.
    after = `${folder}/${name}0`;
  }
}

export async function hasObjects(vault: Vault, prefix: string): Promise<boolean> {
  for await (const _ of vault.list(prefix, '', 1)) return true;
  return false;
}

export const listKeys = (vault: Vault, prefix: string): Promise<string[]> =>
  Array.fromAsync(vault.list(prefix), ({ key }) => key);

/** The keys of the numbered documents under a prefix, ascending, without their signatures. */
export const listNumberedKeys = async (vault: Vault, prefix: string): Promise<string[]> =>
  (await listKeys(vault, prefix)).filter((key) => parseKeyNumber(key) !== undefined);

/** Binary search. `isReached` must be true for every item after the first one for which it is true. */
export function findFirstIndex<T>(sorted: readonly T[], isReached: (item: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isReached(sorted[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
