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
