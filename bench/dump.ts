import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateAgeIdentity } from '../src/io/crypto/age.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { listToolFolders, parseMajorVersion } from '../src/io/postgres/tool-folder.ts';
import type { BenchResult } from './result.ts';
import { BINARY_TABLES, fillDatabase } from './support/large-database.ts';
import { CannotRun, POSTGRES_REMEDY } from './support/requirements.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

/** To use another size: GIGABYTES=10 ROUNDS=1 npm run bench -- dump. */
const GIGABYTES = Number(process.env['GIGABYTES'] ?? 1);
/** An odd count, so that the median is a measured value. */
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
const PEER = 'pg_dump -Fd -j 2 -Z zstd:1, age, SHA-256 and sync';
const UNENCRYPTED = 'pg_dump -Fd -j 2 -Z zstd:1 alone';

/** Runs a command, and resolves to the seconds that count. `target` is a path that does not exist yet. */
type Measure = (target: string) => Promise<number>;

/**
 * Times the capture of a participant's database into a vault: its positions, and its dump, which is scanned, compressed,
 * encrypted, hashed and synced. The peer does the same work with a parallel `pg_dump` and standard tools.
 */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres({ settings: { max_wal_size: '4GB', shared_buffers: '256MB' } });
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    const peerServer = await requirePeerTools(server);
    await fillDatabase(server, BINARY_TABLES);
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
    const measureScript = (script: string) => (target: string) =>
      measureSeconds(() => runShell(peerServer, script, target));
    const { recipient } = await generateAgeIdentity();
    const kinds = {
      ours: measureOurs,
      [PEER]: measureScript(`export RECIPIENT=${recipient}; ${PARALLEL_DUMP} && ${SEAL_FILES}`),
      [UNENCRYPTED]: measureScript(`${PARALLEL_DUMP} --no-sync`),
    };
    const seconds = await measureInterleaved(ROUNDS, ['ours', PEER, UNENCRYPTED], (kind) => measure(kinds[kind]));
    const ours = computeMedian(seconds.ours);
    const peer = computeMedian(seconds[PEER]);
    const unencrypted = computeMedian(seconds[UNENCRYPTED]);
    console.error(
      `${UNENCRYPTED}: ${unencrypted.toFixed(2)} s; ours takes ${(ours / unencrypted).toFixed(2)} times as long`,
    );
    console.error(
      `a dump of ${(peak.bytes / 1e9).toFixed(2)} GB took ${peak.megabytes} MB of memory at most, and was read back`,
    );
    return {
      name: 'dump',
      unit: 's',
      ours,
      ratio: ours / peer,
      peer: { name: PEER, value: peer },
      limit: { name: 'the peer', value: peer },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Compresses while it dumps, so nothing is left to do but to encrypt, hash and sync each file. */
const PARALLEL_DUMP = '"$TOOLS/pg_dump" -Fd -j 2 -Z zstd:1 -f "$1"';
const SEAL_FILES = `find "$1" -type f ! -name '*.age' -print0 |
  xargs -0 -P 2 -I FILE bash -o pipefail -c 'age -r "$RECIPIENT" "$1" | tee "$1.age" | openssl sha256 && rm "$1" && sync "$1.age"' bash FILE`;

/** The server with a `pg_dump` that has zstd. */
async function requirePeerTools(server: ThrowawayPostgres): Promise<ThrowawayPostgres> {
  const found = await listToolFolders(['pg_dump'], server.tools, process.env);
  const needed = Math.max(16, parseMajorVersion(server.version));
  const tools = found.find(({ major }) => major >= needed)?.folder;
  if (tools === undefined) throw new CannotRun(`pg_dump ${needed} or later is missing: ${POSTGRES_REMEDY}`);

  return { ...server, tools };
}

/** Runs a script that can connect to the server, and discards its output. */
function runShell({ tools, port, password }: ThrowawayPostgres, script: string, argument = ''): void {
  const connection = { PGHOST: '127.0.0.1', PGPORT: String(port), PGUSER: 'postgres', PGDATABASE: 'postgres' };
  const env = { ...process.env, ...connection, PGPASSWORD: password, TOOLS: tools };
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
