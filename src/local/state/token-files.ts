import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TokenStore } from '#io/http/token-cache.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { matchOwnerOfParent, writeInStateFolder } from './state-folder.ts';

/** Keeps each client's encrypted token in a file of the state folder, which only its owner can read. */
export function createTokenFiles(findFolder: () => string): TokenStore {
  const getPath = (id: string): string => join(findFolder(), `token-${id}`);

  return {
    minLifetimeMs: 0,
    read: async (id) => readFile(getPath(id), 'utf8'),
    write: async (id, sealed) =>
      writeInStateFolder(findFolder(), async () => {
        await writeFileAtomically(getPath(id), sealed, { durable: false, shared: true });
        await matchOwnerOfParent(getPath(id));
      }),
  };
}
