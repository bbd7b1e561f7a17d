import { randomBytes } from 'node:crypto';
import { chown, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineError, getErrorMessage } from '#core/errors.ts';
import { runProgram } from '../../process/program.ts';
import {
  formatInstallRemedy,
  listToolFolders,
  NoPostgresTools,
  requireToolFolder,
  type ToolFolder,
} from '../tool-folder.ts';
import { type Owner, type ServerProcess, tryStartServer } from './process.ts';

/** A temporary PostgreSQL on loopback. It ends with this process at the latest, and deletes its files. */
export interface ThrowawayPostgres {
  /** Such as `15.18`. */
  readonly version: string;
  /** The folder of its programs. */
  readonly tools: string;
  readonly port: number;
  /** Folder with a unix socket for the same port. */
  readonly socketDir: string;
  /** Random password of the superuser `postgres`, because every local user can reach the server. */
  readonly password: string;
  /** A `postgres://` URL with the password. Default for `user`: the superuser. */
  url(database: string, user?: string): string;
  /** Stops the server and deletes its folder. Idempotent. */
  stop(): Promise<void>;
}

export interface ThrowawayOptions {
  /** Parent of the server's folder. Default: the temp folder. Under root, PostgreSQL's user needs access to it. */
  readonly dir?: string;
  /** Folder with `initdb` and `postgres`. Default: the first one found. */
  readonly tools?: string;
  /** The required major version. If set, `tools` is only one of the folders to search. */
  readonly major?: number;
  /** Environment for finding programs. Default: `process.env`. */
  readonly environment?: NodeJS.ProcessEnv;
  /** More server settings, such as `{ ssl: 'on' }`. `wal_segment_size` is a number of megabytes. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Aborting stops the server. */
  readonly signal?: AbortSignal;
}

/** The server could not be created or started. The message has the end of its log. */
export const ThrowawayPostgresFailed = defineError(
  'ThrowawayPostgresFailed',
  'external',
  (message: string, options?: ErrorOptions) => [
    message,
    message.includes('could not look up effective user ID')
      ? 'initdb needs a user id with a name. Add this id to /etc/passwd (in a container, mount that file or use nss_wrapper).'
      : 'Check the free disk space, and that other users have access to the folder.',
    options,
  ],
);

/** Fast, but loses data in a crash, which does not matter here. Uses little memory, because it runs next to a node. */
const SETTINGS = {
  listen_addresses: '127.0.0.1',
  unix_socket_permissions: '0700',
  fsync: 'off',
  // A Canton sequencer refuses any other value. Without `fsync` it waits for no disk.
  synchronous_commit: 'on',
  full_page_writes: 'off',
  wal_level: 'minimal',
  max_wal_senders: '0',
  // Each Canton node has several pools, which grow with the number of cores. Unused slots cost about 50 kB each.
  max_connections: '500',
  shared_buffers: '32MB',
};

/** Starts in about a second. Rejects with `NoPostgresTools` if PostgreSQL's server is not installed. */
export async function startThrowawayPostgres(options: ThrowawayOptions = {}): Promise<ThrowawayPostgres> {
  options.signal?.throwIfAborted();
  const { folder: tools, version } = await requireServerToolFolder(options);
  const password = randomBytes(18).toString('base64url');
  const { folder, server } = await launchNewServer(tools, password, options);
  options.signal?.addEventListener('abort', () => void server.stop(), { once: true });
  return {
    version,
    tools,
    port: server.port,
    socketDir: folder,
    password,
    url: (database, user = 'postgres') =>
      `postgres://${encodeURIComponent(user)}:${password}@127.0.0.1:${server.port}/${encodeURIComponent(database)}`,
    stop: server.stop,
  };
}

export async function requireServerToolFolder({
  tools,
  major,
  environment = process.env,
}: ThrowawayOptions): Promise<ToolFolder> {
  const programs = ['initdb', 'postgres'];
  if (major === undefined) return requireToolFolder(programs, tools, environment);
  const found = await listToolFolders(programs, tools, environment);
  const match = found.find((each) => each.major === major);
  if (match === undefined)
    throw new NoPostgresTools(`this machine has no server of PostgreSQL ${major}`, formatInstallRemedy(major));
  return match;
}

/** Tries three times, because another program may take the port first. */
async function launchNewServer(
  binFolder: string,
  password: string,
  { dir = tmpdir(), settings: { wal_segment_size: segmentSize, ...settings } = {} }: ThrowawayOptions,
): Promise<{ folder: string; server: ServerProcess }> {
  const owner = await findUnprivilegedUserIfRoot();
  for (let attempt = 1; ; attempt += 1) {
    const folder = await initDataFolder(binFolder, dir, password, owner, segmentSize);
    const server = await tryStartServer(binFolder, folder, owner, { ...SETTINGS, ...settings });
    if (typeof server !== 'string') return { folder, server };
    if (attempt < 3 && server.includes('Address already in use')) continue;
    throw new ThrowawayPostgresFailed(`PostgreSQL of ${binFolder} did not start: ${server}`);
  }
}

/** If this process is root, finds another user to run PostgreSQL, which refuses to run as root. */
export async function findUnprivilegedUserIfRoot(): Promise<Owner> {
  if (process.getuid?.() !== 0) return {};
  const users = (await readFile('/etc/passwd', 'utf8')).split('\n').map((line) => line.split(':'));
  const user = users.find(([name]) => name === 'postgres') ?? users.find(([name]) => name === 'nobody');
  if (user === undefined)
    throw new ThrowawayPostgresFailed('PostgreSQL cannot run as root, and there is no user `postgres` or `nobody`');
  return { uid: Number(user[2]), gid: Number(user[3]) };
}

/** Resolves to a new folder with an initialised `data`. */
async function initDataFolder(
  binFolder: string,
  parentFolder: string,
  password: string,
  owner: Owner,
  segmentSize: string | undefined,
): Promise<string> {
  const folder = await mkdtemp(join(parentFolder, 'ledgerhold-pg-'));
  const passwordFile = join(folder, 'password');
  const args = ['-D', join(folder, 'data'), '-U', 'postgres', '-A', 'scram-sha-256', '--pwfile', passwordFile];
  if (segmentSize !== undefined) args.push(`--wal-segsize=${segmentSize}`);
  try {
    await writeFile(passwordFile, password, { mode: 0o600, flag: 'wx' });
    if (owner.uid !== undefined) for (const path of [passwordFile, folder]) await chown(path, owner.uid, owner.gid);
    const argv = [join(binFolder, 'initdb'), ...args, '-E', 'UTF8', '--locale=C', '-N', '--no-instructions'];
    const { status, signal, stderr } = await runProgram({ argv, environment: process.env, cwd: folder, owner });
    if (status !== 0) throw new Error(stderr || `it exited with ${signal ?? status}`);
    await rm(passwordFile);
    return folder;
  } catch (cause) {
    await rm(folder, { recursive: true, force: true });
    throw new ThrowawayPostgresFailed(`initdb in ${folder} failed: ${getErrorMessage(cause)}`, { cause });
  }
}
