import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type FileHandle, open, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reserveFreePorts } from '../../supervised-program.ts';

/** The user that runs PostgreSQL; empty for the current user. */
export type Owner = { readonly uid: number; readonly gid: number } | Record<string, never>;

/** A running server that ends with this process. */
export interface ServerProcess {
  readonly port: number;
  /** Stops the server immediately and deletes its folder. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Runs the server, and stops it when stdin closes, which also happens if this process is killed. `$1` is the folder
 * to delete afterwards. `cat` must not hold our stdout open, and the server must not hold our stdin.
 */
const SUPERVISOR_SCRIPT = `
exec 3<&0
folder=$1; shift
"$@" </dev/null 3<&- & server=$!
{ cat <&3 >/dev/null; kill -QUIT "$server"; } 2>/dev/null & watcher=$!
exec 3<&-
wait "$server"
kill "$watcher" 2>/dev/null
rm -rf -- "$folder" 2>/dev/null`;

const READY_TIMEOUT_MS = 30_000;

/** Starts PostgreSQL with the initialised `folder/data`. If it does not start, resolves to the end of its log. */
export async function startServer(
  tools: string,
  folder: string,
  owner: Owner,
  settings: Readonly<Record<string, string>>,
): Promise<ServerProcess | string> {
  const [port = 0] = await reserveFreePorts(1);
  const flags = Object.entries({ ...settings, port: String(port), unix_socket_directories: folder });
  const server = [
    join(tools, 'postgres'),
    '-D',
    join(folder, 'data'),
    ...flags.flatMap(([k, v]) => ['-c', `${k}=${v}`]),
  ];
  const log = await open(join(folder, 'server.log'), 'w+', 0o600);
  const supervisor = spawn('/bin/sh', ['-c', SUPERVISOR_SCRIPT, 'sh', folder, ...server], {
    ...owner,
    cwd: folder,
    // A separate session, so that Ctrl-C in a terminal does not reach the server directly.
    detached: true,
    stdio: ['pipe', log.fd, log.fd],
  });
  // The server must not keep this process running.
  supervisor.unref();
  const stop = createStopFunction(supervisor, folder, log);
  if (await waitUntilReady(supervisor, folder)) return { port, stop };
  const logTail = await readLogTail(log);
  await stop();
  return logTail === '' ? `no answer within ${READY_TIMEOUT_MS / 1000} s` : logTail;
}

function createStopFunction(supervisor: ChildProcess, folder: string, log: FileHandle): () => Promise<void> {
  const ended = once(supervisor, 'exit');
  const shutDown = async () => {
    supervisor.ref();
    supervisor.stdin?.destroy();
    await ended;
    await log.close();
    await rm(folder, { recursive: true, force: true });
  };
  let ending: Promise<void> | undefined;
  return () => {
    ending ??= shutDown();
    return ending;
  };
}

/** The eighth line of PostgreSQL's pid file has its state. */
async function waitUntilReady(supervisor: ChildProcess, folder: string): Promise<boolean> {
  for (let waited = 0; waited < READY_TIMEOUT_MS && supervisor.exitCode === null; waited += 10) {
    const pidFile = await readFile(join(folder, 'data', 'postmaster.pid'), 'utf8').catch(() => '');
    if (pidFile.split('\n')[7]?.startsWith('ready')) return true;
    await sleep(10);
  }
  return false;
}

async function readLogTail(log: FileHandle): Promise<string> {
  const { size } = await log.stat();
  const { buffer, bytesRead } = await log.read(Buffer.alloc(1000), 0, 1000, Math.max(0, size - 1000));
  return buffer.toString('utf8', 0, bytesRead).trim();
}
