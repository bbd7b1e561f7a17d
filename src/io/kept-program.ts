import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ProgramEnd, startProgram } from './postgres/program.ts';

/** A child process that never outlives this process. */
export interface KeptProgram {
  /** Never rejects. If the program could not start, the status is 127. */
  readonly ended: Promise<ProgramEnd>;
  /** Sends SIGTERM, waits while the program saves its data, and kills it after a timeout. Idempotent. */
  stop(): Promise<void>;
}

/** Exits with the program's status. Terminates the program when stdin closes, so also if this process is killed. */
const KEEPER = `
exec 3<&0
"$@" </dev/null 3<&- & program=$!
{ cat <&3; kill -TERM "$program"; } >/dev/null 2>&1 & watcher=$!
exec 3<&-
wait "$program"; status=$?
kill "$watcher" 2>/dev/null
exit "$status"`;

/** A ledger client flushes its caches on shutdown. If it is killed meanwhile, it loses its newest blocks. */
const PATIENCE_MS = 120_000;

export function startKept(words: readonly string[], environment: NodeJS.ProcessEnv): KeptProgram {
  const program = startProgram({ words: ['/bin/sh', '-c', KEEPER, 'sh', ...words], environment });
  program.stdout.resume();
  const end = async () => {
    program.stdin.end();
    const abort = new AbortController();
    await Promise.race([program.ended, sleep(PATIENCE_MS, undefined, { signal: abort.signal }).catch(() => undefined)]);
    abort.abort();
    await program.stop();
  };
  let ending: Promise<void> | undefined;
  return {
    ended: program.ended,
    stop: () => {
      ending ??= end();
      return ending;
    },
  };
}

/** Returns distinct free loopback ports. For a minute, only a program that binds one explicitly can get it. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/** Closing a connection first leaves the port in TIME_WAIT, so the kernel does not give it to a bind to port 0. */
async function freePort(): Promise<number> {
  const probe = createServer((socket) => void socket.end()).listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = probe.address();
  if (address === null || typeof address === 'string') throw new TypeError('a TCP server without a port');
  await once(connect(address.port, '127.0.0.1').resume(), 'close');
  probe.close();
  await once(probe, 'close');
  return address.port;
}
