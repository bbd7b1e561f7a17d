import type { LeftOut } from '#core/restore/left-out.ts';
import type { SqlRow } from '../sessions/session-port.ts';
import { EMPTY_PATH } from './fill.ts';
import type { LoadOptions } from './load.ts';

/**
 * Largest first. A table's ANALYZE includes its partitions, and would connect to the server of a foreign one, so there
 * the local partitions stand in. Empty tables are skipped: with their statistics, the planner would plan for no rows.
 */
const TABLES_SQL = `
  WITH RECURSIVE remote (id) AS (
    SELECT oid FROM pg_class WHERE relkind = 'f' UNION SELECT inhparent FROM pg_inherits JOIN remote ON id = inhrelid)
  SELECT oid::regclass FROM (
    SELECT c.oid, relkind = 'r' AND relhassubclass AS has_children,
      coalesce((SELECT sum(pg_relation_size(relid)) FROM pg_partition_tree(c.oid)), pg_relation_size(c.oid)) size
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'm') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
      AND c.oid NOT IN (TABLE remote)
      AND (NOT relispartition OR c.oid IN (SELECT inhrelid FROM pg_inherits JOIN remote ON id = inhparent))
  ) tables WHERE size > 0 OR has_children ORDER BY size DESC`;

/**
 * Collects the planner's statistics, which dumps lack. `setPath` is for the functions of indexes. Resolves to the tables
 * for which the server refused that.
 */
export async function analyzeTables(
  { runner, jobLimit }: Pick<LoadOptions, 'runner' | 'jobLimit'>,
  setPath = '',
): Promise<LeftOut[]> {
  let tables: SqlRow[] = [];
  const unlisted = await runner.runInSession(async (session) => {
    tables = await session.queryRows(TABLES_SQL);
  });
  if (unlisted !== undefined) return [{ what: 'the statistics', why: unlisted.why, make: 'ANALYZE;' }];
  const refused = await jobLimit.map(tables, async ([table]) => {
    const make = `ANALYZE ${table};`;
    const rejection = await runner.run(`${setPath}${make}${EMPTY_PATH}`);
    return rejection === undefined ? [] : [{ what: `the statistics of ${table}`, why: rejection.why, make }];
  });
  return refused.flat();
}
