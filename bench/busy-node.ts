import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { BenchResult } from './result.ts';
import { measureCosts } from './support/dumps/costs.ts';
import { countDumpReaders, type LargeParticipant, startLargeParticipant } from './support/dumps/participant.ts';
import { computeP99, timeWritesDuring } from './support/dumps/writes.ts';
import { startCappedLink } from './support/far/database.ts';
import { hasProgram } from './support/requirements.ts';
import { computeMedian, measureInterleaved } from './support/rounds.ts';
import { runCli } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

/** Over one connection of 2 MB/s, this takes more than the minute after which a dump adds connections. */
const GIGABYTES = Number(process.env['GIGABYTES'] ?? chooseSize(0.2, 0.002));
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(5, 1));
const MAX_RATIO = 1.2;

/** The node's own rows fill half of the cache, and the dump is larger than all of it. */
const SETTINGS = { shared_buffers: process.env['SHARED_BUFFERS'] ?? '64MB' };
const NODE_SQL = `CREATE TABLE contracts (id int PRIMARY KEY, n int, body text) WITH (fillfactor = 80);
  INSERT INTO contracts SELECT id, 0, repeat('x', 400) FROM generate_series(1, 55000) id;
  CREATE TABLE events (id bigserial PRIMARY KEY, body text); ANALYZE`;
const WRITE_SQL = `WITH changed AS (UPDATE contracts SET n = n + 1
    WHERE id = ANY (ARRAY(SELECT ceil(random() * 55000)::int FROM generate_series(1, 5))))
  INSERT INTO events (body) VALUES (repeat('x', 1000))`;
/** Reads each page five times through the index, which gives it the highest rank in the cache. */
const WARM_SQL = `SELECT sum((SELECT n FROM contracts WHERE id = wanted))
  FROM generate_series(1, 5), generate_series(1, 55000, 7) wanted`;
const MISSES_SQL = "SELECT heap_blks_read + idx_blks_read AS n FROM pg_statio_user_tables WHERE relname = 'contracts'";

/** A backup behind a slow link runs on another machine, so it gets its own cores. `SHARED_CORES=1` lets all use all. */
const LAST_CORE = availableParallelism() - 1;
const HAS_OWN_CORES = process.env['SHARED_CORES'] === undefined && LAST_CORE > 0 && hasProgram('taskset');
const SERVER_CORES = `0-${Math.floor((LAST_CORE - 1) / 2)}`;
const BACKUP_CORES = `${Math.floor((LAST_CORE + 1) / 2)}-${LAST_CORE}`;

function useCores(cores: string): void {
  if (HAS_OWN_CORES) execFileSync('taskset', ['--cpu-list', '--pid', cores, String(process.pid)]);
}

/** A process inherits the cores that its parent has when it starts. */
function startOnBackupCores<T>(start: () => T): T {
  useCores(BACKUP_CORES);
  const started = start();
  useCores(SERVER_CORES);
  return started;
}

interface Window {
  readonly times: readonly number[];
  readonly seconds: number;
  readonly misses: number;
  readonly serverCores: number;
}

/**
 * Times a node's writes while its server is dumped over capped connections: with the default settings after a first
 * backup, and with `dumpJobs: 1`. `JOBS=2,4` adds those values of `dumpJobs`.
 */
export async function run(): Promise<BenchResult> {
  console.error(
    HAS_OWN_CORES ? `the server has cores ${SERVER_CORES}, the backup ${BACKUP_CORES}` : 'all share the cores',
  );
  useCores(SERVER_CORES);
  await using participant = await startLargeParticipant(GIGABYTES, SETTINGS);
  using link = await startOnBackupCores(() => startCappedLink(participant));
  const url = link.url('participant');

  const sites = new Map([['default', await participant.createSite({ url })]]);
  for (const jobs of ['1', ...(process.env['JOBS']?.split(',') ?? [])])
    sites.set(`dumpJobs: ${jobs}`, await participant.createSite({ url, node: { dumpJobs: Number(jobs) } }));
  await startOnBackupCores(() => runCli(String(sites.get('default')), ['backup']));

  const node = new pg.Client({ connectionString: participant.server.url('postgres') });
  await node.connect();
  await using _ = { [Symbol.asyncDispose]: () => node.end() };
  await node.query(NODE_SQL);

  // The default backup comes first, and runs to its end. The others are interrupted after the same time.
  let defaultSeconds = 0;
  const windows = await measureInterleaved(ROUNDS, [...sites.keys()], async (name) => {
    const window = await measureWindow(
      participant,
      node,
      String(sites.get(name)),
      name === 'default' ? 0 : defaultSeconds,
    );
    if (name === 'default') defaultSeconds = Math.ceil(window.seconds);
    return window;
  });
  console.error(
    `the default dump uses ${countDumpReaders(String(sites.get('default')))} readers, for ${defaultSeconds} s`,
  );
  const slowest = new Map(Object.entries(windows).map(([name, all]) => [name, printWindows(name, all)]));

  const ours = Number(slowest.get('default'));
  const peer = { name: 'with `dumpJobs: 1`', value: Number(slowest.get('dumpJobs: 1')) };
  const limit = { name: `${MAX_RATIO} times that`, value: MAX_RATIO * peer.value };
  return { name: 'busy-node', unit: 'ms at the 99th percentile', ours, peer, ratio: ours / peer.value, limit };
}

async function measureWindow(
  { server }: LargeParticipant,
  node: pg.Client,
  cwd: string,
  interruptAfterSeconds: number,
): Promise<Window> {
  await node.query(WARM_SQL);
  const missesBefore = await readMisses(node);

  let times: number[] = [];
  const { serverCpuSeconds = 0, seconds = 1 } = await measureCosts(server, async () => {
    const backup = startOnBackupCores(() => runCli(cwd, ['backup'], { interruptAfterSeconds }));
    times = await timeWritesDuring(node, WRITE_SQL, backup);
  });
  return { times, seconds, misses: (await readMisses(node)) - missesBefore, serverCores: serverCpuSeconds / seconds };
}

async function readMisses(node: pg.Client): Promise<number> {
  // A session reports its counters at most once a second, after a statement.
  await sleep(1100);
  await node.query('SELECT 1');
  return Number((await node.query(MISSES_SQL)).rows[0].n);
}

/** Returns the median of the windows' 99th percentiles. */
function printWindows(name: string, windows: readonly Window[]): number {
  const times = windows.flatMap((window) => window.times);
  const percentiles = windows.map((window) => computeP99(window.times));
  const misses = windows.reduce((sum, window) => sum + window.misses, 0) / times.length;
  const cores = computeMedian(windows.map(({ serverCores }) => serverCores));

  const latency = `median ${computeMedian(times).toFixed(2)} ms, 99th percentiles ${percentiles.map((ms) => ms.toFixed(1)).join(' ')} ms`;
  console.error(
    `${name.padEnd(13)} ${latency}; ${misses.toFixed(3)} cache misses a write; ${cores.toFixed(2)} server cores`,
  );
  return computeMedian(percentiles);
}
