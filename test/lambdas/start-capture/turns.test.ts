import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { Ticket } from '#core/sets/run.ts';
import { DatabaseBusy, SnapshotInProgress } from '#core/snapshots/rds.ts';
import type { OutputOf } from '#core/step.ts';
import type { startCapture } from '#lambdas/start-capture/contract.ts';
import { run } from '#lambdas/start-capture/run.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const SLOT = '2026-11-01T08:00:00Z';
const keys = generateKeys();
const sharedServers = [
  ['a', 'b'].map((name) => ({ node: NodeName.parse(name), component: ComponentName.parse('app') })),
];

/** Two nodes whose runs have begun on a busy server. `b` has the older backup. */
async function startRuns() {
  const vault = new MemoryVault();
  const server = {
    minutes: -240,
    refusal: new SnapshotInProgress('shared', 'backing-up') as Error | undefined,
    calls: 0,
  };
  const now = () => new Date(Date.parse(SLOT) + server.minutes * 60_000);
  for (const name of ['b', 'a']) {
    await runToyBackup({ vault, keys, now }, '2026-11-01T04:00:00Z', { node: NodeName.parse(name) });
    server.minutes += 1;
  }
  server.minutes = 0;

  const start = async () => {
    server.calls += 1;
    if (server.refusal !== undefined) throw server.refusal;
    return 'started';
  };
  const begin = async (name: string) => {
    const request = buildToyRun(SLOT, { node: NodeName.parse(name) });
    const { claim, ports } = createToySteps({ vault, keys, now }, request);
    await claim();

    const ticket = Ticket.strip().parse({ ...request, fence: 1, component: 'app', role: 'app' });
    const state: { startCapture?: OutputOf<typeof startCapture> } = {};
    return async (canWait = true) => {
      const input = { ticket, components: request.components, ...(canWait && { state }) };
      state.startCapture = await run(input, { ...ports, sharedServers, captures: { ...ports.captures, start } });
      return state.startCapture;
    };
  };

  const a = await begin('a');
  const b = await begin('b');
  await Promise.all([a(), b()]);
  return { server, a, b };
}

test('the node with the older backup gets the server first, and the other does not ask RDS', async () => {
  const { server, a, b } = await startRuns();
  Object.assign(server, { refusal: undefined, calls: 0 });

  expect(await a()).toMatchObject({ handle: '', turn: { ahead: [{ node: 'b' }] } });
  expect(server.calls).toBe(0);
  expect(await b()).toEqual({ handle: 'started' });
});

test('a run that has died leaves the queue when its lease expires', async () => {
  const { server, a } = await startRuns();
  await a();

  Object.assign(server, { refusal: undefined, minutes: 16 });
  expect(await a()).toEqual({ handle: 'started' });
});

test('a capture fails only after its queue has stood still for 12 hours', async () => {
  const { server, b } = await startRuns();

  server.minutes = 720;
  expect(await b()).toMatchObject({ turn: { waitSeconds: 300 } });
  server.minutes = 721;
  await expect(b()).rejects.toThrow('after 12 hours');
});

test('the workflow’s retries apply to other busy states, and to executions that cannot wait for a turn', async () => {
  const { server, b } = await startRuns();
  await expect(b(false)).rejects.toMatchObject({ name: 'DatabaseBusy' });

  server.refusal = new DatabaseBusy('shared', 'upgrading');
  await expect(b()).rejects.toThrow('upgrading');
});
