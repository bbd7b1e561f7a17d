import { mkdirSync, statSync } from 'node:fs';
import * as nodeModule from 'node:module';
import { isAbsolute, join } from 'node:path';

/** The commands that also have a bundle of their own, with their modules. */
export const QUICK_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['backup', './commands/sets/backup.ts'],
  ['list', './commands/sets/sets.ts'],
  ['status', './commands/sets/status.ts'],
]);

/** Undefined if in doubt, because the complete bundle has every command. */
export function findQuickCommand([first = '', ...rest]: readonly string[]): string | undefined {
  if (['-c', '--config', '--stack'].includes(first)) return findQuickCommand(rest.slice(1));
  if (['--json', '--quiet', '--verbose'].includes(first)) return findQuickCommand(rest);
  return QUICK_COMMANDS.has(first) ? first : undefined;
}

/**
 * The build has hundreds of chunks that import each other. Node.js would look up the real path and the package of
 * each import; the chunks are ES modules in one known folder, so this hook answers without the file system.
 */
export function resolveChunksDirectly(chunksUrl: string): void {
  nodeModule.registerHooks({
    resolve(specifier, context, resolveByDefault) {
      const isChunk = specifier.startsWith('./') && context.parentURL?.startsWith(chunksUrl) === true;
      if (!isChunk) return resolveByDefault(specifier, context);
      return { url: chunksUrl + specifier.slice('./'.length), format: 'module', shortCircuit: true };
    },
  });
}

/**
 * Keeps compiled code between runs. Node.js checks each entry against its source and a checksum, and ignores
 * a cache that it cannot write. It follows `NODE_COMPILE_CACHE` and `NODE_DISABLE_COMPILE_CACHE` by itself.
 */
export function cacheCompiledCode(env: Readonly<Record<string, string | undefined>>): void {
  const folder = env['NODE_COMPILE_CACHE'] ? undefined : createPrivateCacheFolder(env['HOME']);
  if (folder !== undefined) nodeModule.enableCompileCache(folder);
}

/** The cache has code that will run, so no other user may own or write any folder from `home` down to it. */
export function createPrivateCacheFolder(home: string | undefined): string | undefined {
  if (home === undefined || !isAbsolute(home)) return undefined;
  try {
    let folder = home;
    for (const name of ['.cache', 'ledgerhold', 'compiled']) {
      if (!isPrivate(folder)) return undefined;
      folder = join(folder, name);
      mkdirSync(folder, { recursive: true, mode: 0o700 });
    }
    return isPrivate(folder) ? folder : undefined;
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the program runs without this cache
    return undefined;
  }
}

function isPrivate(folder: string): boolean {
  const { uid, mode } = statSync(folder);
  return uid === process.geteuid?.() && (mode & 0o022) === 0;
}
