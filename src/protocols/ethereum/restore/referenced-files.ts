import type { Client } from '../clients.ts';
import { type ClientOptions, findVariableOption, isLogVariable } from './client-options.ts';
import { splitOptions, toOptionName } from './command-line.ts';
import { listConfigEntries, parseConfigFile } from './config-entries.ts';

/** A file or folder that a node reads when it starts. */
export interface ReferencedFile {
  /** As the client sees it. */
  readonly path: string;
  /** The option that names it, as `toOptionName` returns it. */
  readonly option: string;
  /** A relative `path` starts at the data directory, not at the client's working directory. */
  readonly isInDatadir?: boolean;
}

/** The options that name the node's key. */
export const KEY_OPTIONS: readonly string[] = ['node-private-key-file', 'nodekey'];

const BESU_FILES = /^(?:.*-file|engine-jwt-secret|kzg-trusted-setup)$/;
/** The vault has the genesis in records of its own, and the node writes the other one. */
const BESU_OTHER_FILES = /^(?:genesis-file|tx-pool-save-file)$/;

/** Options, and keys of the config file with their table. */
const GETH_FILES =
  /^(?:config|nodekey|password|keystore|authrpc-jwtsecret|preload|override-genesis|plugins|ptm-tls-(?:rootca|clientcert|clientkey)|rpcclitls-cacert|qlight-tls-(?:cert|key|cacerts)|node-(?:keystoredir|jwtsecret))$/;

/** Whether the client reads a file that this option names. */
export const namesFile = (client: Client, option: string): boolean =>
  client === 'besu' ? BESU_FILES.test(option) && !BESU_OTHER_FILES.test(option) : GETH_FILES.test(option);

/** The value of each option: an argument overrides a variable, and a variable the config file. */
export function readOptionValues(
  client: Client,
  { args, environment }: ClientOptions,
  configText = '',
): ReadonlyMap<string, string> {
  const values = new Map<string, string>();

  for (const { path, value } of listConfigEntries(parseConfigFile(configText) ?? {}))
    values.set(toOptionName(client === 'besu' ? (path.at(-1) ?? '') : path.join('.')), String(value));

  // GoQuorum has no such variables.
  for (const [variable, value = ''] of client === 'quorum' ? [] : Object.entries(environment)) {
    const name = findVariableOption(client, variable);
    if (name !== undefined) values.set(name, value);
  }

  for (const { name, values: given } of splitOptions(args)) values.set(name, given[0] ?? 'true');
  return values;
}

/** The files that the options name, in the arguments, the environment and the config file. */
export function listReferencedFiles(client: Client, options: ClientOptions, configText?: string): ReferencedFile[] {
  const values = readOptionValues(client, options, configText);
  const files: ReferencedFile[] = [];

  for (const [option, value] of values) {
    const path = value.replace(/^file:\/\//, '');
    const isTurnedOff = values.get(`${option}-enabled`) === 'false';
    if (namesFile(client, option) && path !== '' && !path.includes('://') && !isTurnedOff) files.push({ path, option });
  }
  if (client !== 'besu') return [...files, ...listDefaultKeystore(values)];

  for (const option of ['permissions-nodes-config-file', 'permissions-accounts-config-file'])
    if (values.get(`${option}-enabled`) === 'true' && !values.has(option))
      files.push({ path: 'permissions_config.toml', option, isInDatadir: true });

  for (const word of options.args) if (word.startsWith('@')) files.push({ path: word.slice(1), option: '@' });

  for (const [variable, path = ''] of Object.entries(options.environment))
    if (isLogVariable(client, variable) && variable.endsWith('_FILE')) files.push({ path, option: variable });

  return files;
}

/** geth signs Clique blocks with an account that it unlocks, and no option has to name that account's keystore. */
function listDefaultKeystore(values: ReadonlyMap<string, string>): ReferencedFile[] {
  const unlocksAccount = values.has('unlock') || values.has('password');
  const isNamed = values.has('keystore') || values.has('node-keystoredir');

  return unlocksAccount && !isNamed ? [{ path: 'keystore', option: 'keystore', isInDatadir: true }] : [];
}
