import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { listToolFolders, parseMajorVersion } from '../src/io/postgres/tool-folder.ts';
import type { BenchResult } from './result.ts';
import { fillDatabase } from './support/large-database.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

/** To use another size: GIGABYTES=10 ROUNDS=1 npm run bench -- dump. */
const GIGABYTES = Number(process.env['GIGABYTES'] ?? 1);
/** An odd count, so that the median is a measured value. */
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
const MAX_RATIO = 1.5;
const DISCARDED = 'pg_dump -Fc -Z0 to nowhere';
const RESTIC = 'pg_dump | restic backup --stdin';

/** Runs a command, and resolves to the seconds that count. `target` is a path that does not exist yet. */
type Measure = (target: string) => Promise<number>;

/**
 * Times the capture of a participant's database into a vault: its positions, and its dump, which is scanned, compressed,
 * encrypted, hashed and synced. The peer is the faster of a parallel `pg_dump` and restic.
 */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres({ settings: { max_wal_size: '4GB', shared_buffers: '256MB' } });
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    await fillDatabase(server);
    runShell(server, '"$TOOLS/psql" --quiet --set=ON_ERROR_STOP=1 --command="$1"', buildParticipantSql());
    // Flush now, so that no measurement pays for these writes.
    execFileSync('sync');
    const measure = async (work: Measure) => {
      const target = join(folder, 'target');
      const taken = await work(target);
      rmSync(target, { recursive: true, force: true });
      return taken;
    };
    let peak = { megabytes: 0, bytes: 0 };
    const measureOurs: Measure = async (target) => {
      const result = captureInChild(server, target);
      if (result.megabytes > peak.megabytes) peak = result;
      return result.seconds;
    };
    const measureDiscarded = () => measureSeconds(() => runShell(server, '"$TOOLS/pg_dump" -Fc -Z0'));
    const seconds = await measureInterleaved<string>(ROUNDS, [DISCARDED, 'ours'], (kind) =>
      measure(kind === 'ours' ? measureOurs : measureDiscarded),
    );
    // The others run only once, to keep the benchmark short.
    const peers = listPeers(server);
    const others = { ...peers, ...(await findZstdDump(server)) };
    for (const [name, work] of Object.entries(others)) seconds[name] = [await measure(work)];
    const getMedian = (kind: string) => computeMedian(seconds[kind] ?? []);
    const ours = getMedian('ours');
    for (const kind of [DISCARDED, ...Object.keys(others)]) {
      console.error(
        `${kind}: ${getMedian(kind).toFixed(2)} s; ours takes ${(ours / getMedian(kind)).toFixed(2)} times as long`,
      );
    }
    console.error(
      `a dump of ${(peak.bytes / 1e9).toFixed(2)} GB took ${peak.megabytes} MB of memory at most, and was read back`,
    );
    const [peer = ''] = Object.keys(peers).toSorted((a, b) => getMedian(a) - getMedian(b));
    return {
      name: 'dump',
      unit: 's',
      ours,
      ratio: ours / getMedian(peer),
      peer: { name: peer, value: getMedian(peer) },
      limit: { name: `${MAX_RATIO} × ${DISCARDED}`, value: MAX_RATIO * getMedian(DISCARDED) },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

const createParallelDump =
  (server: ThrowawayPostgres, compression: string): Measure =>
  (target) =>
    measureSeconds(() => runShell(server, `"$TOOLS/pg_dump" -Fd -j 2 -Z ${compression} -f "$1"`, target));

/** The fastest that `pg_dump` can do with a compression like ours, without hashing or encrypting. Needs version 16. */
async function findZstdDump(server: ThrowawayPostgres): Promise<Record<string, Measure>> {
  const name = 'pg_dump -Fd -j 2 -Z zstd:1 (for information)';
  const found = await listToolFolders(['pg_dump'], server.tools, process.env);
  const tools = found.find(({ major }) => major >= Math.max(16, parseMajorVersion(server.version)))?.folder;
  if (tools !== undefined) return { [name]: createParallelDump({ ...server, tools }, 'zstd:1') };
  console.error(`skipped: ${name}, because no pg_dump 16 or later is installed`);
  return {};
}

/** `pg_dump` gets the fastest level of its default compression, gzip. */
function listPeers(server: ThrowawayPostgres): Record<string, Measure> {
  const peers = { 'pg_dump -Fd -j 2 -Z 1': createParallelDump(server, '1') };
  if (spawnSync('restic', ['version']).status !== 0) {
    console.error(`skipped: ${RESTIC}, because restic is not installed`);
    return peers;
  }
  const restic = 'restic --quiet --no-cache --repo "$1"';
  const measureRestic: Measure = (target) => {
    mkdirSync(target);
    runShell(server, `${restic} init`, target);
    return measureSeconds(() => runShell(server, `"$TOOLS/pg_dump" -Fc -Z0 | ${restic} backup --stdin`, target));
  };
  return { ...peers, [RESTIC]: measureRestic };
}

/** Runs a script that can connect to the server, and discards its output. */
function runShell({ tools, port, password }: ThrowawayPostgres, script: string, argument = ''): void {
  const connection = { PGHOST: '127.0.0.1', PGPORT: String(port), PGUSER: 'postgres', PGDATABASE: 'postgres' };
  const env = { ...process.env, ...connection, PGPASSWORD: password, RESTIC_PASSWORD: password, TOOLS: tools };
  execFileSync('bash', ['-o', 'pipefail', '-c', script, 'bash', argument], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
}

function captureInChild(server: ThrowawayPostgres, vault: string) {
  const env = { ...process.env, DATABASE_URL: server.url('postgres') };
  const output = execFileSync(process.execPath, [join(import.meta.dirname, 'support/dump-child.ts'), vault], { env });
  return JSON.parse(output.toString()) as { seconds: number; megabytes: number; bytes: number };
}

/** Adds the tables that a participant's positions are read from, and copies of the first gigabyte. */
function buildParticipantSql(): string {
  const namespace = `1220${'ab'.repeat(32)}`;
  const copies = Array.from({ length: GIGABYTES - 1 }, (_, n) =>
    ['payloads', 'contracts'].map((table) => `CREATE TABLE ${table}_${n} AS TABLE ${table};`).join(''),
  );
  return `CREATE TABLE common_node_id AS SELECT 'participant' AS identifier, '${namespace}' AS namespace;
    CREATE TABLE lapi_parameters AS SELECT 1::bigint AS ledger_end, 'participant::${namespace}' AS participant_id;
    CREATE TABLE common_static_strings AS SELECT 1 AS id, 'global::${namespace}::35-0' AS string;
    CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint, PRIMARY KEY (physical_synchronizer_idx, ts));
    INSERT INTO common_sequenced_events SELECT 1, generate_series(1, 100000);
    ${copies.join('\n')}`;
}
