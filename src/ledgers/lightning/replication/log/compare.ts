import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { getRuneRestrictions } from '../runes.ts';

/**
 * Returns the first table that is missing from one of two databases, or differs in its rows or their order. Reads one
 * row at a time. Implicit rowids are ignored: lightningd runs VACUUM after an upgrade, which changes them.
 */
export function findDifferentTable(databaseFile: string, otherDatabaseFile: string): string | undefined {
  using one = new DatabaseSync(databaseFile, { readOnly: true });
  using two = new DatabaseSync(otherDatabaseFile, { readOnly: true });
  return compareTables(one, two);
}

/** Like `findDifferentTable`, for open databases. */
export function compareTables(one: DatabaseSync, two: DatabaseSync): string | undefined {
  const tables = listTables(one);
  const others = listTables(two);
  const isTableEqualInBothDatabases = (table: string) =>
    tables.has(table) && others.has(table) && haveSameRows(iterateRows(one, table), iterateRows(two, table));
  return [...new Set([...tables, ...others])].find((table) => !isTableEqualInBothDatabases(table));
}

/** Lists the names of a database's tables, except the statistics tables of ANALYZE. */
const listTables = (database: DatabaseSync): Set<string> =>
  new Set(
    database
      .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\\_stat%' ESCAPE '\\'")
      .all()
      .map(({ name }) => String(name)),
  );

export type SqliteRow = Record<string, SQLOutputValue>;

/** Yields rows in storage order: by rowid, or by primary key if the table has no rowids. */
export function iterateRows(database: DatabaseSync, table: string): Iterator<SqliteRow, undefined> {
  const statement = database.prepare(`SELECT * FROM "${table.replaceAll('"', '""')}" NOT INDEXED`);
  statement.setReadBigInts(true);
  const rows = statement.iterate() as IterableIterator<SqliteRow, undefined>;
  return table === 'runes' ? omitRuneCodes(rows) : rows;
}

/** The replica has a rune sealed, and the node has it in the clear. */
function* omitRuneCodes(rows: Iterable<SqliteRow>): Generator<SqliteRow, undefined> {
  for (const row of rows) yield { ...row, rune: getRuneRestrictions(String(row['rune'])) };
}

function haveSameRows(leftRows: Iterator<unknown>, rightRows: Iterator<unknown>): boolean {
  for (;;) {
    const row = leftRows.next();
    const other = rightRows.next();
    if (row.done === true || other.done === true) return row.done === other.done;
    if (!isDeepStrictEqual(row.value, other.value)) return false;
  }
}
