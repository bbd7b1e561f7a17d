import { isOlderVersion } from '#core/parsing/versions.ts';
import type { Client } from '../clients.ts';
import type { ClientOptions } from './client-options.ts';
import { isProofOfStakeOnlyGeth } from './geth-versions.ts';
import { readOptionValues } from './referenced-files.ts';

/** The options that decide the form of a database, by their flags. An option that is not set is absent. */
export type StorageSettings = ReadonlyMap<string, string>;

/** For each flag, its name as `toOptionName` returns it, and then the name of its key in the config file. */
const GETH_SETTINGS = {
  '--gcmode': ['gcmode'],
  '--state.scheme': ['state-scheme', 'eth-statescheme'],
  '--db.engine': ['db-engine', 'node-dbengine'],
  '--datadir.ancient': ['datadir-ancient', 'eth-databasefreezer'],
  '--history.state': ['history-state', 'eth-statehistory'],
  '--history.trienode': ['history-trienode', 'eth-trienodehistory'],
} as const;

const BESU_FORMAT = '--data-storage-format';

/** The settings of a client with these options, and with a config file of this text. */
export function readStorageSettings(client: Client, options: ClientOptions, configText?: string): StorageSettings {
  const values = readOptionValues(client, options, configText);
  const settings = new Map<string, string>();

  if (client === 'besu') {
    // Besu ignores `profile` in its config file.
    const profile = readOptionValues(client, options).get('profile') ?? '';
    const format = values.get('data-storage-format') ?? (/^(?:enterprise|private)$/i.test(profile) ? 'FOREST' : '');
    return format === '' ? settings : settings.set(BESU_FORMAT, format.toUpperCase());
  }

  if (values.get('eth-nopruning') === 'true') settings.set('--gcmode', 'archive');
  for (const [flag, names] of Object.entries(GETH_SETTINGS)) {
    const value = names.map((name) => values.get(name)).find((each) => each !== undefined && each !== '');
    if (value !== undefined) settings.set(flag, value);
  }
  return settings;
}

/** geth's import ignores the other settings of its config file. */
export const isImportedFromConfigFile = (flag: string): boolean => flag === BESU_FORMAT || flag === '--db.engine';

export function readImportSettings(client: Client, options: ClientOptions, configText?: string): StorageSettings {
  const withFile = [...readStorageSettings(client, options, configText)];
  return new Map([
    ...readStorageSettings(client, options),
    ...withFile.filter(([flag]) => isImportedFromConfigFile(flag)),
  ]);
}

const FIRST_BESU_WITH_BONSAI_AS_DEFAULT = '24.2.0';

/** The settings of a Besu of this version whose options name no format. */
export const getBesuDefaults = (version: string | undefined): StorageSettings =>
  new Map([[BESU_FORMAT, isOlderVersion(version, FIRST_BESU_WITH_BONSAI_AS_DEFAULT) ? 'FOREST' : 'BONSAI']]);

export interface StorageDifference {
  readonly flag: string;
  /** Undefined if that side does not set the option. */
  readonly ofNode: string | undefined;
  readonly ofImport: string | undefined;
}

const DEFAULTS: Readonly<Record<string, string>> = {
  [BESU_FORMAT]: 'BONSAI',
  '--db.engine': 'pebble',
  '--history.state': '90000',
  '--history.trienode': '-1',
};

/** The settings with which an import makes a database that the node cannot use. `version`: that of the import's client. */
export function listStorageDifferences(
  node: StorageSettings,
  imported: StorageSettings,
  version: string | undefined,
): StorageDifference[] {
  const flags = new Set([...node.keys(), ...imported.keys()]);
  const all = Array.from(flags, (flag) => ({ flag, ofNode: node.get(flag), ofImport: imported.get(flag) }));

  return all.filter((difference) => !isSuitable(difference, version));
}

function isSuitable({ flag, ofNode, ofImport }: StorageDifference, version: string | undefined): boolean {
  const made = ofImport ?? (flag === '--state.scheme' ? getDefaultScheme(version) : DEFAULTS[flag]);
  if (flag === BESU_FORMAT) return (ofNode ?? DEFAULTS[flag]) === made;
  if (flag === '--datadir.ancient') return ofNode?.replace(/\/+$/, '') === made?.replace(/\/+$/, '');

  // Without the option, geth takes a database as it finds it.
  if (ofNode === undefined || ofNode === made) return true;
  if (flag === '--gcmode') return ofNode !== 'archive';
  return flag.startsWith('--history.') && countKeptBlocks(made) >= countKeptBlocks(ofNode);
}

function getDefaultScheme(version: string | undefined): string | undefined {
  if (version === undefined) return undefined;
  return isProofOfStakeOnlyGeth(version) ? 'path' : 'hash';
}

const countKeptBlocks = (value: string | undefined): number => (value === '0' ? Infinity : Number(value));
