import { readdir, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { defineError } from '#core/errors.ts';
import { runProgram } from '../process/program.ts';
import { listCachedToolFolders } from './packages/cache.ts';
import { isInstallable } from './packages/select.ts';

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
export async function listToolFolders(
  programs: readonly string[],
  configuredFolder: string | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<ToolFolder[]> {
  const path = (environment['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const others = [...path, ...(await listSystemToolFolders()), ...(await listCachedToolFolders(environment))];
  const named = configuredFolder === undefined ? [] : [configuredFolder];
  const folders = [
    ...named,
    ...(await Promise.all(others.map((folder) => resolveToolFolderSymlinks(folder, programs)))),
  ];
  const found = [...new Set(folders)].map(async (folder): Promise<ToolFolder[]> => {
    const version = folder === undefined ? undefined : await readToolVersion(folder, programs);
    if (folder === undefined || version === undefined) return [];
    return [{ folder, version, major: parseMajorVersion(version), given: folder === configuredFolder }];
  });
  return (await Promise.all(found)).flat();
}

/** Returns the configured folder, or else the first one found. Rejects with `NoPostgresTools`. */
export async function requireToolFolder(
  programs: readonly string[],
  configuredFolder: string | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<ToolFolder> {
  const found = (await listToolFolders(programs, configuredFolder, environment)).find(
    (each) => configuredFolder === undefined || each.given,
  );
  if (found !== undefined) return found;
  throw new NoPostgresTools(
    `no ${programs.join(' and ')} in ${configuredFolder ?? 'the PATH, /usr/lib/postgresql/*/bin or the installed versions'}`,
    configuredFolder === undefined ? formatInstallRemedy() : `Correct or remove \`tools\`. ${formatInstallRemedy()}`,
  );
}

/** A remedy that says how to install a major version of PostgreSQL. */
export function formatInstallRemedy(major?: number): string {
  const install = `Install PostgreSQL ${major ?? "in the server's version"} with the system's packages`;
  if (major === undefined || isInstallable(major))
    return `${install}, or run \`ledgerhold postgres install ${major ?? 'VERSION'}\`.`;
  return `${install}, such as postgresql-${major} from postgresql.org, or put its programs on the PATH.`;
}

/** The first version number in a text from a server or program, such as `15.18` or `18beta1`. */
export const extractVersion = (text: string): string => /\d[\w.]*/.exec(text)?.[0] ?? text.trim();

export const parseMajorVersion = (version: string): number => Number.parseInt(extractVersion(version), 10);

async function listSystemToolFolders(): Promise<string[]> {
  const perRoot = SYSTEM.map(async ({ folder, versions }) => {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search goes on, and fails if it finds no program
    const names = (await readdir(folder).catch(() => [])).filter((name) => versions.test(name));
    const parseVersion = (name: string) => Number(versions.exec(name)?.[1]);
    return names.sort((a, b) => parseVersion(b) - parseVersion(a)).map((name) => join(folder, name, 'bin'));
  });
  return (await Promise.all(perRoot)).flat();
}

/** Follows links to the version's own folder, which has all of its programs. */
async function resolveToolFolderSymlinks(folder: string, programs: readonly string[]): Promise<string | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search goes on, and fails if it finds no program
  const paths = await Promise.all(programs.map((program) => realpath(join(folder, program)).catch(() => '')));
  // Debian's wrapper chooses a version by its own rules. The real programs are found anyway.
  if (paths.some((path) => path === '' || basename(path) === 'pg_wrapper')) return undefined;
  const real = dirname(paths[0] ?? '');
  return paths.every((path, at) => path === join(real, programs[at] ?? '')) ? real : folder;
}

/** Cached versions by path and ctime, so that each program is run only once. */
const versionCache = new Map<string, string>();

/** Undefined if a program is missing or does not run here. */
async function readToolVersion(folder: string, programs: readonly string[]): Promise<string | undefined> {
  const [first = ''] = programs;
  const program = join(folder, first);
  try {
    const [there] = await Promise.all(programs.map((each) => stat(join(folder, each))));
    const key = `${program} ${there?.ctimeMs}`;
    if (!versionCache.has(key)) {
      const { status, stdout } = await runProgram({ argv: [program, '--version'], environment: process.env });
      if (status === 0) versionCache.set(key, extractVersion(stdout.toString()));
    }
    return versionCache.get(key);
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search goes on, and fails if it finds no program
    return undefined;
  }
}
