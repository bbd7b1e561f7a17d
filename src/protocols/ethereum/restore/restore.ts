import type { FileCompression } from '#core/chain/chain.ts';
import type { PlannedChainFile } from '#core/restore/chain-plan.ts';
import type { Command } from '#core/restore/plan.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Client } from '../clients.ts';
import { CLIENT_COMMANDS, type ClientPaths } from './client-commands.ts';

/** Identifies the client that a shell command starts, so that its environment variables can be set. */
export interface ClientShell {
  readonly client: Client;
  /** Makes the shell command fail if the variable with Tessera's socket is unset. */
  readonly needsTessera?: boolean;
}

/** The input for the list of manual restore steps. */
export interface ManualRestore extends ClientShell {
  /** The network's own genesis, if the genesis in the client's paths is only for the import. */
  readonly networkGenesis?: string | undefined;
  readonly files: readonly PlannedChainFile[];
  readonly paths: ClientPaths;
  /** An empty folder of the user. Fetched and decompressed files are kept there, one at a time. */
  readonly work: string;
  /** Returns the location of a vault object: a path, or `s3://bucket/key`. */
  readonly getObjectLocation: (key: string) => string;
  /** The command that fetches an object from a bucket that is not on S3. */
  readonly getDownloadCommand?: (location: string, file: string) => string[] | undefined;
}

/** Every command of a manual restore, in order, one file at a time. */
export function buildManualRestoreSteps(restore: ManualRestore): Command[] {
  const { client, files, paths } = restore;
  const { init } = CLIENT_COMMANDS[client];
  const initSteps =
    init === undefined
      ? []
      : [{ run: formatShellLine(init(paths), restore), why: 'create an empty chain with the same genesis' }];
  const steps = files.flatMap((file) => buildFileImportSteps(file, restore));
  const mkdirSteps = steps.some(({ run }) => run.startsWith('rm '))
    ? [{ run: formatShellLine(['mkdir', '-p', restore.work]), why: 'create a folder for one file at a time' }]
    : [];
  const { networkGenesis: genesis } = restore;
  const why = 'set the network’s own rules; without this the node makes blocks that all others refuse';
  const rules =
    init === undefined || genesis === undefined
      ? []
      : [{ run: formatShellLine(init({ ...paths, genesis }), restore), why }];
  return [...initSteps, ...mkdirSteps, ...steps, ...rules];
}

function buildFileImportSteps(planned: PlannedChainFile, restore: ManualRestore): Command[] {
  const { client, paths, work, getObjectLocation } = restore;
  const { file, start, end } = planned;
  const at = getObjectLocation(planned.key);
  const remote = /^\w+:\/\//.test(at);
  const localPath = remote ? `${work}/${file.name}` : at;
  const download = restore.getDownloadCommand?.(at, localPath) ?? ['aws', 's3', 'cp', at, localPath];
  const commands = CLIENT_COMMANDS[client];
  const plain = `${work}/blocks.rlp`;
  const canImportDirectly = commands.reads.includes(file.compression);
  const leftovers = [...(remote ? [localPath] : []), ...(canImportDirectly ? [] : [plain])];
  const steps: Command[] = [];
  const addStep = (run: string, why: string) => steps.push({ run, why: `blocks ${start} to ${end}: ${why}` });
  if (remote) addStep(formatShellLine(download), 'fetch the file');
  const checksumLine = quoteShellArg(`${file.sha256}  ${localPath}`);
  addStep(`echo ${checksumLine} | sha256sum --check --strict -`, 'check that the file is unchanged');
  if (!canImportDirectly)
    addStep(formatDecompressCommand(file.compression, localPath, plain), `decompress the file for ${commands.title}`);
  const importArgv = commands.importFile(paths, canImportDirectly ? localPath : plain);
  addStep(formatShellLine(importArgv, restore), 'import them, and stop here if that fails');
  if (leftovers.length > 0) addStep(formatShellLine(['rm', ...leftovers]), 'delete the file to free space');
  return steps;
}

function formatDecompressCommand(compression: FileCompression, from: string, to: string): string {
  const argv = compression === 'gzip' ? ['gzip', '-dc', from] : ['zstd', '-dc', '--long=31', from];
  return `${formatShellLine(argv)} > ${quoteShellArg(to)}`;
}

/** A line for a POSIX shell. It sets the variables that the client needs, unless they are set already. */
export function formatShellLine(argv: readonly string[], shell?: ClientShell): string {
  const environment = shell === undefined ? {} : CLIENT_COMMANDS[shell.client].environment;
  const set = Object.entries(environment).map(([name, value]) =>
    shell?.needsTessera === true
      ? `${name}="\${${name}:?set it to the socket of Tessera}"`
      : `${name}="\${${name}:-${value}}"`,
  );
  return [...set, ...argv.map(quoteShellArg)].join(' ');
}
