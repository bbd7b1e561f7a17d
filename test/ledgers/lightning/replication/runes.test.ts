import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { findDifferentTable } from '#ledgers/lightning/replication/log/compare.ts';
import { readWithoutLock } from '#ledgers/lightning/replication/read-database.ts';
import { readRuneKeys, sealRune, sealRunesInWrite, unsealRune } from '#ledgers/lightning/replication/runes.ts';
import { packStatements, packWrite, unpackStatements } from '#ledgers/lightning/replication/statements.ts';
import { copyWithSealedRunes, queryRunes, unsealStoredRunes } from '#ledgers/lightning/replication/stored-runes.ts';

const KEYS = [randomBytes(64)] as const;
const OTHER_KEYS = [randomBytes(64)] as const;

const createRune = (restrictions: string): string =>
  Buffer.concat([randomBytes(32), Buffer.from(restrictions)])
    .toString('base64')
    .replaceAll('+', '-')
    .replaceAll('/', '_');

/** The characters that hold only the secret code. */
const getCode = (rune: string): string => rune.slice(0, 42);

test('a sealed rune hides its code, is always the same, and opens only with its key', () =>
  fc.assert(
    fc.property(fc.nat(), fc.string({ unit: 'grapheme' }), (id, text) => {
      const rune = createRune(`=${id}&method=${text}`);
      const sealed = sealRune(rune, KEYS);

      expect(sealed).not.toContain(getCode(rune));
      expect([sealRune(rune, KEYS), sealRune(sealed, OTHER_KEYS)]).toEqual([sealed, sealed]);
      expect(unsealRune(sealed, OTHER_KEYS)).toBe(sealed);
      expect(unsealRune(sealed, [...OTHER_KEYS, ...KEYS])).toBe(rune);
    }),
  ));

test('a sealed rune whose restrictions were changed stays sealed', () => {
  const sealed = Buffer.from(sealRune(createRune('=0&method=getinfo'), KEYS), 'base64url').toString('latin1');
  const changed = Buffer.from(sealed.replace('getinfo', 'invoice'), 'latin1').toString('base64url');
  expect(unsealRune(changed, KEYS)).toBe(changed);
});

test.each(['statements', 'packed'])('only the runes of a write are sealed (%s)', async (form) => {
  const rune = createRune('=0');
  const insert = (text: string) => `INSERT INTO runes (id, rune) VALUES (0, '${text}');`;
  const others = [
    `INSERT INTO invoices VALUES ('${insert(createRune('=1')).replaceAll("'", "''")}')`,
    `INSERT INTO runes_notes VALUES ('${createRune('=2')}')`,
    'UPDATE runes SET last_used_nsec = 7 WHERE id = 0;',
  ];
  const statements = [...others, insert(rune), ...others];
  const write = form === 'packed' ? { version: 1, packed: packStatements(statements) } : { version: 1, statements };

  const sealed = await sealRunesInWrite(write, async () => KEYS);
  expect([...unpackStatements(packWrite(sealed))]).toEqual([...others, insert(sealRune(rune, KEYS)), ...others]);
});

describe('the runes in a database', () => {
  let folder: string;
  let file: string;
  let copy: string;
  let runes: string[];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-runes-'));
    file = join(folder, 'lightningd.sqlite3');
    copy = join(folder, 'copy');
    runes = Array.from({ length: 300 }, (_, id) =>
      createRune(`=${id}&pnameid=${'x'.repeat(id % 50 === 0 ? 6000 : id)}`),
    );

    using database = new DatabaseSync(file);
    database.exec('BEGIN; CREATE TABLE runes (id INTEGER, rune TEXT, last_used_nsec INTEGER, PRIMARY KEY (id))');
    for (const [id, rune] of runes.entries()) database.exec(`INSERT INTO runes (id, rune) VALUES (${id}, '${rune}')`);
    // Leaves earlier versions of the rows in the free space.
    database.exec('UPDATE runes SET last_used_nsec = 1798000000000000000; COMMIT');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  test('no byte of the copy for the replica has one, and the copy still counts as the same database', () => {
    copyWithSealedRunes(file, copy, KEYS);
    const bytes = readFileSync(copy);
    expect(runes.filter((rune) => bytes.includes(getCode(rune)))).toEqual([]);
    expect(findDifferentTable(file, copy)).toBeUndefined();

    using database = new DatabaseSync(copy);
    database.exec(`UPDATE runes SET rune = '${createRune('=0')}' WHERE id = 0`);
    expect(findDifferentTable(file, copy)).toBe('runes');
  });

  test('they come back with hsm_secret, whatever key the plugin has, and another secret only gives a warning', () => {
    const secret = join(folder, 'hsm_secret');
    writeFileSync(secret, randomBytes(73));
    copyWithSealedRunes(file, copy, readRuneKeys(folder, 'old key'));
    const restoredKeys = readRuneKeys(folder, 'new key');

    writeFileSync(secret, randomBytes(73));
    expect(unsealStoredRunes(copy, readRuneKeys(folder, 'old key'))).toEqual({
      isChanged: false,
      warnings: [expect.stringContaining('300 of the stored runes')],
    });
    expect(unsealStoredRunes(copy, restoredKeys)).toEqual({ isChanged: true, warnings: [] });
    expect(readWithoutLock(copy, queryRunes)).toEqual(runes);
  });

  test('without hsm_secret, as with a remote signer, they come back with the plugin’s key', () => {
    copyWithSealedRunes(file, copy, readRuneKeys(folder, 'key'));
    unsealStoredRunes(copy, readRuneKeys(folder, 'key'));
    expect(readWithoutLock(copy, queryRunes)).toEqual(runes);
  });
});
