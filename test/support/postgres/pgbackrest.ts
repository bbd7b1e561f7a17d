import { execFile } from 'node:child_process';
import { chown, mkdtemp, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type ServerProcess, tryStartServer } from '#io/postgres/servers/process.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { pollUntilDefined } from '../processes.ts';
import { connectPostgres } from '../sets/demo-network.ts';

const run = promisify(execFile);

export const hasBackrest: boolean = await run('pgbackrest', ['version']).then(
  () => true,
  () => false,
);

/** A repository of pgBackRest for throwaway servers. */
export interface BackrestRepository {
  /** Points `pgbackrest` at this repository. */
  readonly environment: { readonly PGBACKREST_CONFIG: string };
  /** Server settings for archiving here. Archiving starts with `archive`. */
  readonly settings: Readonly<Record<string, string>>;
  /** Begins the archives of these servers, each with a base backup. */
  archive(servers: ReadonlyMap<string, ThrowawayPostgres>): Promise<void>;
  /** Starts a server on a restored data folder. With `stanza`, it replaces that stanza's server. */
  start(like: ThrowawayPostgres, data: string, stanza?: string): Promise<ServerProcess>;
  remove(): Promise<void>;
}

/** A segment of the log is archived, copied and verified whole, however little it holds. */
export const SMALL_LOG = { wal_segment_size: '1', archive_timeout: '0' };

/** Each database adds 300 files to every backup, and to every read of it. */
export async function dropSpareDatabases(server: ThrowawayPostgres, ...more: string[]): Promise<void> {
  const client = await connectPostgres(server.url('postgres'));
  await client.query('UPDATE pg_database SET datistemplate = false');
  for (const name of ['template0', 'template1', ...more]) await client.query(`DROP DATABASE IF EXISTS ${name}`);
  await client.end();
}

/** Waits until these servers have archived all their commits so far. They must keep writing meanwhile. */
export async function waitForWalArchive(servers: Iterable<ThrowawayPostgres>): Promise<void> {
  for (const server of servers) {
    const client = await connectPostgres(server.url('postgres'));
    const { rows } = await client.query<{ wal: string }>('SELECT pg_walfile_name(pg_current_wal_lsn()) AS wal');
    const isArchived = 'SELECT FROM pg_stat_archiver WHERE last_archived_wal >= $1';
    const probe = async () => (await client.query(isArchived, [rows[0]?.wal])).rowCount === 1 || undefined;
    await pollUntilDefined(probe, `the log of port ${server.port} is archived`, 100);
    await client.end();
  }
}

export async function createBackrestRepository(): Promise<BackrestRepository> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-backrest-'));
  const config = join(folder, 'pgbackrest.conf');
  const environment = { PGBACKREST_CONFIG: config };
  const formatPathOption = (name: string) => `${name}-path=${join(folder, name)}`;
  // A file for each of a thousand small files would take seconds.
  const global = [
    `repo1-path=${join(folder, 'repo')}`,
    formatPathOption('lock'),
    formatPathOption('spool'),
    'repo1-bundle=y',
  ];
  const more = [
    'repo1-retention-full=9',
    'log-level-file=off',
    'start-fast=y',
    'compress-type=zst',
    'compress-level=1',
    'buffer-size=64KiB',
  ];
  const readOwner = async ({ socketDir }: ThrowawayPostgres) => {
    const { uid, gid } = await stat(socketDir);
    return process.getuid?.() === 0 ? { uid, gid } : {};
  };
  return {
    environment,
    settings: {
      wal_level: 'replica',
      max_wal_senders: '2',
      synchronous_commit: 'on',
      archive_mode: 'on',
      archive_timeout: '1',
      // The command runs in the data folder. Until the server has its name, PostgreSQL tries again.
      archive_command: `PGBACKREST_CONFIG=${config} pgbackrest --stanza="$(cat ../stanza)" archive-push %p`,
    },
    archive: async (servers) => {
      const sections = [...servers].flatMap(([name, { socketDir, port }]) => [
        '',
        `[${name}]`,
        `pg1-path=${join(socketDir, 'data')}`,
        `pg1-socket-path=${socketDir}`,
        `pg1-port=${port}`,
        'pg1-user=postgres',
      ]);
      await writeFile(config, ['[global]', ...global, ...more, ...sections, ''].join('\n'), { mode: 0o644 });
      await Promise.all(
        [...servers].map(async ([name, server]) => {
          const owner = await readOwner(server);
          if (owner.uid !== undefined) await chown(folder, owner.uid, owner.gid);
          const options = {
            ...owner,
            cwd: server.socketDir,
            env: { ...process.env, ...environment, PGPASSWORD: server.password },
          };
          await run('pgbackrest', [`--stanza=${name}`, 'stanza-create'], options);
          await writeFile(join(server.socketDir, 'stanza'), name, { mode: 0o644 });
          await run('pgbackrest', [`--stanza=${name}`, '--type=full', 'backup'], options);
        }),
      );
    },
    start: async (like, data, stanza) => {
      const { uid, gid } = await stat(data);
      const owner = process.getuid?.() === 0 ? { uid, gid } : {};
      const place = await mkdtemp(join(tmpdir(), 'ledgerhold-restored-'));
      if (owner.uid !== undefined) await chown(place, uid, gid);
      await symlink(data, join(place, 'data'));
      // PostgreSQL replays a log only with at least the connections of the server that wrote it.
      const settings = { listen_addresses: '127.0.0.1', max_connections: '500', shared_buffers: '16MB', fsync: 'off' };
      const written = await readFile(join(data, 'postgresql.auto.conf'), 'utf8');
      const restore_command = `PGBACKREST_CONFIG=${config} ${/^restore_command = '(.*)'$/m.exec(written)?.[1]}`;
      const server = await tryStartServer(like.tools, place, owner, {
        ...settings,
        max_wal_senders: '2',
        restore_command,
        data_directory: data,
        ...(stanza && { archive_command: `PGBACKREST_CONFIG=${config} pgbackrest --stanza=${stanza} archive-push %p` }),
      });
      if (typeof server === 'string') throw new Error(`the restored server did not start: ${server}`);
      if (stanza !== undefined) {
        const section = `[${stanza}]\npg1-path=${data}\npg1-socket-path=${place}\npg1-port=${server.port}\n`;
        const before = await readFile(config, 'utf8');
        await writeFile(config, before.replace(new RegExp(`\\[${stanza}\\]\n(.*\n){3}`), section));
      }
      return server;
    },
    remove: () => rm(folder, { recursive: true, force: true }),
  };
}
