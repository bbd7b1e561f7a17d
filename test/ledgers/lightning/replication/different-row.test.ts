import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { describeFirstDifferingRow } from '#ledgers/lightning/replication/different-row.ts';

const BOTH = `
  CREATE TABLE peers (id INTEGER PRIMARY KEY, seen BIGINT);
  INSERT INTO peers VALUES (1, 9007199254740993), (2, 0);
  CREATE TABLE version (version INTEGER);
  INSERT INTO version VALUES (1), (2);
  CREATE TABLE pairs (one TEXT, two BLOB, PRIMARY KEY (one, two)) WITHOUT ROWID;
  INSERT INTO pairs VALUES ('a', x'0b');`;

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-row-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function database(name: string, more: string): string {
  const file = join(folder, name);
  using made = new DatabaseSync(file);
  made.exec(BOTH + more);
  return file;
}

test.each([
  ['', undefined],
  ['UPDATE peers SET seen = 9007199254740992 WHERE id = 1', 'peers, where id = 1'],
  ['INSERT INTO peers (id) VALUES (3)', 'peers, where id = 3'],
  ['UPDATE version SET version = 3 WHERE version = 2', 'version, row 2'],
  ['DELETE FROM pairs', "pairs, where one = a and two = x'0b'"],
  ['DROP TABLE version', 'version, which only one of them has'],
])('comparing a Lightning database with a copy changed by %j finds the first differing row: %s', (more, row) => {
  expect(describeFirstDifferingRow(database('one', ''), database('other', more))).toBe(row);
});
