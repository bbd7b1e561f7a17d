import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { reserveFreePorts } from '../../../src/io/process/supervised-program.ts';
import { pollUntilDefined } from '../processes.ts';

const ROOT = join(import.meta.dirname, '../../..');
export const BIN = join(ROOT, 'node_modules/.bin');

/** The folder of programs of an emulator, as `scripts/install-emulators.sh` puts it; undefined if it is not there. */
export function findEmulatorBin(emulator: 'ministack' | 'moto' | 'aws-cli'): string | undefined {
  const home = join(process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache', 'ledgerhold'), emulator);
  return existsSync(join(home, 'installed')) ? join(home, 'bin') : undefined;
}

/** Skipped by name on a machine without the emulator; there, where a commit is judged, its absence is a failure. */
export function describeWithEmulator(
  emulator: 'ministack' | 'moto',
  name: string,
  tests: (python: string) => void,
): void {
  const programs = findEmulatorBin(emulator);
  const missing = `${name} (${emulator} is not installed: run scripts/install-emulators.sh)`;
  if (programs !== undefined) describe(name, () => tests(join(programs, 'python')));
  else if (process.env['CI'] === undefined) describe.skip(missing, () => test.todo('needs it'));
  else test(missing, () => expect(programs).toBeDefined());
}

export interface EmulatorProps {
  readonly python: string;
  /** With which the Python is started on a port. */
  readonly args: (port: number) => readonly string[];
  readonly env: (port: number, home: string) => Readonly<Record<string, string>>;
  readonly ready: (port: number, home: string) => Promise<boolean>;
}

/** An emulator of AWS on this machine, with nothing in it. */
export interface Emulator {
  readonly port: number;
  /** A folder of its own; for what is run against it, too. */
  readonly home: string;
  /** What it has said so far. */
  log(): Promise<string>;
  stop(): Promise<void>;
}

/** Starts one on a free port of loopback, and waits until it answers. Lambdas in it find Node 24 on their PATH. */
export async function startEmulator({ python, args, env, ready }: EmulatorProps): Promise<Emulator> {
  const home = await mkdtemp(join(tmpdir(), 'ledgerhold-emulator-'));
  const [port = 0] = await reserveFreePorts(1);
  const log = join(home, 'log');
  const server = spawn('sh', ['-c', `exec "$@" > '${log}' 2>&1`, 'sh', python, ...args(port)], {
    stdio: 'ignore',
    cwd: home,
    env: {
      PATH: [BIN, process.env['PATH']].join(delimiter),
      HOME: home,
      TMPDIR: home,
      PYTHONDONTWRITEBYTECODE: '1',
      ...env(port, home),
    },
  });
  const emulator = {
    port,
    home,
    log: () => readFile(log, 'utf8').catch(() => ''),
    stop: async () => {
      await stopProcess(server);
      await waitForFreePort(port);
      await rm(home, { recursive: true, force: true, maxRetries: 5 });
    },
  };
  await waitForEmulator(server, emulator, () => ready(port, home));
  return emulator;
}

/** The first start after an installation takes long: it compiles all of its modules. */
async function waitForEmulator(server: ChildProcess, emulator: Emulator, ready: () => Promise<boolean>): Promise<void> {
  const probe = async (): Promise<true | undefined> => {
    if (server.exitCode !== null) throw new Error(`it ended with ${server.exitCode}`);
    return (await ready().catch(() => false)) || undefined;
  };
  try {
    await pollUntilDefined(probe, 'an answer of the emulator', 100);
  } catch (cause) {
    const said = await emulator.log();
    await emulator.stop();
    throw new Error(`the emulator did not answer on port ${emulator.port}: ${said.slice(-2_000)}`, { cause });
  }
}

/** It may ignore the first signal while a schedule of its own fires. */
async function stopProcess(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const ended = once(server, 'exit');
  server.kill();
  const inTime = await Promise.race([ended, sleep(5_000, 'late', { ref: false })]);
  if (inTime === 'late') server.kill('SIGKILL');
  await ended;
}

/** Until nobody listens on the port: a worker that outlives the emulator must not answer for the next. */
async function waitForFreePort(port: number): Promise<void> {
  const isFree = () =>
    fetch(`http://127.0.0.1:${port}`).then(
      () => undefined,
      () => true,
    );
  await pollUntilDefined(isFree, `port ${port} is free after the emulator has ended`, 50);
}
