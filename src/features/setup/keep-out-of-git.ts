import { existsSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import { dirname, join, matchesGlob, relative } from 'node:path';
import { findSecretReferences } from '#config/secrets.ts';
import { getErrorMessage, readOrElse } from '#core/errors.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { wouldGitAdd } from '#io/system/git.ts';
import { isWithin, resolveLinks } from '#io/system/links.ts';
import type { BaseContext } from '../shared/context.ts';
import { resolveUserPath } from '../shared/system/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { writeIfAbsent } from './create-keys.ts';
import { SECRETS_FOLDER } from './discover/discovery.ts';
import type { WrittenPlaces } from './service-unit.ts';

/** The private keys, as named in the examples and by `keys rotate`, the secrets, and the state folder. */
const USUAL_PATTERNS = ['signing-key*.pem', 'identity*.txt', 'keys.json', SECRETS_FOLDER, '.ledgerhold'];

export interface GitProtection {
  /** The .gitignore next to the config. */
  readonly gitignore: { readonly file: string; readonly isNew: boolean };
  /** The existing secret files that git still takes, by their paths from the config's folder. */
  readonly unignored: string[];
}

/**
 * Makes git ignore the keys, secrets and vaults of a new config. Call it before any of them is written. `privateFiles`
 * are those that the config does not name as a secret. Rejects with `UsageError` if git would still take a new one.
 */
export async function keepOutOfGit(
  ctx: BaseContext,
  configFile: string,
  config: WrittenPlaces,
  privateFiles: readonly string[],
): Promise<GitProtection> {
  const home = resolveLinks(dirname(configFile));
  const locate = (path: string) => resolveLinks(resolveUserPath(dirname(configFile), path));

  // A secret file in another folder is not ours to manage.
  const secrets = [...findSecretReferences(config)].flatMap(({ secret }) => secret.file ?? []);
  const files = [...privateFiles, ...secrets].map(locate).filter((path) => isWithin(home, path));
  const folders = [config.vault.folder, config.secondVault?.folder, config.restoreTests?.dir]
    .flatMap((folder) => (folder === undefined ? [] : locate(folder)))
    .filter((folder) => !isWithin(folder, home));

  const inHome = [...files, ...folders].filter((path) => isWithin(home, path)).map((path) => relative(home, path));
  const patterns = [...USUAL_PATTERNS, ...inHome.filter((path) => !hasUsualName(path)).map(toPattern)];
  const gitignore = { file: join(home, '.gitignore'), isNew: await addPatterns(ctx, home, patterns) };

  // A vault takes no foreign file, so the folder above it gets the rule.
  for (const folder of folders) {
    const parent = findExistingParent(folder);
    const name = relative(parent, folder);
    if (!(await wouldGitAdd(parent, join(name, 'file')))) continue;

    await readOrElse(
      () => addPatterns(ctx, parent, [toPattern(name)]),
      ({ message }) => ctx.report({ type: 'warning', message: `Make git ignore ${folder}: ${message}` }),
    );
  }

  return { gitignore, unignored: await checkFiles(ctx, home, new Set(files)) };
}

const hasUsualName = (path: string): boolean =>
  USUAL_PATTERNS.some((pattern) => matchesGlob(path.split('/')[0] ?? '', pattern));

/** Matches only this path, from the folder of the .gitignore. */
const toPattern = (path: string): string => `/${path.replace(/[\\*?[]| $/g, '\\$&').replace(/[\r\n]/g, '?')}`;

const findExistingParent = (path: string): string =>
  existsSync(dirname(path)) ? dirname(path) : findExistingParent(dirname(path));

/** Creates the .gitignore of a folder, or appends the patterns that it lacks. Resolves to whether the file is new. */
async function addPatterns({ report }: BaseContext, folder: string, patterns: readonly string[]): Promise<boolean> {
  const file = join(folder, '.gitignore');
  const unique = [...new Set(patterns)];

  if (await writeIfAbsent(file, `${unique.join('\n')}\n`)) return true;

  try {
    // The last matching line wins, so an exception may undo any line above it.
    const lines = (await readFile(file, 'utf8')).split(/\r?\n/);
    const effective = lines.slice(lines.findLastIndex((line) => line.startsWith('!')) + 1);
    const missing = unique.filter((pattern) => !effective.includes(pattern));
    if (missing.length === 0) return false;

    await appendFile(file, `\n# Ledgerhold: keys, secrets and backups\n${missing.join('\n')}\n`);
    report({ type: 'progress', message: `added to ${file}: ${missing.join(' ')}` });
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- git is then asked about each secret file
    report({ type: 'warning', message: `Add ${unique.join(' ')} to ${file}: ${getErrorMessage(error)}` });
  }
  return false;
}

/** No rule covers a file that git tracks. One that exists may be tracked on purpose, as with git-crypt. */
async function checkFiles({ report }: BaseContext, home: string, files: Iterable<string>): Promise<string[]> {
  const unignored: string[] = [];
  for (const file of files) {
    const name = relative(home, file);
    if (!(await wouldGitAdd(home, name))) continue;

    const problem = `\`git add\` would take the secret file ${file}`;
    const remedy = `If git tracks it, run \`git rm --cached ${quoteShellPath(file)}\`. Otherwise make git ignore it.`;
    if (!existsSync(file)) throw new UsageError(problem, `${remedy} Or run this in a folder outside the repository.`);

    report({ type: 'warning', message: `${problem}. ${remedy}` });
    unignored.push(name);
  }
  return unignored;
}
