import { DatabaseSync } from 'node:sqlite';
import { getErrorMessage } from '#core/errors.ts';
import { readWithoutLock } from './read-database.ts';
import { isRuneSealed, type RuneKeys, sealRune, unsealRune } from './runes.ts';

/** Empty for a lightningd before 23.08, which has no such table. */
export function queryRunes(database: DatabaseSync): string[] {
  const table = database.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = 'runes'").get();
  if (table === undefined) return [];

  const rows = database.prepare("SELECT rune FROM runes WHERE typeof(rune) = 'text'").all();
  return rows.map(({ rune }) => String(rune));
}

/** Writes a copy of a database to a new file, in which no page has a rune that is not sealed. */
export function copyWithSealedRunes(file: string, copy: string, keys: RuneKeys): void {
  // Unlike a copy of the file, this leaves out the free space, which has earlier versions of rows.
  using original = new DatabaseSync(file, { readOnly: true });
  original.prepare('VACUUM INTO ?').run(copy);

  using database = new DatabaseSync(copy);
  database.function('seal', (rune) => (typeof rune === 'string' ? sealRune(rune, keys) : rune));
  // Emptying the table overwrites all of its pages, whereas an update would leave parts of them as they are.
  database.exec(`
    PRAGMA journal_mode = OFF; PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY;
    CREATE TEMP TABLE sealed AS SELECT * FROM runes;
    UPDATE sealed SET rune = seal(rune);
    DELETE FROM runes;
    INSERT INTO runes SELECT * FROM sealed`);
}

export interface UnsealedRunes {
  readonly isChanged: boolean;
  /** Says which runes are still sealed, if any are. */
  readonly warnings: readonly string[];
}

const STILL_VALID =
  'Applications can still use their runes, but `lightning-cli showrunes` does not show the right text';

/**
 * Unseals the runes in a stopped node's database, whose version stays the same. Never throws: lightningd checks a rune
 * against its secret, and needs the stored text only to list it.
 */
export function unsealStoredRunes(file: string, keys: RuneKeys): UnsealedRunes {
  try {
    const sealed = readWithoutLock(file, queryRunes).filter(isRuneSealed);
    const opened = sealed.filter((rune) => unsealRune(rune, keys) !== rune);
    if (opened.length > 0) replaceRunes(file, opened, keys);

    const left = sealed.length - opened.length;
    const warning = `${left} of the stored runes cannot be decrypted without the hsm_secret file that the node had when it made them. ${STILL_VALID}.`;
    return { isChanged: opened.length > 0, warnings: left === 0 ? [] : [warning] };
  } catch (error) {
    const warning = `The stored runes were not decrypted: ${getErrorMessage(error)}. ${STILL_VALID}.`;
    return { isChanged: false, warnings: [warning] };
  }
}

function replaceRunes(file: string, sealed: readonly string[], keys: RuneKeys): void {
  using database = new DatabaseSync(file);
  const update = database.prepare('UPDATE runes SET rune = ? WHERE rune = ?');

  database.exec('BEGIN IMMEDIATE');
  for (const rune of sealed) update.run(unsealRune(rune, keys), rune);
  database.exec('COMMIT');
}
