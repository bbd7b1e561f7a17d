import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { findHomeFolder } from '../../system/user.ts';

/** Root's cache. A server started by root runs as another user, who cannot read root's home. */
const SHARED_CACHE = '/var/cache/ledgerhold/postgres';

/** Where `ledgerhold postgres install` keeps what it fetches for this user. */
export function getCacheFolder(environment: NodeJS.ProcessEnv): string {
  const configuredCache = environment['LEDGERHOLD_CACHE'];
  if (configuredCache !== undefined) return join(configuredCache, 'postgres');
  const home = environment['HOME'] ?? findHomeFolder();
  return process.getuid?.() === 0 || home === undefined ? SHARED_CACHE : join(home, '.cache', 'ledgerhold', 'postgres');
}

/** Lists the cached `bin` folders, newest major version first. Older ledgerhold versions also wrote `programs-…`. */
export async function listCachedToolFolders(environment: NodeJS.ProcessEnv): Promise<string[]> {
  const caches = [getCacheFolder(environment)];
  if (environment['LEDGERHOLD_CACHE'] === undefined) caches.push(SHARED_CACHE);
  const folders = [...new Set(caches)].map(async (cache) =>
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search goes on, and fails if it finds no program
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
