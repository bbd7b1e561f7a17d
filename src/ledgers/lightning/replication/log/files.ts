import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolderSync, UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';

/**
 * A node's folder has numbered files. `7-1500.sqlite` is the database at version 1500, before the first write of
 * `7.log`. The newest state is the newest snapshot plus every log from its number on. Without a snapshot the logs start
 * from an empty database.
 */
export interface LogFiles {
  readonly snapshot: LogSnapshot | undefined;
  /** The numbers of the logs that follow the snapshot, ascending. */
  readonly logs: readonly number[];
}

export interface LogSnapshot {
  readonly number: number;
  readonly version: number;
}

export const getLogPath = (folder: string, logNumber: number): string => join(folder, `${logNumber}.log`);
export const getSnapshotPath = (folder: string, { number, version }: LogSnapshot): string =>
  join(folder, `${number}-${version}.sqlite`);

export function listLogFiles(folder: string): LogFiles {
  const files = listNumberedFiles(folder);
  const [snapshot] = files
    .flatMap(({ number, version }) => (version === undefined ? [] : { number, version }))
    .reverse();
  const logs = files.filter(({ number, version }) => version === undefined && number >= (snapshot?.number ?? 0));
  return { snapshot, logs: logs.map(({ number }) => number) };
}

/** Lists the files that the newest snapshot has superseded. */
export function listFilesBeforeNewestSnapshot(folder: string): string[] {
  const { snapshot } = listLogFiles(folder);
  return listNumberedFiles(folder)
    .filter(({ number }) => number < (snapshot?.number ?? 0))
    .map(({ name }) => join(folder, name));
}

/** Removes the files that were being written when the last process exited. */
export function removeUnfinishedFiles(folder: string): void {
  for (const name of readdirSync(folder)) if (name.endsWith(UNFINISHED_SUFFIX)) rmSync(join(folder, name));
}

interface NumberedFile {
  readonly name: string;
  readonly number: number;
  /** Set only for snapshots. */
  readonly version: number | undefined;
}

const listNumberedFiles = (folder: string): NumberedFile[] =>
  readdirSync(folder)
    .flatMap((name) => {
      const [, number, version] = /^(\d+)(?:\.log|-(\d+)\.sqlite)$/.exec(name) ?? [];
      return number === undefined
        ? []
        : { name, number: Number(number), version: version === undefined ? undefined : Number(version) };
    })
    .sort((a, b) => a.number - b.number);

/** Opens a file for `using`. */
export function openDescriptor(file: string, flags: string): Disposable & { readonly fd: number } {
  const fd = openSync(file, flags, 0o600);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}

/** Empties the log if it exists. It is on stable storage when this returns. */
export function createEmptyLogFileSync(folder: string, logNumber: number): void {
  closeSync(openSync(getLogPath(folder, logNumber), 'w', 0o600));
  syncFolderSync(folder);
}

export const readTextIfPresent = (file: string): string | undefined =>
  existsSync(file) ? readFileSync(file, 'utf8') : undefined;
