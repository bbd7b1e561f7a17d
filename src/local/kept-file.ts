import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorCode } from './disk-errors.ts';

/** A value that this process keeps for the next one. */
export interface Kept<T> {
  /** Undefined: nothing is kept. */
  read(): Promise<T | undefined>;
  write(value: T | undefined): Promise<void>;
}

/** Keeps a value as JSON in a file. The caller makes one write at a time. */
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
