import { LedgerholdError } from '../../core/errors.ts';
import { type Commitments, type Counterparty, toUnreadCommitments } from '../../core/sets/commitments.ts';
import { quoteLiteral } from '../../io/postgres/sessions/session.ts';
import type { Session, SqlRow } from '../../io/postgres/sessions/session-port.ts';
import { NODE_TABLE } from './positions.ts';

const TABLE = 'par_outstanding_acs_commitments';
const RELATED_TABLES = ['par_computed_acs_commitments', 'par_commitment_pruning', NODE_TABLE];
const NUMBERS = ['synchronizer_idx', 'from_exclusive', 'to_inclusive', 'matching_state'];

/** The values of `matching_state` in Canton 3.5. */
const MATCHED = 2;
const MISMATCHED = 3;
const OUTSTANDING = 5;

/** For each schema with the table: its name, whether it has the known columns, and its `RELATED_TABLES`. */
const TABLES_SQL = `SELECT c.oid::regclass, (SELECT count(*) = ${NUMBERS.length + 1} FROM pg_attribute WHERE attrelid = c.oid
    AND (attname IN (${NUMBERS.map(quoteLiteral).join()}) AND atttypid::regtype::text IN ('smallint', 'integer', 'bigint')
      OR attname = 'counter_participant' AND atttypid::regtype::text IN ('text', 'character varying'))),
    ${RELATED_TABLES.map((name) => `to_regclass(c.relnamespace::regnamespace || '.${name}')`).join()}
  FROM pg_class c WHERE relname = '${TABLE}' AND relkind IN ('r', 'p')`;

/**
 * Canton also calls a period mismatched if it could not compare it: because it has pruned the period, or has skipped it
 * to catch up, which it records as a commitment to itself. Both follow a recovery, and no match need come after them.
 */
const buildUncomparedSql = ([computed, pruning, node]: SqlRow): string =>
  computed && pruning && node
    ? `SELECT range_agg(int8range(from_exclusive, to_inclusive, '(]')) FROM (
        SELECT from_exclusive, to_inclusive FROM ${computed} WHERE synchronizer_idx = latest.synchronizer_idx
          AND counter_participant = (SELECT identifier || '::' || namespace FROM ${node})
        UNION ALL SELECT NULL, ts FROM ${pruning} WHERE synchronizer_idx = latest.synchronizer_idx) spans`
    : 'NULL::int8multirange';

/** Reads the table twice at most, whatever its indexes are. Its times are microseconds. */
const buildSummarySql = (table: string, related: SqlRow): string => `WITH latest AS (
    SELECT synchronizer_idx, counter_participant,
      max(to_inclusive) FILTER (WHERE matching_state = ${MATCHED}) AS matched,
      max(matching_state) FILTER (WHERE matching_state NOT IN (${MATCHED}, ${MISMATCHED}, ${OUTSTANDING})) AS other
    FROM ${table} GROUP BY 1, 2),
  uncompared AS MATERIALIZED (SELECT synchronizer_idx, (${buildUncomparedSql(related)}) AS periods FROM latest GROUP BY 1),
  begun AS (
    SELECT synchronizer_idx, counter_participant, min(to_inclusive) AS since, max(to_inclusive) AS mismatched
    FROM ${table} JOIN latest USING (synchronizer_idx, counter_participant) JOIN uncompared USING (synchronizer_idx)
    WHERE matching_state = ${MISMATCHED} AND to_inclusive > coalesce(matched, 0)
      AND (periods @> to_inclusive::bigint) IS NOT TRUE GROUP BY 1, 2)
  SELECT counter_participant, synchronizer_idx, matched / 1000, since / 1000, mismatched / 1000, other
  FROM latest LEFT JOIN begun USING (synchronizer_idx, counter_participant)`;

/** The answer must not hold up a backup, or load the node’s database for long. */
const COMMITMENTS_TIMEOUT_SECONDS = 8;

/** Sums up a participant's ACS commitments for each counterparty. */
export async function queryCommitments(session: Session): Promise<Commitments> {
  const [found, ...others] = await session.queryRows(TABLES_SQL);
  const [table, isKnown, ...related] = found ?? [];
  if (!table) return toUnreadCommitments(`the database has no table ${TABLE}`);
  if (others.length > 0) return toUnreadCommitments(`several schemas have a table ${TABLE}`);
  if (isKnown !== 't') return toUnreadCommitments(`the table ${TABLE} has other columns than in Canton 3.5`);
  await session.run(`SET statement_timeout = '${COMMITMENTS_TIMEOUT_SECONDS}s'; SET jit = off`);
  try {
    return toCommitments(await session.queryRows(buildSummarySql(table, related)));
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
