import { describe, expect, test } from '@jest/globals';
import { LARGE_CHANGES, MeasuredNode } from '#test/fakes/lightning/measured-node.ts';
import { INVOICE } from '#test/fakes/lightning/statements.ts';
import { onlyInLongRun } from '#test/support/seeds.ts';

const CHANGE_BYTES = 30e6;

describe('the memory of the built plugin and its worker', () => {
  test('the Lightning plugin’s memory hardly grows with small database writes', async () => {
    await using node = await MeasuredNode.start();
    const idle = node.readPluginMemory();
    for (let n = 0; n < 500; n += 1) await node.change(Array.from({ length: 20 }, () => INVOICE));
    const { peak, distinct } = node.readPluginMemory();
    expect(peak - idle.resident).toBeLessThan(15e6);
    expect(distinct).toBeLessThan(110e6);
  });

  test('replicating a large Lightning write takes at most four times its size in memory, temporarily', async () => {
    await using node = await MeasuredNode.start();
    const plugin = node.readPluginMemory();
    const replica = node.readReplicaMemory();
    for (const buildStatements of Object.values(LARGE_CHANGES)) await node.change(buildStatements(CHANGE_BYTES));
    const { peak, resident } = node.readPluginMemory();
    expect((peak - plugin.resident) / CHANGE_BYTES).toBeLessThan(4);
    expect((resident - plugin.resident) / CHANGE_BYTES).toBeLessThan(1);
    expect((node.readReplicaMemory().peak - replica.resident) / CHANGE_BYTES).toBeLessThan(4);
  });

  // Repeated, because the peak depends on when the garbage collector runs.
  test.each([20e6, ...onlyInLongRun(10e6, 20e6, 20e6)])(
    'the Lightning plugin needs at most four times the size of a first write of %d bytes in memory',
    async (bytes) => {
      await using node = await MeasuredNode.start();
      const { resident } = node.readPluginMemory();
      await node.change(LARGE_CHANGES['one statement'](bytes));
      expect((node.readPluginMemory().peak - resident) / bytes).toBeLessThan(4);
    },
  );

  test('buffering a large Lightning write on disk takes at most four times its size in memory', async () => {
    await using node = await MeasuredNode.start({ maySpool: true });
    await node.killReplica();
    const { resident } = node.readPluginMemory();
    await node.change(LARGE_CHANGES['one statement'](CHANGE_BYTES));
    expect((node.readPluginMemory().peak - resident) / CHANGE_BYTES).toBeLessThan(4);
  });
});
