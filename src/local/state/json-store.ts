import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { matchOwnerOfParent } from './state-folder.ts';

/** A value that persists from one process to the next. */
export interface ValueStore<T> {
  /** Resolves to undefined if no value is stored. */
  read(): Promise<T | undefined>;
  write(value: T | undefined): Promise<void>;
}

/** Stores a value as JSON in a file. The caller must not run writes concurrently. */
export function createJsonStore<T>(path: string): ValueStore<T> {
  return {
    read: async () => {
      const text = await readFile(path, 'utf8').catch(ignoreMissingFile);
      if (text === undefined) return undefined;

      const value = tryParseJson(text);
      if (value === undefined) throw new SyntaxError(`${path} is not JSON: ${describeJsonError(text)}`);
      return value as T;
    },
    write: async (value) => {
      if (value === undefined) return rm(path, { force: true });
      const first = await mkdir(dirname(path), { recursive: true });
      if (first !== undefined) for (const each of [first, dirname(path)]) await matchOwnerOfParent(each);
      await writeFileAtomically(path, `${JSON.stringify(value)}\n`, { durable: false, shared: true });
      await matchOwnerOfParent(path);
    },
  };
}
