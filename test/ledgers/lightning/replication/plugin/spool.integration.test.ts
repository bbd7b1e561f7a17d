import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { synchronizeReplica } from '#ledgers/lightning/replication/plugin/open-replica.ts';
import { getSpoolFolder, readSpoolSummary } from '#ledgers/lightning/replication/plugin/spool.ts';
import { Spooling, type SpoolPolicy } from '#ledgers/lightning/replication/plugin/spooling.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import type { NodeReport } from '#ledgers/lightning/replication/ports.ts';
import { writeVaultVersion } from '#ledgers/lightning/replication/replica/in-vault.ts';
import { dumpDatabaseContents } from '#test/fakes/lightning/contents.ts';
import { ModelNode } from '#test/fakes/lightning/node.ts';
import { startInProcessPlugin, startInProcessWorker } from '#test/fakes/lightning/plugin.ts';
import { INVOICE, SCHEMA } from '#test/fakes/lightning/statements.ts';
import { ReplicaFixture } from '../replica/fixture.ts';

const MANY = 1e6;

describe('a node that may run without its replica', () => {
  let home: string;
  let folder: string;
  let replica: ReplicaFixture;
  /** The one that the settings name. */
  let current: ReplicaFixture;
  let node: ModelNode;
  let worker: Worker;
  let policy: SpoolPolicy | undefined;

  beforeEach(async () => {
    home = mkdtempSync(join(tmpdir(), 'ledgerhold-spool-'));
    folder = getSpoolFolder(home, 'alice');
    replica = await ReplicaFixture.start();
    current = replica;
    policy = { afterMs: 1, maxBytes: MANY };
    const startWorker = (isCompared: boolean): Worker => {
      const spooling = new Spooling(async () => ({ folder, replica: 'its pin', policy }), isCompared);
      const open = async (_life: unknown, report: NodeReport) =>
        synchronizeReplica(await current.connect(), spooling, report);
      worker = startInProcessWorker({ open, pause: () => sleep(1), spooling });
      return worker;
    };
    const startPlugin = () => startInProcessPlugin({ startWorker, pause: () => sleep(1) });
    node = new ModelNode({ file: ':memory:', startPlugin });
    await node.start();
    await node.change(SCHEMA);
  });
  afterEach(async () => {
    node.close();
    await replica[Symbol.asyncDispose]();
    rmSync(home, { recursive: true });
  });

  const restored = async () => {
    const reader = await replica.connect({ lease: 0 });
    await reader.download(join(home, 'restored'));
    await reader.close();
    const database = new DatabaseSync(join(home, 'restored'));
    const found = dumpDatabaseContents(database);
    database.close();
    rmSync(join(home, 'restored'));
    return found;
  };
  const logged = async (text: string) => {
    while (!node.log.some((line) => line.includes(text))) await sleep(1);
  };

  test('a Lightning node buffers writes locally while its replica is down, and sends them later', async () => {
    await replica.stop();
    await node.change([INVOICE]);
    await node.pragma('PRAGMA foreign_keys = OFF;');
    await node.change([INVOICE]);
    expect(node.log.join()).toMatch(/ALARM: this node continues without its replica/);
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 3, versions: { first: 2, newest: 3 } });
    await replica.start();
    await logged('the replica has every change again');
    await node.change([INVOICE]);
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 0 });
    expect(await restored()).toEqual(dumpDatabaseContents(node.database));
  });

  test('a restarted Lightning node waits for its replica instead of buffering writes locally', async () => {
    await replica.stop();
    await node.change([INVOICE]);
    worker.kill();
    await node.change([INVOICE]);
    node.kill();
    await node.start();
    // Only the replica knows whether this database is an old copy.
    const changed = node.change([INVOICE]);
    await logged('After a start it always waits');
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 2, versions: { newest: 3 } });
    await replica.start();
    await changed;
    expect(await restored()).toEqual(dumpDatabaseContents(node.database));
  });

  test('a Lightning node waits when its local write buffer is full', async () => {
    policy = { afterMs: 400, maxBytes: 600 };
    worker.kill();
    await node.change([INVOICE]);
    await replica.stop();
    await node.change([INVOICE]);
    const linesBefore = node.log.length;
    const changed = node.change([`INSERT INTO invoices (text) VALUES ('${'x'.repeat(600)}')`]);
    await logged('is full');
    expect(node.log.slice(linesBefore).join()).not.toContain('continues alone');
    expect(node.version).toBe(3);
    await replica.start();
    await changed;
    expect(await restored()).toEqual(dumpDatabaseContents(node.database));
  });

  test('with local buffering turned off, a Lightning node’s writes wait while its replica is down', async () => {
    const maySpool = async () => {
      const reader = await replica.connect({ lease: 0 });
      const { maySpool: is } = await reader.status();
      await reader.close();
      return is;
    };
    expect(await maySpool()).toBe(true);
    policy = undefined;
    worker.kill();
    await node.change([INVOICE]);
    expect(await maySpool()).toBe(false);
    await replica.stop();
    const changed = node.change([INVOICE]);
    await logged('this node waits');
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 0 });
    await replica.start();
    await changed;
  });

  test('a Lightning node whose local write queue is deleted keeps running, but cannot write after a restart', async () => {
    rmSync(folder, { recursive: true });
    worker.kill();
    await node.change([INVOICE]);
    await replica.stop();
    const changed = node.change([INVOICE]);
    await logged('this node waits');
    await replica.start();
    await changed;
    node.kill();
    await node.start();
    await expect(node.change([INVOICE])).rejects.toThrow('the spool that this node has used');
    expect(existsSync(folder)).toBe(false);
  });

  test('a Lightning node that buffers writes locally still stops once it is restored on another machine', async () => {
    await replica.stop();
    await node.change([INVOICE]);
    await replica.start();
    const restore = await replica.connect({ lease: 0 });
    await restore.takeOver();
    await restore.close();
    const goOn = async () => {
      for (;;) {
        await node.change([INVOICE]);
        await sleep(1);
      }
    };
    await expect(goOn()).rejects.toThrow('restored on another machine');
  });

  test('a Lightning node can switch to another replica that has its whole database', async () => {
    await replica.stop();
    await node.change([INVOICE]);
    await node.change([INVOICE]);
    node.kill();
    const file = join(home, 'copy');
    node.database.exec(`VACUUM INTO '${file}'`);
    await using another = await ReplicaFixture.start();
    const upload = await another.connect();
    await upload.upload(file);
    await upload.close();
    current = another;
    await node.start();
    await node.change([INVOICE]);
    expect(node.version).toBe(4);
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 0 });
    node.kill();
  });

  test('a starting Lightning node may not write if the vault has newer data than both it and its replica', async () => {
    node.kill();
    writeVaultVersion(join(replica.folder, 'alice'), 9);
    await node.start();
    await expect(node.change([INVOICE])).rejects.toThrow("older than the vault's: it sends version 2, and 9 is stored");
  });
});
