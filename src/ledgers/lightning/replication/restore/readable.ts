import { DatabaseSync } from 'node:sqlite';

export const OLD_TABLE_PREFIX = 'old_';

/**
 * Renames every table, so that lightningd recognizes none. Started with this file, it is a new node without channels,
 * and cannot broadcast an old state. Returns the tables that have rows.
 */
export function renameTablesForInspection(file: string): string[] {
  using database = new DatabaseSync(file);
  const tables = database
    .prepare(
      "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY name",
    )
    .all()
    .map(({ name }) => String(name));
  const quoteIdentifier = (name: string) => `"${name.replaceAll('"', '""')}"`;
  for (const name of tables)
    database.exec(`ALTER TABLE ${quoteIdentifier(name)} RENAME TO ${quoteIdentifier(OLD_TABLE_PREFIX + name)}`);
  return tables
    .map((name) => OLD_TABLE_PREFIX + name)
    .filter((name) => database.prepare(`SELECT 1 FROM ${quoteIdentifier(name)} LIMIT 1`).get() !== undefined);
}
