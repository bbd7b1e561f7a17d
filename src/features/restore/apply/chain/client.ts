import { access, constants } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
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
export async function findClient(program: string, environment: NodeJS.ProcessEnv): Promise<string> {
  const folders = program.includes('/') ? [''] : (environment['PATH'] ?? '').split(delimiter);
  for (const folder of folders) {
    const path = folder === '' ? program : join(folder, program);
    const executable = await access(path, constants.X_OK).then(
      () => true,
      () => false,
    );
    if (executable) return path;
  }
  throw new ClientMissing(program);
}

/** Rejects with `ClientFailed`. Does nothing for a client that creates its database itself. */
export async function initChain(chain: ChainClient): Promise<void> {
  const { init, title } = CLIENT_COMMANDS[chain.client];
  if (init === undefined) return;
  const end = await run(init(chain.places), chain);
  if (end.status !== 0) throw new ClientFailed(`${title} does not accept the genesis`, describeFailure(end));
}

/** Errors of the machine, which say nothing about the blocks. */
export const MACHINE_FAULT = /no space left|cannot allocate|out of memory/i;

/** Rejects with `ImportRefused`, or with `ClientFailed` if the machine is the cause. */
export async function importFile(chain: ChainClient, file: string, blocks: string): Promise<void> {
  const end = await run(CLIENT_COMMANDS[chain.client].importFile(chain.places, file), chain);
  if (end.status === 0) return;
  const said = describeFailure(end);
  const machine = MACHINE_FAULT.test(said) || end.signal !== null || end.status === 127;
  throw machine ? new ClientFailed(`${blocks} were not imported`, said) : new ImportRefused(blocks, said);
}

/** Ends the program when `signal` aborts. */
async function run(words: readonly string[], chain: ChainClient): Promise<ProgramEnd> {
  const { signal } = chain;
  signal?.throwIfAborted();
  const program = startSupervisedProgram(words, getEnvironment(chain));
  const stop = () => void program.stop();
  signal?.addEventListener('abort', stop, { once: true });
  try {
    const end = await program.ended;
    signal?.throwIfAborted();
    return end;
  } finally {
    signal?.removeEventListener('abort', stop);
  }
}

export const getEnvironment = ({ client, environment }: ChainClient): NodeJS.ProcessEnv => ({
  ...CLIENT_COMMANDS[client].environment,
  ...environment,
});

/** The lines with errors, else the last lines of the output. */
export function describeFailure({ stderr: said, status, signal }: ProgramEnd): string {
  const lines = said.split('\n').filter((line) => line.trim() !== '');
  const complaining = lines.filter((line) => /\b(?:error|fatal|invalid|failed|exception)\b/i.test(line));
  const told = (complaining.length > 0 ? complaining : lines).slice(-3).join(' / ');
  return told === '' ? `it exited with ${signal ?? `status ${status}`}` : told;
}
