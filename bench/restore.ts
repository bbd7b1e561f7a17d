import { globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { chooseJobs } from '#io/postgres/servers/capacity.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { startOutageProxy } from '#test/support/outage-proxy.ts';
import type { BenchResult } from './result.ts';
import { startBucketServer } from './support/bucket-server.ts';
import {
  BASELINE,
  type Costs,
  compareVariants,
  isSkipped,
  measureCosts,
  type Variants,
} from './support/dumps/costs.ts';
import {
  findDump,
  type LargeParticipant,
  prepareRestore,
  runStockRestore,
  startLargeParticipant,
} from './support/dumps/participant.ts';
import { measureCommand } from './support/measure-command.ts';
import { preparePgBackRest } from './support/pgbackrest.ts';
import { measureSeconds } from './support/rounds.ts';
import { type CliOptions, runCli } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const GIGABYTES = Number(process.env['GIGABYTES'] ?? chooseSize(1, 0.002));
const MAX_RATIO = 0.9;
const MAX_DOWNLOAD_RATIO = 1.1;
const OUTAGE_SECONDS = chooseSize(10, 3);

/** A server that holds real data: it syncs, and writes a full log. */
const SETTINGS = {
  fsync: 'on',
  synchronous_commit: 'on',
  full_page_writes: 'on',
  wal_level: 'replica',
  max_wal_senders: '3',
};

/** The default of `restore apply` for a server on this machine. */
const OUR_JOBS = chooseJobs(undefined, { cores: undefined, freeConnections: Infinity });
/** The peer runs with as many jobs as we do, and with others, to find its fastest number. */
const PEER_JOBS = [OUR_JOBS, OUR_JOBS - 1, 2 * OUR_JOBS];

const namePeer = (jobs: number): string => `pg_restore -j ${jobs}`;

/**
 * Times the built CLI's `restore apply` of a Canton participant's database, with binary rows and with text, against
 * `age`, `zstd` and the fastest `pg_restore`. Ours also checks the backup and collects statistics.
 */
export async function run(): Promise<BenchResult> {
  await using participant = await startLargeParticipant(GIGABYTES, SETTINGS);
  const cwd = await participant.createSite();
  await runCli(cwd, ['backup'], { checkout: BASELINE });

  const peers = PEER_JOBS.map(namePeer);
  const pairs = ['text', 'baseline', ...peers].map((other) => ['default', other] as const);
  const costs = await compareVariants(listVariants(participant, cwd), pairs);
  if (!isSkipped('extras')) await printExtras(participant, cwd);

  const ours = Number(costs.get('default')?.seconds);
  const peer = Math.min(...peers.flatMap((name) => costs.get(name)?.seconds ?? []));
  return {
    name: 'restore',
    unit: 's',
    ours,
    ratio: ours / peer,
    peer: { name: 'age, zstd and the fastest pg_restore', value: peer },
    limit: { name: `${MAX_RATIO} times that`, value: MAX_RATIO * peer },
  };
}

function listVariants(participant: LargeParticipant, cwd: string): Variants {
  const { server, runSql } = participant;
  const measureOurs = async (options: CliOptions): Promise<Costs> => {
    const argv = await prepareRestore(participant, cwd, options.checkout);
    return measureCosts(server, () => measureCommand(cwd, argv, options));
  };
  const measurePeer = (jobs: number): Promise<Costs> => {
    runSql('DROP DATABASE participant; CREATE DATABASE participant; CHECKPOINT');
    return measureCosts(server, () => runStockRestore(server, cwd, server.url('participant'), jobs));
  };

  const variants: Variants = {
    default: () => measureOurs({}),
    text: () => measureOurs({ env: { LEDGERHOLD_COPY_FORMAT: 'text' } }),
  };
  if (BASELINE !== undefined) variants['baseline'] = () => measureOurs({ checkout: BASELINE });
  if (!isSkipped('pg_restore')) for (const jobs of PEER_JOBS) variants[namePeer(jobs)] = () => measurePeer(jobs);
  return variants;
}

async function printExtras({ server, folder, runSql }: LargeParticipant, cwd: string): Promise<void> {
  await printPgBackRestTime(server, folder);

  runSql('DROP DATABASE participant');
  await printDownloadWithOutage(cwd, findDump(cwd));

  runSql('DROP DATABASE participant');
  await printRunOverhead(cwd);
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
  if (typeof pgBackRest === 'string') return console.error(pgBackRest);
  pgBackRest.backUp();
  const seconds = await measureSeconds(() => pgBackRest.restore('files'));
  rmSync(join(cwd, 'files'), { recursive: true });
  console.error(`pgBackRest restores the server's files in ${seconds.toFixed(2)} s`);
}
