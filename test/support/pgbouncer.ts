import { execFileSync } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { reserveFreePorts, startSupervisedProgram } from '#io/process/supervised-program.ts';
import { describeWithPostgres } from './postgres.ts';
import { pollUntilDefined } from './processes.ts';

const isInstalled = (): boolean => {
  try {
    execFileSync('pgbouncer', ['--version'], { env: withSbin(), stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
};

/** Debian installs it in /usr/sbin, which is often not on a user's PATH. */
const withSbin = () => ({ ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` });

/** `describe`, skipped by name where PgBouncer or PostgreSQL's server is not installed. */
export const describeWithPgBouncer: typeof describeWithPostgres = isInstalled()
  ? describeWithPostgres
  : (name, tests) => describe.skip(`${name} (PgBouncer is not installed)`, tests);

/** Starts PgBouncer in front of `server`. It logs every client in as the superuser. */
export async function startPgBouncer(server: ThrowawayPostgres, mode: 'transaction' | 'statement' | 'session') {
  const [port = 0] = await reserveFreePorts(1);
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-bouncer-'));
  const file = join(folder, 'pgbouncer.ini');
  const at = `host=127.0.0.1 port=${server.port} user=postgres password=${server.password}`;
  const settings = `listen_addr = 127.0.0.1\nlisten_port = ${port}\nauth_type = any\npool_mode = ${mode}\nunix_socket_dir =`;
  await writeFile(file, `[databases]\n* = ${at}\n[pgbouncer]\n${settings}\n`);
  await chmod(folder, 0o755);
  // It does not run as root.
  const user = process.getuid?.() === 0 ? ['-u', 'postgres'] : [];
  const program = startSupervisedProgram(['pgbouncer', '-q', ...user, file], withSbin());
  await pollUntilDefined(async () => (await isListening(port)) || undefined, 'PgBouncer listens', 50);
  return {
    port,
    url: (database: string) => `postgres://postgres@127.0.0.1:${port}/${database}`,
    stop: async () => {
      await program.stop();
      await rm(folder, { recursive: true });
    },
  };
}

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy() !== undefined));
    socket.on('error', () => resolve(false));
  });
