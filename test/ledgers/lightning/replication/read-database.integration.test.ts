import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from '@jest/globals';
import { tryReadDatabaseVars } from '#ledgers/lightning/replication/database-vars.ts';
import { describeFirstDifferingRow } from '#ledgers/lightning/replication/different-row.ts';
import { CommitUnfinished, readWithoutLock } from '#ledgers/lightning/replication/read-database.ts';
import { inspectDatabase } from '#ledgers/lightning/replication/start/local-database.ts';
import { readSqliteState } from '#ledgers/lightning/replication/wallet/read.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';

const RAISE = 'UPDATE vars SET intval = intval + 1; UPDATE channels SET next_index_local = next_index_local + 1';

/** The connection of a node, which does not wait for a lock. Both of its tables have the same counter. */
function createWallet(file: string): DatabaseSync {
  const database = new DatabaseSync(file);
  database.exec(`PRAGMA synchronous = OFF;
    CREATE TABLE vars (name, intval, blobval); INSERT INTO vars VALUES ('data_version', 1, NULL);
    CREATE TABLE channels (id, next_index_local, next_index_remote); INSERT INTO channels VALUES (1, 1, 1)`);
  return database;
}

const readVersion = (database: DatabaseSync) => database.prepare('SELECT intval FROM vars').get()?.['intval'];
const readIndex = (database: DatabaseSync) =>
  database.prepare('SELECT next_index_local AS n FROM channels').get()?.['n'];

test('a node commits in the middle of a read, which is then repeated', async () => {
  await using temp = await createTempFolder();
  const file = join(temp.path, 'a wallet?#%.sqlite3');
  using node = createWallet(file);
  const seen: unknown[][] = [];

  const read = (database: DatabaseSync) => {
    database.exec('BEGIN');
    const version = readVersion(database);
    if (seen.length === 0) node.exec(`BEGIN; ${RAISE}; COMMIT`);
    seen.push([version, readIndex(database)]);
    return seen.at(-1);
  };

  expect(readWithoutLock(file, read, 60_000)).toEqual([2, 2]);
  expect(seen).toEqual([
    [1, 2],
    [2, 2],
  ]);
});

test('a crashed commit is not read or rolled back, also through a link, and nobody waits for it', async () => {
  await using temp = await createTempFolder();
  const live = join(temp.path, 'live');
  const file = join(temp.path, 'crashed');
  const link = join(temp.path, 'link');
  using node = createWallet(live);
  node.exec(`BEGIN; ${RAISE}`);
  for (const suffix of ['', '-journal']) copyFileSync(live + suffix, file + suffix);
  utimesSync(`${file}-journal`, 0, 0);
  symlinkSync(file, link);
  const before = readFileSync(file);

  expect(() => readWithoutLock(link, readVersion, 3_600_000)).toThrow(CommitUnfinished);
  expect(readSqliteState(file)).toMatchObject({ kind: 'unread', isInCommit: true });
  expect(readFileSync(file)).toEqual(before);
  expect(statSync(`${file}-journal`).size).toBeGreaterThan(0);
});

test('the commits in a write-ahead log are read, and the node commits meanwhile', async () => {
  await using temp = await createTempFolder();
  const file = join(temp.path, 'wallet');
  using node = createWallet(file);
  node.exec(`PRAGMA journal_mode = WAL; ${RAISE}`);

  const version = readWithoutLock(file, (database) => {
    database.exec('BEGIN');
    const first = readVersion(database);
    node.exec(RAISE);
    return first;
  });

  expect([version, tryReadDatabaseVars(file)?.version]).toEqual([2, 3]);
});

test('no reader of a node’s database asks for a lock', async () => {
  await using temp = await createTempFolder();
  const file = join(temp.path, 'wallet');
  const other = join(temp.path, 'other');
  for (const each of [file, other]) createWallet(each).close();
  // While another process has this lock, SQLite grants no other.
  const script = `globalThis.database = new (require('node:sqlite').DatabaseSync)(process.argv[1]);
    database.exec('BEGIN EXCLUSIVE'); console.log('locked'); process.stdin.resume()`;
  const holder = spawn(process.execPath, ['-e', script, file]);
  await once(holder.stdout, 'data');

  try {
    using ordinary = new DatabaseSync(file, { readOnly: true });
    expect(() => readVersion(ordinary)).toThrow('database is locked');
    expect(tryReadDatabaseVars(file)).toMatchObject({ version: 1 });
    expect(readSqliteState(file)).toMatchObject({ kind: 'read', channels: new Map([['1', [1, 1]]]) });
    expect(inspectDatabase(file, true)).toEqual({ kind: 'sound', version: 1 });
    expect(describeFirstDifferingRow(file, other)).toBeUndefined();
  } finally {
    holder.kill();
  }
});
