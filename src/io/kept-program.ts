import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ProgramEnd, startProgram } from './postgres/program.ts';

/** A program that ends with this process at the latest. */
export interface KeptProgram {
  /** Never rejects. If the program could not start, the status is 127. */
  readonly ended: Promise<ProgramEnd>;
  /** Asks the program to end and waits while it saves its data. After a limit, kills it. May be called again. */
  stop(): Promise<void>;
}

/** Returns the program's status. Ends the program when standard input closes, even if this process is killed. */
const KEEPER = `
exec 3<&0
"$@" </dev/null 3<&- & program=$!
{ cat <&3; kill -TERM "$program"; } >/dev/null 2>&1 & watcher=$!
exec 3<&-
wait "$program"; status=$?
kill "$watcher" 2>/dev/null
exit "$status"`;

/** A client writes its caches when it ends. If it is killed then, it loses its newest blocks. */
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

/** Different free ports of loopback. For a minute, only a program that names one gets it. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/**
 * After a connection that we ended first, the kernel waits for late packets. Meanwhile it gives the port to nobody who asks
 * for any port.
 */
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
