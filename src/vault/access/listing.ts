import { dropFailure } from '#core/errors.ts';
import { type StoredObject, type Vault, VaultUnavailable, type VaultVersions } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { parseKeyNumber } from '../layout/layout.ts';

/** Where numbers count down: the newest document, its signature, and those that competing writers have left. */
export const NEWEST_KEYS = 6;

/** With fewer names, a guess would cost a request and save no time. */
const NAMES_BEFORE_GUESS = 3;

/**
 * Lists the names in a folder, with one listing for each, which starts after the previous name. If the store can guess
 * the names, these listings run side by side. A wrong guess never changes the result.
 */
export async function listFolderNames(
  vault: Pick<Vault | VaultVersions, 'list' | 'guessFolders'>,
  folder: string,
): Promise<string[]> {
  const prefix = `${folder}/`;
  const findNextName = memoize(async (previous: string | undefined): Promise<string | undefined> => {
    // '0' is the byte after '/', so this skips all other keys of the previous name.
    const after = previous === undefined ? prefix : `${prefix}${previous}0`;
    for await (const { key } of vault.list(prefix, after, 1)) return key.slice(prefix.length).split('/')[0];
    return undefined;
  });

  const names: string[] = [];
  for (let name = await findNextName(undefined); name !== undefined; name = await findNextName(name)) {
    names.push(name);
    if (names.length !== NAMES_BEFORE_GUESS) continue;

    // A policy may deny listings with a delimiter. An outage fails the next listing too.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the guess only saves time
    const guessed = await vault.guessFolders?.(prefix).catch(dropFailure(VaultUnavailable));
    await mapConcurrent(guessed ?? [], findNextName);
  }
  return names;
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

/** Answers a listing from objects in ascending order of their keys. */
export async function* listSorted(objects: readonly StoredObject[], prefix: string, startAfter = '') {
  const start = findFirstIndex(objects, ({ key }) => key >= prefix && key > startAfter);
  for (let at = start; objects[at]?.key.startsWith(prefix); at += 1) yield objects[at] as StoredObject;
}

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
