import { addAbortListener } from 'node:events';
import { access, constants } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { BaseContext } from '#features/shared/context.ts';
import { succeeds } from '#io/async/succeeds.ts';
import type { ProgramEnd } from '#io/process/program.ts';
import { findKillSignal, lacksResources } from '#io/process/resources.ts';
import { type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { importWithAgent, type RunImport } from '#protocols/ethereum/restore/besu-agent.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { splitOptions } from '#protocols/ethereum/restore/command-line.ts';
import { skipCompaction } from '#protocols/ethereum/restore/geth-import.ts';
import { startContainer, toClientPath } from './container.ts';
import { ClientFailed, ClientMissing, ImportRefused } from './errors.ts';
import { parseImportedBlock } from './progress.ts';

/** The client that a chain is restored to. */
export interface ChainClient {
  readonly client: Client;
  /** As `askClient` has returned it. */
  readonly version?: string | undefined;
  readonly places: ClientPaths;
  /** The node's separate folder for old blocks. A restore test has none. */
  readonly ancientFolder?: string | undefined;
  /** A folder for temporary files. */
  readonly work: string;
  /** The environment of the client's programs. */
  readonly environment: NodeJS.ProcessEnv;
  /** A restore test: its container mounts the node's own files read-only. */
  readonly isTest?: boolean;
  readonly signal?: AbortSignal;
  readonly report?: BaseContext['report'];
}

/** The path of the program, which may be a name on PATH. Rejects with `ClientMissing`. */
export async function requireClientBinary(program: string, environment: NodeJS.ProcessEnv): Promise<string> {
  const folders = program.includes('/') ? [''] : (environment['PATH'] ?? '').split(delimiter);
  for (const folder of folders) {
    const path = folder === '' ? program : join(folder, program);
    if (await succeeds(access(path, constants.X_OK))) return path;
  }
  throw new ClientMissing(`program ${program}`);
}

/** Rejects with `ClientFailed`. Does nothing for a client that creates its database itself. */
export async function initChain(chain: ChainClient): Promise<void> {
  const { init, title } = CLIENT_COMMANDS[chain.client];
  if (init === undefined) return;
  const end = await runClientUntilExit(init(isolatePlaces(chain)), chain);
  if (end.status === 0) return;

  const isKilled = findKillSignal(end) !== undefined;
  const what = isKilled ? 'the genesis was not applied' : `${title} does not accept the genesis`;
  throw new ClientFailed(what, summarizeErrorOutput(end));
}

/** Another process or a permission stands in the way, whatever the blocks are. Clients have no codes for these errors. */
const SETUP_ERROR = /already used by another process|err=interrupted|already in use|[Pp]ermission denied/;

/** How geth, LevelDB and RocksDB say that another process has the database open. */
export const isDatabaseInUse = ({ message }: Error): boolean =>
  /\block\b|already used|in use|temporarily unavailable/i.test(message);

/** Besu has opened the file. If it fails before that, the cause is its options, its version or Java. */
const BESU_READS_BLOCKS = /Importing from|importing block|at block number/;

/** Why Besu refuses a block is only in its log. */
const BESU_REASON = /\| ((?:Invalid|Insufficient|Failed to process|Block \d+ does not connect)\b[^|]{0,300})/;

/** A file of consecutive blocks. */
export interface BlockImport {
  readonly file: string;
  readonly first: number;
  readonly last: number;
  /** Called now and then with a block that the client has imported. */
  readonly onBlock: (number: number) => void;
}

/** Rejects with `ImportRefused`, or with `ClientFailed` if the machine or an option is the cause. */
export async function importFile(chain: ChainClient, { file, first, last, onBlock }: BlockImport): Promise<void> {
  const blockRangeLabel = `blocks ${first} to ${last}`;
  let block: string | undefined;
  let reason: string | undefined;
  let loggedError: string | undefined;
  let hasBegun = chain.client !== 'besu';
  const ended = await runImportCommand(chain, file, first > 0, (line) => {
    const text = stripVTControlCharacters(line);
    hasBegun ||= BESU_READS_BLOCKS.test(text);
    reason ??= BESU_REASON.exec(text)?.[1];
    block ??= /\| (?:Invalid b|B)lock (\d+) (?:\(|does not)/.exec(text)?.[1];
    loggedError ??= /Import error.*/.exec(text)?.[0];
    const imported = parseImportedBlock(text);
    if (imported !== undefined) onBlock(imported);
  });
  if (ended.status === 0 && loggedError === undefined) return;
  // Without its compaction, geth exits with 0 after an error.
  const end = ended.status === 0 ? { ...ended, stderr: loggedError ?? '' } : ended;
  // Besu reads ahead, so the number in its error is that of a later block.
  const output = summarizeErrorOutput(end).replace(
    /\S+ Error importing block (\d+)/,
    (_, number) =>
      `${reason ?? 'it gives no reason'} (at ${block === undefined ? `or shortly before block ${number}` : `block ${block}`})`,
  );
  const machine = lacksResources(output) || SETUP_ERROR.test(end.stderr) || end.signal !== null;
  throw machine || !hasBegun || end.status === 127
    ? new ClientFailed(`${blockRangeLabel} were not imported`, output)
    : new ImportRefused(blockRangeLabel, output);
}

/** Runs the client's import in the fastest way that it has. `isTail`: the database has earlier blocks. */
async function runImportCommand(
  chain: ChainClient,
  file: string,
  isTail: boolean,
  onLine: (line: string) => void,
): Promise<ProgramEnd> {
  const { client } = chain;
  const places = isolatePlaces(chain);
  const plain = { argv: CLIENT_COMMANDS[client].importFile(places, file), environment: chain.environment };
  const command = client === 'geth' && isTail ? await skipCompaction(plain, places.container) : plain;
  const run: RunImport = (environment, onOwnLine) =>
    runClientUntilExit(command.argv, { ...chain, environment }, (line) => {
      onOwnLine?.(line);
      onLine(line);
    });
  if (client !== 'besu') return run(command.environment);
  const warn = (message: string) => chain.report?.({ type: 'warning', message });
  const setup = { ...chain, genesis: places.genesis, warn, toClientPath: (path: string) => toClientPath(chain, path) };
  return importWithAgent(setup, run);
}

/** Ends the program when `signal` aborts. */
async function runClientUntilExit(
  argv: readonly string[],
  chain: ChainClient,
  onLine?: (line: string) => void,
): Promise<ProgramEnd> {
  const { signal } = chain;
  signal?.throwIfAborted();
  const program = startClient({ argv }, chain, onLine);
  using _ = signal && addAbortListener(signal, () => void program.stop());
  const end = await program.ended;
  signal?.throwIfAborted();
  return end;
}

export function isolatePlaces({ client, places, work, ancientFolder }: ChainClient): ClientPaths {
  const args = CLIENT_COMMANDS[client].isolateArgs(places.args, work);
  if (ancientFolder === undefined) return { ...places, args };

  // An import ignores the folder in a config file.
  const others = splitOptions(args).flatMap(({ name, words }) => (name === 'datadir-ancient' ? [] : words));
  return { ...places, args: [...others, `--datadir.ancient=${ancientFolder}`] };
}

/** Besu and its start script give their reasons on standard output, so its last lines stand in for an empty `stderr`. */
export function startClient(
  command: { readonly argv: readonly string[]; readonly port?: number },
  chain: ChainClient,
  onLine?: (line: string) => void,
): SupervisedProgram {
  const tail: string[] = [];
  const readLine = (line: string) => {
    if (tail.push(line) > 20) tail.shift();
    onLine?.(line);
  };

  const { container } = chain.places;
  const environment = { ...CLIENT_COMMANDS[chain.client].environment, ...chain.environment };
  const program =
    container === undefined
      ? startSupervisedProgram(command.argv, environment, readLine)
      : startContainer(container, { ...chain, environment }, command, readLine);

  const addTail = (end: ProgramEnd) =>
    end.stderr.trim() === '' ? { ...end, stderr: stripVTControlCharacters(tail.join('\n')) } : end;
  return { stop: program.stop, ended: program.ended.then(addTail) };
}

/** The lines with errors, else the last lines of the output. `lacksResources` recognizes the text for a kill. */
export function summarizeErrorOutput(end: ProgramEnd): string {
  const killSignal = findKillSignal(end);
  if (killSignal !== undefined) return `it was killed by signal ${killSignal}, for example because memory ran out`;

  const { stderr: output, status, signal } = end;
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  const errorLines = lines.filter((line) => /\b(?:error|fatal|invalid|failed|exception|unknown option)\b/i.test(line));
  const summary = (errorLines.length > 0 ? errorLines : lines).slice(-3).join(' / ');
  return summary === '' ? `it exited with ${signal ?? `status ${status}`}` : summary;
}
