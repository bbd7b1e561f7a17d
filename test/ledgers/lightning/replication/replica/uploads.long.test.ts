import { copyFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Replica } from '#ledgers/lightning/replication/connect.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { withLockedDatabase } from '#ledgers/lightning/replication/restore/locked-database.ts';
import { RECORDINGS, recordedDatabase, recordedWrites } from '../log/recordings.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { ReplicaFixture } from './fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-uploads-'));
afterAll(() => rmSync(folder, { recursive: true }));

const addsHtlc = (version: number): Write => ({
  version,
  statements: ['INSERT INTO htlcs (channel) VALUES (1)', ...addsChannel(version).statements],
});

/** A node: its database, and what it sends before it commits. */
const OLD = 3;
const writes = [...toyWrites(OLD), addsHtlc(OLD + 1), addsChannel(OLD + 2), addsChannel(OLD + 3)];
const NEWEST = writes.length;

const fileOf = (version: number | string): string => join(folder, `${version}.sqlite3`);

function change(file: string, ...statements: readonly string[]): void {
  using database = new DatabaseSync(file);
  for (const statement of statements) database.exec(statement);
}

/** As after a kill in the write that follows `version`: its journal, with the file of an older version. */
function mixed(version: number): string {
  const file = fileOf('killed');
  const old = fileOf('mixed');
  copyFileSync(fileOf(version), file);
  copyFileSync(fileOf(OLD), old);
  using database = new DatabaseSync(file);
  // Its journal counts without a sync then, as one that was synced does.
  database.exec('PRAGMA synchronous = OFF; BEGIN');
  for (const statement of addsChannel(version + 1).statements) database.exec(statement);
  copyFileSync(`${file}-journal`, `${old}-journal`);
  return old;
}

/** As `lightning snapshot` does. */
const upload = (alice: Replica, file: string): Promise<number> => withLockedDatabase(file, () => alice.upload(file));

async function withWrites(count = NEWEST): Promise<{ alice: Replica; folder: string } & AsyncDisposable> {
  const replica = await ReplicaFixture.start();
  const alice = await replica.connect();
  for (const write of writes.slice(0, count)) await alice.append(write);
  return { alice, folder: replica.folder, [Symbol.asyncDispose]: () => replica[Symbol.asyncDispose]() };
}

beforeAll(() => {
  change(fileOf(0));
  for (const { version, statements } of writes) {
    copyFileSync(fileOf(version - 1), fileOf(version));
    change(fileOf(version), 'BEGIN', ...statements, 'COMMIT');
  }
});

describe('a database uploaded to a replica', () => {
  test('the Lightning replica accepts an uploaded database that is up to date, even after a VACUUM', async () => {
    await using here = await withWrites();
    const file = fileOf('vacuumed');
    copyFileSync(fileOf(NEWEST), file);
    change(file, 'VACUUM');
    expect(await upload(here.alice, fileOf(NEWEST))).toBe(NEWEST);
    expect(await upload(here.alice, file)).toBe(NEWEST);
    await here.alice.append(addsChannel(NEWEST + 1));
  });

  test('the Lightning replica refuses an uploaded database that lacks the newest write', async () => {
    await using here = await withWrites();
    await expect(upload(here.alice, fileOf(NEWEST - 1))).rejects.toMatchObject({
      name: 'WriteRefused',
      remedy: expect.stringContaining('lightning check'),
    });
    await here.alice.append(addsChannel(NEWEST + 1));
  });

  (RECORDINGS === undefined ? test.skip : test)(
    'a Lightning replica refuses a crashed node’s database that is one write behind (needs LEDGERHOLD_FIXTURES)',
    async () => {
      await using replica = await ReplicaFixture.start();
      const alice = await replica.connect();
      const killedIn = 393;
      for (const write of recordedWrites('d-B')) {
        await alice.append(write);
        if (write.version === killedIn) break;
      }
      await expect(upload(alice, recordedDatabase('d-B-after-kill', fileOf('real')))).rejects.toThrow(
        `has version ${killedIn - 1}`,
      );
      expect(await alice.newest()).toBe(killedIn);
    },
  );

  test('the Lightning replica refuses an uploaded database with the same version but other rows', async () => {
    const count = NEWEST - 1;
    await using here = await withWrites(count);
    const file = mixed(NEWEST - 1);
    await expect(upload(here.alice, file)).rejects.toMatchObject({
      name: 'WriteRefused',
      message: expect.stringMatching(`version ${NEWEST - 1}, but other rows in htlcs`),
      remedy: expect.stringContaining('lightning restore'),
    });
    expect(await here.alice.newest()).toBe(count);
    expect(readdirSync(join(here.folder, 'alice')).filter((name) => name.endsWith('.unfinished'))).toEqual([]);
    await here.alice.download(fileOf(`after-${count}`));
    using database = new DatabaseSync(fileOf(`after-${count}`));
    expect(database.prepare('SELECT count(*) AS count FROM htlcs').get()).toEqual({ count: 1 });
  });

  test('the Lightning replica accepts an uploaded database that is newer than its own', async () => {
    await using here = await withWrites(NEWEST - 1);
    expect(await upload(here.alice, fileOf(NEWEST))).toBe(NEWEST);
    expect(await here.alice.newest()).toBe(NEWEST);
  });

  test('a Lightning replica whose own copy of the database is broken accepts a fresh copy from the node', async () => {
    await using here = await withWrites(NEWEST - 1);
    await here.alice.append({ version: NEWEST, statements: ['INSERT INTO nothing VALUES (1)'] });
    expect(await upload(here.alice, fileOf(NEWEST))).toBe(NEWEST);
  });
});
