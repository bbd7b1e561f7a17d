import { describe, expect, test } from '@jest/globals';
import { getCacheFolder } from '#io/postgres/packages/cache.ts';
import { listToolFolders, type ToolFolder } from '#io/postgres/tool-folder.ts';

/** Major versions that are supported. */
export const MAJORS = [14, 15, 16, 17, 18] as const;
export type Major = (typeof MAJORS)[number];

const folders = await listToolFolders(['pg_dump', 'pg_restore', 'psql'], undefined, process.env);
const servers = await listToolFolders(['initdb', 'postgres'], undefined, process.env);
const missing = MAJORS.filter(
  (major) => ![folders, servers].every((found) => found.some((each) => each.major === major)),
);

/** The major version that servers start with by default. Undefined if PostgreSQL is not installed. */
export const usualMajor: number | undefined = servers[0]?.major;

/** Whether a version exists only in the download cache, so that a test can hide it. */
export const isOnlyInCache = (major: number): boolean =>
  [...folders, ...servers].every((each) => each.major !== major || each.folder.startsWith(getCacheFolder(process.env)));

/** The folder with a version's client programs, such as `pg_dump`. */
export function getPostgresBin(major: number): string {
  const found: ToolFolder | undefined = folders.find((each) => each.major === major);
  if (found === undefined) throw new Error(`no programs of PostgreSQL ${major}: run scripts/install-postgres.sh`);
  return found.folder;
}

/** `describe`, skipped by name unless every supported version is installed, except in CI, where that is a failure. */
export function describeWithEveryPostgres(name: string, tests: () => void): void {
  const without = `${name} (no PostgreSQL ${missing.join(', ')}: run scripts/install-postgres.sh)`;
  if (missing.length === 0) describe(name, tests);
  else if (process.env['CI'] === undefined) describe.skip(without, () => test.todo('needs them'));
  else test(without, () => expect(missing).toEqual([]));
}
