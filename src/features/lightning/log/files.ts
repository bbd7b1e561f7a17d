import { closeSync, fsyncSync, openSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/**
 * A node's folder has numbered files. `7-1500.sqlite` is the database of version 1500, as it was before the first write of
 * `7.log`. The newest state is the newest snapshot and every log from its number on. Without a snapshot the logs begin
 * with an empty database.
 */
export interface LogFiles {
  readonly snapshot: Snapshot | undefined;
  /** The numbers of the logs that follow it, ascending. */
  readonly logs: readonly number[];
}

export interface Snapshot {
  readonly number: number;
  readonly version: number;
}

export const logFile = (folder: string, number: number): string => join(folder, `${number}.log`);
export const snapshotFile = (folder: string, { number, version }: Snapshot): string =>
  join(folder, `${number}-${version}.sqlite`);

/** Ends the names of files that are being written. They count only once they have their own name. */
export const UNFINISHED = '.unfinished';

export function listLog(folder: string): LogFiles {
  const files = numbered(folder);
  const [snapshot] = files
    .flatMap(({ number, version }) => (version === undefined ? [] : { number, version }))
    .reverse();
  const logs = files.filter(({ number, version }) => version === undefined && number >= (snapshot?.number ?? 0));
  return { snapshot, logs: logs.map(({ number }) => number) };
}

/** What the newest snapshot has made superfluous. */
export function oldFiles(folder: string): string[] {
  const { snapshot } = listLog(folder);
  return numbered(folder)
    .filter(({ number }) => number < (snapshot?.number ?? 0))
    .map(({ name }) => join(folder, name));
}

/** Removes what was being written when the last process ended. */
export function removeUnfinished(folder: string): void {
  for (const name of readdirSync(folder)) if (name.endsWith(UNFINISHED)) rmSync(join(folder, name));
}

/** Makes new and renamed files in it survive a power loss. */
export function syncFolder(folder: string): void {
  const fd = openSync(folder, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

interface NumberedFile {
  readonly name: string;
  readonly number: number;
  /** Only of a snapshot. */
  readonly version: number | undefined;
}

const numbered = (folder: string): NumberedFile[] =>
  readdirSync(folder)
    .flatMap((name) => {
      const [, number, version] = /^(\d+)(?:\.log|-(\d+)\.sqlite)$/.exec(name) ?? [];
      return number === undefined
        ? []
        : { name, number: Number(number), version: version === undefined ? undefined : Number(version) };
    })
    .sort((a, b) => a.number - b.number);
