import { chown, mkdir, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineError } from '../../../core/errors.ts';
import type { FactQuery, Facts } from '../../../core/sets/facts.ts';
import type { PgBackRestReference } from '../../../core/sets/pgbackrest.ts';
import { queryDatabaseFacts } from '../restore.ts';
import { LONG_TIMEOUT_SECONDS, PgBackRestFailed, type RepositoryOptions, runPgBackRest } from '../wal/repository.ts';
import { startServerOrReturnLogTail } from './process.ts';
import {
  findUnprivilegedUserIfRoot,
  requireServerToolFolder,
  type ThrowawayOptions,
  ThrowawayPostgresFailed,
} from './server.ts';

export const PgBackRestDamaged = defineError('PgBackRestDamaged', 'violation', (label: string, why: string) => [
  `pgBackRest’s backup ${label} is damaged: ${why}`,
  'Run `pgbackrest verify`, then `pgbackrest --type=full backup`: later incremental backups may share the damage.',
]);

/** pgBackRest's errors for a wrong checksum or format, and for a file that is missing from a backup. */
const DAMAGE = /ERROR: \[(026|029)\]|ERROR: \[055\].*\/backup\//;

/** Reachable only through a private socket. The log comes from the backup's own copy, never from the archive. */
const SETTINGS = {
  listen_addresses: '',
  unix_socket_permissions: '0700',
  fsync: 'off',
  hot_standby: 'off',
  restore_command: 'false',
  recovery_target: 'immediate',
  recovery_target_action: 'promote',
  recovery_target_timeline: 'current',
  max_prepared_transactions: '100',
};

/** The original's settings may name its folders, its archive and its standbys. */
const CONFIG_FILES = {
  'postgresql.conf': '',
  'postgresql.auto.conf': '',
  'pg_ident.conf': '',
  'pg_hba.conf': 'local all all trust\n',
};

export interface RestoredServer {
  queryFacts(database: PgBackRestReference, queries: readonly FactQuery[]): Promise<Facts>;
  /** Stops the server and deletes its data. */
  stop(): Promise<void>;
}

/** Restores a backup with this machine's pgBackRest into a temporary server. */
export async function startServerFromPgBackRest(
  { stanza, repo, label }: PgBackRestReference,
  options: ThrowawayOptions & RepositoryOptions,
): Promise<RestoredServer> {
  const { folder: tools } = await requireServerToolFolder(options);
  const folder = await mkdtemp(join(options.dir ?? tmpdir(), 'ledgerhold-pg-'));
  const data = join(folder, 'data');
  try {
    const user = await findUnprivilegedUserIfRoot();
    await mkdir(data, { mode: 0o700 });
    if (user.uid !== undefined) await chown(data, user.uid, user.gid);
    const into = [`--pg1-path=${data}`, `--tablespace-map-all=${join(folder, 'tablespaces')}`, '--reset-pg1-host'];
    // The live server may be on this machine: a restore empties the spool, and leaves lock and log files.
    const apart = [`--spool-path=${folder}/spool`, `--lock-path=${folder}/lock`, '--log-level-file=off'];
    const args = [
      ...into,
      ...apart,
      '--reset-link-map',
      '--no-link-all',
      `--set=${label}`,
      '--type=immediate',
      'restore',
    ];
    await runPgBackRest({ stanza, repo, via: [] }, args, options, LONG_TIMEOUT_SECONDS);
    for (const [name, text] of Object.entries(CONFIG_FILES)) {
      await rm(join(data, name), { force: true });
      await writeFile(join(data, name), text, { mode: 0o644 });
    }
    // Under root, pgBackRest gives the files to their original owner, if this machine has that user.
    const { uid, gid } = await stat(data);
    if (user.uid !== undefined) await chown(folder, uid, gid);
    const owner = user.uid === undefined ? {} : { uid, gid };
    const server = await startServerOrReturnLogTail(tools, folder, owner, SETTINGS, {
      ...options,
      timeoutMs: LONG_TIMEOUT_SECONDS * 1000,
    });
    if (typeof server === 'string')
      throw new ThrowawayPostgresFailed(`PostgreSQL did not start on ${label}: ${server}`);
    const formatUrl = (name: string) =>
      `postgres://${encodeURIComponent(name)}@localhost:${server.port}/postgres?host=${encodeURIComponent(folder)}`;
    return {
      queryFacts: ({ database, user: name }, queries) =>
        queryDatabaseFacts({ url: formatUrl(name) }, database, queries, options),
      stop: server.stop,
    };
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    options.signal?.throwIfAborted();
    throw error instanceof PgBackRestFailed && DAMAGE.test(error.message)
      ? new PgBackRestDamaged(label, error.message)
      : error;
  }
}
