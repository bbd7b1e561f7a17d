import { execFile, spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { chmod, chown, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { explainIfPgBackRestTooOld } from '#features/checks/databases/archives.ts';
import { findUnprivilegedUserIfRoot, requireServerToolFolder } from '#io/postgres/servers/server.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { pollUntilDefined } from '../processes.ts';
import { SCHEMA } from '../restore/toy-synchronizer.ts';

/** Undefined if libfaketime is not installed. */
export const FAKETIME = globSync('/usr/{lib/*,lib64,local/lib}/faketime/libfaketime.so.1')[0];

export function canPgBackRestArchive(major: number): boolean {
  const version = /[\d.]+/.exec(String(spawnSync('pgbackrest', ['version']).stdout))?.[0];
  return version !== undefined && explainIfPgBackRestTooOld(version, major) === undefined;
}

export type TurbulentServer = Awaited<ReturnType<typeof startTurbulentServer>>;

/**
 * A participant's server with a clock of its own, which begins two hours ago. It copies each segment into `log/`, and
 * also into the repository `repo/` if pgBackRest knows its version. There, the files get the time of that clock.
 */
export async function startTurbulentServer(major?: number) {
  await using stack = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-turbulent-'));
  stack.defer(() => rm(folder, { recursive: true, force: true }));
  const owner = await findUnprivilegedUserIfRoot();
  if (owner.uid !== undefined) await chown(folder, owner.uid, owner.gid);
  await chmod(folder, 0o755);

  const tools = await requireServerToolFolder(major === undefined ? {} : { major });
  const hasRepository = canPgBackRestArchive(tools.major);
  const [port = 0] = await reserveFreePorts(1);
  const env = { ...process.env, PGBACKREST_CONFIG: `${folder}/pgbackrest.conf` };

  const shell = async (script: string): Promise<string> => {
    const options = { ...owner, cwd: folder, env, maxBuffer: 2 ** 28 };
    const { stdout } = await promisify(execFile)('sh', ['-ec', `PATH=${tools.folder}:$PATH; ${script}`], options);
    return stdout.trim();
  };

  let offsetSeconds = 0;
  const stepClock = async (seconds: number): Promise<void> => {
    offsetSeconds += seconds;
    await shell(`echo ${offsetSeconds} > clock.new; mv clock.new clock`);
  };
  await stepClock(-7200);
  const clock = `LD_PRELOAD=${FAKETIME} FAKETIME_TIMESTAMP_FILE=${folder}/clock FAKETIME_NO_CACHE=1 DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1`;

  await shell('mkdir disk log');
  const disk = join(folder, 'disk');
  const isMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'mode=1777', 'tmpfs', disk]).status === 0;
  if (isMounted) stack.defer(() => void spawnSync('umount', ['--lazy', disk]));
  const data = join(disk, 'data');
  await writeFiles(folder, port, hasRepository);

  const url = `postgres://postgres@127.0.0.1:${port}/postgres`;
  const sql = (...statements: string[]) =>
    shell(`psql -XqAt -vON_ERROR_STOP=1 ${url} <<'END'\n${statements.join(';\n')}\nEND`);
  const start = () => shell(`${clock} pg_ctl start -t 600 -D ${data} -l server.log`);
  const crash = () => shell(`pg_ctl stop -D ${data} -m immediate || true`);
  stack.defer(async () => void (await crash()));

  const isArchived = async () => {
    const states = await readdir(join(data, 'pg_wal/archive_status'));
    return states.some((name) => name.endsWith('.ready')) ? undefined : true;
  };
  const waitForArchive = () => pollUntilDefined(isArchived, 'the log is archived');

  await shell(
    `initdb -N -A trust -U postgres --no-locale --wal-segsize=1 -D ${data}; cat settings >> ${data}/postgresql.conf`,
  );
  await start();
  // Each database adds 300 files to a restore.
  await sql('UPDATE pg_database SET datistemplate = false', 'DROP DATABASE template0', SCHEMA.participant);
  await sql('CREATE TABLE contracts (xid bigint DEFAULT txid_current(), body text)');
  if (hasRepository) await shell('pgbackrest --stanza=main stanza-create');
  await sql('SELECT pg_switch_wal()');
  await waitForArchive();
  await shell('touch archives');
  if (hasRepository) await shell(`${clock} pgbackrest --stanza=main backup`);

  const resources = stack.move();
  return {
    ...tools,
    folder,
    data,
    url,
    env,
    via: owner.uid === undefined ? undefined : 'runuser -u postgres --',
    shell,
    sql,
    start,
    crash,
    stepClock,
    waitForArchive,
    /** Leaves half a segment free. Where no disk can be mounted, new segments fail for their permissions instead. */
    async setDiskFull(isFull: boolean): Promise<void> {
      if (!isMounted) return void (await shell(`chmod ${isFull ? 500 : 700} ${data}/pg_wal`));

      const usedKibibytes = Number(await shell(`df -k --output=used ${disk} | tail -n 1`));
      spawnSync('mount', ['-o', `remount,size=${isFull ? `${usedKibibytes + 512}k` : '1g'}`, disk]);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function writeFiles(folder: string, port: number, hasRepository: boolean): Promise<void> {
  const push = `env -u LD_PRELOAD pgbackrest --stanza=main archive-push "$PWD/$1"
find ${folder}/repo/archive -name "$2*" -exec touch -d "@$(date +%s)" {} +`;

  const files = {
    'pgbackrest.sh': `[ -e ${folder}/archives ] || exit 0\ncp "$1" ${folder}/log/$2\n${hasRepository ? push : ''}`,
    // With few buffers, the pages of an open transaction reach the disk. Without spare segments, a full disk stops the log.
    settings: `port = ${port}
listen_addresses = '127.0.0.1'
unix_socket_directories = '${folder}'
fsync = off
autovacuum = off
shared_buffers = 8MB
wal_buffers = 32kB
wal_recycle = off
restart_after_crash = off
max_prepared_transactions = 10
archive_mode = on
archive_command = 'sh -e ${folder}/pgbackrest.sh %p %f'`,
    'pgbackrest.conf': `[global]
repo1-path=${folder}/repo
repo1-bundle=y
repo1-retention-full=9
compress-type=lz4
start-fast=y
log-level-file=off
lock-path=${folder}/lock
spool-path=${folder}/spool
[main]
pg1-path=${folder}/disk/data
pg1-port=${port}
pg1-socket-path=${folder}
pg1-user=postgres`,
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), `${text}\n`, { mode: 0o644 });
}
