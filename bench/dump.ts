import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAgeEncryption, generateAgeIdentity } from '../src/io/age.ts';
import { dumpDatabase } from '../src/io/postgres/dumps/dump.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { createFolderVault } from '../src/local/folder-vault.ts';
import { storeArtifact } from '../src/vault/artifact.ts';
import type { BenchResult } from './result.ts';
import { fillDatabase } from './support/large-database.ts';
import { computeMedian, measureSeconds } from './support/rounds.ts';

/** An odd count, so that the median is a measured value. */
const ROUNDS = 3;
/**
 * Times a 1 GB dump into a vault (compressed, encrypted, hashed and scanned), against `pg_dump` to /dev/null and
 * pgBackRest.
 */
export async function run(): Promise<BenchResult> {
  const settings = { wal_level: 'replica', max_wal_senders: '3', max_wal_size: '4GB', shared_buffers: '256MB' };
  const server = await startThrowawayPostgres({ settings });
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    await fillDatabase(server);
    const peer = preparePgBackRest(server, folder);
    const seconds: Record<'limit' | 'ours' | 'peer', number[]> = { limit: [], ours: [], peer: [] };
    // Interleaved, so that other load on the machine affects all three equally.
    for (let round = 0; round < ROUNDS; round += 1) {
      seconds.limit.push(await measureSeconds(() => dumpToDevNull(server)));
      seconds.ours.push(await measureSeconds(() => dumpToVault(server, join(folder, `vault-${round}`))));
      if (peer !== undefined) seconds.peer.push(await measureSeconds(peer));
    }
    const ours = computeMedian(seconds.ours);
    const limit = computeMedian(seconds.limit);
    const other = computeMedian(seconds.peer);
    const memory = Math.round(process.resourceUsage().maxRSS / 1024);
    console.error(`ours takes ${(ours / limit).toFixed(2)} times the limit; this process was ${memory} MB at most`);
    return {
      name: 'dump',
      unit: 's',
      ours,
      ratio: ours / other,
      peer: { name: peer === undefined ? 'pgBackRest (not installed)' : 'pgBackRest, zstd and AES', value: other },
      limit: { name: 'pg_dump -Fc -Z0 to nowhere', value: limit },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

function dumpToDevNull(server: ThrowawayPostgres): void {
  const env = { ...process.env, PGPASSWORD: server.password };
  const source = ['-h', '127.0.0.1', '-p', String(server.port), '-U', 'postgres', 'postgres'];
  execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '-Z0', ...source], { env, stdio: 'ignore' });
}

async function dumpToVault(server: ThrowawayPostgres, folder: string): Promise<void> {
  const encryption = createAgeEncryption([(await generateAgeIdentity()).recipient]);
  const settings = { content: 'pg_dump-custom', compress: 'zstd', encryption, context: {} } as const;
  await dumpDatabase(
    { url: server.url('postgres') },
    {
      environment: process.env,
      clock: { now: () => new Date() },
      readPositions: async () => ({ status: 'unknown', reason: 'a benchmark asks for none' }),
      store: (dump) => storeArtifact(createFolderVault(folder), 'dump', dump, settings),
    },
  );
  rmSync(folder, { recursive: true });
}

/** Returns a function that runs a full backup with zstd and AES-256, or undefined if pgBackRest is not installed. */
function preparePgBackRest(server: ThrowawayPostgres, folder: string): (() => void) | undefined {
  if (spawnSync('pgbackrest', ['version']).status !== 0) return undefined;
  const data = join(server.socketDir, 'data');
  const { uid, gid } = statSync(data);
  const home = join(folder, 'pgbackrest');
  const paths = ['repo', 'log', 'lock', 'spool'].map((name) => join(home, name));
  for (const path of [home, ...paths]) mkdirSync(path);
  const [repo = '', log = '', lock = '', spool = ''] = paths;
  const config = join(home, 'pgbackrest.conf');
  const global = { 'repo1-path': repo, 'repo1-cipher-type': 'aes-256-cbc', 'repo1-cipher-pass': server.password };
  const more = { 'compress-type': 'zst', 'log-path': log, 'lock-path': lock, 'spool-path': spool, 'start-fast': 'y' };
  const stanza = {
    'pg1-path': data,
    'pg1-port': server.port,
    'pg1-socket-path': server.socketDir,
    'pg1-user': 'postgres',
  };
  const formatSettings = (values: object) => Object.entries(values).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(
    config,
    [
      '[global]\n',
      ...formatSettings({ ...global, ...more, 'repo1-retention-full': 1 }),
      '[b]\n',
      ...formatSettings(stanza),
    ].join(''),
  );
  for (const path of [folder, home, config, ...paths]) chownSync(path, uid, gid);
  const call = (...args: string[]) => {
    const env = { ...process.env, PGPASSWORD: server.password };
    const common = [`--config=${config}`, '--stanza=b', '--log-level-console=warn'];
    execFileSync('pgbackrest', [...common, ...args], {
      uid,
      gid,
      env,
      cwd: home,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  };
  call('--no-online', 'stanza-create');
  return () => call('--type=full', '--no-archive-check', 'backup');
}
