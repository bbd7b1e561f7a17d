import { parse, TomlError, type TomlTable } from 'smol-toml';
import { tryOrUndefined } from '../../../core/errors.ts';
import type { Client } from '../clients.ts';
import { splitOptions, toOptionName } from './command-line.ts';

// Reads a client's options from its three sources: arguments, environment variables, and a TOML file.

const VARIABLE_PREFIX: Readonly<Record<Client, string>> = { geth: 'GETH_', quorum: 'GETH_', besu: 'BESU_' };

/** The option that an environment variable sets. Undefined if the client does not read the variable as one. */
export function findVariableOption(client: Client, variable: string): string | undefined {
  const prefix = VARIABLE_PREFIX[client];
  return variable.startsWith(prefix) ? toOptionName(variable.slice(prefix.length)) : undefined;
}

export const CONFIG_FILE_OPTION: Readonly<Record<Client, string>> = {
  geth: 'config',
  quorum: 'config',
  besu: 'config-file',
};

/** What a client is started with. */
export interface ClientOptions {
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

/** The value that the client uses: that of the last argument, else that of the variable. */
export function findOptionValue(
  client: Client,
  { args, environment }: ClientOptions,
  name: string,
): string | undefined {
  const option = splitOptions(args).findLast((each) => each.name === name);
  if (option !== undefined) return option.values[0];

  // GoQuorum has no such variables.
  if (client === 'quorum') return undefined;
  return Object.entries(environment).find(([variable]) => findVariableOption(client, variable) === name)?.[1];
}

/** Integers are `bigint`, so that they stay apart from floats. Undefined if the text is not TOML. */
export const parseConfigFile = (text: string): TomlTable | undefined =>
  tryOrUndefined(() => parse(text, { integersAsBigInt: true, unsafeKeyBehaviour: 'drop' }), TomlError);

export interface ConfigEntry {
  /** The names of its tables, and then its key. */
  readonly path: readonly string[];
  readonly value: unknown;
}

const isTable = (value: unknown): value is TomlTable =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);

export const listConfigEntries = (table: TomlTable, parents: readonly string[] = []): ConfigEntry[] =>
  Object.entries(table).flatMap(([key, value]) =>
    isTable(value) ? listConfigEntries(value, [...parents, key]) : [{ path: [...parents, key], value }],
  );
