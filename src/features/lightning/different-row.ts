import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { differentTable, type Row, rowsOf } from './log/compare.ts';

/**
 * Names the first table and row that differ in two databases, such as `channels, where id = 7`. Only values of keys are
 * named. Undefined if every row is the same.
 */
export function differentRow(file: string, other: string): string | undefined {
  const table = differentTable(file, other);
  if (table === undefined) return undefined;
  using one = new DatabaseSync(file, { readOnly: true });
  using two = new DatabaseSync(other, { readOnly: true });
  if (!hasTable(one, table) || !hasTable(two, table)) return `${table}, which only one of them has`;
  const [rows, others] = [rowsOf(one, table), rowsOf(two, table)];
  for (let n = 1; ; n += 1) {
    const [row, same] = [rows.next().value, others.next().value];
    if (isDeepStrictEqual(row, same)) continue;
    const found: Row = row ?? same ?? {};
    const key = keyOf(one, table).map((column) => `${column} = ${textOf(found[column])}`);
    return `${table}, ${key.length === 0 ? `row ${n}` : `where ${key.join(' and ')}`}`;
  }
}

const hasTable = (database: DatabaseSync, table: string): boolean =>
  database.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?").get(table) !== undefined;

const keyOf = (database: DatabaseSync, table: string): string[] =>
  database
    .prepare('SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk')
    .all(table)
    .map(({ name }) => String(name));

const textOf = (value: SQLOutputValue | undefined): string =>
  value instanceof Uint8Array ? `x'${Buffer.from(value).toString('hex')}'` : String(value);
