import { defineError } from '#core/errors.ts';
import type { Setting } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import type { ServerShell } from './server-shell.ts';

// Finds what would keep PostgreSQL's user from restoring a server, or from archiving its log afterwards.

export const RestoreObstructed = defineError(
  'RestoreObstructed',
  'refused',
  (stanza: string, obstacles: readonly string[], override: string) => [
    `the restore of stanza ${stanza} would fail after the stop: ${obstacles.join('; ')}`,
    `Correct that on its server, and run this again. No data was changed. If you know that it works, add ${override}.`,
  ],
);

const DEFAULT_LOCK_PATH = '/tmp/pgbackrest';
const DEFAULT_REPO_PATH = '/var/lib/pgbackrest';

/** A path that does not exist is created in the nearest folder that does. */
const DEFINE_CHECKS = `stopped() { if [ -e "$1" ]; then printf 'pgBackRest is stopped until somebody runs \`%s\`\\0' "$2"; fi; }
writable() {
  for p; do
    while [ ! -e "$p" ]; do p=$(dirname "$p"); done
    if [ ! -w "$p" ]; then printf 'the user %s may not write into %s\\0' "$(id -un)" "$p"; return; fi
  done
}`;

/** `paths`: the folders and files that the restore creates or fills. */
export async function listObstacles(
  shell: ServerShell,
  stanza: string,
  settings: readonly Setting[],
  paths: readonly string[],
): Promise<string[]> {
  const locks = findValue(settings, 'lock-path') ?? DEFAULT_LOCK_PATH;
  const repositories = listLocalRepositories(settings).map((path) => {
    const [archive, backup] = ['archive', 'backup'].map((folder) => quote(`${path}/${folder}/${stanza}`));
    return `if [ -d ${archive} ]; then writable ${archive} ${archive}/*-*/ ${backup}; fi`;
  });

  const output = await shell(`${DEFINE_CHECKS}
stopped ${quote(`${locks}/all.stop`)} 'pgbackrest start'
stopped ${quote(`${locks}/${stanza}.stop`)} ${quote(`pgbackrest --stanza=${stanza} start`)}
${[...repositories, ...paths.map((path) => `writable ${quote(path)}`)].join('\n')}`);
  return [...new Set(output.split('\0').slice(0, -1))];
}

const findValue = (settings: readonly Setting[], option: string): string | undefined =>
  settings.findLast(({ command, name }) => command === '' && name === option)?.value;

/** The log goes into every repository. Only a write would show whether a store or another host accepts it. */
function listLocalRepositories(settings: readonly Setting[]): string[] {
  const names = new Set(settings.flatMap(({ name }) => /^repo\d+(?=-)/.exec(name) ?? []));

  return (names.size === 0 ? ['repo1'] : [...names])
    .filter((repo) => findValue(settings, `${repo}-host`) === undefined)
    .filter((repo) => ['posix', 'cifs'].includes(findValue(settings, `${repo}-type`) ?? 'posix'))
    .map((repo) => findValue(settings, `${repo}-path`) ?? DEFAULT_REPO_PATH);
}
