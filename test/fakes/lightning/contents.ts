import type { DatabaseSync } from 'node:sqlite';

/** Everything in a database: its schema, and each row with its number. */
export function dumpDatabaseContents(database: DatabaseSync): Record<string, unknown[]> {
  const schema = database.prepare('SELECT type, name, sql FROM sqlite_schema ORDER BY type, name').all();
  const tables = schema.filter(({ type }) => type === 'table').map(({ name }) => String(name));
  const rows = tables.map((name): [string, unknown[]] => [name, readTableRows(database, name)]);
  return { schema, ...Object.fromEntries(rows) };
}

function readTableRows(database: DatabaseSync, table: string): unknown[] {
  const statement = database.prepare(`SELECT rowid AS "row", * FROM "${table}" ORDER BY rowid`);
  statement.setReadBigInts(true);
  return statement.all();
}
