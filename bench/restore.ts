import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RestoreEntry } from '../src/core/restore/restore-log.ts';
import { chooseJobs } from '../src/io/postgres/servers/capacity.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { createFolderVault } from '../src/local/folder/folder-vault.ts';
import { CountingVault } from '../test/fakes/counting-vault.ts';
import { startOutageProxy } from '../test/support/outage-proxy.ts';
import type { BenchResult } from './result.ts';
import { startBucketServer } from './support/bucket-server.ts';
import { describeRestartableNode, fillCantonDatabase, writeParticipantConfig } from './support/canton-database.ts';
import { preparePgBackRest } from './support/pgbackrest.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { runCli } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
const MAX_RATIO = 0.7;
const MAX_DOWNLOAD_RATIO = 1.1;
const OUTAGE_SECONDS = chooseSize(10, 3);

/** A server that holds real data: it syncs, and writes a full log. */
const SETTINGS = {
  fsync: 'on',
  synchronous_commit: 'on',
  full_page_writes: 'on',
  wal_level: 'replica',
  max_wal_senders: '3',
  max_wal_size: '4GB',
  shared_buffers: '256MB',
};

const MANUAL_RESTORE =
  'age -d -i identity.txt "$1" | zstd -d > FILE; "$2" -j "$4" --exit-on-error -d "$3" FILE; rm FILE';

/** The default of `restore apply` for a server on this machine. */
const OUR_JOBS = chooseJobs(undefined, { cores: undefined, freeConnections: Infinity });
/** The peer runs with as many jobs as we do, and with others, to find its fastest number. */
const PEER_JOBS = [OUR_JOBS, OUR_JOBS - 1, 2 * OUR_JOBS].map(String);

/**
 * Times the built CLI's `restore apply` of a Canton participant's database of a gigabyte, against `age`, `zstd` and
 * `pg_restore` with as many jobs. Ours also checks the backup and collects statistics.
 */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres({ settings: SETTINGS });
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  const runSql = (sql: string) =>
    execFileSync(join(server.tools, 'psql'), ['-XAtq', '-c', sql, server.url('postgres')], { encoding: 'utf8' }).trim();
  try {
    runSql('CREATE DATABASE participant');
    fillCantonDatabase(server.tools, server.url('participant'), chooseSize(1, 0.002));
    console.error(`the database has ${runSql(`SELECT pg_size_pretty(pg_database_size('participant'))`)}`);
    const dump = await backUp(server, cwd);
    await printPgBackRestTime(server, cwd);
    const seconds = await measureInterleaved(ROUNDS, ['ours', ...PEER_JOBS], async (kind, round) => {
      runSql('DROP DATABASE participant');
      const plan = `plan-${round}.json`;
      if (kind === 'ours') await runCli(cwd, ['restore', 'plan', '--out', plan, '--identity', 'identity.txt']);
      else runSql('CREATE DATABASE participant');
      runSql('CHECKPOINT');
      const manual = ['-ec', MANUAL_RESTORE, 'sh', dump, join(server.tools, 'pg_restore'), server.url('participant')];
      return measureSeconds(() =>
        kind === 'ours'
          ? runCli(cwd, ['restore', 'apply', plan, '--fenced', '--identity', 'identity.txt'])
          : execFileSync('sh', [...manual, kind], { cwd }),
      );
    });
    const getMedian = (kind: string) => computeMedian(seconds[kind] ?? []);
    const ours = getMedian('ours');
    const peer = getMedian(String(OUR_JOBS));
    console.error(`ours, with ${OUR_JOBS} jobs: ${formatSeconds(seconds['ours'] ?? [])}`);
    for (const jobs of PEER_JOBS) console.error(`pg_restore -j ${jobs}: ${formatSeconds(seconds[jobs] ?? [])}`);
    const fastest = Math.min(...PEER_JOBS.map(getMedian));
    console.error(`ours takes ${(ours / fastest).toFixed(2)} times as long as the fastest of these`);
    runSql('DROP DATABASE participant');
    await printDownloadWithOutage(cwd, dump);
    runSql('DROP DATABASE participant');
    await printRunOverhead(cwd);
    return {
      name: 'restore',
      unit: 's',
      ours,
      ratio: ours / peer,
      peer: { name: `age -d | zstd -d > FILE; pg_restore -j ${OUR_JOBS}`, value: peer },
      limit: { name: `${MAX_RATIO} times that`, value: MAX_RATIO * peer },
    };
  } finally {
    await server.stop();
    rmSync(cwd, { recursive: true, force: true });
  }
}

const formatSeconds = (values: readonly number[]): string => `${values.map((each) => each.toFixed(1)).join(', ')} s`;

/** Resolves to the path of the stored dump. */
async function backUp(server: ThrowawayPostgres, cwd: string): Promise<string> {
  await writeParticipantConfig(cwd, server.url('participant'), { nodes: [describeRestartableNode(server.tools)] });
  await runCli(cwd, ['backup']);
  const [dump] = globSync('vault/**/*.age', { cwd });
  if (dump === undefined) throw new Error('the backup has no dump');
  return dump;
}

/** Counts the bytes of a `restore apply` from a bucket that goes away at 80 % of the dump. */
async function printDownloadWithOutage(cwd: string, dump: string): Promise<void> {
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'bench',
    AWS_SECRET_ACCESS_KEY: 'bench',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  const bucket = await startBucketServer();
  const copy = new CountingVault();
  for await (const { key } of createFolderVault(join(cwd, 'vault')).list(''))
    await copy.putOnce(key, readFileSync(join(cwd, 'vault', key)));
  bucket.buckets.set('backups', copy);
  const { endpoint, link, stop } = await startOutageProxy(bucket.endpoint, () => {
    setTimeout(() => (link.bytesLeft = Infinity), OUTAGE_SECONDS * 1000);
  });
  try {
    const { size } = statSync(join(cwd, dump));
    await runCli(cwd, ['restore', 'plan', '--out', 'outage.json']);
    link.bytesLeft = Math.round(0.8 * size);
    const vault = `s3://backups?region=us-east-1&endpoint=${endpoint}`;
    await runCli(cwd, ['restore', 'apply', 'outage.json', '--fenced', '--identity', 'identity.txt', '--vault', vault]);
    console.error(
      `with an outage at 80 %, ${(link.bytes / size).toFixed(3)} times the dump is transferred; the limit is ${MAX_DOWNLOAD_RATIO}`,
    );
  } finally {
    stop();
    bucket.stop();
  }
}

/** The time of `restore run` outside its data step and its new backup, by its own record. */
async function printRunOverhead(cwd: string): Promise<void> {
  const args = ['restore', 'run', '--fenced', '--identity', 'identity.txt', '--stay', '0s', '--done', 'additions-node'];
  const all = await measureSeconds(() => runCli(cwd, args));
  const last = globSync('vault/restores/node/????????.json', { cwd }).sort().at(-1) ?? '';
  const steps = RestoreEntry.parse(JSON.parse(readFileSync(join(cwd, last), 'utf8'))).run?.steps ?? [];
  const data = steps.reduce(
    (sum, { id, at }, n) =>
      /^(restore|backup)-/.test(id) ? sum + Date.parse(at) - Date.parse(steps[n - 1]?.at ?? at) : sum,
    0,
  );
  console.error(`\`restore run\` adds ${(all - data / 1000).toFixed(1)} s of its own; the limit is 10 s`);
}

async function printPgBackRestTime(server: ThrowawayPostgres, cwd: string): Promise<void> {
  const pgBackRest = preparePgBackRest(server, cwd);
  if (pgBackRest === undefined)
    return console.error('pgBackRest is missing: to compare with it, run `apt-get install pgbackrest`');
  pgBackRest.backUp();
  const seconds = await measureSeconds(() => pgBackRest.restore('files'));
  rmSync(join(cwd, 'files'), { recursive: true });
  console.error(`pgBackRest restores the server's files in ${seconds.toFixed(2)} s`);
}
