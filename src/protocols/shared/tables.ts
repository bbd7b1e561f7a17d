import { defineError } from '#core/errors.ts';
import type { FactRow, Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';

/** A database query gave an ambiguous result. The reading becomes `unknown`. */
export const PositionUnclear = defineError(
  'PositionUnclear',
  { kind: 'unknown', means: 'absent' },
  (message: string) => [message, 'Check that this version of ledgerhold supports the version of the node.'],
);

/** The database is certainly not the one that the config means. */
export const WrongDatabase = defineError('WrongDatabase', 'violation', (message: string) => [
  message,
  'Name the database that the node really uses.',
]);

export type ReadingResult = Reading | { readonly status: 'refused'; readonly reason: string };

/** Runs `read`, and converts `PositionUnclear` to an `unknown` result and `WrongDatabase` to a `refused` one. */
export function convertPositionErrorsToResult(read: () => Reading): ReadingResult {
  try {
    return read();
  } catch (error) {
    if (error instanceof PositionUnclear) return { status: 'unknown', reason: error.message };
    if (error instanceof WrongDatabase) return { status: 'refused', reason: error.message };
    throw error;
  }
}

/** Whether any schema has the table. */
export const hasTable = (facts: Facts, table: string): boolean => (facts[table] ?? []).length > 0;

/** Whether the table is known to have at least one row. */
export const hasRows = (facts: Facts, table: string): boolean =>
  (facts[table] ?? []).some(
    (answer) => answer.status === 'too-many-rows' || getResultRows(answer).some(hasNonNullColumn),
  );

/** For an empty table, SQL's `max` gives a row of nulls, and a dump gives no row. */
const hasNonNullColumn = (row: FactRow): boolean => Object.values(row).some((value) => value !== null);

const getResultRows = (answer: NonNullable<Facts[string]>[number]): readonly FactRow[] =>
  answer.status === 'rows' ? answer.rows : [];

/** Returns the table's non-empty rows from all schemas. Throws `PositionUnclear` if any result is unusable. */
export function getRowsOfAllSchemas(facts: Facts, table: string): readonly FactRow[] {
  return getRowsBySchema(facts, table).flatMap(({ rows }) => rows);
}

/** Returns the rows from the schema in which the table has any. Throws `PositionUnclear` if schemas disagree. */
export function requireTableRows(facts: Facts, table: string): readonly FactRow[] {
  const [first, ...others] = getRowsBySchema(facts, table).filter(({ rows }) => rows.length > 0);
  const other = others.find(({ rows }) => JSON.stringify(rows) !== JSON.stringify(first?.rows));
  if (first !== undefined && other !== undefined) {
    throw new PositionUnclear(`schemas ${first.schema} and ${other.schema} disagree about ${table}`);
  }
  return first?.rows ?? [];
}

function getRowsBySchema(facts: Facts, table: string): readonly { schema: string; rows: readonly FactRow[] }[] {
  const answers = facts[table] ?? [];
  if (answers.length === 0) throw new PositionUnclear(`no schema has a table ${table}`);
  return answers.map((answer) => {
    if (answer.status === 'no-such-column') {
      throw new PositionUnclear(`table ${answer.schema}.${table} has no column ${answer.column}`);
    }
    if (answer.status === 'too-many-rows') throw new PositionUnclear(`${answer.schema}.${table} has too many rows`);
    return { schema: answer.schema, rows: answer.rows.filter(hasNonNullColumn) };
  });
}

/** The single row of a table. Throws `PositionUnclear` if there is none or more than one. */
export function requireSingleRow(facts: Facts, table: string): FactRow {
  const [row, another] = requireTableRows(facts, table);
  if (row === undefined) throw new PositionUnclear(`table ${table} is empty`);
  if (another !== undefined) throw new PositionUnclear(`table ${table} has more than one row`);
  return row;
}

/** Returns a column's value. Throws `PositionUnclear` if it is null or empty. */
export function requireText(row: FactRow, table: string, column: string): string {
  const value = row[column];
  if (value === undefined || value === null || value === '') throw new PositionUnclear(`${table}.${column} is empty`);
  return value;
}

/** Returns a column's value. Throws `PositionUnclear` unless it is an integer in canonical notation. */
export function requireInteger(row: FactRow, table: string, column: string): string {
  const value = requireText(row, table, column);
  if (!/^(?:0|-?[1-9]\d*)$/.test(value)) {
    throw new PositionUnclear(`${table}.${column} is ${quoteValue(value)}, not a whole number`);
  }
  return value;
}

/** A value for a message: quoted and shortened. */
export const quoteValue = (value: string): string =>
  JSON.stringify(value.length > 100 ? `${value.slice(0, 100)}…` : value);
