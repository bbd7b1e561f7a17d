import { access, constants } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { succeeds } from '../../../../io/async/succeeds.ts';
import type { ProgramEnd } from '../../../../io/process/program.ts';
import { startSupervisedProgram } from '../../../../io/process/supervised-program.ts';
import type { Client } from '../../../../protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { ClientFailed, ClientMissing, ImportRefused } from './errors.ts';

/** The client that a chain is restored to. */
export interface ChainClient {
  readonly client: Client;
  readonly places: ClientPaths;
  /** A folder for temporary files. */
  readonly work: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal;
}

/** The path of the program, which may be a name on PATH. Rejects with `ClientMissing`. */
export async function requireClientBinary(program: string, environment: NodeJS.ProcessEnv): Promise<string> {
  const folders = program.includes('/') ? [''] : (environment['PATH'] ?? '').split(delimiter);
  for (const folder of folders) {
    const path = folder === '' ? program : join(folder, program);
    if (await succeeds(access(path, constants.X_OK))) return path;
  }
  throw new ClientMissing(program);
}

/** Rejects with `ClientFailed`. Does nothing for a client that creates its database itself. */
export async function initChain(chain: ChainClient): Promise<void> {
  const { init, title } = CLIENT_COMMANDS[chain.client];
  if (init === undefined) return;
  const end = await runClientUntilExit(init(chain.places), chain);
  if (end.status !== 0) throw new ClientFailed(`${title} does not accept the genesis`, summarizeErrorOutput(end));
}

/** Errors of the machine, which say nothing about the blocks. */
export const MACHINE_ERROR = /no space left|cannot allocate|out of memory/i;

/** Rejects with `ImportRefused`, or with `ClientFailed` if the machine is the cause. */
export async function importFile(chain: ChainClient, file: string, blockRangeLabel: string): Promise<void> {
  const end = await runClientUntilExit(CLIENT_COMMANDS[chain.client].importFile(chain.places, file), chain);
  if (end.status === 0) return;
  const output = summarizeErrorOutput(end);
  const machine = MACHINE_ERROR.test(output) || end.signal !== null || end.status === 127;
  throw machine
    ? new ClientFailed(`${blockRangeLabel} were not imported`, output)
    : new ImportRefused(blockRangeLabel, output);
}

/** Ends the program when `signal` aborts. */
async function runClientUntilExit(argv: readonly string[], chain: ChainClient): Promise<ProgramEnd> {
  const { signal } = chain;
  signal?.throwIfAborted();
  const program = startSupervisedProgram(argv, buildClientEnvironment(chain));
  const terminateClientProcess = () => void program.stop();
  signal?.addEventListener('abort', terminateClientProcess, { once: true });
  try {
    const end = await program.ended;
    signal?.throwIfAborted();
    return end;
  } finally {
    signal?.removeEventListener('abort', terminateClientProcess);
  }
}

export const buildClientEnvironment = ({ client, environment }: ChainClient): NodeJS.ProcessEnv => ({
  ...CLIENT_COMMANDS[client].environment,
  ...environment,
});

/** The lines with errors, else the last lines of the output. */
export function summarizeErrorOutput({ stderr: output, status, signal }: ProgramEnd): string {
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  const errorLines = lines.filter((line) => /\b(?:error|fatal|invalid|failed|exception)\b/i.test(line));
  const summary = (errorLines.length > 0 ? errorLines : lines).slice(-3).join(' / ');
  return summary === '' ? `it exited with ${signal ?? `status ${status}`}` : summary;
}
