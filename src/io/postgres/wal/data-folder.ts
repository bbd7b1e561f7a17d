import { dirname, resolve } from 'node:path/posix';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import type { PgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { PgBackRestDamaged } from './dead-server.ts';
import { PgBackRestFailed, type Repository, type RepositoryOptions, runPgBackRest } from './repository.ts';
import type { ServerShell } from './server-shell.ts';
import { FIND_FREE_NUMBER, type ServerPlaces } from './set-aside.ts';

export const ServerVersionMissing = defineError(
  'ServerVersionMissing',
  'refused',
  (stanza: string, major: string, found: string) => [
    `the backup of stanza ${stanza} starts only with PostgreSQL ${major}, but its server has ${found || 'none'}`,
    `Install PostgreSQL ${major} there, and run this again. No data was changed.`,
  ],
);

const Links = z.array(z.object({ destination: z.string(), oid: z.number().optional() })).nullish();
/** The status of a repository that answers, but lacks the backup. */
const BACKUP_MISSING = 6;
const BackupInfo = z.object({
  status: z.object({ code: z.number(), message: z.string() }).optional(),
  db: z.array(z.object({ id: z.number(), version: z.string() })),
  backup: z.array(
    z.object({
      info: z.object({ size: z.number() }).optional(),
      database: z.object({ id: z.number() }),
      link: Links,
      tablespace: Links,
    }),
  ),
});

export interface ServerLayout extends ServerPlaces {
  /** Those of the backup's tablespaces. */
  readonly oids: readonly string[];
  /** What the data folder's disk must hold. Undefined if links or tablespaces may lead to other disks. */
  readonly bytes?: number | undefined;
}

/** Reads from a backup's own manifest where its server kept its files. */
export async function readServerLayout(
  repository: Repository,
  label: string,
  data: string,
  options: RepositoryOptions,
): Promise<ServerLayout> {
  const args = ['--log-level-console=off', '--output=json', `--set=${label}`, 'info'];
  const [info] = z.array(BackupInfo).parse(JSON.parse(await runPgBackRest(repository, args, options)));
  const [backup] = info?.backup ?? [];
  const major = info?.db.find(({ id }) => id === backup?.database.id)?.version;
  if (info?.status?.code === BACKUP_MISSING) throw new PgBackRestDamaged(label, 'its repository does not have it');
  if (backup === undefined || major === undefined)
    throw new PgBackRestFailed(repository.stanza, info?.status?.message ?? `it has no backup ${label}`);
  const links = (backup.link ?? []).map(({ destination }) => resolve(data, destination));
  const tablespaces = (backup.tablespace ?? []).map(({ destination }) => resolve(data, 'pg_tblspc', destination));
  const oids = (backup.tablespace ?? []).map(({ oid }) => String(oid));
  const bytes = links.length + tablespaces.length === 0 ? backup.info?.size : undefined;
  return { major, bytes, data, links, tablespaces, oids };
}

/** Free bytes on the disk of the data folder, which need not exist. Undefined if `df` cannot tell. */
export async function readFreeBytes(shell: ServerShell, data: string): Promise<number | undefined> {
  const output = await shell(`{ df -Pk ${quote(data)} || df -Pk ${quote(dirname(data))}; } 2>/dev/null || true`);
  const kibibytes = /(\d+) +\d+% /.exec(output)?.[1];
  return kibibytes === undefined ? undefined : 1024 * Number(kibibytes);
}

/** Finds the `pg_ctl` of a major version, first beside `program`. Rejects with `ServerVersionMissing`. */
export async function findPgCtl(
  shell: ServerShell,
  stanza: string,
  major: string,
  program = '/usr/bin/postgres',
): Promise<string> {
  const output =
    await shell(`for p in ${quote(dirname(program))}/pg_ctl "$(command -v pg_ctl)" /usr/lib/postgresql/*/bin/pg_ctl /usr/pgsql-*/bin/pg_ctl
do if [ -x "$p" ]; then echo "$p $("$p" --version)"; fi; done`);
  const found = [...output.matchAll(/^(.+) pg_ctl \(PostgreSQL\) (\d+)/gm)];
  const path = found.find(([, , version]) => version === major)?.[1];
  if (path !== undefined) return path;
  throw new ServerVersionMissing(stanza, major, [...new Set(found.map(([, , version]) => version))].join(', '));
}

/**
 * Writes the stored config files. Those of a new installation are set aside. If the present ones name pgBackRest, they
 * have survived and may be newer, so only missing ones are written.
 */
export async function writeConfigFiles(shell: ServerShell, { files, folders }: PgBackRestNeeds): Promise<void> {
  const writes = files.flatMap(({ path, text }) =>
    text === undefined
      ? []
      : `p=${quote(path)} text='${text.replaceAll("'", `'\\''`)}'
if [ ! -e "$p" ] || { [ -z "$survived" ] && ! printf %s "$text" | cmp -s - "$p"; }; then
  mkdir -p "$(dirname "$p")"; if [ -e "$p" ]; then ${FIND_FREE_NUMBER}; mv "$p" "$p.before-restore-$n"; fi
  (umask 027; printf %s "$text" > "$p")
fi`,
  );
  const survived = `survived=$(grep -ls '^[^#]*pgbackrest' ${files.map(({ path }) => quote(path)).join(' ')} || true)`;
  // A service manager may make a folder that this user cannot. Otherwise PostgreSQL names it.
  await shell([survived, ...folders.map((each) => `mkdir -p ${quote(each)} || true`), ...writes].join('\n'));
}
