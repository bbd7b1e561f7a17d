import { execFile } from 'node:child_process';
import { chmod, chown, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from 'pg';
import { findUnprivilegedUserIfRoot, requireServerToolFolder } from '#io/postgres/servers/server.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { connectPostgres } from '../sets/demo-network.ts';

/** A server that `pg_ctl` runs, so that a recovery can stop it, replace its files and start it again. */
export interface HostedServer {
  /** Also that of its stanza, and of its claim. */
  readonly name: string;
  readonly port: number;
  readonly data: string;
  readonly login: { readonly port: number; readonly user: string; readonly password: string };
  url(database: string): string;
  connect(database: string): Promise<Client>;
  /** Resolves to the first value of the last statement's result. */
  sql(database: string, text: string): Promise<string | undefined>;
  /** `data`: another data folder, as after a restore by hand. */
  start(data?: string): Promise<void>;
  /** Does nothing if the server is down. */
  crash(): Promise<void>;
}

/** A machine with PostgreSQL servers and one pgBackRest repository. */
export interface DatabaseHost extends AsyncDisposable {
  /** Each server's volume is `claims/NAME` in it, as the stand-in of `kubectl` expects. */
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  /** Runs a script as PostgreSQL's user. */
  shell(script: string): Promise<string>;
  addServer(name: string, options?: { readonly archives?: boolean }): Promise<HostedServer>;
  /** Commits do not wait for it. Its `application_name` is `standby`. */
  addStandby(primary: HostedServer): Promise<HostedServer>;
  /** The `postgres` of a component on a server that archives. Ledgerhold takes its base backups. */
  toPgBackRestSource(server: HostedServer, database: string): object;
}

/** Canton's nodes have several pools each. */
const SETTINGS = ["listen_addresses = '127.0.0.1'", 'max_connections = 300', 'shared_buffers = 32MB'];

const PGBACKREST_SETTINGS = [
  'repo1-bundle=y',
  'repo1-retention-full=9999999',
  'compress-type=lz4',
  'start-fast=y',
  'log-level-file=off',
];

export async function createDatabaseHost(): Promise<DatabaseHost> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-host-'));
  const owner = await findUnprivilegedUserIfRoot();
  if (owner.uid !== undefined) await chown(folder, owner.uid, owner.gid);
  await chmod(folder, 0o755);

  const { folder: tools } = await requireServerToolFolder({});
  const config = join(folder, 'pgbackrest.conf');
  const env = { ...process.env, PGBACKREST_CONFIG: config };
  const shell = async (script: string): Promise<string> => {
    const options = { ...owner, cwd: folder, env };
    return (await promisify(execFile)('sh', ['-ec', `PATH=${tools}:$PATH; ${script}`], options)).stdout.trim();
  };
  const append = (file: string, lines: readonly string[]) => shell(`cat >> ${file} <<'END'\n${lines.join('\n')}\nEND`);

  const paths = ['repo1', 'lock', 'spool'].map((name) => `${name}-path=${join(folder, name)}`);
  await append(config, ['[global]', ...paths, ...PGBACKREST_SETTINGS]);
  await shell('mkdir claims snapshots');

  const servers: HostedServer[] = [];
  const create = async (name: string, makeData: (data: string) => string, settings: readonly string[] = []) => {
    const [port = 0] = await reserveFreePorts(1);
    const server = toHostedServer(name, port, join(folder, 'claims', name, 'data'), shell);
    servers.push(server);

    await shell(`mkdir claims/${name}; ${makeData(server.data)}`);
    const address = [`port = ${port}`, `unix_socket_directories = '${folder}'`];
    await append(`${server.data}/postgresql.conf`, [...SETTINGS, ...address, ...settings]);
    await server.start();
    return server;
  };

  return {
    folder,
    env,
    shell,
    async addServer(name, { archives = false } = {}) {
      const push = `pgbackrest --config=${config} --stanza=${name} archive-push %p`;
      const settings = archives ? ['archive_mode = on', `archive_command = '${push}'`] : [];
      const initdb = (data: string) => `initdb -N -A trust -U postgres -E UTF8 --no-locale --wal-segsize=1 -D ${data}`;
      const server = await create(name, initdb, settings);
      if (!archives) return server;

      const place = [`pg1-path=${server.data}`, `pg1-port=${server.port}`, `pg1-socket-path=${folder}`];
      await append(config, [`[${name}]`, ...place, 'pg1-user=postgres']);
      await shell(`pgbackrest --stanza=${name} stanza-create`);
      return server;
    },
    addStandby({ name, port }) {
      const primary = `host=127.0.0.1 port=${port} user=postgres application_name=standby`;
      return create(`${name}-standby`, (data) => `pg_basebackup -N -R -c fast -d '${primary}' -D ${data}`);
    },
    toPgBackRestSource: (server, database) => ({
      url: server.url(database),
      ...(owner.uid !== undefined && { via: 'runuser -u postgres --' }),
      pgbackrest: { stanza: server.name, data: server.data, backup: true },
    }),
    async [Symbol.asyncDispose]() {
      for (const server of servers) await server.crash();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

function toHostedServer(name: string, port: number, data: string, shell: DatabaseHost['shell']): HostedServer {
  const url = (database: string) => `postgres://postgres@127.0.0.1:${port}/${database}`;
  let running = data;

  return {
    name,
    port,
    data,
    login: { port, user: 'postgres', password: '' },
    url,
    connect: (database) => connectPostgres(url(database)),
    async sql(database, text) {
      const client = await connectPostgres(url(database));
      try {
        const results = [await client.query<unknown[]>({ text, rowMode: 'array' })].flat();
        const value = results.at(-1)?.rows[0]?.[0];
        return value === undefined ? undefined : String(value as string);
      } finally {
        await client.end();
      }
    },
    async start(other = data) {
      running = other;
      // A snapshot has the pid file of the server that ran on it.
      await shell(`rm -f ${running}/postmaster.pid; pg_ctl start -t 600 -D ${running} -l ${name}.log`);
    },
    crash: async () => void (await shell(`pg_ctl stop -D ${running} -m immediate || true`)),
  };
}
