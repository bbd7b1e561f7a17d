import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseConnection } from '#io/postgres/connection.ts';
import { summarizeDumpFile } from '#io/postgres/dumps/dump-file.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { canton } from '#protocols/canton/canton.ts';
import type { BenchResult } from '../result.ts';
import { computeMedian, measureInterleaved } from '../support/rounds.ts';
import { chooseSize } from '../support/size.ts';

const EVENTS = chooseSize(10_000, 10);
const ROUNDS = chooseSize(5, 1);

/** Random bytes by SQL: ledgers store signatures, hashes and encrypted views, which do not compress. */
const buildRandomBytesSql = (hashes: number): string =>
  Array.from({ length: hashes }, (_, n) => `sha512(('${n}-' || i)::bytea)`).join(' || ');

/**
 * The tables exceed 200 MB compressed, or the startup of `pg_restore` would dominate. One row in twenty is in the table
 * that holds the position. Those rows match real participants' in size and compressibility, and all must be
 * decompressed.
 */
const TABLES = [
  `CREATE TABLE common_sequenced_events AS SELECT 1 AS physical_synchronizer_idx,
     ${buildRandomBytesSql(9)} || repeat('sequencer::1220', 30)::bytea AS sequenced_event, i::bigint AS ts
     FROM generate_series(1, ${EVENTS}) i`,
  `CREATE TABLE payloads AS SELECT i AS id, ${buildRandomBytesSql(16)} AS bytes FROM generate_series(1, ${19 * EVENTS}) i`,
];

/** Times how `verify --dumps` reads a participant's dump, against `pg_restore`, which also decompresses it. Has no goal. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  const server = await startThrowawayPostgres();
  try {
    const file = join(folder, 'participant.dump');
    await createDump(server, file);
    const pgRestore = (...options: string[]) => execFileSync(join(server.tools, 'pg_restore'), [...options, file]);
    const work = {
      ours: () =>
        summarizeDumpFile(file, {
          ...canton.positions,
          environment: process.env,
          signal: AbortSignal.any([]),
        }),
      peer: async () => void pgRestore('-f', '/dev/null'),
    };
    const seconds = await measureInterleaved(ROUNDS, ['ours', 'peer'] as const, async (kind) => {
      const started = performance.now();
      await work[kind]();
      return (performance.now() - started) / 1000;
    });
    const ours = computeMedian(seconds.ours);
    const peer = computeMedian(seconds.peer);
    return {
      name: 'verify-dumps',
      unit: 's',
      ours,
      ratio: ours / peer,
      peer: { name: 'pg_restore of all rows to nowhere', value: peer },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true });
  }
}

async function createDump(server: ThrowawayPostgres, file: string): Promise<void> {
  const url = server.url('postgres');
  const session = await openSession(parseConnection({ url }), { environment: process.env });
  for (const table of TABLES) await session.run(table);
  await session.close();
  execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '-Z1', '-f', file, url]);
}
