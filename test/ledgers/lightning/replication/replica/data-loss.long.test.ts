import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, describe, expect, test } from '@jest/globals';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { RECORDINGS, recordedDatabase, recordedWrites } from '../log/recordings.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import type { ChildOptions } from './child.ts';
import { ReplicaFixture } from './fixture.ts';

const scratch = mkdtempSync(join(tmpdir(), 'ledgerhold-other-tools-'));
afterAll(() => rmSync(scratch, { recursive: true }));

function channelsIn(file: string): unknown[] {
  const database = new DatabaseSync(file, { readOnly: true });
  const rows = database.prepare('SELECT state FROM channels ORDER BY id').all();
  database.close();
  return rows.map(({ state }) => state);
}

/** Starts a replica in a process of its own, and connects to it. */
async function killable(options: ChildOptions, key: string): Promise<{ child: ChildProcess; alice: Replica }> {
  const child = fork(join(import.meta.dirname, 'child.ts'), { execArgv: [] });
  child.send(options);
  const [port] = (await once(child, 'message')) as [number];
  const address = { host: '127.0.0.1', port, pin: computePublicKeyPin(options.key) };
  return { child, alice: await connectReplica({ ...address, key, node: 'alice', lease: 1 }) };
}

async function kill(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

describe('cases in which other Lightning backup tools lose data', () => {
  test('the Lightning replica refuses a different write for a version that it has already stored', async () => {
    await using replica = await ReplicaFixture.start();
    const before = await replica.connect();
    for (const write of toyWrites(5)) await before.append(write);
    await before.close();
    const after = await replica.connect();
    await expect(after.append(addsChannel(5, 'instead'))).rejects.toMatchObject({ name: 'WriteRefused' });
    await after.append(addsChannel(6, 'next'));
    const file = join(scratch, 'rewound.sqlite3');
    await after.download(file);
    expect(channelsIn(file).slice(-3)).toEqual(["it's; -- state\n4", "it's; -- state\n5", 'next']);
  });

  test('a Lightning replica killed with SIGKILL loses no acknowledged write', async () => {
    const key = generatePrivateKey();
    const own = generatePrivateKey();
    const options = { folder: join(scratch, 'killed'), key: own, pin: computePublicKeyPin(key) };
    const writes = toyWrites(101);
    let stored = 0;
    for (let round = 0; round < 5; round += 1) {
      const { child, alice } = await killable(options, key);
      // The write that was under way may have come through, too. The node sends it again.
      expect([stored, stored + 1]).toContain((await alice.newest()) ?? 0);
      for (const write of writes.slice(stored, stored + 20)) await alice.append(write);
      stored += 20;
      const underWay = alice.append(writes[stored] ?? addsChannel(stored + 1)).catch(() => undefined);
      await kill(child);
      await underWay;
    }
    const { child, alice } = await killable(options, key);
    const file = join(scratch, 'killed.sqlite3');
    const { version } = await alice.download(file);
    expect([stored, stored + 1]).toContain(version);
    expect(channelsIn(file)).toHaveLength(version - 1);
    await alice.close();
    await kill(child);
  });

  test('the Lightning replica accepts writes while it compacts its log', async () => {
    await using replica = await ReplicaFixture.start({ compactAt: 20_000 });
    const alice = await replica.connect();
    const writes = toyWrites(600);
    let during = 0;
    for (const write of writes) {
      await alice.append(write);
      // Logs that wait for their snapshot: it is being made.
      if ((await alice.status()).logSize > 20_000) during += 1;
    }
    await pollUntilDefined(async () => (await alice.status()).compactedAt, 'a compaction');
    expect(during).toBeGreaterThan(0);
  });

  (RECORDINGS === undefined ? test.skip : test)(
    'the replica is up to date after a real lightningd stops cleanly (needs LEDGERHOLD_FIXTURES)',
    async () => {
      await using replica = await ReplicaFixture.start();
      const alice = await replica.connect();
      for (const write of recordedWrites('a')) await alice.append(write);
      const database = new DatabaseSync(recordedDatabase('a', join(scratch, 'stopped.sqlite3')));
      const stopped = database.prepare("SELECT intval FROM vars WHERE name = 'data_version'").get()?.['intval'];
      database.close();
      expect(await alice.newest()).toBe(stopped);
      for (const write of recordedWrites('b')) await alice.append(write);
    },
  );
});
