import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { defineError } from '#core/errors.ts';
import type { PgBackRestReference } from '#core/sets/pgbackrest.ts';
import { formatSettings, type PgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { memoizeFirstCall } from '../../async/memoize.ts';
import { lacksResources } from '../../process/resources.ts';
import { type ServerProcess, tryStartServer } from '../servers/process.ts';
import {
  findUnprivilegedUserIfRoot,
  requireServerToolFolder,
  type ThrowawayOptions,
  ThrowawayPostgresFailed,
} from '../servers/server.ts';
import { confineConfig, listIsolatingSettings, moveBelow, moveConfigBelow, writeBlankConfig } from './copy-config.ts';
import type { CopyAddress } from './copy-logins.ts';
import { completeSettings, listTablespaceOids, readSettings } from './needs.ts';
import { readLoggedLimits } from './recovery-limits.ts';
import { LONG_TIMEOUT_SECONDS, type RepositoryOptions } from './repository.ts';
import { openServerShell, ServerCommandFailed, type ServerShell } from './server-shell.ts';
import { encodeServerText } from './server-text.ts';
import { openStoredLog } from './stored-log.ts';

export const TablespaceNotMoved = defineError(
  'TablespaceNotMoved',
  'unknown',
  (label: string, oids: readonly string[]) => [
    `the tablespace with OID ${oids.join(', ')} was created during the backup ${label}, so a restore test would write into its live folder`,
    'Take a new backup, and test that one.',
  ],
);

/** A folder that stands for a new machine, on which a restore test has the recovery restore a server. */
export interface ServerCopy {
  readonly data: string;
  readonly tablespaces: string;
  /** With these, pgBackRest reads only the copy's config. */
  readonly options: RepositoryOptions;
  /** Makes the folder, once. Resolves to the backup's needs, with their paths in it. */
  prepare(): Promise<PgBackRestNeeds>;
  /** Resolves when PostgreSQL has read its log. If its own config fails, it gets a blank one, so that the data is tested. */
  start(args: readonly string[]): Promise<void>;
  readonly state: { address?: CopyAddress; hasOwnConfig?: boolean; configError?: string };
  /** Stops the server and deletes its data. */
  stop(): Promise<void>;
}

interface CopyOptions extends RepositoryOptions, Pick<ThrowawayOptions, 'major'> {
  readonly dir: string;
  /** Unique in `dir`. */
  readonly name: string;
  /** Whether it gets a port on loopback, besides its private socket. */
  readonly listens: boolean;
  /** Undefined for a backup of an earlier release, which is restored with this machine's pgbackrest.conf. */
  readonly readNeeds: () => Promise<PgBackRestNeeds | undefined>;
}

/** pgBackRest writes the copy's path into `restore_command` as it is. */
const UNESCAPED = /['"`\\$%&;|<>()]/;

export function openServerCopy(backup: PgBackRestReference, given: CopyOptions): ServerCopy {
  const { signal, ...search } = given;
  const root = resolve(given.dir, given.name);
  const data = moveBelow(root, backup.data);
  const file = join(root, '.pgbackrest.conf');
  // A variable can still say where this machine has mounted the repository.
  const others = Object.entries(given.environment).filter(([name]) => !/^PGBACKREST_(?!REPO\d)/.test(name));
  const options = { environment: { ...Object.fromEntries(others), PGBACKREST_CONFIG: file }, signal };
  const shell = openServerShell({ ...backup, via: [] }, options);
  const findTools = memoizeFirstCall(() => requireServerToolFolder(search));
  const state: ServerCopy['state'] = {};
  let server: ServerProcess | undefined;
  let tablespaces: readonly string[] = [];

  const prepare = async (): Promise<PgBackRestNeeds> => {
    const stored = await given.readNeeds();
    tablespaces = stored?.tablespaces ?? [];
    const settings = await listCopySettings(backup, stored, { root, data }, given);
    await mkdir(root, { mode: 0o700 });
    await writeFile(file, encodeServerText(formatSettings(backup.stanza, settings)), { mode: 0o600 });
    const own = stored && moveConfigBelow(root, stored);
    state.hasOwnConfig = own !== undefined;
    const { args = [], files = [], folders = [] } = own ?? {};
    return { settings, files, folders, command: [join((await findTools()).folder, 'postgres'), ...args] };
  };

  const launch = async (args: readonly string[]): Promise<void> => {
    const tools = await findTools();
    // A failed start deletes this folder, and leaves the data.
    const folder = await mkdtemp(resolve(given.dir, 'ledgerhold-pg-'));
    await symlink(data, join(folder, 'data'));
    const owner = await findUnprivilegedUserIfRoot();
    if (owner.uid !== undefined)
      await shell(`chown -hR ${owner.uid}:${owner.gid} ${quote(root)} ${quote(folder)}`, LONG_TIMEOUT_SECONDS);
    const apart = { data_directory: data, listen_addresses: given.listens ? '127.0.0.1' : '' };
    // A recovery raises them too, if the config has less.
    const limits = Object.fromEntries(await readLoggedLimits(shell, tools.folder, data));
    const settings = { ...limits, ...listIsolatingSettings(tools.major), ...apart };
    const wait = { timeoutMs: LONG_TIMEOUT_SECONDS * 1000, readyText: 'ready to accept connections' };
    const started = await tryStartServer(tools.folder, folder, owner, settings, { ...options, ...wait, args });
    if (typeof started === 'string')
      throw new ThrowawayPostgresFailed(`PostgreSQL did not start on ${backup.label}: ${started}`);
    server = started;
    state.address = { socketDir: folder, port: started.port, password: randomBytes(18).toString('base64url') };
  };

  const start = async (args: readonly string[]): Promise<void> => {
    await assertAllTablespacesMoved(backup, tablespaces, shell, data);
    if (state.hasOwnConfig === true)
      try {
        await confineConfig(shell, { root, data }, [join((await findTools()).folder, 'postgres'), ...args]);
        return await launch(args);
      } catch (error) {
        const hasFailed = error instanceof ThrowawayPostgresFailed || error instanceof ServerCommandFailed;
        if (!hasFailed || lacksResources(error.message)) throw error;
        const [sign] = UNESCAPED.exec(root) ?? [];
        if (sign) throw new ThrowawayPostgresFailed(`the test’s folder has ${sign} in its path: choose another --dir`);
        state.configError = error.message.replaceAll(root, '');
      }
    await writeBlankConfig(data);
    return launch([]);
  };

  const stop = async (): Promise<void> => {
    await server?.stop();
    await rm(root, { recursive: true, force: true });
  };
  return {
    data,
    tablespaces: join(root, '.tablespaces'),
    options,
    state,
    prepare: memoizeFirstCall(prepare),
    start,
    stop,
  };
}

/** The OIDs that the backup's own copy of the log creates. Its replay would link them to the live server's folders. */
async function listLoggedTablespaceOids(data: string): Promise<string[]> {
  const folder = join(data, 'pg_wal');
  const names = (await readdir(folder)).filter((name) => /^[\dA-F]{24}$/.test(name)).toSorted();
  const log = openStoredLog(names.map((name) => ({ name, storedAt: 0, read: () => readFile(join(folder, name)) })));

  const oids: string[] = [];
  for (const index of names.keys()) for (const { oid } of (await log.scan(index)).tablespaces) oids.push(String(oid));
  return oids;
}

/** pgBackRest moves only the tablespaces that existed when the backup began. `all`: those at its end. */
async function assertAllTablespacesMoved(
  { label }: PgBackRestReference,
  all: readonly string[],
  shell: ServerShell,
  data: string,
): Promise<void> {
  const moved = await listTablespaceOids(shell, data);
  const late = new Set([...all.filter((oid) => !moved.includes(oid)), ...(await listLoggedTablespaceOids(data))]);
  if (late.size > 0) throw new TablespaceNotMoved(label, [...late]);
}

async function listCopySettings(
  { stanza, repo }: PgBackRestReference,
  stored: PgBackRestNeeds | undefined,
  { root, data }: { readonly root: string; readonly data: string },
  options: RepositoryOptions,
): Promise<PgBackRestNeeds['settings']> {
  const machine = openServerShell({ stanza, via: [] }, options);
  // Other options, such as a map of tablespaces, may name the live server's folders.
  const wanted = new RegExp(`^(repo${repo}-.*|process-max|cmd-ssh|.*-timeout)$`);
  const found = (stored?.settings ?? (await readSettings(machine, stanza))).filter(({ name }) => wanted.test(name));
  // The live server may be on this machine: a restore empties the spool, and leaves lock and log files.
  const apart = {
    'pg1-path': data,
    'spool-path': `${root}/.spool`,
    'lock-path': `${root}/.lock`,
    'log-level-file': 'off',
  };
  return [
    ...(await completeSettings(machine, stanza, found)),
    ...Object.entries(apart).map(([name, value]) => ({ command: '', name, value })),
  ];
}
