import type { QueryFacts } from '#core/ports.ts';
import { FACT_ROWS_LIMIT, type FactAnswer, type FactQuery, type Facts } from '#core/sets/facts.ts';
import { buildSortedRowsAnswer, getNeededColumns, getQueriedColumns, sortAnswers } from '../dumps/fold-facts.ts';
import { quoteIdentifier } from '../quote.ts';
import { applySupportedSettings, quoteLiteral } from './session.ts';
import { type Session } from './session-port.ts';

/** A table in the server's catalogue. */
interface FoundTable {
  readonly schema: string;
  readonly table: string;
  readonly partitioned: boolean;
  readonly columns: readonly { readonly name: string; readonly type: string; readonly notNull: boolean }[];
  /** Columns of each B-tree index over all rows, in order; null for an expression. */
  readonly indexes: readonly (readonly (string | null)[])[] | null;
}

/** Settings that give values in the same format as `pg_dump`, and never hide rows. */
export const PG_DUMP_SETTINGS = {
  DateStyle: 'ISO',
  IntervalStyle: 'postgres',
  extra_float_digits: '3',
  standard_conforming_strings: 'on',
  search_path: '',
  row_security: 'off',
};

/** Begins a read-only REPEATABLE READ transaction, so that all fact queries see the same state. */
export async function beginReadOnlySnapshotTransaction(session: Session): Promise<void> {
  await session.run('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
  await applySupportedSettings(session, PG_DUMP_SETTINGS, 'end of transaction');
}

/** Returns a function that answers fact queries with SQL, in the session's transaction, exactly as a dump would. */
export function createFactsQuerier(session: Session): QueryFacts {
  return async (queries) => {
    const found = await queryTableDefinitions(session, queries);
    const facts: [string, FactAnswer[]][] = [];
    // One after the other, because a session can run only one query at a time.
    for (const query of queries) {
      const answers: FactAnswer[] = [];
      const tables = found.filter(({ table }) => table === query.table);
      for (const table of tables) answers.push(await answerFactQueryForTable(session, query, table));
      facts.push([query.as ?? query.table, sortAnswers(answers)]);
    }
    return Object.fromEntries(facts) satisfies Facts;
  };
}

/**
 * Like `createFactsQuerier`, for the database of a running node. Each query releases its table locks at once, so that the
 * node never waits for one table while we wait for another. The session must be in a transaction, whose snapshot stays.
 */
export function createLiveFactsQuerier(session: Session): QueryFacts {
  const queryRows: Session['queryRows'] = async (sql) => {
    const rows = await session.queryRows(sql);
    await session.run('ROLLBACK TO facts');
    return rows;
  };
  const queryFacts = createFactsQuerier({ ...session, queryRows });

  return async (queries) => {
    await session.run('SAVEPOINT facts');
    const facts = await queryFacts(queries);
    await session.run('RELEASE facts');
    return facts;
  };
}

/** Finds the queried tables as a dump has them: no temporary, system or extension tables, no generated columns. */
async function queryTableDefinitions(session: Session, queries: readonly FactQuery[]): Promise<FoundTable[]> {
  if (queries.length === 0) return [];
  const names = queries.map(({ table }) => quoteLiteral(table)).join(', ');
  const rows = await session.queryRows(
    `
    SELECT json_build_object('schema', n.nspname, 'table', c.relname, 'partitioned', c.relkind = 'p',
      'columns', (
        SELECT json_agg(json_build_object('name', a.attname, 'type', t.typname, 'notNull', a.attnotnull) ORDER BY attnum)
        FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
        WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
          AND coalesce(to_jsonb(a)->>'attgenerated', '') = ''),
      'indexes', (
        SELECT json_agg((
          SELECT json_agg(a.attname ORDER BY k.place) FROM unnest(i.indkey::int2[]) WITH ORDINALITY k (attnum, place)
          LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = k.attnum))
        FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_am m ON m.oid = x.relam
        WHERE i.indrelid = c.oid AND i.indisvalid AND i.indpred IS NULL AND m.amname = 'btree'))
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind IN ('r', 'p') AND c.relname IN (${names})
      AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'
      AND NOT EXISTS (SELECT FROM pg_depend d
        WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')`,
  );
  return rows.map(([json]) => JSON.parse(json ?? 'null') as FoundTable);
}

async function answerFactQueryForTable(session: Session, query: FactQuery, table: FoundTable): Promise<FactAnswer> {
  const queriedColumns = getQueriedColumns(query);
  const column = getNeededColumns(query).find((name) => !(table.columns ?? []).some((one) => one.name === name));
  if (column !== undefined) return { schema: table.schema, status: 'no-such-column', column };
  return buildSortedRowsAnswer(table.schema, queriedColumns, await session.queryRows(buildFactSql(query, table)));
}

/** Fetches one row more than `FACT_ROWS_LIMIT`, so that exceeding the limit can be detected. */
const LIMIT = `LIMIT ${FACT_ROWS_LIMIT + 1}`;

function buildFactSql({ columns, max, where }: FactQuery, table: FoundTable): string {
  // ONLY, because a dump has the rows of inheriting tables under their own names.
  const name = `${table.partitioned ? '' : 'ONLY '}${quoteIdentifier(table.schema)}.${quoteIdentifier(table.table)}`;
  const conditions = Object.entries(where ?? {}).map(
    ([column, values]) => `${quoteIdentifier(column)} IN (${values.map(quoteLiteral).join(', ')})`,
  );
  const from = where === undefined ? name : `${name} WHERE ${conditions.join(' AND ')}`;
  if (max === undefined) return `SELECT ${columns.map(quoteIdentifier).join(', ')} FROM ${from} ${LIMIT}`;
  if (where === undefined && columns.length > 0 && hasIndexForSkipScan(table, columns, max))
    return buildSkipScanSql(from, columns, max);
  const keys = columns.map(quoteIdentifier).join(', ');
  const largest = isIntegerColumn(table, max)
    ? `max(${quoteIdentifier(max)})`
    : `max(${buildTextExpression(max)} COLLATE "C")`;
  if (columns.length > 0) return `SELECT ${keys}, ${largest} FROM ${from} GROUP BY ${keys} ${LIMIT}`;
  return `SELECT * FROM (SELECT ${largest} FROM ${from}) largest WHERE EXISTS (SELECT FROM ${from})`;
}

const isIntegerColumn = ({ columns }: FoundTable, name: string): boolean =>
  columns.some((column) => column.name === name && /^int[248]$/.test(column.type));

/** Builds the SQL expression for a column's value as text, as a dump has it. */
const buildTextExpression = (columnName: string): string =>
  `CASE WHEN ${quoteIdentifier(columnName)} IS NOT NULL THEN format('%s', ${quoteIdentifier(columnName)}) END`;

/** Whether an index can give the maximum of an integer column for each group. Group columns must be NOT NULL. */
function hasIndexForSkipScan(table: FoundTable, groupByColumns: readonly string[], maxColumn: string): boolean {
  const areNotNull = groupByColumns.every((name) =>
    table.columns.some((column) => column.name === name && column.notNull),
  );
  const wanted = JSON.stringify([...groupByColumns, maxColumn]);
  const coversQuery = (index: readonly (string | null)[]) =>
    JSON.stringify(index.slice(0, groupByColumns.length + 1)) === wanted;
  return areNotNull && isIntegerColumn(table, maxColumn) && (table.indexes ?? []).some(coversQuery);
}

/** A loose index scan: jumps from key to key, with two look-ups for each. GROUP BY would read every row. */
function buildSkipScanSql(tableSql: string, groupByColumns: readonly string[], maxColumn: string): string {
  const names = groupByColumns.map(quoteIdentifier);
  const keys = names.join(', ');
  const prefixGroupColumnsWithAlias = (alias: string) => names.map((name) => `${alias}.${name}`).join(', ');
  const same = names.map((name) => `t.${name} = keys.${name}`).join(' AND ');
  const field = quoteIdentifier(maxColumn);
  return `WITH RECURSIVE keys AS (
      (SELECT ${keys} FROM ${tableSql} ORDER BY ${keys} LIMIT 1)
      UNION ALL
      SELECT ${prefixGroupColumnsWithAlias('next')} FROM keys CROSS JOIN LATERAL (
        SELECT ${keys} FROM ${tableSql} t WHERE (${prefixGroupColumnsWithAlias('t')}) > (${prefixGroupColumnsWithAlias('keys')}) ORDER BY ${keys} LIMIT 1) next)
    SELECT ${keys}, (SELECT t.${field} FROM ${tableSql} t WHERE ${same} AND t.${field} IS NOT NULL
      ORDER BY t.${field} DESC LIMIT 1)
    FROM keys ${LIMIT}`;
}
