import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, describe, expect, test } from '@jest/globals';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { ReplicaFixture } from './fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-databases-'));
afterAll(() => rmSync(folder, { recursive: true }));

function statesIn(file: string): unknown[] {
  const database = new DatabaseSync(file, { readOnly: true });
  const rows = database.prepare('SELECT state FROM channels ORDER BY id').all();
  database.close();
  return rows.map(({ state }) => state);
}

async function until(isTrue: () => Promise<boolean>): Promise<void> {
  while (!(await isTrue())) await sleep(10);
}

describe('the databases of a replica', () => {
  test('a Lightning restore rebuilds the newest database, and never overwrites an existing file', async () => {
    await using replica = await ReplicaFixture.start();
    const alice = await replica.connect();
    for (const write of toyWrites(3)) await alice.append(write);
    await alice.append(addsChannel(4, 'the newest'));
    const file = join(folder, 'restored.sqlite3');
    const restore = await replica.connect({ lease: 0 });
    expect(await restore.download(file)).toMatchObject({ version: 4 });
    expect(statesIn(file)).toEqual(["it's; -- state\n2", "it's; -- state\n3", 'the newest']);
    await expect(restore.download(file)).rejects.toMatchObject({ code: 'EEXIST' });
  });

  test('a Lightning replica compacts its log while the node runs, and accepts a resend of the last write', async () => {
    await using replica = await ReplicaFixture.start({ compactAt: 2_000 });
    const alice = await replica.connect();
    const writes = toyWrites(60);
    for (const write of writes) await alice.append(write);
    await until(async () => (await alice.status()).compactedAt !== undefined);
    await alice.append(addsChannel(60));
    await replica.stop();
    await replica.start();
    const again = await replica.connect();
    const file = join(folder, 'compacted.sqlite3');
    expect(await again.download(file)).toMatchObject({ version: 60 });
    const states = writes.slice(1).map(({ version }) => `it's; -- state\n${version}`);
    expect(statesIn(file)).toEqual(states);
    expect(replica.warnings).toEqual([]);
  });

  test('after a Lightning node ran without the plugin, uploading its database resumes replication', async () => {
    await using replica = await ReplicaFixture.start();
    const alice = await replica.connect();
    for (const write of toyWrites(3)) await alice.append(write);
    const file = join(folder, 'own.sqlite3');
    await alice.download(file);
    const database = new DatabaseSync(file);
    database.exec("UPDATE vars SET intval = 9 WHERE name = 'data_version'");
    database.close();
    await expect(alice.append(addsChannel(10))).rejects.toThrow(/without the plugin/);
    expect(await alice.upload(file)).toBe(9);
    await alice.append(addsChannel(10));
    expect(await alice.newest()).toBe(10);
    await alice.download(join(folder, 'after.sqlite3'));
    expect(statesIn(join(folder, 'after.sqlite3'))).toHaveLength(3);
    await alice.append(addsChannel(11));
    await expect(alice.upload(file)).rejects.toMatchObject({
      name: 'WriteRefused',
      message: expect.stringMatching(/has version 9, but/),
    });
    writeFileSync(file, 'no database');
    await expect(alice.upload(file)).rejects.toThrow('this database is damaged');
    expect(await alice.newest()).toBe(11);
  });

  test('a Lightning replica periodically rebuilds the database, and reports a write that cannot be applied', async () => {
    await using replica = await ReplicaFixture.start({ verifyEvery: 50 });
    const alice = await replica.connect();
    for (const write of toyWrites(2)) await alice.append(write);
    await until(async () => (await alice.status()).verifiedAt !== undefined);
    await alice.append({ ...addsChannel(3), statements: ['INSERT INTO nothing VALUES (1)'] });
    await until(async () => (await alice.status()).failure !== undefined);
    expect(replica.warnings[0]).toMatch(/alice cannot be rebuilt.*version 3 cannot be applied/);
  });
});
