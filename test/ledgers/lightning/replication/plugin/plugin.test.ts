import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createMessageSplitter, parseMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { MemoryTarget } from '#test/fakes/lightning/memory-target.ts';
import { ModelNode } from '#test/fakes/lightning/node.ts';
import { startInProcessPlugin, startInProcessWorker } from '#test/fakes/lightning/plugin.ts';
import { INVOICE, SCHEMA } from '#test/fakes/lightning/statements.ts';

describe('the Lightning plugin', () => {
  let target: MemoryTarget;
  let workers: Worker[];
  let node: ModelNode;

  let isLast = false;
  let waited = 0;
  const pause = async (ms: number) => {
    waited += ms;
    await turn();
  };

  const startPlugin = () =>
    startInProcessPlugin({
      startWorker: () => {
        const worker = startInProcessWorker({ open: async () => target, pause });
        workers.push(worker);
        return worker;
      },
      pause: () => turn(),
      isLastPlugin: () => isLast,
      maxRequestBytes: 10_000,
    });

  beforeEach(() => {
    target = new MemoryTarget();
    workers = [];
    waited = 0;
    isLast = false;
    node = new ModelNode({ file: ':memory:', startPlugin });
  });
  afterEach(() => node.close());

  test('the Lightning plugin replicates every write before the database commits it, even during startup', async () => {
    await node.start();
    await node.change(SCHEMA);
    await node.pragma('PRAGMA foreign_keys = OFF;');
    await node.init();
    await node.change([INVOICE]);
    expect(node.version).toBe(2);
    expect(target.writes.map(({ version }) => version)).toEqual([1, 1, 2]);
    expect(target.writes[2]?.statements[0]).toBe(INVOICE);
  });

  test('the Lightning plugin restarts its worker process if it is killed, during or after node startup', async () => {
    const kill = async () => {
      const before = workers.length;
      workers.at(-1)?.kill();
      while (workers.length === before) await turn();
    };
    const started = node.start();
    await kill();
    await started;
    await kill();
    await node.change(SCHEMA);
    await kill();
    const initiated = node.init();
    await kill();
    await initiated;
    await node.change([INVOICE]);
    expect(workers).toHaveLength(5);
    expect(target.writes.map(({ version }) => version)).toEqual([1, 2]);
    expect(node.log).toContainEqual(expect.stringContaining('started again'));
  });

  test('the Lightning plugin resends a write if its worker dies, and answers lightningd once', async () => {
    await node.start();
    await node.change(SCHEMA);
    target.isAway = true;
    const changed = node.change([INVOICE]);
    for (let times = 0; times < 3; times += 1) {
      await turn();
      workers.at(-1)?.kill();
    }
    target.isAway = false;
    await changed;
    await node.change([INVOICE]);
    expect(target.writes.map(({ version }) => version)).toEqual([1, 2, 3]);
    expect(node.strays).toBe(0);
  });

  test('the Lightning plugin blocks writes while the replica is unreachable', async () => {
    await node.start();
    await node.change(SCHEMA);
    target.isAway = true;
    const changed = node.change([INVOICE]);
    while (node.log.length < 4) await turn();
    expect(node.version).toBe(1);
    const waits = 'this node waits, and nothing is lost: the replica does not answer. Start it.';
    const ifLost = expect.stringMatching(/lost for good: stop lightningd with SIGTERM/);
    expect(node.log).toEqual([waits, ifLost, waits, ifLost]);
    // The same again comes a minute later.
    expect(waited).toBeGreaterThanOrEqual(60_000);
    expect(waited).toBeLessThan(65_000);
    target.isAway = false;
    await changed;
    expect(node.version).toBe(2);
    expect(node.log[4]).toBe('the replica answers again: this node continues');
  });

  test('when lightningd stops, the plugin keeps replicating until the other plugins have exited', async () => {
    await node.start();
    await node.change(SCHEMA);
    node.shutDown();
    for (let turns = 0; turns < 20; turns += 1) await turn();
    await node.change([INVOICE]);
    expect(target.writes).toHaveLength(2);
    expect(target.reports).toEqual([]);
    isLast = true;
    while (node.isRunning) await turn();
    expect(target.reports).toEqual([{ version: 2, isStopped: true }]);
  });

  test.each([
    ['after `shutdown`', true, [{ version: 1, isStopped: true }]],
    ['without `shutdown`', false, []],
  ])(
    'the Lightning plugin tells a clean stop from a crash when lightningd disconnects %s',
    async (_when, isAnnounced, reports) => {
      const plugin = startPlugin();
      node = new ModelNode({ file: ':memory:', startPlugin: () => plugin });
      await node.start();
      await node.change(SCHEMA);
      if (isAnnounced) node.shutDown();
      node.kill();
      await plugin.ended;
      expect(target.reports).toEqual(reports);
    },
  );

  test('the Lightning plugin stops a node whose database is older than the replica', async () => {
    await node.start();
    await node.change(SCHEMA);
    target.writes.push({ version: 2, statements: [INVOICE] }, { version: 3, statements: [INVOICE] });
    node.kill();
    await node.start();
    await expect(node.change([INVOICE])).rejects.toThrow(/returned failed db_write: .*2 does not follow 3: older/);
    expect(node.version).toBe(1);
  });

  test('the Lightning plugin stops a node whose database is one write behind the replica', async () => {
    await node.start();
    await node.change(SCHEMA);
    await node.change([INVOICE], true);
    await node.start();
    await expect(node.change(['DELETE FROM invoices'])).rejects.toThrow('2 does not follow 2: older');
    expect(target.writes.map(({ statements }) => statements[0])).toEqual([SCHEMA[0], INVOICE]);
  });

  test('the Lightning plugin stops the node at a write too large to replicate, and says how to continue', async () => {
    await node.start();
    await node.change(SCHEMA);
    await expect(node.change(Array.from({ length: 200 }, () => INVOICE))).rejects.toThrow(/the plugin ended/);
    await turn();
    expect(node.log).toEqual([expect.stringMatching(/too large for the replica.*--disable-plugin.*--install/)]);
    expect([node.version, target.writes.length]).toEqual([1, 1]);
  });

  test('the Lightning plugin refuses writes without SQL statements, which a node on PostgreSQL sends', async () => {
    const plugin = startPlugin();
    const request = { id: 7, method: 'db_write', params: { data_version: 5, writes: [] } };
    plugin.input.write(JSON.stringify(request));
    const answers = createMessageSplitter();
    for await (const chunk of plugin.output) {
      const answer = answers(chunk as Buffer)
        .map(parseMessage)
        .find(({ id }) => id === 7);
      if (answer === undefined) continue;
      expect(answer).toMatchObject({ result: { result: 'refused', why: expect.stringContaining('PostgreSQL') } });
      break;
    }
    plugin.kill();
    await plugin.ended;
  });
});
