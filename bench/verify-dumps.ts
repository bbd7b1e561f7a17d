import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectionOf } from '../src/io/postgres/connection.ts';
import { readDumpFile } from '../src/io/postgres/dumps/dump-file.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { openSession } from '../src/io/postgres/sessions/session.ts';
import { canton } from '../src/protocols/canton/canton.ts';
import type { BenchResult } from './result.ts';
import { inTurns, median } from './support/rounds.ts';

const ROUNDS = 5;
const PIECE_BYTES = 1 << 20;

/** Random bytes by SQL: ledgers store signatures, hashes and encrypted views, which do not compress. */
const noise = (hashes: number): string =>
  Array.from({ length: hashes }, (_, n) => `sha512(('${n}-' || i)::bytea)`).join(' || ');

/**
 * More than 200 MB when compressed: with less, the start of `pg_restore` would decide. A twentieth of the rows is in the
 * table that shows the position. They are as long as those of real participants, and compress as well; all of them have to
 * be decompressed.
 */
const TABLES = [
  `CREATE TABLE common_sequenced_events AS SELECT 1 AS physical_synchronizer_idx,
     ${noise(9)} || repeat('sequencer::1220', 30)::bytea AS sequenced_event, i::bigint AS ts
     FROM generate_series(1, 10000) i`,
  `CREATE TABLE payloads AS SELECT i AS id, ${noise(16)} AS bytes FROM generate_series(1, 190000) i`,
];

/** What `verify --dumps` reads in a dump of a participant, against `pg_restore -l` and a read of the same file. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  const server = await startThrowawayPostgres();
  try {
    const file = join(folder, 'participant.dump');
    await dump(server, file);
    const pgRestore = (...options: string[]) => execFileSync(join(server.tools, 'pg_restore'), [...options, file]);
    const work = {
      ours: () => readDumpFile(file, { ...canton.positions, environment: process.env, signal: AbortSignal.any([]) }),
      peer: async () => {
        pgRestore('-l');
        await readWhole(file);
      },
      limit: async () => void pgRestore('-f', '/dev/null'),
    };
    const seconds = await inTurns(ROUNDS, ['ours', 'peer', 'limit'] as const, async (kind) => {
      const started = performance.now();
      await work[kind]();
      return (performance.now() - started) / 1000;
    });
    const [ours, peer, limit] = [median(seconds.ours), median(seconds.peer), median(seconds.limit)];
    return {
      ...{ name: 'verify-dumps', unit: 's', ours, ratio: ours / peer },
      peer: { name: 'pg_restore -l, and a read of the file', value: peer },
      limit: { name: 'pg_restore of all rows to nowhere', value: limit },
    };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true });
  }
}

async function dump(server: ThrowawayPostgres, file: string): Promise<void> {
  const url = server.url('postgres');
  const session = await openSession(connectionOf({ url }), { environment: process.env });
  for (const table of TABLES) await session.run(table);
  await session.close();
  execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '-Z1', '-f', file, url]);
}

async function readWhole(path: string): Promise<void> {
  const file = await open(path);
  const piece = Buffer.alloc(PIECE_BYTES);
  while ((await file.read(piece, 0, PIECE_BYTES, null)).bytesRead > 0);
  await file.close();
}
