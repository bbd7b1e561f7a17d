import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { wrapInStdinWatchdogShell } from '#io/process/keeper.ts';
import { startProgram } from '#io/process/program.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { waitFor } from './poll.ts';

export const ROOT = join(import.meta.dirname, '../..');
export const BIN = join(ROOT, 'node_modules/.bin');

const MAX_LOG_CHARS = 1_000_000;

/** The folder of an emulator's programs, as `scripts/install-emulators.sh` makes it. Undefined if it is not installed. */
export function findEmulatorBin(emulator: 'ministack' | 'moto' | 'aws-cli' | 'cfn-lint'): string | undefined {
  const home = join(process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache', 'ledgerhold'), emulator);
  return existsSync(join(home, 'installed')) ? join(home, 'bin') : undefined;
}

export interface StartOptions {
  /** Default: a free one. */
  readonly port?: number | undefined;
  /** Cancels the start. */
  readonly signal?: AbortSignal | undefined;
}

export interface EmulatorProps extends StartOptions {
  readonly python: string;
  readonly args: (port: number) => readonly string[];
  readonly env: (port: number, home: string) => Readonly<Record<string, string>>;
  readonly ready: (port: number, home: string) => Promise<boolean>;
}

/** An emulator of AWS on this machine, with nothing in it. */
export interface Emulator {
  readonly port: number;
  /** A temporary folder for it, and for the programs that use it. */
  readonly home: string;
  /** The end of its output so far. */
  log(): Promise<string>;
  /** Also deletes `home`. */
  stop(): Promise<void>;
}

/** Starts an emulator on loopback, and waits until it answers. It does not outlive this process. */
export async function startEmulator({ python, args, env, ready, signal, ...given }: EmulatorProps): Promise<Emulator> {
  const [port = 0] = given.port === undefined ? await reserveFreePorts(1) : [given.port];
  const home = await mkdtemp(join(tmpdir(), 'ledgerhold-emulator-'));
  const removeHome = () => rm(home, { recursive: true, force: true, maxRetries: 5 });
  // Its Lambdas must find Node 26.
  const PATH = [dirname(process.execPath), process.env['PATH']].join(delimiter);
  const environment = { PATH, HOME: home, TMPDIR: home, PYTHONDONTWRITEBYTECODE: '1' };
  try {
    Object.assign(environment, env(port, home));
  } catch (error) {
    await removeHome();
    throw error;
  }
  const argv = ['/bin/sh', '-c', 'exec "$@" 2>&1', 'sh', python, ...args(port)];
  const server = startProgram({
    argv: wrapInStdinWatchdogShell(argv, { signal: 'TERM', target: 'group', deleteAfter: home }),
    cwd: home,
    environment,
  });
  let output = '';
  server.stdout.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-MAX_LOG_CHARS);
  });
  let hasEnded = false;
  void server.ended.then(() => (hasEnded = true));
  const stop = async () => {
    await server.stop();
    await removeHome();
  };
  const probe = async () => {
    if (hasEnded) throw new Error('it has exited');
    return (await ready(port, home).catch(() => false)) || undefined;
  };
  try {
    await waitFor('an answer of the emulator', probe, signal);
  } catch (cause) {
    await stop();
    throw new Error(`the emulator did not answer on port ${port}: ${output.slice(-2_000)}`, { cause });
  }
  return { port, home, log: async () => output, stop };
}
