import { execFile } from 'node:child_process';
import { chown, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { tryStartServer } from '#io/postgres/servers/process.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';

/** Settings with which a server can have standbys, and commits wait for those that it names. */
export const REPLICATION_SETTINGS = { wal_level: 'replica', max_wal_senders: '5', synchronous_commit: 'on' };

export interface StandbyServer {
  readonly port: number;
  url(database: string): string;
  stop(): Promise<void>;
}

/** A hot standby that streams from a throwaway server with the settings `REPLICATION_SETTINGS`. */
export async function startStandby(
  primary: ThrowawayPostgres,
  name: string,
  more: Readonly<Record<string, string>> = {},
): Promise<StandbyServer> {
  const { tools, password } = primary;
  const { uid, gid } = await stat(primary.socketDir);
  const owner = process.getuid?.() === 0 ? { uid, gid } : {};
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-standby-'));
  if (owner.uid !== undefined) await chown(folder, uid, gid);
  const from = `host=127.0.0.1 port=${primary.port} user=postgres password=${password} application_name=${name}`;
  try {
    // A fast checkpoint, or it waits for minutes.
    const args = ['-D', join(folder, 'data'), '-d', from, '-R', '-X', 'stream', '-c', 'fast'];
    await promisify(execFile)(join(tools, 'pg_basebackup'), args, { ...owner, cwd: folder });
    // PostgreSQL replays a log only with at least the connections of the server that wrote it.
    const settings = { max_connections: '500', shared_buffers: '16MB', listen_addresses: '127.0.0.1', fsync: 'off' };
    const server = await tryStartServer(tools, folder, owner, {
      ...REPLICATION_SETTINGS,
      ...settings,
      hot_standby: 'on',
      ...more,
    });
    if (typeof server === 'string') throw new Error(`the standby did not start: ${server}`);
    const { port, stop } = server;
    return { port, stop, url: (database) => `postgres://postgres:${password}@127.0.0.1:${port}/${database}` };
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    throw error;
  }
}
