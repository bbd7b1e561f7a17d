import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { findHomeFolder } from '../../system/user.ts';

/** Where root fetches to: a server that it starts runs as another user, who may not enter root's home. */
const SHARED = '/var/cache/ledgerhold/postgres';

/** Where `ledgerhold postgres install` keeps what it fetches for this user. */
export function cacheFolder(environment: NodeJS.ProcessEnv): string {
  const given = environment['LEDGERHOLD_CACHE'];
  if (given !== undefined) return join(given, 'postgres');
  const home = environment['HOME'] ?? findHomeFolder();
  return process.getuid?.() === 0 || home === undefined ? SHARED : join(home, '.cache', 'ledgerhold', 'postgres');
}

/** Newest major version first. Earlier versions of ledgerhold fetched `programs-…`, and a `server-…` beside them. */
export async function fetchedFolders(environment: NodeJS.ProcessEnv): Promise<string[]> {
  const caches =
    environment['LEDGERHOLD_CACHE'] === undefined ? [cacheFolder(environment), SHARED] : [cacheFolder(environment)];
  const folders = [...new Set(caches)].map(async (cache) =>
    (await readdir(cache).catch(() => [])).flatMap((name) => {
      const [, major] = /^(?:server|programs)-(\d+)/.exec(name) ?? [];
      return major === undefined ? [] : [{ folder: join(cache, name, 'bin'), name, major: Number(major) }];
    }),
  );
  return (await Promise.all(folders))
    .flat()
    .sort((a, b) => b.major - a.major || b.name.localeCompare(a.name))
    .map(({ folder }) => folder);
}
