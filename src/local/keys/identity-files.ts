import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { readTextFile } from '#io/system/text-file.ts';

/** In the state folder: the recipients whose identity is known to have a copy outside the config's folder. */
export const IDENTITY_COPIES_FILE = 'identity-copies.json';

/** Larger files are not read: an age identity file has only a few lines. */
const MAX_BYTES = 16_384;

/** Paths of files with an age identity, in these folders but not below them. Unreadable files are skipped. */
export async function findAgeIdentityFiles(folders: Iterable<string>): Promise<string[]> {
  const found: string[] = [];
  for (const folder of folders) {
    if (!existsSync(folder)) continue;

    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller asks for a key that is not found
    for (const name of await readdir(folder).catch(() => [])) {
      const path = join(folder, name);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller asks for a key that is not found
      if (await containsAgeSecretKey(path).catch(() => false)) found.push(path);
    }
  }
  return found;
}

async function containsAgeSecretKey(path: string): Promise<boolean> {
  const stats = await stat(path);
  return stats.isFile() && stats.size <= MAX_BYTES && /^AGE-SECRET-KEY-/m.test(await readTextFile(path));
}
