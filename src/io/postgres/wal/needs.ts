import { dirname, resolve } from 'node:path/posix';
import { defineError } from '#core/errors.ts';
import {
  addKeptSettings,
  formatSettings,
  type PgBackRestNeeds,
  resolveSettings,
  type Setting,
} from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { extractStartSettings } from './config-values.ts';
import { readServerFiles, type ServerShell } from './server-shell.ts';

export const KeptSettingMissing = defineError(
  'KeptSettingMissing',
  'unknown',
  (stanza: string, names: readonly string[]) => [
    `stanza ${stanza} needs what no backup holds: ${names.join(', ')}`,
    'Take it from the copy that you keep. Put a file back in its place, and an option into [global] of pgbackrest.conf.',
  ],
);

/** Sets `$main` and `$more` to the file and the folder that pgBackRest reads. With only the file given, it reads no folder. */
const FIND_CONFIG = `base=\${PGBACKREST_CONFIG_PATH:-/etc/pgbackrest}
main=\${PGBACKREST_CONFIG:-$base/pgbackrest.conf} more=\${PGBACKREST_CONFIG_INCLUDE_PATH:-$base/conf.d}
if [ -z "$PGBACKREST_CONFIG$PGBACKREST_CONFIG_PATH" ] && [ ! -e "$main" ] && [ -e /etc/pgbackrest.conf ]; then main=/etc/pgbackrest.conf; fi
if [ -n "$PGBACKREST_CONFIG" ] && [ -z "$PGBACKREST_CONFIG_PATH$PGBACKREST_CONFIG_INCLUDE_PATH" ]; then more=/dev/null; fi`;

export async function readSettings(shell: ServerShell, stanza: string): Promise<Setting[]> {
  const output = await shell(`${FIND_CONFIG}
for f in "$main" "$more"/*.conf; do if [ -r "$f" ]; then cat "$f"; echo; fi; done
printf '\\0'; env | grep ^PGBACKREST_ || true`);
  const [config = '', variables = ''] = output.split('\0');
  return resolveSettings(stanza, config, variables);
}

/** Adds the settings that the operator keeps, and reads no config if there are none. Rejects with `KeptSettingMissing`. */
export async function completeSettings(
  shell: ServerShell,
  stanza: string,
  stored: readonly Setting[],
): Promise<Setting[]> {
  const isKept = ({ value }: Setting) => value === undefined;
  const settings = addKeptSettings(stored, stored.some(isKept) ? await readSettings(shell, stanza) : []);
  const missing = settings.filter((each) => isKept(each) && each.name.startsWith('repo')).map(({ name }) => name);
  if (missing.length > 0) throw new KeptSettingMissing(stanza, missing);
  return settings;
}

/** Appends a stanza to pgBackRest's config, and resolves to that file's path. */
export const appendSettings = (shell: ServerShell, stanza: string, settings: readonly Setting[]): Promise<string> =>
  shell(`${FIND_CONFIG}
umask 027; mkdir -p "$(dirname "$main")"; touch "$main"; chmod o= "$main"
printf %s ${quote(formatSettings(stanza, settings))} >> "$main"; printf %s "$main"`);

/** The command line of a server's last start, also if its data folder was set aside. Empty if that is gone. */
export async function readStartCommand(shell: ServerShell, data: string): Promise<string[]> {
  const patterns = ['.before-restore-*', ''].map((suffix) => `${quote(resolve(data))}${suffix}/postmaster.opts`);
  const text = [...(await readServerFiles(shell, patterns)).values()].at(-1);
  const words = text?.trimEnd().replace(/"$/, '').split(/"? "/) ?? [];
  return words.flatMap((word) => word.split(/(?<=^-D)/));
}

const RELATIVE_FILE = /(?<=(config|hba|ident)[_-]file=)[^/].*/;

/** No file records `PGDATA`, or the folder in which a server was started. So this asks it, with pgBackRest's login. */
async function toAbsoluteCommand(shell: ServerShell, settings: Setting[], command: string[]): Promise<string[]> {
  const [program] = command;
  const namesConfig = findConfigFolder(command) !== undefined || findFileOptions(command, 'config').length > 0;
  if (program === undefined || (namesConfig && !command.some((word) => RELATIVE_FILE.test(word)))) return command;
  const login = Object.entries({ 'socket-path': '-h', port: '-p', user: '-U', database: '-d' }).flatMap(([key, flag]) =>
    settings.flatMap(({ name, value }) => (name === `pg1-${key}` && value ? [flag, value] : [])),
  );
  const psql = [`${dirname(program)}/psql`, '-XwAt', '-d', 'postgres', ...login].map(quote).join(' ');
  // The data is worth a backup even without an answer. A restore test then names the file that is missing.
  const output = await shell(`${psql} -c 'SHOW config_file' -c 'SHOW hba_file' -c 'SHOW ident_file' || true`);
  const [config, hba, ident] = output.split('\n');
  if (!config || !hba || !ident) return command;
  const paths = { config, hba, ident };
  const words = command.map((word) => word.replace(RELATIVE_FILE, (_, name: keyof typeof paths) => paths[name]));
  return namesConfig ? words : [...words, '-D', dirname(config)];
}

const findConfigFolder = (command: readonly string[]): string | undefined =>
  command.find((word, at) => command[at - 1] === '-D' && word.startsWith('/'));

const findFileOptions = (command: readonly string[], name: string): string[] =>
  command.flatMap((word) => word.split(new RegExp(`${name}[_-]file=`))[1] ?? []);

const OUTPUT_FOLDERS =
  /^[ \t-]*(?:(?:log|stats[_-]temp)[_-]directory|unix[_-]socket[_-]directories)[ \t=]+'?([^'\r\n]+)/gim;

/** PostgreSQL does not start without the folders of its log and its sockets. */
const listOutputFolders = (config: string): string[] =>
  [...config.matchAll(OUTPUT_FOLDERS)]
    .flatMap(([, list = '']) => list.split(',').map((each) => each.trim().replaceAll('"', '')))
    .filter((path) => path.startsWith('/'));

export async function readPgBackRestNeeds(shell: ServerShell, stanza: string, data: string): Promise<PgBackRestNeeds> {
  const [settings, started] = await Promise.all([readSettings(shell, stanza), readStartCommand(shell, data)]);
  const command = await toAbsoluteCommand(shell, settings, started);
  const { files, folders } = await followConfigFiles(shell, resolve(data), command);
  const args = command.map((word, at) => (command[at - 1] === '-k' ? `unix_socket_directories=${word}` : word));
  for (const each of [...files.values(), ...args].flatMap(listOutputFolders)) folders.add(each);
  // pgBackRest has the others.
  const isOutside = (path: string) => !path.startsWith(`${resolve(data)}/`);
  return {
    settings,
    command,
    files: [...files].filter(([path]) => isOutside(path)).map(([path, text]) => ({ path, text })),
    folders: [...folders].filter(isOutside),
    excerpts: [...files]
      .filter(([path]) => !isOutside(path))
      .map(([path, text]) => ({ path, text: extractStartSettings(text) })),
  };
}

export const listTablespaceOids = async (shell: ServerShell, data: string): Promise<string[]> =>
  (await shell(`ls ${quote(`${data}/pg_tblspc`)} 2>/dev/null || true`)).match(/^\d+$/gm) ?? [];

export const findMainConfigFile = (data: string, command: readonly string[]): string =>
  findFileOptions(command, 'config')[0] ?? resolve(findConfigFolder(command) ?? data, 'postgresql.conf');

/** PostgreSQL's defaults, and the files of Debian's `pg_ctlcluster`. */
const NEIGHBORS = ['pg_hba.conf', 'pg_ident.conf', 'start.conf', 'pg_ctl.conf', 'environment'];
const REFERENCE =
  /^[ \t]*(?:include(?:_if_exists|(?<isFolder>_dir))?|hba_file|ident_file)[ \t=]+(?:['"](?<quoted>[^'"]+)|(?<bare>[^\s#]+))/gim;
/** In `pg_hba.conf`, `@FILE` stands for the names in that file. */
const NAME_LIST = /@(?<=^[ \t]*(?:local|host\w*)(?:[ \t][^#\n]*)?[ \t,]@)(?:"(?<quoted>[^"]+)|(?<bare>[^\s,#]+))/gm;

/** Follows the main config file to all that it names. `adapt` changes each text first. */
export async function followConfigFiles(
  shell: ServerShell,
  data: string,
  command: readonly string[],
  adapt = (text: string): string => text,
): Promise<{ files: Map<string, string>; folders: Set<string> }> {
  const findOption = (name: string) => findFileOptions(command, name);
  const main = findMainConfigFile(data, command);
  const files = new Map<string, string>();
  const folders = new Set<string>();
  const first = [main, `${data}/postgresql.auto.conf`, ...findOption('hba'), ...findOption('ident'), ...NEIGHBORS];
  let patterns = first.map((each) => quote(resolve(dirname(main), each)));
  while (patterns.length > 0) {
    const found = [...(await readServerFiles(shell, patterns))].filter(([path]) => !files.has(path));
    patterns = [];
    for (const [path, original] of found) {
      const text = adapt(original);
      files.set(path, text);
      for (const { groups = {} } of [...text.matchAll(REFERENCE), ...text.matchAll(NAME_LIST)]) {
        const { isFolder, quoted, bare = '' } = groups;
        const target = resolve(dirname(path), quoted ?? bare);
        if (isFolder) folders.add(target);
        patterns.push(`${quote(target)}${isFolder ? '/*.conf' : ''}`);
      }
    }
  }
  return { files, folders };
}
