import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorCode } from './disk-errors.ts';

/** A value that persists from one process to the next. */
export interface Kept<T> {
  /** Resolves to undefined if no value is stored. */
  read(): Promise<T | undefined>;
  write(value: T | undefined): Promise<void>;
}

/** Stores a value as JSON in a file. The caller must not run writes concurrently. */
export function keptIn<T>(path: string): Kept<T> {
  return {
    read: async () => {
      try {
        return JSON.parse(await readFile(path, 'utf8')) as T;
      } catch (error) {
        if (errorCode(error) === 'ENOENT') return undefined;
        throw error;
      }
    },
    write: async (value) => {
      if (value === undefined) return rm(path, { force: true });
      await mkdir(dirname(path), { recursive: true });
      const unfinished = `${path}.${process.pid}`;
      await writeFile(unfinished, `${JSON.stringify(value)}\n`, { mode: 0o600 });
      await rename(unfinished, path);
    },
  };
}
