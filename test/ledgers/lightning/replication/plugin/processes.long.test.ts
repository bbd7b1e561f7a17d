import { spawnSync } from 'node:child_process';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { dumpDatabaseContents } from '#test/fakes/lightning/contents.ts';
import { GuardedNode } from '#test/fakes/lightning/guarded-node.ts';
import { PLUGIN } from '#test/fakes/lightning/plugin-process.ts';
import { INVOICE, SCHEMA } from '#test/fakes/lightning/statements.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { createSeededRandom } from '#test/support/seeded-random.ts';

const isGone = (pid: number) => async (): Promise<true | undefined> => {
  try {
    process.kill(pid, 0);
    return undefined;
  } catch {
    return true;
  }
};

describe('the plugin, its worker and a replica', () => {
  test('the Lightning plugin recovers from a killed worker and from a replica outage', async () => {
    await using guarded = await GuardedNode.create();
    const { node } = guarded;
    await node.start();
    await node.change(SCHEMA);
    const worker = await pollUntilDefined(() => guarded.plugin.workerId(), 'a worker');
    process.kill(worker, 'SIGKILL');
    // The largest change that a real node was seen to make.
    await node.change([`INSERT INTO invoices (text) VALUES ('${'"{\\'.repeat(666_666)}')`]);
    await guarded.killReplica();
    const changed = node.change([INVOICE]);
    await pollUntilDefined(
      async () => node.log.find((line) => line.startsWith('this node waits')),
      'a line in the log',
    );
    expect(node.version).toBe(2);
    await guarded.startReplica();
    await changed;
    expect(node.version).toBe(3);
    expect(node.strays).toBe(0);
    using restored = new DatabaseSync(await guarded.restore());
    expect(dumpDatabaseContents(restored)).toEqual(dumpDatabaseContents(node.database));
  });

  test('killing the Lightning plugin during a write also stops the node, without a commit', async () => {
    await using guarded = await GuardedNode.create();
    const { node, plugin } = await started(guarded);
    const worker = await pollUntilDefined(() => plugin.workerId(), 'a worker');
    await guarded.killReplica();
    const changed = node.change([INVOICE]).catch((error: unknown) => error);
    plugin.kill();
    expect(await plugin.ended).toBe('SIGKILL');
    await changed;
    expect(node.version).toBe(1);
    await pollUntilDefined(isGone(worker), 'the end of the worker');
  });

  test('the Lightning plugin ignores SIGTERM, SIGINT and SIGHUP', async () => {
    await using guarded = await GuardedNode.create();
    const { node, plugin } = await started(guarded);
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
      plugin.process.kill(signal);
      await node.change([INVOICE]);
    }
    expect([node.version, node.isRunning]).toEqual([4, true]);
  });

  test('no write is lost if the Lightning plugin, its worker or the replica is killed', async () => {
    await using guarded = await GuardedNode.create();
    const { node } = await started(guarded);
    const random = createSeededRandom(1);
    const kills = {
      plugin: async () => {
        guarded.plugin.kill();
        await guarded.plugin.ended;
      },
      worker: async () => process.kill(await pollUntilDefined(() => guarded.plugin.workerId(), 'a worker'), 'SIGKILL'),
      replica: async () => {
        await guarded.killReplica();
        await guarded.startReplica();
      },
    };
    for (const kill of [...Object.values(kills), ...Object.values(kills), ...Object.values(kills)]) {
      const changed = node.change([INVOICE]).catch((error: unknown) => error);
      await sleep(random.below(20));
      await kill();
      await changed;
      if (!node.isRunning) await node.start();
      await node.change([INVOICE]);
    }
    const restored = new DatabaseSync(await guarded.restore());
    expect(dumpDatabaseContents(restored)).toEqual(dumpDatabaseContents(node.database));
    expect(node.version).toBeGreaterThanOrEqual(10);
    restored.close();
  });

  test('a Lightning node that buffers writes locally loses nothing, whichever process is killed', async () => {
    await using guarded = await GuardedNode.create({ afterSeconds: 1, megabytes: 1 });
    const { node } = await started(guarded);
    await guarded.killReplica();
    // Large enough to be parsed and sent in slices.
    await node.change(Array.from({ length: 3000 }, () => INVOICE));
    process.kill(await pollUntilDefined(() => guarded.plugin.workerId(), 'a worker'), 'SIGKILL');
    await node.change([INVOICE]);
    const { plugin } = guarded;
    plugin.kill();
    await plugin.ended;
    await guarded.startReplica();
    await node.start();
    await node.change([INVOICE]);
    expect(node.version).toBe(4);
    const restored = new DatabaseSync(await guarded.restore());
    expect(dumpDatabaseContents(restored)).toEqual(dumpDatabaseContents(node.database));
    restored.close();
  });

  test('the Lightning plugin and its worker process exit when lightningd is killed', async () => {
    await using guarded = await GuardedNode.create();
    const { node, plugin } = await started(guarded);
    const worker = await pollUntilDefined(() => plugin.workerId(), 'a worker');
    node.kill();
    expect(await plugin.ended).toBe('exit code 0');
    await pollUntilDefined(isGone(worker), 'the end of the worker');
  });
});

test('running the Lightning plugin by hand exits with 2, and says that lightningd must start it', () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [PLUGIN, '--help'], { encoding: 'utf8' });
  expect([status, stdout]).toEqual([2, '']);
  expect(stderr).toMatch(/^lightningd starts this program.*ledgerhold lightning setup/);
});

async function started(guarded: GuardedNode) {
  await guarded.node.start();
  await guarded.node.change(SCHEMA);
  return guarded;
}
