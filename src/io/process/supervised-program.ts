import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { memoizeFirstCall } from '../async/memoize.ts';
import { waitAtMost } from '../async/time-limit.ts';
import { wrapInStdinWatchdogShell } from './keeper.ts';
import { type ProgramEnd, startProgram } from './program.ts';

/** A child process that never outlives this process. */
export interface SupervisedProgram {
  /** Never rejects. If the program could not start, the status is 127. */
  readonly ended: Promise<ProgramEnd>;
  /** Sends SIGTERM, waits while the program saves its data, and kills it after a timeout. Idempotent. */
  stop(): Promise<void>;
}

/** A ledger client flushes its caches on shutdown. If it is killed meanwhile, it loses its newest blocks. */
const STOP_TIMEOUT_MS = 120_000;

/** `onLine` gets each line of the program's standard output and standard error. */
export function startSupervisedProgram(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
  onLine?: (line: string) => void,
): SupervisedProgram {
  const program = startProgram({
    argv: wrapInStdinWatchdogShell(argv, { signal: 'TERM', target: 'program' }),
    environment,
    onErrorLine: onLine,
  });
  if (onLine === undefined) program.stdout.resume();
  else createInterface(program.stdout).on('line', onLine);
  const stop = memoizeFirstCall(async () => {
    program.stdin.end();
    await waitAtMost(program.ended, STOP_TIMEOUT_MS);
    await program.stop();
  });
  return { ended: program.ended, stop };
}

/** Returns distinct free loopback ports. For a minute, only a program that binds one explicitly can get it. */
export function reserveFreePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, reserveFreePort));
}

/** A closed connection leaves the port in TIME_WAIT, so the kernel does not give the port to a bind to port 0. */
async function reserveFreePort(): Promise<number> {
  const probe = createServer((socket) => void socket.end()).listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = probe.address();
  if (address === null || typeof address === 'string') throw new TypeError('a TCP server without a port');
  await once(connect(address.port, '127.0.0.1').resume(), 'close');
  probe.close();
  await once(probe, 'close');
  return address.port;
}
