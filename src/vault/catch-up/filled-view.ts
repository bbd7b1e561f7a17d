import { findFolder } from '#core/storage/vault-folders.ts';
import { KeyTaken, NoSuchKey, type StoredObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { forwardVault } from '../access/forward.ts';
import { listNamesInFolders } from '../copies/copy-vault.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { compareLog, getNodeLogs } from '../members/compare-logs.ts';

/**
 * Shows a vault together with what a fill from `copy` would add. Writes go to `vault`, under keys that are free in
 * both, so that a new record continues the copy's log. A node whose backups have forked keeps only the vault's own.
 */
export async function viewAsFilled(vault: Vault, copy: Vault): Promise<Vault> {
  const forked = await listForkedPrefixes(vault, copy);
  const isShared = (key: string): boolean => {
    const isLocal = findFolder(key)?.kind === 'local' || isKeyOfKind(key, 'summary');
    return !isLocal && !forked.some((prefix) => key.startsWith(prefix));
  };

  // The vault has lost backups, so the copy's files are the more reliable ones.
  const prefersCopy = (key: string): boolean => findFolder(key)?.kind === 'backups';
  const listPlaces = (key: string): [Vault, Vault?] => {
    if (!isShared(key)) return [vault];
    return prefersCopy(key) ? [copy, vault] : [vault, copy];
  };
  const find = async <T>(key: string, ask: (place: Vault) => Promise<T | undefined>): Promise<T | undefined> => {
    const [preferred, other] = listPlaces(key);
    return (await ask(preferred)) ?? (other && ask(other));
  };
  const isTakenInCopy = async (key: string): Promise<boolean> => isShared(key) && (await copy.stat(key)) !== undefined;

  const { versions: _, ...own } = forwardVault(vault);
  return {
    ...own,
    get: (key, limit) => find(key, (place) => place.get(key, limit)),
    stat: (key) => find(key, (place) => place.stat(key)),
    read: (key, ...rest) => readFromEither(listPlaces(key), key, ...rest),
    async *list(prefix, ...rest) {
      if (!isShared(prefix)) return yield* vault.list(prefix, ...rest);
      for await (const [ours, theirs] of pairByKey(vault.list(prefix, ...rest), copy.list(prefix, ...rest))) {
        if (theirs && isShared(theirs.key) && (ours === undefined || prefersCopy(theirs.key))) yield theirs;
        else if (ours !== undefined) yield ours;
      }
    },
    putOnce: async (key, body) => !(await isTakenInCopy(key)) && vault.putOnce(key, body),
    writeOnce: async (key, ...rest) => {
      if (await isTakenInCopy(key)) throw new KeyTaken(key);
      return vault.writeOnce(key, ...rest);
    },
  };
}

async function listForkedPrefixes(vault: Vault, copy: Vault): Promise<string[]> {
  const forked: string[] = [];
  for (const folder of ['sets', 'chain', 'lightning'] as const) {
    await mapConcurrent(await listNamesInFolders([vault], [folder]), async (node) => {
      const { state } = await compareLog(vault, copy, getNodeLogs(node)[folder]);
      if (state === 'forked') forked.push(`${folder}/${node}/`);
    });
  }
  return forked;
}

async function* readFromEither(
  [preferred, other]: [Vault, Vault?],
  ...args: Parameters<Vault['read']>
): AsyncGenerator<Uint8Array> {
  let hasBegun = false;
  try {
    for await (const chunk of preferred.read(...args)) {
      hasBegun = true;
      yield chunk;
    }
  } catch (error) {
    if (!(error instanceof NoSuchKey) || hasBegun || other === undefined) throw error;
    yield* other.read(...args);
  }
}

type Listed = StoredObject | undefined;

/** Merges two sorted listings lazily. */
async function* pairByKey(
  one: AsyncIterable<StoredObject>,
  other: AsyncIterable<StoredObject>,
): AsyncGenerator<[Listed, Listed]> {
  const lefts = one[Symbol.asyncIterator]();
  const rights = other[Symbol.asyncIterator]();
  const next = async (listing: AsyncIterator<StoredObject>): Promise<Listed> => (await listing.next()).value;

  try {
    let [left, right] = await Promise.all([next(lefts), next(rights)]);
    while (left !== undefined || right !== undefined) {
      const takesLeft = left !== undefined && (right === undefined || left.key <= right.key);
      const takesRight = !takesLeft || left?.key === right?.key;
      yield [takesLeft ? left : undefined, takesRight ? right : undefined];

      if (takesLeft) left = await next(lefts);
      if (takesRight) right = await next(rights);
    }
  } finally {
    await Promise.all([lefts.return?.(), rights.return?.()]);
  }
}
