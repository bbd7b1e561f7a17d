import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { type FileHandle, open, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { memoizeFirstCall } from '../../async/memoize.ts';
import { readOutputTail, spawnDetached } from '../../process/child.ts';
import { wrapInStdinWatchdogShell } from '../../process/keeper.ts';
import { reserveFreePorts } from '../../process/supervised-program.ts';

/** The user that runs PostgreSQL; empty for the current user. */
export type Owner = { readonly uid: number; readonly gid: number } | Record<string, never>;

/** A running server that ends with this process. */
export interface ServerProcess {
  readonly port: number;
  /** Stops the server immediately and deletes its folder. Idempotent. */
  stop(): Promise<void>;
}

interface StartOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** More arguments, which the settings override. */
  readonly args?: readonly string[];
  readonly environment?: NodeJS.ProcessEnv;
  /** What its log must say too. A hot standby is ready before it accepts writes. */
  readonly readyText?: string;
}

const READY_TIMEOUT_MS = 30_000;
const MAX_SOCKET_FOLDER_BYTES = (process.platform === 'linux' ? 107 : 103) - '/.s.PGSQL.65535'.length;

/** Starts PostgreSQL with the initialised `folder/data`. If it does not start, resolves to the end of its log. */
export async function tryStartServer(
  binFolder: string,
  folder: string,
  owner: Owner,
  settings: Readonly<Record<string, string>>,
  { timeoutMs = READY_TIMEOUT_MS, signal, args = [], environment: env, readyText }: StartOptions = {},
): Promise<ServerProcess | string> {
  const [port = 0] = await reserveFreePorts(1);
  // PostgreSQL does not start if the socket's path is too long, even if it has a port.
  const skipsSocket = settings['listen_addresses'] !== '' && Buffer.byteLength(folder) > MAX_SOCKET_FOLDER_BYTES;
  const flags = Object.entries({ ...settings, port: String(port), unix_socket_directories: skipsSocket ? '' : folder });
  const server = [
    join(binFolder, 'postgres'),
    '-D',
    join(folder, 'data'),
    ...args,
    ...flags.flatMap(([k, v]) => ['-c', `${k}=${v}`]),
  ];
  const log = await open(join(folder, 'server.log'), 'w+', 0o600);
  const argv = wrapInStdinWatchdogShell(server, { signal: 'QUIT', target: 'program', deleteAfter: folder });
  const supervisor = spawnDetached(argv, { ...owner, env, cwd: folder, stdio: ['pipe', log.fd, log.fd] });
  // The server must not keep this process running.
  supervisor.unref();
  const stop = createStopper(supervisor, folder, log);
  if (await waitUntilReady(supervisor, folder, timeoutMs, signal, readyText)) return { port, stop };
  const logTail = await readOutputTail(log, 1000);
  await stop();
  return logTail === '' ? `no answer within ${timeoutMs / 1000} s` : logTail;
}

function createStopper(supervisor: ChildProcess, folder: string, log: FileHandle): () => Promise<void> {
  const ended = once(supervisor, 'exit');
  return memoizeFirstCall(async () => {
    supervisor.ref();
    supervisor.stdin?.destroy();
    await ended;
    await log.close();
    await rm(folder, { recursive: true, force: true });
  });
}

/** The eighth line of PostgreSQL's pid file has its state. */
async function waitUntilReady(
  supervisor: ChildProcess,
  folder: string,
  timeoutMs: number,
  signal?: AbortSignal,
  readyText = '',
): Promise<boolean> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the server then does not count as ready
  const read = (path: string) => readFile(join(folder, path), 'utf8').catch(() => '');
  for (let waited = 0; waited < timeoutMs && signal?.aborted !== true && supervisor.exitCode === null; waited += 10) {
    const pidFile = await read('data/postmaster.pid');
    if (pidFile.split('\n')[7]?.startsWith('ready') && (await read('server.log')).includes(readyText)) return true;
    await sleep(10);
  }
  return false;
}
