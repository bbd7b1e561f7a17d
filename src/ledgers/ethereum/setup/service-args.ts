import type { Client } from '#protocols/ethereum/clients.ts';
import { CONFIG_FILE_OPTION, findVariableOption } from '#protocols/ethereum/restore/client-options.ts';
import { type CommandLineOption, splitOptions } from '#protocols/ethereum/restore/command-line.ts';
import { listConfigEntries, parseConfigFile } from '#protocols/ethereum/restore/config-entries.ts';
import { findOptionUse, findVariableUse } from '#protocols/ethereum/restore/known-options.ts';
import { namesFile } from '#protocols/ethereum/restore/referenced-files.ts';
import { readImportSettings, readStorageSettings } from '#protocols/ethereum/restore/storage-settings.ts';
import type { ServiceClient } from '../restore/service-client.ts';

export interface ServiceArgs {
  readonly args: readonly string[];
  /** The flags of the options that an import may need, and whose values may be secret. */
  readonly withheld: readonly string[];
}

/**
 * The options of a service that belong into `restore.args`: those that an import is known to need, and those that name a
 * mounted file, so that a recovery knows it. `isMounted` gets a path of the container.
 */
export function selectServiceArgs(
  client: Client,
  service: ServiceClient,
  isMounted: (path: string) => boolean,
): ServiceArgs {
  const configFile = service.values.get(CONFIG_FILE_OPTION[client]);
  const hasMountedConfig = configFile !== undefined && isMounted(service.resolve(configFile));

  // An earlier source overrides a later one.
  const sources = [
    splitOptions(service.args),
    listVariableOptions(client, service),
    hasMountedConfig ? [] : listConfigOptions(client, service),
  ];
  const options = sources.reduce((earlier, source) => [
    ...earlier,
    ...source.filter(({ name }) => !earlier.some((each) => each.name === name)),
  ]);

  const args: string[] = [];
  const withheld: string[] = [];
  for (const option of options) {
    const { flag, name, values, words } = option;

    if (namesFile(client, name)) {
      const path = service.resolve((values[0] ?? '').replace(/^file:\/\//, ''));
      if (values[0] !== undefined && isMounted(path)) args.push(`${flag}=${path}`);
    } else if (isKnownHarmless(client, option)) args.push(...words);
    // A word with one hyphen may be the password of the option before it.
    else if (flag.startsWith('--') && findOptionUse(client, name) !== 'drop') withheld.push(flag);
  }

  // geth's settings all become arguments, which are also stored with the genesis.
  const configText = client === 'besu' && hasMountedConfig ? service.configText : undefined;
  const ofImport = readImportSettings(client, { args, environment: {} }, configText);
  for (const [flag, value] of readStorageSettings(client, service, service.configText))
    if (!ofImport.has(flag)) args.push(`${flag}=${value}`);

  return { args, withheld };
}

/** A word, a number, a path, or an address without a login, a path or a query. */
const HARMLESS_VALUE = /^(?:[\w.,+/ -]*|\w+:\/\/[\w.:[\]-]+\/?)$/;

function isKnownHarmless(client: Client, { name, values }: CommandLineOption): boolean {
  const use = findOptionUse(client, name);
  if (use === undefined || use === 'drop' || /password|secret|token|credential/.test(name)) return false;

  return values.every((value) => HARMLESS_VALUE.test(value));
}

/** Only the variables of known options, because a variable does not show how its option is spelled. */
function listVariableOptions(client: Client, { environment }: ServiceClient): CommandLineOption[] {
  // GoQuorum has no such variables.
  if (client === 'quorum') return [];

  const words = Object.entries(environment).flatMap(([variable, value]) => {
    const name = findVariableOption(client, variable);
    if (name === undefined) return [];

    const isKnown =
      findOptionUse(client, name) !== undefined && findVariableUse(client, name) === findOptionUse(client, name);
    if (!isKnown && !namesFile(client, name)) return [];

    return `--${client === 'besu' ? name.replace(/^x/, 'X') : name.replaceAll('-', '.')}=${value}`;
  });
  return splitOptions(words);
}

/** For a config file that a restore cannot read, because it is only in the container. Only Besu's keys are options. */
function listConfigOptions(client: Client, { configText = '' }: ServiceClient): CommandLineOption[] {
  if (client !== 'besu') return [];

  // Besu ignores `profile` in its config file.
  const entries = listConfigEntries(parseConfigFile(configText) ?? {}).filter(({ path }) => path.at(-1) !== 'profile');
  return splitOptions(entries.map(({ path, value }) => `--${path.at(-1)}=${String(value)}`));
}
