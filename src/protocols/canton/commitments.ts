import { LedgerholdError } from '#core/errors.ts';
import { COMMITTING_ROLE, type Commitments, type Counterparty, toUnreadCommitments } from '#core/sets/commitments.ts';
import { createFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { quoteLiteral } from '#io/postgres/sessions/session.ts';
import type { Session, SqlRow } from '#io/postgres/sessions/session-port.ts';
import { NODE_TABLE } from './positions.ts';
import { findUnmadeChecks, isCanton37OrLater, readSchema, SCHEMA_QUERIES } from './schema.ts';
import { COMMITMENTS_CHECK } from './schema-reads.ts';

const TABLE = 'par_outstanding_acs_commitments';
const RELATED_TABLES = ['par_computed_acs_commitments', 'par_commitment_pruning', NODE_TABLE];
const NUMBERS = ['synchronizer_idx', 'from_exclusive', 'to_inclusive', 'matching_state'];

/** The values of `matching_state` in Canton 3.5. */
const MATCHED = 2;
const MISMATCHED = 3;
const OUTSTANDING = 5;

/** From protocol version 36 on, each state has its own table, and a participant's id is an interned string. */
const PERIODS = 'par_acs_commitment_period';
const PERIOD_TABLES = [
  `${PERIODS}_mismatch`,
  `${PERIODS}_outstanding`,
  'lapi_string_interning',
  `${PERIODS}_pruning`,
  NODE_TABLE,
];

/** For each schema with the table: its name, those of the `related` tables in that schema, and then `more`. */
const buildTablesSql = (table: string, related: readonly string[], more = 'NULL'): string => `SELECT c.oid::regclass,
    ${related.map((name) => `to_regclass(c.relnamespace::regnamespace || '.${name}')`).join()}, ${more}
  FROM pg_class c WHERE relname = '${table}' AND relkind IN ('r', 'p')`;

const HAS_KNOWN_COLUMNS_SQL = `(SELECT count(*) = ${NUMBERS.length + 1} FROM pg_attribute WHERE attrelid = c.oid
    AND (attname IN (${NUMBERS.map(quoteLiteral).join()}) AND atttypid::regtype::text IN ('smallint', 'integer', 'bigint')
      OR attname = 'counter_participant' AND atttypid::regtype::text IN ('text', 'character varying')))`;

/** The queries for one set of tables. */
interface Source {
  /** For each synchronizer and counterparty: the end of the last `matched` period, and any `other` state than the known ones. */
  readonly totals: string;
  /** The synchronizer, counterparty and end of each mismatched period. */
  readonly mismatches: string;
  /**
   * Canton also calls a period mismatched if it could not compare it: because it has pruned the period, or has skipped it
   * to catch up, which it records as a commitment to itself. Both follow a recovery, and no match need come after them.
   */
  readonly uncompared: readonly string[];
}

const OF_SYNCHRONIZER = 'synchronizer_idx = latest.synchronizer_idx';
const buildPrunedSql = (table: string): string =>
  `SELECT int8range(NULL, ts, '(]') FROM ${table} WHERE ${OF_SYNCHRONIZER}`;
const buildOwnIdSql = (node: string | null | undefined): string =>
  node ? `(SELECT identifier || '::' || namespace FROM ${node})` : 'NULL';

function toSingleTableSource([table, computed, pruning, node]: SqlRow): Source {
  const skipped = `SELECT int8range(from_exclusive, to_inclusive, '(]') FROM ${computed} WHERE ${OF_SYNCHRONIZER}
    AND counter_participant = ${buildOwnIdSql(node)}`;
  return {
    totals: `SELECT synchronizer_idx, counter_participant,
        max(to_inclusive) FILTER (WHERE matching_state = ${MATCHED}) AS matched,
        max(matching_state) FILTER (WHERE matching_state NOT IN (${MATCHED}, ${MISMATCHED}, ${OUTSTANDING})) AS other
      FROM ${table} GROUP BY 1, 2`,
    mismatches: `SELECT synchronizer_idx, counter_participant, to_inclusive FROM ${table} WHERE matching_state = ${MISMATCHED}`,
    uncompared: computed && pruning && node ? [skipped, buildPrunedSql(pruning)] : [],
  };
}

/** The table of mismatches may also hold unexpected commitments, but Canton 3.6 ignores those. */
function toPeriodTablesSource([matched, mismatched, outstanding, strings, pruning, node]: SqlRow): Source {
  // Group by the interned ids first: looking up and comparing a name for each period takes several times as long.
  const groups = `SELECT synchronizer_idx, participant_id, max(to_inclusive) AS matched FROM ${matched} GROUP BY 1, 2
    UNION ALL SELECT synchronizer_idx, participant_id, NULL FROM ${mismatched} GROUP BY 1, 2
    UNION ALL SELECT synchronizer_idx, participant_id, NULL FROM ${outstanding} GROUP BY 1, 2`;
  const key = `synchronizer_idx, substr(external_string, length('n|') + 1) AS counter_participant`;
  const joinNames = `JOIN ${strings} ON internal_id = participant_id`;

  return {
    // Canton 3.8 also compares a participant's commitments with its own, which proves nothing.
    totals: `SELECT ${key}, matched, NULL::int AS other FROM (${groups}) grouped ${joinNames}
      WHERE external_string IS DISTINCT FROM 'n|' || ${buildOwnIdSql(node)}`,
    mismatches: `SELECT ${key}, to_inclusive FROM ${mismatched} ${joinNames}`,
    uncompared: pruning ? [buildPrunedSql(pruning)] : [],
  };
}

/** Reads each table twice at most, whatever its indexes are. Its times are microseconds. */
function buildSummarySql(sources: readonly Source[]): string {
  const totals = sources.map((each) => each.totals).join(' UNION ALL ');
  const mismatches = sources.map((each) => each.mismatches).join(' UNION ALL ');
  const spans = [`SELECT 'empty'::int8range AS span`, ...sources.flatMap((each) => each.uncompared)].join(
    ' UNION ALL ',
  );

  return `WITH latest AS (
    SELECT synchronizer_idx, counter_participant, max(matched) AS matched, max(other) AS other
    FROM (${totals}) totals GROUP BY 1, 2),
  uncompared AS MATERIALIZED (SELECT synchronizer_idx, (SELECT range_agg(span) FROM (${spans}) spans) AS times FROM latest GROUP BY 1),
  begun AS (
    SELECT synchronizer_idx, counter_participant, min(to_inclusive) AS since, max(to_inclusive) AS mismatched
    FROM (${mismatches}) mismatches JOIN latest USING (synchronizer_idx, counter_participant) JOIN uncompared USING (synchronizer_idx)
    WHERE to_inclusive > coalesce(matched, 0) AND NOT times @> to_inclusive::bigint GROUP BY 1, 2)
  SELECT counter_participant, synchronizer_idx, matched / 1000, since / 1000, mismatched / 1000, other
  FROM latest LEFT JOIN begun USING (synchronizer_idx, counter_participant)`;
}

/** A synchronizer that was upgraded has periods in both sources. Returns the reason if the commitments cannot be read. */
async function findSources(session: Session): Promise<Source[] | string> {
  const schema = readSchema(await createFactsQuerier(session)(SCHEMA_QUERIES));
  const lacking = findUnmadeChecks(schema, COMMITTING_ROLE).get(COMMITMENTS_CHECK);
  if (lacking !== undefined) return `the database has no ${lacking.join(', ')}`;
  const single = await session.queryRows(buildTablesSql(TABLE, RELATED_TABLES, HAS_KNOWN_COLUMNS_SQL));
  const periods = await session.queryRows(buildTablesSql(`${PERIODS}_match`, PERIOD_TABLES));
  if (single.length > 1 || periods.length > 1) return 'several schemas have tables of commitments';
  const known = single.filter((row) => row.at(-1) === 't');
  if (known.length < single.length && !isCanton37OrLater(schema.version))
    return `the table ${TABLE} has other columns than in Canton 3.5`;
  const sources = [...known.map(toSingleTableSource), ...periods.map(toPeriodTablesSource)];
  return sources.length === 0 ? `the database has no table ${TABLE}` : sources;
}

/** The answer must not hold up a backup, or load the node’s database for long. */
const COMMITMENTS_TIMEOUT_SECONDS = 8;

/** Sums up a participant's ACS commitments for each counterparty. */
export async function queryCommitments(session: Session): Promise<Commitments> {
  await session.run(`SET statement_timeout = '${COMMITMENTS_TIMEOUT_SECONDS}s'; SET jit = off`);
  try {
    const sources = await findSources(session);
    if (typeof sources === 'string') return toUnreadCommitments(sources);
    return toCommitments(await session.queryRows(buildSummarySql(sources)));
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return toUnreadCommitments(error.message);
  }
}

function toCommitments(rows: readonly SqlRow[]): Commitments {
  const state = rows.map((row) => row.at(-1)).find((each) => each !== null);
  return state === undefined
    ? { counterparties: rows.map(toCounterparty) }
    : toUnreadCommitments(`the table ${TABLE} has the unknown matching_state ${state}`);
}

const toCounterparty = ([id, synchronizer, lastMatch, since, until]: SqlRow): Counterparty => ({
  id: id ?? '',
  synchronizer: Number(synchronizer),
  ...(lastMatch && { lastMatch: Number(lastMatch) }),
  ...(since && { mismatch: { since: Number(since), until: Number(until) } }),
});
