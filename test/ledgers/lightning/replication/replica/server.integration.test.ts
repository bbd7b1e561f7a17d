import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { WriteJournal } from '#ledgers/lightning/replication/log/journal.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { ReplicatedNode } from '#ledgers/lightning/replication/replica/node.ts';
import { ReplicaFixture } from './fixture.ts';

const write = (version: number, text = 'a; -- \n ü'): Write => ({
  version,
  statements: [
    `INSERT INTO t VALUES ('${text}');`,
    `UPDATE vars SET intval = intval + 1 WHERE intval = ${version - 1}`,
  ],
});

describe('a Lightning replica', () => {
  test('the Lightning replica keeps each node’s writes across a restart', async () => {
    await using replica = await ReplicaFixture.start();
    const alice = await replica.connect();
    const bob = await replica.connect({ node: 'bob' });
    expect(await alice.newest()).toBeUndefined();
    await alice.append(write(1));
    await alice.append(write(2));
    await bob.append(write(1));
    await replica.stop();
    await expect(alice.append(write(3))).rejects.toMatchObject({ name: 'TargetAway' });
    await replica.start();
    expect(await (await replica.connect()).newest()).toBe(2);
    expect(await (await replica.connect({ node: 'bob' })).newest()).toBe(1);
  });

  test('the Lightning replica accepts a resend of the last write, but no out-of-order write', async () => {
    await using replica = await ReplicaFixture.start();
    const alice = await replica.connect();
    await expect(alice.append(write(5))).rejects.toThrow(/without the plugin: it sends version 5, and nothing/);
    for (const version of [1, 2, 3, 3]) await alice.append(write(version));
    await expect(alice.append(write(3, 'another'))).rejects.toThrow('is older than the replica');
    await expect(alice.append(write(2))).rejects.toThrow('is older than the replica');
    await alice.append(write(4));
    await expect(alice.append(write(6))).rejects.toThrow('without the plugin: it sends version 6, and 4 is stored');
    expect(await alice.status()).toMatchObject({ node: 'alice', lease: 1, version: 4, connected: true });
  });

  test('a Lightning replica refuses an unknown node or key, and a node refuses a wrong replica certificate', async () => {
    await using replica = await ReplicaFixture.start();
    await expect(replica.connect({ key: generatePrivateKey() })).rejects.toMatchObject({ name: 'WriteRefused' });
    await expect(replica.connect({ node: 'carol' })).rejects.toMatchObject({ name: 'WriteRefused' });
    await expect(replica.connect({ pin: '00' })).rejects.toMatchObject({ name: 'OtherReplica' });
  });

  test('the Lightning replica refuses a second connection under the same node name', async () => {
    await using replica = await ReplicaFixture.start();
    const first = await replica.connect();
    await expect(replica.connect()).rejects.toThrow(/another node is connected as alice/);
    await first.append(write(1));
    await first.close();
    expect(await (await replica.connect()).newest()).toBe(1);
  });

  test('once a Lightning node is restored on another machine, its replica refuses the old machine for good', async () => {
    await using replica = await ReplicaFixture.start();
    const old = await replica.connect();
    await old.append(write(1));
    const restore = await replica.connect({ lease: 0 });
    expect(await restore.takeOver()).toBe(2);
    await expect(old.append(write(2))).rejects.toMatchObject({
      name: 'WriteRefused',
      message: expect.stringMatching(/restored on another/),
    });
    await old.close();
    await replica.stop();
    await replica.start();
    await expect(replica.connect()).rejects.toMatchObject({
      name: 'WriteRefused',
      message: expect.stringMatching(/restored on another/),
    });
    await (await replica.connect({ lease: 2 })).append(write(2));
  });

  test('after a failed restore from a damaged Lightning replica, the original node can still write to it', async () => {
    await using replica = await ReplicaFixture.start();
    const alice = await replica.connect();
    for (const version of [1, 2]) await alice.append(write(version));
    await replica.stop();
    truncateSync(join(replica.folder, 'alice', '1.log'), 20);
    for (const n of [0, 1]) rmSync(join(replica.folder, `journal-${n}`));
    await replica.start();
    const restore = await replica.connect({ lease: 0 });
    await expect(restore.takeOver()).rejects.toThrow(/1\.log is damaged/);
    expect(await restore.status()).toMatchObject({ lease: 1, failure: expect.stringMatching(/is damaged/) });
    expect(replica.warnings).toHaveLength(1);
    await (await replica.connect({ node: 'bob' })).append(write(1));
  });

  test('a Lightning replica refuses a restore that ignores writes which the node may have buffered locally', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-kept-'));
    const journal = WriteJournal.open(folder, 4096);
    const node = new ReplicatedNode('alice', join(folder, 'alice'), journal, {
      compactAt: 1e9,
      verifyEvery: 1e9,
      warn: () => {},
    });
    node.setSpoolFlag(1);
    await expect(node.raiseLeaseForRestore(false)).rejects.toThrow('only its spool has its newest changes');
    expect(await node.raiseLeaseForRestore(true)).toBe(2);
    await node.close();
    journal.close();
    rmSync(folder, { recursive: true });
  });
});
