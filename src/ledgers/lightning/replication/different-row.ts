import type { DatabaseSync, SQLOutputValue } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { compareTables, iterateRows, type SqliteRow } from './log/compare.ts';
import { readWithoutLock } from './read-database.ts';

/**
 * Describes the first table and row that differ between two databases, such as `channels, where id = 7`. Only primary
 * key values are shown. Returns undefined if all rows are equal.
 */
export function describeFirstDifferingRow(databaseFile: string, otherDatabaseFile: string): string | undefined {
  return readWithoutLock(databaseFile, (one) => readWithoutLock(otherDatabaseFile, (two) => findRow(one, two)));
}

function findRow(one: DatabaseSync, two: DatabaseSync): string | undefined {
  const table = compareTables(one, two);
  if (table === undefined) return undefined;
  if (!hasTable(one, table) || !hasTable(two, table)) return `${table}, which only one of them has`;
  const rows = iterateRows(one, table);
  const others = iterateRows(two, table);
  for (let n = 1; ; n += 1) {
    const row = rows.next().value;
    const otherRow = others.next().value;
    if (isDeepStrictEqual(row, otherRow)) continue;
    const found: SqliteRow = row ?? otherRow ?? {};
    const key = listPrimaryKeyColumns(one, table).map((column) => `${column} = ${formatSqlValue(found[column])}`);
    return `${table}, ${key.length === 0 ? `row ${n}` : `where ${key.join(' and ')}`}`;
  }
}

const hasTable = (database: DatabaseSync, table: string): boolean =>
  database.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?").get(table) !== undefined;

const listPrimaryKeyColumns = (database: DatabaseSync, table: string): string[] =>
  database
    .prepare('SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk')
    .all(table)
    .map(({ name }) => String(name));

const formatSqlValue = (value: SQLOutputValue | undefined): string =>
  value instanceof Uint8Array ? `x'${Buffer.from(value).toString('hex')}'` : String(value);
