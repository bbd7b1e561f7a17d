import { PGlite } from '@electric-sql/pglite';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { dumpPglite, PLAIN_DUMP } from '#io/postgres/dumps/pglite-dump.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import { collect, splitIntoChunks } from '#test/support/bytes.ts';

describe('a dump of an in-process PostgreSQL', () => {
  let database: PGlite;
  beforeAll(async () => {
    database = await PGlite.create();
    await database.exec(`
      CREATE TABLE thing (id int PRIMARY KEY, name text, bytes bytea, yes bool, amount numeric);
      INSERT INTO thing VALUES (1, E'tab\\tquote''\\nINSERT INTO thing (id) VALUES (9);', '\\x00ff', true, 1.50), (2, NULL, NULL, false, 'NaN');
      CREATE TABLE empty (id int);
      SET search_path = own, public`);
  });
  afterAll(() => database.close());

  test('a dump of an embedded PostgreSQL is complete, and its ledger position can be read', async () => {
    await database.exec('SET search_path TO own, public');
    let stored: Buffer = Buffer.alloc(0);
    let facts: Facts = {};
    const captured = await dumpPglite(database, {
      clock: { now: () => new Date() },
      readPositions: async (ask) => {
        facts = await ask([
          { table: 'thing', columns: ['id', 'name', 'bytes', 'yes', 'amount'] },
          { table: 'empty', columns: [], max: 'id' },
        ]);
        return { status: 'unknown', reason: 'not asked' };
      },
      store: async (dump) => {
        stored = await collect(dump);
        return { content: PLAIN_DUMP } as Artifact;
      },
    });
    // Who goes on with the connection finds his tables as before.
    expect((await database.query('SHOW search_path')).rows).toEqual([{ search_path: 'own, public' }]);
    const rows = [
      { id: '1', name: "tab\tquote'\nINSERT INTO thing (id) VALUES (9);", bytes: '\\x00ff', yes: 't', amount: '1.50' },
      { id: '2', name: null, bytes: null, yes: 'f', amount: 'NaN' },
    ];
    const answer = (list: unknown[]) => [{ schema: 'public', status: 'rows', rows: list }];
    expect(facts).toEqual({ thing: answer(rows), empty: answer([]) });
    expect(captured.versions).toMatchObject({ server: expect.stringMatching(/^PGlite \d/) });
    const { summary } = await summarizeDump(PLAIN_DUMP, splitIntoChunks(stored, 1000));
    expect(summary).toMatchObject({ entries: 2, bytes: stored.length });
    expect((await database.query('SHOW search_path')).rows).toEqual([{ search_path: 'own, public' }]);
  });
});
