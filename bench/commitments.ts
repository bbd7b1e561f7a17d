import { parseConnection } from '../src/io/postgres/connection.ts';
import { startThrowawayPostgres } from '../src/io/postgres/servers/server.ts';
import { openSession } from '../src/io/postgres/sessions/session.ts';
import { canton } from '../src/protocols/canton/canton.ts';
import { createDirectReader } from '../src/protocols/database-reader.ts';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(5, 1);
const COUNTERPARTIES = chooseSize(1000, 10);
const PERIODS = chooseSize(1000, 10);
const TABLE = 'par_outstanding_acs_commitments';

/** Times what a backup asks about a million ACS commitments. Every tenth counterparty differs in its last periods. */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres();
  try {
    const source = { url: server.url('postgres') };
    await using session = await openSession(parseConnection(source), { environment: {} });
    await session.run(`CREATE TABLE ${TABLE} AS SELECT 1 AS synchronizer_idx, period - 1 AS from_exclusive, period AS to_inclusive,
        ('participant::1220' || md5(party::text) || md5(party::text))::varchar COLLATE "C" AS counter_participant,
        (CASE WHEN party % 10 = 0 AND period > ${PERIODS - 6} THEN 3 ELSE 2 END)::smallint AS matching_state
      FROM generate_series(1::bigint, ${PERIODS}) period, generate_series(1, ${COUNTERPARTIES}) party;
      CREATE UNIQUE INDEX ON ${TABLE} (synchronizer_idx, counter_participant, from_exclusive, to_inclusive);
      CREATE TABLE par_computed_acs_commitments (LIKE ${TABLE} INCLUDING INDEXES);
      INSERT INTO par_computed_acs_commitments TABLE ${TABLE};
      CREATE TABLE par_commitment_pruning AS SELECT 1 AS synchronizer_idx, 0::bigint AS ts;
      CREATE TABLE common_node_id AS SELECT 'own' AS identifier, '1220' AS namespace`);
    await session.run('VACUUM ANALYZE');
    const ours = await measureSeconds(createDirectReader(source, canton, {}).readCommitments);
    const scan = await measureSeconds(() => session.queryRows(`SELECT max(matching_state) FROM ${TABLE}`));
    return {
      name: 'commitments',
      unit: 's',
      ours,
      peer: { name: 'one scan of the table', value: scan },
      ratio: ours / scan,
      limit: { name: '1 s a backup', value: 1 },
    };
  } finally {
    await server.stop();
  }
}

async function measureSeconds(work: () => Promise<unknown>): Promise<number> {
  const seconds: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const began = performance.now();
    await work();
    seconds.push((performance.now() - began) / 1000);
  }
  return computeMedian(seconds);
}
