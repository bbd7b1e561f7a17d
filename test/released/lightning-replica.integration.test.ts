import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { startReplica } from '../fakes/lightning/replica.ts';
import { RELEASES, unpackRelease } from '../support/released.ts';

describe('what the releases stored', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    for (const release of RELEASES.slice(1)) unpackRelease(release, join(folder, release));
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  /** Downloads a node's database from the release's Lightning replica, and queries it. */
  async function queryReplica(release: string, node: string, sql: string) {
    const key = generatePrivateKey();
    const nodeKey = generatePrivateKey();
    const file = join(folder, release, 'lightningd.sqlite3');
    const replica = await startReplica({ folder: join(folder, release, 'lightning-replica'), key, node, nodeKey });
    try {
      const address = { host: '127.0.0.1', port: replica.port, pin: computePublicKeyPin(key) };
      const connection = await connectReplica({ ...address, node, key: nodeKey, lease: 0 });
      await connection.download(file);
      await connection.close();
    } finally {
      await replica.close();
    }
    const database = new DatabaseSync(file);
    const rows = database.prepare(sql).all();
    database.close();
    return rows;
  }

  test.each(['second', 'fourth'])(
    'a Lightning replica of the %s release is restored with every change',
    async (release) => {
      const invoices = await queryReplica(release, 'alice', 'SELECT text FROM invoices ORDER BY id');
      expect(invoices.map((row) => row['text'])).toEqual(['invoice 1', 'invoice 2', 'invoice 3']);
    },
  );

  test.each(['third', ...RELEASES.slice(4)])(
    'a Lightning replica of the %s release is restored up to its last database change',
    async (release) => {
      const [row] = await queryReplica(release, 'shop', "SELECT intval FROM vars WHERE name = 'data_version'");
      expect(row?.['intval']).toBe(2452);
    },
  );
});
