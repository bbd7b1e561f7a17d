import type { Client } from '../clients.ts';
import { CLIENT_COMMANDS } from './client-commands.ts';
import { pickStorageArgs } from './storage.ts';

const setsBesuStorage = (args: readonly string[]): boolean =>
  args.some((arg) => /^--(?:data-storage-format|profile|config-file)\b/.test(arg));

const BESU_STORAGE_UNKNOWN =
  'Besu’s storage format is not set, so a restore makes a BONSAI database. A node that runs with FOREST, or with --profile=ENTERPRISE on its command line, does not start on it: for such a node, put --data-storage-format=FOREST into `restore.args`. Besu ignores `profile` in its config file.';

/** What goes wrong if the node runs with an option that the import lacks. */
const GETH_OPTION_RISKS = {
  '--gcmode': 'an archive node loses its old state without --gcmode=archive',
  '--state.scheme': 'a node with another --state.scheme does not start',
  '--db.engine': 'a node with another --db.engine does not start',
} as const;

const STATE_HISTORY_LIMITED =
  'With the path scheme, geth keeps the state of only the last 90,000 blocks, even with --gcmode=archive. Put the node’s --history.state (0 keeps all) and --history.trienode into `restore.args`.';

const STATE_HISTORY_NOT_COMPARED =
  'Stored state has only the history that its restore test kept. If it was made in Fargate, or with other --history options, restore with `storeState: false`.';

const HISTORY_NOT_STORED =
  'The --history options are not stored with the genesis, so a restore without this config uses geth’s defaults: keep a copy of the config.';

/** Says how a database that is imported with these options may differ from the node's own. No RPC call tells that. */
export function listStorageHazards(client: Client, args: readonly string[]): string[] {
  if (client === 'besu') return setsBesuStorage(args) ? [] : [BESU_STORAGE_UNKNOWN];

  const isSet = (option: string): boolean => args.some((arg) => arg.split('=')[0] === option);
  const hazards: string[] = [];

  // GoQuorum has one state scheme and one database engine.
  const options = Object.entries(GETH_OPTION_RISKS).filter(([option]) => client === 'geth' || option === '--gcmode');
  const risks = options.filter(([option]) => !isSet(option)).map(([, risk]) => risk);
  if (risks.length > 0)
    hazards.push(
      `A restore uses ${CLIENT_COMMANDS[client].title}’s defaults for storage options that \`restore.args\` lacks: ${risks.join('; ')}. Put the node’s options there, also those from its config file.`,
    );

  if (args.some((arg) => arg.startsWith('--history.'))) hazards.push(HISTORY_NOT_STORED);

  const storage = pickStorageArgs(args);
  const mayUsePathScheme = client === 'geth' && !storage.includes('--state.scheme=hash');
  if (!mayUsePathScheme) return hazards;

  hazards.push(isSet('--history.state') ? STATE_HISTORY_NOT_COMPARED : STATE_HISTORY_LIMITED);
  return hazards;
}
