import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';

/**
 * The first table that is missing in one of two databases, or has other rows or another order of rows. Reads one row of each
 * at a time. The numbers of rows without a key are left out: lightningd runs VACUUM after an update, and it changes them.
 */
export function differentTable(file: string, other: string): string | undefined {
  using one = new DatabaseSync(file, { readOnly: true });
  using two = new DatabaseSync(other, { readOnly: true });
  const [tables, others] = [tablesOf(one), tablesOf(two)];
  const isSame = (table: string) =>
    tables.has(table) && others.has(table) && haveSameRows(rowsOf(one, table), rowsOf(two, table));
  return [...new Set([...tables, ...others])].find((table) => !isSame(table));
}

/** Without the statistics of ANALYZE. */
const tablesOf = (database: DatabaseSync): Set<string> =>
  new Set(
    database
      .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\\_stat%' ESCAPE '\\'")
      .all()
      .map(({ name }) => String(name)),
  );

export type Row = Record<string, SQLOutputValue>;

/** In the order in which the table is stored: that of its rowids, or of its key if it has none. */
export function rowsOf(database: DatabaseSync, table: string): Iterator<Row, undefined> {
  const statement = database.prepare(`SELECT * FROM "${table.replaceAll('"', '""')}" NOT INDEXED`);
  statement.setReadBigInts(true);
  return statement.iterate() as Iterator<Row, undefined>;
}

function haveSameRows(some: Iterator<unknown>, others: Iterator<unknown>): boolean {
  for (;;) {
    const [row, other] = [some.next(), others.next()];
    if (row.done === true || other.done === true) return row.done === other.done;
    if (!isDeepStrictEqual(row.value, other.value)) return false;
  }
}
