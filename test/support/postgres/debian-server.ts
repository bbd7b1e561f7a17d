import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chown, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findUnprivilegedUserIfRoot, requireServerToolFolder } from '#io/postgres/servers/server.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';

/**
 * Starts a server with its config files outside its data folder, a linked `pg_wal` and a tablespace, all in `host/`.
 * It archives into the encrypted repository `repo/`. `hasOneFolder`: without the link and the tablespace.
 */
export async function startDebianServer(stanza = 'main', { hasOneFolder = false } = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-debian-'));
  const host = join(folder, 'host');
  const owner = await findUnprivilegedUserIfRoot();
  if (owner.uid !== undefined) await chown(folder, owner.uid, owner.gid);
  const { folder: tools } = await requireServerToolFolder({});
  const [port] = await reserveFreePorts(1);
  const env = { ...process.env, PGBACKREST_CONFIG: `${host}/pgbackrest.conf` };
  const shell = (script: string, input = ''): string =>
    String(execFileSync('sh', ['-ec', `PATH=${tools}:$PATH; ${script}`], { ...owner, cwd: folder, env, input })).trim();
  const url = `postgres://postgres@127.0.0.1:${port}/participant`;
  const passphrase = randomUUID();
  const create = hasOneFolder
    ? "-c 'CREATE DATABASE participant'"
    : `-c "CREATE TABLESPACE space LOCATION '${host}/space'" -c 'CREATE DATABASE participant TABLESPACE space'`;
  shell(`mkdir -p host/etc/conf.d host/space; cd host
initdb -N -A trust -U postgres -D data ${hasOneFolder ? '' : `-X ${host}/wal`} --wal-segsize=1; mv data/pg_*.conf etc; rm data/postgresql.conf
cat > etc/postgresql.conf <<E
data_directory = '${host}/data'
hba_file = '${host}/etc/pg_hba.conf'
ident_file = '${host}/etc/pg_ident.conf'
port = ${port}
listen_addresses = '127.0.0.1'
unix_socket_directories = '${folder}'
max_connections = 150
fsync = off
include_dir = 'conf.d'
E
printf '%s\\n' archive_mode=on "archive_command='pgbackrest --stanza=${stanza} archive-push %p'" > etc/conf.d/archive.conf
printf '%s\\n' '[global]' repo1-path=${folder}/repo repo1-bundle=y repo1-retention-full=9 repo1-cipher-type=aes-256-cbc \\
  repo1-cipher-pass=${passphrase} compress-type=lz4 log-level-file=off lock-path=${host}/lock spool-path=${host}/spool \\
  '[${stanza}]' pg1-path=${host}/data pg1-port=${port} pg1-socket-path=${folder} pg1-user=postgres > pgbackrest.conf
pg_ctl start -D ${host}/data -o '-c config_file=${host}/etc/postgresql.conf' -l log; pgbackrest --stanza=${stanza} stanza-create
psql -Xq -h ${folder} -p ${port} -U postgres ${create}`);
  const crash = () => shell('pg_ctl stop -D host/data -m immediate || true');
  return {
    host,
    url,
    env,
    port,
    passphrase,
    /** The config of a component in one of its databases. `via` leads to this server's `pgbackrest.conf`. */
    toComponent: (database = 'participant') => ({
      postgres: {
        url: url.replace(/\w+$/, database),
        via: `${owner.uid === undefined ? '' : 'runuser -u postgres -- '}env PGBACKREST_CONFIG=${env.PGBACKREST_CONFIG}`,
        pgbackrest: { stanza, data: `${host}/data` },
      },
    }),
    backrest: (command: string) => shell(`pgbackrest --stanza=${stanza} ${command}`),
    shell,
    crash,
    sql: (input: string) => shell(`psql -XqAt -vON_ERROR_STOP=1 ${url}`, input),
    [Symbol.asyncDispose]: async () => {
      crash();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
