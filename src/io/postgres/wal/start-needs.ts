import { resolve } from 'node:path/posix';
import { defineError } from '#core/errors.ts';
import type { PgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { type ConfigValues, resolveConfigValues } from './config-values.ts';
import { findMainConfigFile, followConfigFiles } from './needs.ts';
import { readServerFiles, type ServerShell } from './server-shell.ts';

// Finds what a restored server's config names, and its machine lacks. PostgreSQL does not start without it.

export const StartNeedsMissing = defineError(
  'StartNeedsMissing',
  'refused',
  (stanza: string, missing: readonly string[], override: string) => [
    `PostgreSQL would not start after the restore of stanza ${stanza}, because its server lacks ${missing.join('; ')}`,
    `Install that there, and run this again. No data was changed. If you know that it starts, add ${override}.`,
  ],
);

export interface ServerFolders {
  readonly data: string;
  /** The folder of PostgreSQL's programs. */
  readonly tools: string;
  /** The arguments that PostgreSQL is started with. */
  readonly args: readonly string[];
}

/** The values with which the server would start now. With `stored`: after those files have been restored. */
export async function readConfigValues(
  shell: ServerShell,
  { data, args }: Omit<ServerFolders, 'tools'>,
  stored?: PgBackRestNeeds,
): Promise<ConfigValues> {
  const { files } = await followConfigFiles(shell, resolve(data), args);
  const outside = stored?.files ?? [];
  const present = await readServerFiles(
    shell,
    outside.map(({ path }) => quote(path)),
  );

  // As in `writeConfigFiles`.
  const hasSurvived = [...present.values()].some((text) => /^[^#\n]*pgbackrest/m.test(text));
  for (const { path, text } of outside) {
    const restored = hasSurvived ? (present.get(path) ?? text) : (text ?? present.get(path));
    if (restored !== undefined) files.set(path, restored);
  }
  // For a backup that lacks these, the files in the present data folder are the best guess.
  for (const { path, text } of stored?.excerpts ?? []) files.set(path, text);

  return resolveConfigValues({ files, main: findMainConfigFile(resolve(data), args), data, args });
}

/** A need, and a shell command that succeeds only if it is certainly missing. */
type Probe = readonly [need: string, isMissing: string];

/** A file behind a folder that this user may not enter can still be there for the server. */
const IS_FILE_MISSING = `is_file_missing() {
  if [ -e "$1" ]; then return 1; fi
  above=$(dirname "$1"); while [ ! -e "$above" ]; do above=$(dirname "$above"); done
  [ -x "$above" ]
}`;

export async function listMissingStartNeeds(
  shell: ServerShell,
  { data, tools }: ServerFolders,
  values: ConfigValues,
): Promise<string[]> {
  const probes = [...listCertificateProbes(values, data), ...listLocaleProbes(values), ...listLibraryProbes(values)];
  if (probes.length === 0) return [];

  const output = await shell(`${IS_FILE_MISSING}
libraries=
for each in ${quote(tools)}/../lib ${quote(tools)}/../lib/postgresql "$(${quote(tools)}/pg_config --pkglibdir 2>/dev/null || true)"
do if [ -e "$each/plpgsql.so" ]; then libraries=$each; fi; done
${probes.map(([, isMissing], at) => `if ${isMissing}; then echo ${at}; fi`).join('\n')}`);
  const missing = output.split('\n');
  return probes.filter((_, at) => missing.includes(String(at))).map(([need]) => need);
}

/** The backup has the files within the data folder. */
function listCertificateProbes(values: ConfigValues, data: string): Probe[] {
  if (!/^(?:on|t|tr|tru|true|y|ye|yes|1)$/i.test(values.get('ssl') ?? '')) return [];

  return [...values]
    .filter(([name, value]) => /^ssl_\w+_file$/.test(name) && value !== '')
    .map(([name, value]) => ({ name, path: resolve(data, value) }))
    .filter(({ path }) => !path.startsWith(`${resolve(data)}/`))
    .map(({ name, path }) => [`the file ${path} (${name}, with ssl = on)`, `is_file_missing ${quote(path)}`]);
}

function listLocaleProbes(values: ConfigValues): Probe[] {
  const named = [...values].filter(([name, value]) => name.startsWith('lc_') && value !== '');

  return [...Map.groupBy(named, ([, locale]) => locale)].map(([locale, settings]) => [
    `the locale ${locale} (${settings.map(([name]) => name).join(', ')})`,
    `env LC_ALL=${quote(locale)} locale 2>&1 | grep -q 'Cannot set LC_ALL'`,
  ]);
}

function listLibraryProbes(values: ConfigValues): Probe[] {
  if ((values.get('dynamic_library_path') ?? '$libdir') !== '$libdir') return [];

  const names = (values.get('shared_preload_libraries') ?? '')
    .split(',')
    .map((each) => each.trim().replaceAll('"', '').replace('$libdir/', '').replace(/\.so$/, ''))
    .filter((name) => name !== '' && !name.includes('/'));
  return names.map((name) => [
    `the library ${name} (shared_preload_libraries)`,
    `[ -n "$libraries" ] && [ ! -e "$libraries"/${quote(name)}.so ]`,
  ]);
}
