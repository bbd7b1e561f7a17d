import { dirname, resolve } from 'node:path/posix';

// Reads the values of settings from PostgreSQL's config files, without a server.

export type ConfigValues = ReadonlyMap<string, string>;

const ASSIGNMENT = /^[ \t]*(?<name>[\w.]+)[ \t=]+(?:'(?<quoted>(?:[^'\\\n]|''|\\.)*)'|(?<bare>[^\s#]+))/gm;

/** PostgreSQL's own limit. */
const MAX_INCLUDE_DEPTH = 10;

/** The settings that name what PostgreSQL needs to start, and the limits that a recovery needs. None is a secret. */
const START_SETTING = /^(?:include\w*|ssl|ssl_\w+_file|lc_\w+|shared_preload_libraries|dynamic_library_path|max_\w+)$/i;

/** The lines of a config file that `START_SETTING` matches, without their comments. */
export const extractStartSettings = (text: string): string =>
  [...text.matchAll(ASSIGNMENT)]
    .filter(({ groups = {} }) => START_SETTING.test(groups['name'] ?? ''))
    .map(([assignment]) => `${assignment.trim()}\n`)
    .join('');

export interface ServerConfig {
  /** Texts by absolute path. */
  readonly files: ReadonlyMap<string, string>;
  /** The path of `postgresql.conf`. */
  readonly main: string;
  readonly data: string;
  readonly args: readonly string[];
}

/** By lower-case name. As in PostgreSQL, the last value counts, and arguments come last. */
export function resolveConfigValues({ files, main, data, args }: ServerConfig): ConfigValues {
  const values = new Map<string, string>();

  const read = (path: string, depth: number): void => {
    if (depth > MAX_INCLUDE_DEPTH) return;
    for (const { groups = {} } of (files.get(path) ?? '').matchAll(ASSIGNMENT)) {
      const name = groups['name']?.toLowerCase() ?? '';
      const value = groups['bare'] ?? groups['quoted']?.replaceAll(/['\\](.)/g, '$1') ?? '';
      if (!name.startsWith('include')) values.set(name, value);
      else for (const file of listIncluded(files, name, resolve(dirname(path), value))) read(file, depth + 1);
    }
  };
  read(main, 0);
  read(resolve(data, 'postgresql.auto.conf'), 0);

  return new Map([...values, ...parseSettingArgs(args)]);
}

function listIncluded(files: ServerConfig['files'], directive: string, target: string): string[] {
  if (directive !== 'include_dir') return [target];
  return [...files.keys()].filter((path) => dirname(path) === target && path.endsWith('.conf')).toSorted();
}

/** The settings among the arguments of `postgres`: `-c NAME=VALUE`, `--NAME=VALUE`, `-l` and `-N`. */
function parseSettingArgs(args: readonly string[]): ConfigValues {
  const entries = args.flatMap((word, at): [string, string][] => {
    if (word === '-l') return [['ssl', 'on']];
    if (word.startsWith('-N')) return [['max_connections', word.slice(2) || (args[at + 1] ?? '')]];

    const [, name, value = ''] = /^(?:--|-c)?(\w[\w.-]*)=(.*)$/s.exec(word) ?? [];
    return name === undefined ? [] : [[name.toLowerCase().replaceAll('-', '_'), value]];
  });
  return new Map(entries);
}
