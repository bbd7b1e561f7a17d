import { execFile } from 'node:child_process';
import { readdir, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { defineError } from '../../core/errors.ts';
import { fetchedFolders } from './packages/cache.ts';

const run = promisify(execFile);

/** A program of PostgreSQL is missing, or has the wrong version. */
export const NoPostgresTools = defineError('NoPostgresTools', 'usage');

/** A folder of PostgreSQL's programs. */
export interface ToolFolder {
  readonly folder: string;
  /** Such as `15.18`. */
  readonly version: string;
  readonly major: number;
  /** Whether the config names it. */
  readonly given: boolean;
}

/** Folders of Debian's packages and of PostgreSQL's own packages for Red Hat, one for each version. */
const SYSTEM = [
  { folder: '/usr/lib/postgresql', versions: /^(\d+)$/ },
  { folder: '/usr', versions: /^pgsql-(\d+)$/ },
] as const;

/**
 * All folders with all of `programs`: first the given one, then those in the PATH, in the system (newest first), and
 * those from `ledgerhold postgres install`.
 */
export async function toolFolders(
  programs: readonly string[],
  given: string | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<ToolFolder[]> {
  const path = (environment['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const others = [...path, ...(await installed()), ...(await fetchedFolders(environment))];
  const named = given === undefined ? [] : [given];
  const folders = [...named, ...(await Promise.all(others.map((folder) => realFolder(folder, programs))))];
  const found = [...new Set(folders)].map(async (folder): Promise<ToolFolder[]> => {
    const version = folder === undefined ? undefined : await versionOf(folder, programs);
    if (folder === undefined || version === undefined) return [];
    return [{ folder, version, major: majorOf(version), given: folder === given }];
  });
  return (await Promise.all(found)).flat();
}

/** The first folder, or the given one. Rejects with `NoPostgresTools`. */
export async function toolFolder(
  programs: readonly string[],
  given: string | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<ToolFolder> {
  const found = (await toolFolders(programs, given, environment)).find((each) => given === undefined || each.given);
  if (found !== undefined) return found;
  throw new NoPostgresTools(
    `no ${programs.join(' and ')} in ${given ?? 'the PATH, /usr/lib/postgresql/*/bin or the installed versions'}`,
    given === undefined ? howToInstall() : `Correct or remove \`tools\`. ${howToInstall()}`,
  );
}

/** A remedy that says how to install a major version of PostgreSQL. */
export const howToInstall = (major?: number): string =>
  `Install PostgreSQL ${major ?? "in the server's version"} with the system's packages, or run \`ledgerhold postgres install ${major ?? 'VERSION'}\`.`;

/** The first version number in a text from a server or program, such as `15.18` or `18beta1`. */
export const versionIn = (text: string): string => /\d[\w.]*/.exec(text)?.[0] ?? text.trim();

export const majorOf = (version: string): number => Number.parseInt(versionIn(version), 10);

async function installed(): Promise<string[]> {
  const kept = SYSTEM.map(async ({ folder, versions }) => {
    const names = (await readdir(folder).catch(() => [])).filter((name) => versions.test(name));
    const version = (name: string) => Number(versions.exec(name)?.[1]);
    return names.sort((a, b) => version(b) - version(a)).map((name) => join(folder, name, 'bin'));
  });
  return (await Promise.all(kept)).flat();
}

/** Follows links to the version's own folder, which has all of its programs. */
async function realFolder(folder: string, programs: readonly string[]): Promise<string | undefined> {
  const paths = await Promise.all(programs.map((program) => realpath(join(folder, program)).catch(() => '')));
  // Debian's wrapper chooses a version by its own rules. The real programs are found anyway.
  if (paths.some((path) => path === '' || basename(path) === 'pg_wrapper')) return undefined;
  const real = dirname(paths[0] ?? '');
  return paths.every((path, at) => path === join(real, programs[at] ?? '')) ? real : folder;
}

/** Versions by path and time of change, so that each program is asked only once. */
const asked = new Map<string, string>();

/** Undefined if a program is missing or does not run here. */
async function versionOf(folder: string, programs: readonly string[]): Promise<string | undefined> {
  const [first = ''] = programs;
  const program = join(folder, first);
  try {
    const [there] = await Promise.all(programs.map((each) => stat(join(folder, each))));
    const key = `${program} ${there?.ctimeMs}`;
    const version = asked.get(key) ?? versionIn((await run(program, ['--version'])).stdout);
    asked.set(key, version);
    return version;
  } catch {
    return undefined;
  }
}
