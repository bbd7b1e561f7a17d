import { posix } from 'node:path';
import type { Client } from '../clients.ts';
import { CLIENT_COMMANDS } from './client-commands.ts';
import { splitOptions } from './command-line.ts';

// Finds the client among the processes of a container, as Linux shows them in /proc.

export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  /** The effective user, as UID:GID. */
  readonly user: string;
  readonly argv: readonly string[];
}

/** Needs only `cat` and `base64`, which BusyBox has too. A process that ends meanwhile is left out. */
export const LIST_PROCESSES_SCRIPT =
  'for p in /proc/[0-9]*; do cat $p/status && echo Cmdline: $(base64 $p/cmdline); done 2> /dev/null; true';

/** The words of a file in which each ends with a null byte. */
export const decodeWords = (base64: string): string[] =>
  Buffer.from(base64, 'base64').toString().split('\0').slice(0, -1);

/** Reads the output of `LIST_PROCESSES_SCRIPT`. */
export function parseProcessList(output: string): ListedProcess[] {
  const processes: ListedProcess[] = [];
  const fields = new Map<string, string[]>();

  for (const line of output.split('\n')) {
    const [name = '', ...values] = line.trim().split(/\s+/);
    fields.set(name, values);
    if (name !== 'Cmdline:') continue;

    const readNumber = (field: string, at: number) => Number(fields.get(field)?.[at]);
    const pid = readNumber('Pid:', 0);
    const parent = readNumber('PPid:', 0);
    const uid = readNumber('Uid:', 1);
    const gid = readNumber('Gid:', 1);
    if ([pid, parent, uid, gid].every(Number.isSafeInteger))
      processes.push({ pid, parent, user: `${uid}:${gid}`, argv: decodeWords(values.join('')) });
    fields.clear();
  }
  return processes;
}

export interface ClientProcess extends ListedProcess {
  /** The client's own arguments, without those of Java. */
  readonly args: readonly string[];
  /** The folder in which Besu is installed, if its start script has named it. */
  readonly besuHome: string | undefined;
}

const BESU_MAIN_CLASS = 'org.hyperledger.besu.Besu';

/** Such a process is no node. A health check often runs `geth attach`. */
const SUBCOMMANDS: Readonly<Record<Client, RegExp>> = {
  geth: /^(?:init|account|attach|import|export|version|db|snapshot|dump.*)$/,
  quorum: /^(?:init|account|attach|import|export|version|db|snapshot|dump.*)$/,
  besu: /^(?:blocks|public-key|password|operator|rlp|storage|validate-config)$/,
};

/** The processes that run a node. A wrapper with the client's name does not count beside the client that it has started. */
export function findClientProcesses(client: Client, processes: readonly ListedProcess[]): ClientProcess[] {
  const nodes = processes.flatMap((process) => {
    const start = findFirstArgument(client, process.argv);
    if (start === undefined) return [];

    const args = process.argv.slice(start);
    if (hasSubcommand(client, args)) return [];

    const home = process.argv.slice(0, start).findLast((word) => word.startsWith('-Dbesu.home='));
    return { ...process, args, besuHome: home?.slice(home.indexOf('=') + 1) };
  });

  return nodes.filter(({ pid }) => !nodes.some(({ parent }) => parent === pid));
}

function findFirstArgument(client: Client, argv: readonly string[]): number | undefined {
  if (client === 'besu' && argv.includes(BESU_MAIN_CLASS)) return argv.indexOf(BESU_MAIN_CLASS) + 1;
  return posix.basename(argv[0] ?? '') === CLIENT_COMMANDS[client].program ? 1 : undefined;
}

/** These options take any word, also the name of a subcommand. */
const TEXT_OPTIONS = /^(?:datadir.*|data-path|identity|keystore|password|nodekey|config|.*-file|syncmode)$/;

function hasSubcommand(client: Client, args: readonly string[]): boolean {
  return splitOptions(args).some(({ flag, name, values, words }) => {
    const hasOwnValue = flag !== '' && (words[0] !== flag || TEXT_OPTIONS.test(name));
    return values.slice(hasOwnValue ? 1 : 0).some((word) => SUBCOMMANDS[client].test(word));
  });
}
