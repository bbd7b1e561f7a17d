import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { findDifferentTable } from '#ledgers/lightning/replication/log/compare.ts';

const BOTH = `
  CREATE TABLE peers (id INTEGER PRIMARY KEY, node BLOB, seen BIGINT);
  INSERT INTO peers VALUES (1, x'00ff', 9007199254740993), (2, NULL, 0);
  CREATE TABLE version (version INTEGER);
  INSERT INTO version VALUES (1), (2);
  CREATE TABLE pairs (one TEXT, two TEXT, PRIMARY KEY (one, two)) WITHOUT ROWID;
  INSERT INTO pairs VALUES ('a', 'b');`;

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-compare-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function database(name: string, more: string): string {
  const file = join(folder, name);
  using made = new DatabaseSync(file);
  made.exec(BOTH + more);
  return file;
}

test.each([
  ['nothing', '', undefined],
  ['an index, or what ANALYZE has counted', 'CREATE INDEX seen ON peers (seen); ANALYZE', undefined],
  ['the rowid of a row without a primary key', 'UPDATE version SET rowid = 7 WHERE version = 2', undefined],
  ['the order of rows without a primary key', 'UPDATE version SET rowid = 7 WHERE version = 1', 'version'],
  ['one in a large number', 'UPDATE peers SET seen = 9007199254740992 WHERE id = 1', 'peers'],
  ['a byte', "UPDATE peers SET node = x'00fe' WHERE id = 1", 'peers'],
  ['a type', "UPDATE peers SET node = '' WHERE id = 2", 'peers'],
  ['an extra row', 'INSERT INTO peers (id) VALUES (3)', 'peers'],
  ['a missing row', 'DELETE FROM pairs', 'pairs'],
  ['an extra table', 'CREATE TABLE "more ""tables""" (id)', 'more "tables"'],
  ['a missing table', 'DROP TABLE version', 'version'],
])('comparing Lightning databases that differ by %s reports a table only if its data differs', (_, more, different) => {
  expect(findDifferentTable(database('one', ''), database('other', more))).toBe(different);
});
