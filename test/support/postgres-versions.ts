import { describe, expect, test } from '@jest/globals';
import { getCacheFolder } from '../../src/io/postgres/packages/cache.ts';
import { listToolFolders, type ToolFolder } from '../../src/io/postgres/tool-folder.ts';

/** Major versions that are supported. */
export const MAJORS = [14, 15, 16, 17, 18] as const;
export type Major = (typeof MAJORS)[number];

const folders = await listToolFolders(['pg_dump', 'pg_restore', 'psql'], undefined, process.env);
const servers = await listToolFolders(['initdb', 'postgres'], undefined, process.env);
const missing = MAJORS.filter(
  (major) => ![folders, servers].every((found) => found.some((each) => each.major === major)),
);

/** The version of a server that is started without asking for one; undefined where none is installed. */
export const usualMajor: number | undefined = servers[0]?.major;

/** Is a version here only since it was fetched? Then a test can hide it. */
export const isOnlyInCache = (major: number): boolean =>
  [...folders, ...servers].every((each) => each.major !== major || each.folder.startsWith(getCacheFolder(process.env)));

/** The folder of a version's `pg_dump` and its kin. */
export function getPostgresBin(major: number): string {
  const found: ToolFolder | undefined = folders.find((each) => each.major === major);
  if (found === undefined) throw new Error(`no programs of PostgreSQL ${major}: run scripts/install-postgres.sh`);
  return found.folder;
}

/** Skipped by name on a machine without all of them; there, where a commit is judged, their absence is a failure. */
export function describeWithEveryPostgres(name: string, tests: () => void): void {
  const without = `${name} (no PostgreSQL ${missing.join(', ')}: run scripts/install-postgres.sh)`;
  if (missing.length === 0) describe(name, tests);
  else if (process.env['CI'] === undefined) describe.skip(without, () => test.todo('needs them'));
  else test(without, () => expect(missing).toEqual([]));
}
