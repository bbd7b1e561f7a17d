import { rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { catchLedgerholdError, type LedgerholdError } from '#core/errors.ts';
import { createJsonStore, type ValueStore } from '#local/state/json-store.ts';
import { findStateFolders, type StateFolders, writeInStateFolder } from '#local/state/state-folder.ts';
import type { LoadedConfig } from './config.ts';

/** Configs of one network in one folder share these folders, because they may stop the same node. */
export const findConfigStateFolders = ({ path, config, secrets }: LoadedConfig): StateFolders =>
  findStateFolders(path('.'), config.network, secrets.env);

/** Keeps a value of this config from one process to the next. Takes over the file `name` from another state folder. */
export function createStateStore<T>(ctx: LoadedConfig, name: string): ValueStore<T> {
  const { current, others } = findConfigStateFolders(ctx);
  // Releases that kept state only beside the config had one file for all configs of a network.
  const getPath = (folder: string) =>
    join(folder, folder === ctx.path('.ledgerhold') ? name : `${basename(ctx.configFile)}-${name}`);
  const own = createJsonStore<T | null>(getPath(current));
  const earlier = others.map((folder) => createJsonStore<T | null>(getPath(folder)));
  return {
    read: async () => {
      for (const store of [own, ...earlier]) {
        const value = await store.read();
        if (value !== undefined) return value ?? undefined;
      }
      return undefined;
    },
    write: (value) =>
      writeInStateFolder(dirname(getPath(current)), async () => {
        // `null` hides an earlier file, which may be read-only.
        await own.write(value ?? (earlier.length === 0 ? undefined : null));
        await Promise.allSettled(earlier.map((store) => store.write(undefined)));
      }),
  };
}

/** Creates the state folder and writes a test file. Resolves to `StateFolderUnwritable` if that fails. */
export async function probeStateFolder(ctx: LoadedConfig): Promise<LedgerholdError | undefined> {
  const { current } = findConfigStateFolders(ctx);
  const file = join(current, `probe.${process.pid}`);
  const writing = writeInStateFolder(current, async () => {
    try {
      await writeFile(file, '\n');
    } finally {
      await rm(file, { force: true });
    }
  });
  return catchLedgerholdError(writing);
}
