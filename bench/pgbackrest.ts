import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RestorePlan } from '#core/restore/plan.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import type { BenchResult } from './result.ts';
import { fillCantonDatabase, growCantonDatabase, writeParticipantConfig } from './support/canton-database.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { runCli } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(3, 1);
const MAX_SHARE_OF_DUMP = 0.2;
const VIA = process.getuid?.() === 0 ? ['runuser', '-u', 'postgres', '--'] : ['env'];
const SETTINGS = {
  full_page_writes: 'on',
  wal_level: 'replica',
  archive_mode: 'on',
  max_wal_size: '4GB',
  shared_buffers: '256MB',
};

const execute = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8' }).trim();
const query = (url: string, sql: string): string => execute('psql', '-XAtqc', sql, url);
const printRatio = (what: string, ours: number, peer: number, limit: number) =>
  console.error(`${what}: ${ours.toFixed(2)} / ${peer.toFixed(2)} = ${(ours / peer).toFixed(3)} (limit: ${limit})`);

/**
 * Times an incremental pgBackRest backup of a Canton participant with 1 % new rows, against our dump and against
 * pgBackRest by hand. `LEDGERHOLD_GIGABYTES` sets the size; the default is 5.
 */
export async function run(): Promise<BenchResult> {
  const gigabytes = Number(process.env['LEDGERHOLD_GIGABYTES'] ?? chooseSize(5, 0.002));
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  chmodSync(cwd, 0o755);
  process.env['PGBACKREST_CONFIG'] = join(cwd, 'pgbackrest.conf');
  // Archiving starts with the stanza, because the log of the filling takes long to compress.
  const archive = `test ! -d ${cwd}/pgbackrest/repo || pgbackrest --stanza=b archive-push %p`;
  const server = await startThrowawayPostgres({ settings: { ...SETTINGS, archive_command: archive } });
  try {
    const url = server.url('participant');
    query(server.url('postgres'), 'CREATE DATABASE participant');
    fillCantonDatabase(server.tools, url, gigabytes);
    query(url, 'VACUUM (FREEZE, ANALYZE)');
    query(url, 'CHECKPOINT');
    await waitForArchiver(url);
    createStanza(server, cwd);
    console.error(`the database has ${query(url, `SELECT pg_size_pretty(pg_database_size('participant'))`)}`);
    const dump = await measureDump(url, cwd);
    const ours = await measureBackups(server, cwd, gigabytes, dump.bytes);
    await measureRestore(server, cwd);
    return {
      name: 'pgbackrest',
      unit: 's',
      ours,
      ratio: ours / dump.seconds,
      peer: { name: 'our dump', value: dump.seconds },
      limit: { name: `${MAX_SHARE_OF_DUMP} times that`, value: MAX_SHARE_OF_DUMP * dump.seconds },
    };
  } finally {
    await server.stop();
    rmSync(cwd, { recursive: true, force: true });
  }
}

async function measureDump(url: string, cwd: string) {
  await writeParticipantConfig(cwd, url);
  const seconds = await measureStep('dump', () => runCli(cwd, ['backup', '--slot', 'dump']));
  return { seconds, bytes: statSync(join(cwd, globSync('vault/**/*.age', { cwd })[0] ?? '')).size };
}

/** Takes a full backup, then incremental ones in turn with pgBackRest by hand. Resolves to our median seconds. */
async function measureBackups(server: ThrowawayPostgres, cwd: string, gigabytes: number, dumpBytes: number) {
  const url = server.url('participant');
  const config = JSON.parse(readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8'));
  const pgbackrest = { stanza: 'b', data: join(cwd, 'data'), backup: true };
  Object.assign(config.nodes[0].components.participant.postgres, { via: VIA.join(' '), pgbackrest });
  writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  await measureStep('full backup', () => runCli(cwd, ['backup', '--slot', 'full']));
  console.error(`the full backup stores ${(readNewestBackupBytes() / 1e6).toFixed(0)} MB`);
  let size = gigabytes;
  const stored: number[] = [];
  const seconds = await measureInterleaved(ROUNDS, ['peer', 'ours'], async (kind, round) => {
    growCantonDatabase(server.tools, url, size, size + gigabytes / 100);
    size += gigabytes / 100;
    await waitForArchiver(url);
    if (kind === 'peer')
      return measureStep('by hand', () => execute('env', ...VIA, 'pgbackrest', '--stanza=b', 'backup'));
    const taken = await measureStep('ours', () => runCli(cwd, ['backup', '--slot', `incr-${round}`]));
    stored.push(readNewestBackupBytes());
    return taken;
  });
  const ours = computeMedian(seconds.ours);
  printRatio('MB stored, against the dump', computeMedian(stored) / 1e6, dumpBytes / 1e6, 0.05);
  printRatio('seconds of a backup, against pgBackRest', ours, computeMedian(seconds.peer), 1.15);
  return ours;
}

const readNewestBackupBytes = (): number =>
  JSON.parse(execute('env', ...VIA, 'pgbackrest', '--stanza=b', '--output=json', 'info'))[0].backup.at(-1).info
    .repository.delta;

async function measureStep(name: string, work: () => unknown): Promise<number> {
  const before = readChildCpuSeconds();
  const seconds = await measureSeconds(work);
  const cpu = readChildCpuSeconds() - before;
  console.error(`${name}: ${seconds.toFixed(2)} s, ${cpu.toFixed(2)} s of CPU, at load ${loadavg()[0]?.toFixed(1)}`);
  return seconds;
}

/** Of the programs that have ended, so without PostgreSQL's. Other load changes this less than the elapsed time. */
function readChildCpuSeconds(): number {
  const [user = 0, system = 0] = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ').slice(13, 15) ?? [];
  return (Number(user) + Number(system)) / 100;
}

function createStanza({ socketDir, port, password }: ThrowawayPostgres, cwd: string): void {
  const home = join(cwd, 'pgbackrest');
  const { uid, gid } = statSync(socketDir);
  mkdirSync(home);
  chownSync(home, uid, gid);
  // In 2.45, block-incremental backups are a beta feature.
  const beta = execute('pgbackrest', 'version').endsWith(' 2.45') ? ['beta=y'] : [];
  const lines = [
    '[global]',
    `repo1-path=${home}/repo`,
    `lock-path=${home}/lock`,
    `spool-path=${home}/spool`,
    ...beta,
    'repo1-bundle=y',
    'repo1-block=y',
    'repo1-retention-full=9999999',
    'compress-type=zst',
    'process-max=2',
    'start-fast=y',
    'log-level-file=off',
    '[b]',
    `pg1-path=${socketDir}/data`,
    `pg1-port=${port}`,
    `pg1-socket-path=${socketDir}`,
    'pg1-user=postgres',
    '',
  ];
  writeFileSync(join(cwd, 'pgbackrest.conf'), lines.join('\n'));
  process.env['PGPASSWORD'] = password;
  execFileSync('pgbackrest', ['--stanza=b', 'stanza-create'], { uid, gid, cwd: home });
}

async function waitForArchiver(url: string): Promise<void> {
  while (query(url, `SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'`) !== '0')
    await sleep(200);
}

/** Both run the printed command and start PostgreSQL. We add `restore plan`, and `restore apply` for the positions. */
async function measureRestore(server: ThrowawayPostgres, cwd: string): Promise<void> {
  const { uid, gid } = statSync(server.socketDir);
  const url = server.url('participant');
  await server.stop();
  const plan = ['restore', 'plan', '--set', 'latest', '--out', 'plan.json'];
  const planning = await measureStep('restore plan', () => runCli(cwd, plan));
  const { stop } = RestorePlan.parse(JSON.parse(readFileSync(join(cwd, 'plan.json'), 'utf8'))).deployment;
  const command = stop.find((step) => step.run.includes('--stanza=b '))?.run ?? '';
  const data = /--pg1-path=(\S+)/.exec(command)?.[1] ?? '';
  const control = (...args: string[]) =>
    execFileSync(join(server.tools, 'pg_ctl'), ['-D', data, '-sw', ...args], { uid, gid, cwd, stdio: 'ignore' });
  const byHand = await measureStep('restore by hand', async () => {
    execute('sh', '-ec', command);
    control('-o', `-p ${server.port} -k ${data} -c listen_addresses=127.0.0.1 -c hot_standby=off`, 'start');
    while (!readFileSync(join(data, 'postmaster.pid'), 'utf8').includes('ready')) await sleep(20);
    query(url, 'SELECT ledger_end FROM lapi_parameters');
  });
  try {
    const apply = ['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt'];
    const checking = await measureStep('restore apply', () => runCli(cwd, apply));
    printRatio('seconds of a restore, against pgBackRest', planning + byHand + checking, byHand, 1.15);
  } finally {
    control('-m', 'immediate', 'stop');
  }
}
