import { type Commitments, type Counterparty, toUnreadCommitments } from '../../core/sets/commitments.ts';
import { quoteLiteral } from '../../io/postgres/sessions/session.ts';
import type { Session, SqlRow } from '../../io/postgres/sessions/session-port.ts';

const TABLE = 'par_outstanding_acs_commitments';
const NUMBERS = ['synchronizer_idx', 'from_exclusive', 'to_inclusive', 'matching_state'];

/** The values of `matching_state` in Canton 3.5. */
const MATCHED = 2;
const MISMATCHED = 3;
const OUTSTANDING = 5;

/** For each schema with the table: its name, whether it has the known columns, and the table of the own commitments. */
const TABLES_SQL = `SELECT c.oid::regclass, (SELECT count(*) = ${NUMBERS.length + 1} FROM pg_attribute WHERE attrelid = c.oid
    AND (attname IN (${NUMBERS.map(quoteLiteral).join()}) AND atttypid::regtype::text IN ('smallint', 'integer', 'bigint')
      OR attname = 'counter_participant' AND atttypid::regtype::text IN ('text', 'character varying'))),
    to_regclass(c.relnamespace::regnamespace || '.par_computed_acs_commitments')
  FROM pg_class c WHERE relname = '${TABLE}' AND relkind IN ('r', 'p')`;

/**
 * Canton also calls a period mismatched if it has no commitment of its own for it, as when it skips periods to catch up.
 * A single such period may never be followed by a match. A fork shows again in the next period.
 */
const buildComparedCondition = (computed: string): string => `HAVING count(*) > 1 OR EXISTS (SELECT FROM ${computed} own
  WHERE (own.synchronizer_idx, own.counter_participant) = (period.synchronizer_idx, period.counter_participant)
    AND own.from_exclusive < max(period.to_inclusive) AND own.to_inclusive > min(period.from_exclusive))`;

/** Reads the table twice at most, whatever its indexes are. Its times are microseconds. */
const buildSummarySql = (table: string, computed: string | null | undefined): string => `WITH latest AS (
    SELECT synchronizer_idx, counter_participant,
      max(to_inclusive) FILTER (WHERE matching_state = ${MATCHED}) AS matched,
      max(to_inclusive) FILTER (WHERE matching_state = ${MISMATCHED}) AS mismatched,
      max(matching_state) FILTER (WHERE matching_state NOT IN (${MATCHED}, ${MISMATCHED}, ${OUTSTANDING})) AS other
    FROM ${table} GROUP BY 1, 2),
  begun AS (
    SELECT synchronizer_idx, counter_participant, min(to_inclusive) AS since
    FROM ${table} period JOIN latest USING (synchronizer_idx, counter_participant)
    WHERE matching_state = ${MISMATCHED} AND to_inclusive > coalesce(matched, 0) GROUP BY 1, 2
    ${computed ? buildComparedCondition(computed) : ''})
  SELECT counter_participant, synchronizer_idx, matched / 1000, since / 1000, mismatched / 1000, other
  FROM latest LEFT JOIN begun USING (synchronizer_idx, counter_participant)`;

/** The answer must not hold up a backup, or load the node’s database for long. */
const COMMITMENTS_TIMEOUT_SECONDS = 8;

/** Sums up a participant's ACS commitments for each counterparty. */
export async function queryCommitments(session: Session): Promise<Commitments> {
  const [found, ...others] = await session.queryRows(TABLES_SQL);
  const [table, isKnown, computed] = found ?? [];
  if (!table) return toUnreadCommitments(`the database has no table ${TABLE}`);
  if (others.length > 0) return toUnreadCommitments(`several schemas have a table ${TABLE}`);
  if (isKnown !== 't') return toUnreadCommitments(`the table ${TABLE} has other columns than in Canton 3.5`);
  await session.run(`SET statement_timeout = '${COMMITMENTS_TIMEOUT_SECONDS}s'; SET jit = off`);
  const rows = await session.queryRows(buildSummarySql(table, computed));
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
