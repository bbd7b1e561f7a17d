import * as z from 'zod';

/** An option of pgBackRest. `command` is empty if it applies to all. Without `value`, the operator keeps it. */
const Setting = z.object({ command: z.string(), name: z.string(), value: z.string().optional() });
export type Setting = z.infer<typeof Setting>;

/** What a restore from pgBackRest needs of the lost server, besides the repository. Part of the backup's artifact. */
export const PgBackRestNeeds = z.object({
  settings: z.array(Setting),
  /** The program and arguments that PostgreSQL was started with. Empty if they could not be read. */
  command: z.array(z.string()),
  /** PostgreSQL's config files outside its data folder. Without `text`, the operator keeps the file. */
  files: z.array(z.object({ path: z.string(), text: z.string().optional() })),
  /** The folders of `include_dir`, the log and the sockets, without which PostgreSQL does not start. */
  folders: z.array(z.string()),
  /** Of the config files in the data folder, the settings that a recovery checks before it stops the server. */
  excerpts: z.array(z.object({ path: z.string(), text: z.string() })).optional(),
  /** The OIDs of the server's tablespaces when the backup had ended. */
  tablespaces: z.array(z.string()).optional(),
});
export type PgBackRestNeeds = z.infer<typeof PgBackRestNeeds>;

/** Undefined for the artifact of an earlier release. */
export const parsePgBackRestNeeds = (artifact: Uint8Array): PgBackRestNeeds | undefined =>
  z.object({ needs: PgBackRestNeeds.optional() }).parse(JSON.parse(new TextDecoder().decode(artifact))).needs;

const STORE_LOGIN = /-(s3-key|s3-key-secret|s3-token|azure-key|gcs-key|key-passphrase)$/;
const MAY_BE_SECRET = /pass|secret|-key$|cmd|command|conninfo|recovery-option/;

/** Leaves out the logins to stores and, if nothing will encrypt it, whatever else can hold a secret. */
export function omitKeptNeeds(needs: PgBackRestNeeds, isEncrypted: boolean): PgBackRestNeeds {
  const isKept = (name: string) => STORE_LOGIN.test(name) || (!isEncrypted && MAY_BE_SECRET.test(name));
  const settings = needs.settings.map(({ value, ...rest }) => (isKept(rest.name) ? rest : { ...rest, value }));
  if (isEncrypted) return { ...needs, settings };
  const hasSecret = needs.command.some((word) => MAY_BE_SECRET.test(/^[^=]*(?==)/.exec(word)?.[0] ?? ''));
  return {
    ...needs,
    settings,
    command: hasSecret ? [] : needs.command,
    files: needs.files.map(({ path }) => ({ path })),
  };
}

/** Takes the kept settings from those at hand. One that is not there stays without a value. */
export const addKeptSettings = (stored: readonly Setting[], atHand: readonly Setting[]): Setting[] =>
  stored.map((each) => ({ ...each, value: each.value ?? atHand.find(({ name }) => name === each.name)?.value }));

/**
 * Resolves a stanza's options from pgBackRest's config and variables. Variables come before the stanza's sections, and
 * those before the global ones. Other stanzas are left out, because they may have passphrases of their own.
 */
export function resolveSettings(stanza: string, config: string, variables: string): Setting[] {
  const own: Setting[] = [];
  const global: Setting[] = [];
  let section = '';
  let command = '';
  for (const line of config.split('\n').map((each) => each.trim())) {
    if (line.startsWith('[')) [section = '', command = ''] = line.slice(1, -1).split(':');
    const [, name, value] = /^([\w-]+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (name !== undefined && [stanza, 'global'].includes(section))
      (section === stanza ? own : global).push({ command, name: toIndexedName(name), value });
  }
  const fromVariables = [...variables.matchAll(/^PGBACKREST_(?!CONFIG|STANZA=)(\w+)=(.*)$/gm)].map(
    ([, name = '', value]) => ({ command: '', name: name.toLowerCase().replaceAll('_', '-'), value }),
  );
  return override(override(global, own), fromVariables);
}

/** Early versions had one repository and one server, and their names still work. */
const toIndexedName = (name: string): string =>
  name.replace(/^repo-/, 'repo1-').replace(/^(db1?|pg)-(?=path|port|socket-path|host)/, 'pg1-');

const override = (lower: readonly Setting[], higher: readonly Setting[]): Setting[] => [
  ...lower.filter(
    (each) => !higher.some(({ command, name }) => name === each.name && ['', each.command].includes(command)),
  ),
  ...higher,
];

/** Formats settings as sections of the stanza, so that they take precedence over a file's global ones. */
export function formatSettings(stanza: string, settings: readonly Setting[]): string {
  const known = settings.filter(({ value }) => value !== undefined);
  return [...Map.groupBy(known, ({ command }) => command)]
    .flatMap(([command, all]) => [
      `\n[${stanza}${command && `:${command}`}]\n`,
      ...all.map(({ name, value }) => `${name}=${value}\n`),
    ])
    .join('');
}
