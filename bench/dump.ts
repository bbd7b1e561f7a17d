import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import {
  isLockingServerInstalled,
  type LockingServer,
  startLockingServer,
} from '#test/support/emulators/locked-bucket.ts';
import { REPLICATION_SETTINGS } from '#test/support/postgres/standby.ts';
import type { BenchResult } from './result.ts';
import {
  BASELINE,
  type Costs,
  compareVariants,
  isSkipped,
  measureCosts,
  type Variants,
} from './support/dumps/costs.ts';
import {
  countDumpReaders,
  type LargeParticipant,
  requireStockDump,
  runScript,
  type SiteOptions,
  startLargeParticipant,
} from './support/dumps/participant.ts';
import { compareWithStandby } from './support/dumps/standby.ts';
import { measureCommand } from './support/measure-command.ts';
import { chooseSize } from './support/size.ts';

/** To use another size: GIGABYTES=10 ROUNDS=1 npm run bench -- dump. */
const GIGABYTES = Number(process.env['GIGABYTES'] ?? chooseSize(1, 0.002));
const JOBS = Number(process.env['JOBS'] ?? 2);

/** Compresses while it dumps, so nothing is left to do but to encrypt, hash and sync each file. */
const DUMP_FLAGS = `-Fd -j ${JOBS} -Z zstd:1`;
const SEAL_FILES = `find stock -type f ! -name '*.age' -print0 |
  xargs -0 -P ${JOBS} -I FILE bash -o pipefail -c 'age -r "$2" "$1" | tee "$1.age" | openssl sha256 && rm "$1" && sync "$1.age"' bash FILE "$3"`;

/**
 * Times the built CLI's `backup` of a participant: its positions, and its dump, which is scanned, compressed, encrypted,
 * hashed and synced. The peer, `pg_dump+age`, does the same to the dump with a parallel `pg_dump` and standard tools.
 */
export async function run(): Promise<BenchResult> {
  await using participant = await startLargeParticipant(GIGABYTES, REPLICATION_SETTINGS);
  const minio = await startMinioIfWanted();
  await using _ = minio && { [Symbol.asyncDispose]: minio.stop };
  // Flush now, so that no measurement pays for the database's writes.
  execFileSync('sync');

  const costs = await compareVariants(await listVariants(participant, minio), [
    ['default', 'pg_dump'],
    ['default', 'pg_dump+age'],
    ['dumpJobs', 'pg_dump+age'],
    ['dumpJobs', 'default'],
    ['default', 'baseline'],
    ['s3', 'baseline-s3'],
  ]);

  if (!isSkipped('standby')) await compareWithStandby(participant);

  const ours = Number(costs.get('default')?.seconds);
  const peer = Number(costs.get('pg_dump+age')?.seconds);
  return {
    name: 'dump',
    unit: 's',
    ours,
    ratio: ours / peer,
    peer: { name: `pg_dump ${DUMP_FLAGS}, age, SHA-256 and sync`, value: peer },
    limit: { name: 'the peer', value: peer },
  };
}

async function startMinioIfWanted(): Promise<LockingServer | undefined> {
  if (isSkipped('s3')) return undefined;
  if (isLockingServerInstalled('MinIO')) return startLockingServer();

  console.error('MinIO is missing: to measure a backup into S3, run `sh scripts/install-conda-servers.sh`');
  return undefined;
}

async function listVariants(participant: LargeParticipant, minio: LockingServer | undefined): Promise<Variants> {
  const variants: Variants = {
    default: () => measureBackup(participant, {}),
    dumpJobs: () => measureBackup(participant, { node: { dumpJobs: JOBS } }),
    pg_dump: () => measureStockDump(participant, '--no-sync'),
    'pg_dump+age': () => measureStockDump(participant, `; ${SEAL_FILES}`),
  };
  if (BASELINE !== undefined) variants['baseline'] = () => measureBackup(participant, {}, BASELINE);
  if (minio === undefined) return variants;

  const measureUpload = async (checkout?: string): Promise<Costs> => {
    const vault = { s3: await minio.createBucket(randomUUID(), false) };
    return measureBackup(participant, { config: { vault } }, checkout);
  };
  variants['s3'] = () => measureUpload();
  if (BASELINE !== undefined) variants['baseline-s3'] = () => measureUpload(BASELINE);
  return variants;
}

async function measureBackup(participant: LargeParticipant, site: SiteOptions, checkout?: string): Promise<Costs> {
  const cwd = await participant.createSite(site);
  // All runs share the cache of compiled code, as a user's backups do.
  const env = { XDG_CACHE_HOME: participant.folder };

  const costs = await measureCosts(participant.server, () => measureCommand(cwd, ['backup'], { checkout, env }));
  const readers = countDumpReaders(cwd);
  rmSync(cwd, { recursive: true });
  return { ...costs, readers };
}

/** `rest` follows the command of `pg_dump`. */
async function measureStockDump({ server, folder }: LargeParticipant, rest: string): Promise<Costs> {
  const { recipient } = await generateAgeIdentity();
  const args = [await requireStockDump(server), server.url('participant'), recipient];

  const costs = await measureCosts(server, () =>
    runScript(folder, `"$1" ${DUMP_FLAGS} -f stock -d "$2" ${rest}`, ...args),
  );
  rmSync(join(folder, 'stock'), { recursive: true });
  return costs;
}
