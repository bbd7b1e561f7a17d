import { parseConnection } from '#io/postgres/connection.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(5, 1);
const COUNTERPARTIES = chooseSize(1000, 10);
const PERIODS = chooseSize(1500, 10);

const OLD = 'par_outstanding_acs_commitments';
const NEW = 'par_acs_commitment_period';
const ID = `'participant::1220' || md5(party::text) || md5(party::text)`;
const PERIOD = '1 AS synchronizer_idx, period - 1 AS from_exclusive, period AS to_inclusive';
const ROWS = `generate_series(1::bigint, ${PERIODS}) period, generate_series(1, ${COUNTERPARTIES}) party`;
const DIFFERS = `(party % 10 = 0 AND period > ${PERIODS - 6})`;

interface Layout {
  readonly protocol: number;
  readonly largestTable: string;
  /** Has only indexes that Canton has too. */
  readonly sql: string;
}

const PROTOCOL_35: Layout = {
  protocol: 35,
  largestTable: OLD,
  sql: `CREATE TABLE ${OLD} AS SELECT ${PERIOD}, (${ID})::varchar COLLATE "C" AS counter_participant,
      (CASE WHEN ${DIFFERS} THEN 3 ELSE 2 END)::smallint AS matching_state FROM ${ROWS};
    CREATE TABLE par_computed_acs_commitments AS TABLE ${OLD};
    CREATE UNIQUE INDEX ON ${OLD} (synchronizer_idx, counter_participant, from_exclusive, to_inclusive);
    CREATE UNIQUE INDEX ON par_computed_acs_commitments (synchronizer_idx, counter_participant, from_exclusive, to_inclusive);
    CREATE TABLE par_commitment_pruning AS SELECT 1 AS synchronizer_idx, 0::bigint AS ts;
    CREATE TABLE common_node_id AS SELECT 'own' AS identifier, '1220' AS namespace`,
};

const buildStateTableSql = (state: string, condition: string): string =>
  `CREATE TABLE ${NEW}_${state} AS SELECT ${PERIOD}, party AS participant_id FROM ${ROWS} WHERE ${condition};
    CREATE UNIQUE INDEX ON ${NEW}_${state} (synchronizer_idx, participant_id, to_inclusive)`;

/** The earlier protocol's table remains, but pruning has emptied it. */
const PROTOCOL_36: Layout = {
  protocol: 36,
  largestTable: `${NEW}_match`,
  sql: `TRUNCATE ${OLD}, par_computed_acs_commitments;
    ${buildStateTableSql('match', `NOT ${DIFFERS}`)};
    ${buildStateTableSql('mismatch', DIFFERS)};
    ${buildStateTableSql('outstanding', 'false')};
    CREATE TABLE ${NEW}_pruning AS TABLE par_commitment_pruning;
    CREATE TABLE lapi_string_interning (internal_id int PRIMARY KEY, external_string varchar COLLATE "C");
    INSERT INTO lapi_string_interning SELECT party, 'n|' || ${ID} FROM generate_series(1, ${100 * COUNTERPARTIES}) party`,
};

/**
 * Times what a backup asks about 1.5 million ACS commitments, before and after the upgrade to protocol version 36, and
 * returns the slower result. Every tenth counterparty differs in its last periods.
 */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres();
  try {
    const before = await measureLayout(server, PROTOCOL_35);
    const after = await measureLayout(server, PROTOCOL_36);
    return before.ours > after.ours ? before : after;
  } finally {
    await server.stop();
  }
}

async function measureLayout(server: ThrowawayPostgres, { protocol, largestTable, sql }: Layout): Promise<BenchResult> {
  const source = { url: server.url('postgres') };
  await using session = await openSession(parseConnection(source), { environment: {} });
  await session.run(sql);
  await session.run('VACUUM ANALYZE');

  const { readCommitments } = createDirectReader(source, canton, {});
  const { counterparties, unread } = await readCommitments();
  const differing = counterparties.filter(({ mismatch }) => mismatch !== undefined).length;
  if (differing !== COUNTERPARTIES / 10) throw new Error(unread ?? `${differing} counterparties differ`);

  const ours = await measureSeconds(readCommitments);
  const scan = await measureSeconds(() => session.queryRows(`SELECT max(from_exclusive) FROM ${largestTable}`));
  process.stderr.write(`protocol version ${protocol}: ${ours.toFixed(2)} s, one scan ${scan.toFixed(2)} s\n`);
  return {
    name: 'commitments',
    unit: 's',
    ours,
    peer: { name: 'one scan of the table', value: scan },
    ratio: ours / scan,
    limit: { name: '1 s a backup', value: 1 },
  };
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
