import { DatabaseSync } from 'node:sqlite';

/** Comes before the name of each table. */
export const OLD = 'old_';

/**
 * Renames every table, so that lightningd finds nothing that it knows: started with this file, it is a new node without
 * channels, and cannot send an old state to anybody. Returns the tables that have rows.
 */
export function makeReadable(file: string): string[] {
  const database = new DatabaseSync(file);
  try {
    const tables = database
      .prepare(
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY name",
      )
      .all()
      .map(({ name }) => String(name));
    const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`;
    for (const name of tables) database.exec(`ALTER TABLE ${quoted(name)} RENAME TO ${quoted(OLD + name)}`);
    return tables
      .map((name) => OLD + name)
      .filter((name) => database.prepare(`SELECT 1 FROM ${quoted(name)} LIMIT 1`).get() !== undefined);
  } finally {
    database.close();
  }
}
