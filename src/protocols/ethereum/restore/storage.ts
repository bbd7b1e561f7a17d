/** The options that decide the form of a client's database. They hold no secret and no path. */
export const STORAGE_ARG = /^--(?:data-storage-format|profile|db\.engine|state\.scheme|gcmode)=[\w-]+$/;

/** Also finds an option whose value is the next argument. */
export const pickStorageArgs = (args: readonly string[]): string[] =>
  args
    .map((arg, n) => (arg.includes('=') ? arg : `${arg}=${args[n + 1] ?? ''}`))
    .filter((arg) => STORAGE_ARG.test(arg));

/** Options that only name what a client does anyway. */
const DEFAULT_ARGS = ['--data-storage-format=bonsai', '--gcmode=full'];

/** Such as `besu --data-storage-format=forest`. A database is used only by a restore with the same text. */
export function describeDatabaseFormat(client: string, args: readonly string[]): string {
  const named = pickStorageArgs(args).map((arg) => arg.toLowerCase());
  // A profile has defaults of its own.
  const defaults = named.some((arg) => arg.startsWith('--profile')) ? [] : DEFAULT_ARGS;
  return [client, ...named.filter((arg) => !defaults.includes(arg)).toSorted()].join(' ');
}

export const setsBesuStorage = (args: readonly string[]): boolean =>
  args.some((arg) => /^--(?:data-storage-format|profile|config-file)\b/.test(arg));

export const BESU_STORAGE_UNKNOWN =
  'Besu’s storage format is not set, so a restore makes a BONSAI database. A node that runs with FOREST, or with --profile=ENTERPRISE on its command line, does not start on it: for such a node, put --data-storage-format=FOREST into `restore.args`. Besu ignores `profile` in its config file.';
