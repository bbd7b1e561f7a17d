import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Artifact } from '../src/core/sets/receipts.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '../src/io/age.ts';
import { dumpDatabase } from '../src/io/postgres/dumps/dump.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { createFolderVault } from '../src/local/folder-vault.ts';
import { openDecodedArtifactStream, storeArtifact } from '../src/vault/artifact.ts';
import { restoreDump } from '../test/support/postgres/restore-dump.ts';
import type { BenchResult } from './result.ts';
import { fillDatabase } from './support/large-database.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';

const ROUNDS = 3;

/** Times a 1 GB restore from a vault into a database, against a pipe of `age`, `zstd` and `pg_restore`. */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres({ settings: { max_wal_size: '4GB', shared_buffers: '256MB' } });
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    await fillDatabase(server);
    const { identity, recipient } = await generateAgeIdentity();
    writeFileSync(join(folder, 'identity.txt'), `${identity}\n`, { mode: 0o600 });
    const artifact = await storeDump(server, folder, recipient);
    const vault = createFolderVault(join(folder, 'vault'));
    const ours = async (database: string) => {
      const dump = openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity));
      await restoreDump({ url: server.url('postgres') }, database, artifact.content, dump, {
        environment: process.env,
      });
    };
    const restoreManually = async (database: string) =>
      void execFileSync(
        'sh',
        [
          '-ec',
          'age -d -i "$1" "$2" | zstd -dc | "$3" --exit-on-error --no-owner -d "$4"',
          'sh',
          ...buildArgv(database),
        ],
        { stdio: ['ignore', 'ignore', 'inherit'] },
      );
    const buildArgv = (database: string) => [
      join(folder, 'identity.txt'),
      join(folder, 'vault', artifact.key),
      join(server.tools, 'pg_restore'),
      server.url(database),
    ];
    const seconds = await measureInterleaved(ROUNDS, ['byHand', 'ours'], (kind, round) =>
      measureInNewDatabase(server, `${kind.toLowerCase()}_${round}`, kind === 'ours' ? ours : restoreManually),
    );
    const oursMedian = computeMedian(seconds.ours);
    const peer = computeMedian(seconds.byHand);
    return {
      name: 'restore',
      unit: 's',
      ours: oursMedian,
      ratio: oursMedian / peer,
      peer: { name: 'age -d | zstd -d | pg_restore', value: peer },
      limit: { name: '1.1 × by hand', value: 1.1 * peer },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function storeDump(server: ThrowawayPostgres, folder: string, recipient: string): Promise<Artifact> {
  const encryption = createAgeEncryption([recipient]);
  const settings = { content: 'pg_dump-custom', compress: 'zstd', encryption, context: {} } as const;
  const { artifacts } = await dumpDatabase(
    { url: server.url('postgres') },
    {
      environment: process.env,
      clock: { now: () => new Date() },
      readPositions: async () => ({ status: 'unknown', reason: 'a benchmark asks for none' }),
      store: (dump) => storeArtifact(createFolderVault(join(folder, 'vault')), 'dump', dump, settings),
    },
  );
  const [artifact] = artifacts;
  if (artifact === undefined) throw new TypeError('a dump without its artifact');
  return artifact;
}

/** Resolves to the seconds that `work` took. */
async function measureInNewDatabase(
  server: ThrowawayPostgres,
  name: string,
  work: (database: string) => Promise<void>,
): Promise<number> {
  const runSql = (command: string) =>
    execFileSync(join(server.tools, 'psql'), ['-Xq', '-c', command, server.url('postgres')]);
  runSql(`CREATE DATABASE ${name} TEMPLATE template0`);
  runSql('CHECKPOINT');
  const seconds = await measureSeconds(() => work(name));
  runSql(`DROP DATABASE ${name}`);
  return seconds;
}
