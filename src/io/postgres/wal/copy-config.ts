import { rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { PgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { followConfigFiles } from './needs.ts';
import type { ServerShell } from './server-shell.ts';
import { encodeServerText } from './server-text.ts';

/** Overrides each setting by which a copy could reach the live server's files, memory, archive or peers. */
export const listIsolatingSettings = (major: number): Record<string, string> => ({
  archive_mode: 'off',
  archive_cleanup_command: '',
  recovery_end_command: '',
  synchronous_standby_names: '',
  // The copy of a subscriber would take changes away from the original.
  max_logical_replication_workers: '0',
  // A library may run jobs, or connect to other servers.
  shared_preload_libraries: '',
  session_preload_libraries: '',
  local_preload_libraries: '',
  external_pid_file: 'external.pid',
  ...(major < 15 && { stats_temp_directory: 'pg_stat_tmp' }),
  logging_collector: 'off',
  log_destination: 'stderr',
  log_min_messages: 'warning',
  lc_messages: 'C',
  unix_socket_permissions: '0700',
  unix_socket_group: '',
  // No backup holds the certificates.
  ssl: 'off',
  shared_buffers: '128MB',
  huge_pages: 'off',
  autovacuum: 'off',
  fsync: 'off',
});

/** The first rule that matches counts. */
const LOGIN_RULES = 'local all all trust\nhost all all 127.0.0.1/32 md5\nhost all,replication all all reject\n';

/** The log then comes from the backup's own copy. */
const BLANK_CONFIG = {
  'postgresql.conf': `restore_command = 'false'
recovery_target = 'immediate'
recovery_target_action = 'promote'
recovery_target_timeline = 'current'
hot_standby = off
`,
  'postgresql.auto.conf': '',
  'pg_ident.conf': '',
  'pg_hba.conf': LOGIN_RULES,
};

export const moveBelow = (root: string, path: string): string => join(root, resolve('/', path));

/** A server's config files and arguments, as if `root` were `/`. Undefined if the backup does not hold them. */
export function moveConfigBelow(
  root: string,
  { settings, command, files, folders }: PgBackRestNeeds,
): (Pick<PgBackRestNeeds, 'files' | 'folders'> & { args: string[] }) | undefined {
  const isRemote = settings.some(({ name }) => name === 'pg1-host');
  if (isRemote || command.length === 0 || files.some(({ text }) => text === undefined)) return undefined;
  const move = (path: string) => moveBelow(root, path);
  return {
    args: command
      .slice(1)
      .map((word, at) =>
        command[at] === '-D' ? move(word) : word.replace(/(?<=^-D|(?:config|hba|ident)[_-]file=).+/, move),
      ),
    files: files.map((each) => ({ ...each, path: move(each.path) })),
    folders: folders.map(move),
  };
}

const BEFORE_ABSOLUTE_PATH = /(?:^[ \t]*(?:include\w*|hba_file|ident_file)[ \t=]+['"]?|[\s,]@"?)(?=\/)/gim;
/** This machine need not have the server's locales. */
const LOCALE = /^[ \t]*lc_\w+.*/gim;

/** Makes the restored config files name each other below `root`, and lets the test log in. */
export async function confineConfig(
  shell: ServerShell,
  { root, data }: { readonly root: string; readonly data: string },
  [program = '', ...args]: readonly string[],
): Promise<void> {
  const adapt = (text: string) => text.replace(BEFORE_ABSOLUTE_PATH, (before) => before + root).replace(LOCALE, '');
  const found = await followConfigFiles(shell, data, args, adapt);
  const files = new Map([...found.files].filter(([path]) => path.startsWith(`${root}/`)));
  for (const [path, text] of files) await replaceFile(path, text);
  const hba = (await shell([program, '-C', 'hba_file', ...args].map(quote).join(' '))).trim();
  if (files.has(hba)) await replaceFile(hba, `${LOGIN_RULES}${files.get(hba)}`);
}

export async function writeBlankConfig(data: string): Promise<void> {
  for (const [name, text] of Object.entries(BLANK_CONFIG)) await replaceFile(join(data, name), text);
}

/** Follows no link. */
async function replaceFile(path: string, text: string): Promise<void> {
  await rm(path, { force: true });
  await writeFile(path, encodeServerText(text), { flag: 'wx' });
}
