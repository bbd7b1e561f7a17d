import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from '@jest/globals';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { ReplicaFixture } from './fixture.ts';

const FIRST_ID = `02${'aa'.repeat(32)}`;
const OTHER_ID = `03${'bb'.repeat(32)}`;

const createFirstWrite = (nodeId: string): Write => ({
  version: 1,
  statements: [
    'CREATE TABLE vars (name TEXT, intval INTEGER, blobval BLOB)',
    `INSERT INTO vars (name, blobval) VALUES ('node_id', x'${nodeId}');`,
    "INSERT INTO vars (name, intval) VALUES ('data_version', 1)",
  ],
});

function writeDatabase(folder: string, nodeId: string, version: number): string {
  const file = join(folder, `${nodeId}-${version}.sqlite3`);
  using database = new DatabaseSync(file);
  for (const statement of createFirstWrite(nodeId).statements) database.exec(statement);
  database.exec(`UPDATE vars SET intval = ${version} WHERE name = 'data_version'`);
  return file;
}

describe('a replica’s copy belongs to one node_id', () => {
  test.each(['a change', 'a snapshot'])(
    'a Lightning replica learns its node’s id from %s, and remembers it after a restart',
    async (source) => {
      await using replica = await ReplicaFixture.start();
      const first = await replica.connect();
      if (source === 'a change') await first.append(createFirstWrite(FIRST_ID));
      else await first.upload(writeDatabase(replica.folder, FIRST_ID, 1));
      expect(await first.status()).toMatchObject({ nodeId: FIRST_ID });
      await replica.stop();
      await replica.start();

      const other = await replica.connect();
      const refusal = `stores the node ${FIRST_ID} as alice, and this database belongs to ${OTHER_ID}`;
      await expect(other.report({ nodeId: OTHER_ID, version: 900 })).rejects.toThrow(refusal);
      await expect(other.upload(writeDatabase(replica.folder, OTHER_ID, 900))).rejects.toThrow(refusal);
      expect(await other.status()).not.toHaveProperty('newerVersion');
      expect(await other.newest()).toBe(1);
      expect(await other.upload(writeDatabase(replica.folder, FIRST_ID, 900))).toBe(900);
    },
  );

  test('a Lightning replica refuses a node with a different node id, even one that claims to be newer', async () => {
    await using replica = await ReplicaFixture.start();
    const first = await replica.connect();
    await first.append(createFirstWrite(FIRST_ID));
    await first.close();
    const other = await replica.connect({ lease: 5 });
    await expect(other.report({ nodeId: OTHER_ID })).rejects.toThrow('stores the node');
    expect(await other.status()).toMatchObject({ lease: 1 });
  });
});
