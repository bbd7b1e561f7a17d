import { runBestEffort } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { listKeyHistories } from '#vault/access/versions.ts';
import { getFolder } from '#vault/layout/layout.ts';

/** The stamp of a bucket's object changes with every write, and no writer can set it back. Undefined if it cannot be read. */
export type ReadStamp = (vault: Vault, key: string) => Promise<string | undefined>;

/** `readsAll`: all of a node's files will be asked for, so one listing of them is cheaper than one for each backup. */
export function createStampReader(readsAll: boolean): ReadStamp {
  const listOnce = memoize((vault: Vault) => memoize((prefix: string) => listObjectStamps(vault, prefix)));

  return async (vault, key) => {
    const prefix = readsAll ? `${key.split('/', 2).join('/')}/` : getFolder(key);
    return (await listOnce(vault)(prefix)).get(key);
  };
}

async function listObjectStamps(vault: Vault, prefix: string): Promise<ReadonlyMap<string, string>> {
  const stamps = new Map<string, string>();
  const list = async (): Promise<void> => {
    for await (const { key, versions } of listKeyHistories(vault, prefix)) {
      const [current] = versions;
      if (current !== undefined)
        stamps.set(key, `${current.id} ${current.etag} ${current.size} ${current.modifiedAt.getTime()}`);
    }
  };

  // A file without a stamp is always read.
  await runBestEffort(list);
  return stamps;
}
