import { expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { checkOwnNode } from '#ledgers/ethereum/restore/network.ts';
import { requireRestoredStart } from '#ledgers/ethereum/restore/started-node.ts';
import { indexBlocks } from '#test/fakes/chain/blocks.ts';
import { buildValidatorBlocks, KEYS } from '#test/support/chain/validators.ts';
import { ChainWorld, type FakeNode, HEAD, MAIN } from '#test/support/restore/chain-world.ts';

/** What a validator signs that has started from the genesis. */
const NEW_CHAIN = await indexBlocks(await buildValidatorBlocks(1));

/** It has the whole backup, and none of a survivor's later blocks. */
const LATE_FORK = await indexBlocks(await buildValidatorBlocks(HEAD + 1));

const AT_ONCE = { timeoutSeconds: 0, staySeconds: 0 };

/** Runs a recovery whose start leaves the nodes as `change` says. */
async function recover(world: ChainWorld, change: () => void): Promise<unknown> {
  await world.storeBlocks();
  await world.commands.run(AT_ONCE);
  world.writeKey('own');
  world.onStart = change;
  return world.commands.run(AT_ONCE).catch((error: unknown) => error);
}

const moveToNewChain = (node: FakeNode, height: number) => Object.assign(node, { blocks: NEW_CHAIN, height });

test.each([2, HEAD, HEAD + 3])('a node that shows block %i of another chain is stopped', async (height) => {
  await using world = new ChainWorld('running');

  expect(await recover(world, () => moveToNewChain(world.own, height))).toMatchObject({
    name: 'ConditionFailed',
    message: expect.stringContaining(`its block ${Math.min(height, HEAD)} differs`),
    remedy: expect.stringMatching(/^own was stopped\./),
  });
  expect(world.own.isUp).toBe(false);

  world.onStart = () => Object.assign(world.own, { blocks: MAIN, height: MAIN.size - 1 });
  expect(await world.commands.run(AT_ONCE)).toBeUndefined();
});

test('a node keeps running if the other nodes share its branch, also while one of them lags', async () => {
  await using world = new ChainWorld('running');
  const change = () => [world.own, ...world.peers].forEach((node, at) => moveToNewChain(node, 4 - at));

  expect(await recover(world, change)).toMatchObject({ remedy: expect.stringMatching(/^own was left running/) });
  expect(world.own.isUp).toBe(true);
});

test('a node is stopped if one other node shares its branch, and another is on the backup’s', async () => {
  await using world = new ChainWorld('running');
  const change = () => [world.own, world.peers[0]].forEach((node) => moveToNewChain(node, 4));

  expect(await recover(world, change)).toMatchObject({ remedy: expect.stringMatching(/^own was stopped/) });
  expect(world.own.isUp).toBe(false);
});

test('a node is stopped if one other node shares its branch, and another fails to show its own', async () => {
  await using world = new ChainWorld('running');
  const fail = () => {
    throw new RpcUnavailable('bank-2', 'it answers 500');
  };
  const change = () => {
    for (const node of [world.own, world.peers[0]]) moveToNewChain(node, 4);
    Object.defineProperty(world.peers[1], 'blocks', { get: fail });
  };

  expect(await recover(world, change)).toMatchObject({ remedy: expect.stringMatching(/^own was stopped/) });
});

test.each<[string, Partial<FakeNode>]>([
  ['the node itself under another address', { blocks: NEW_CHAIN, height: 4, id: KEYS.own.id }],
  ['at the genesis', { height: 0 }],
])('a node is stopped if the only other one is %s', async (_, other) => {
  await using world = new ChainWorld('running');
  await recover(world, () => {
    moveToNewChain(world.own, 4);
    Object.assign(world.peers[0], other);
    world.peers[1].isUp = false;
  });

  expect(world.own.isUp).toBe(false);
});

async function readStart(world: ChainWorld): Promise<StepCheck> {
  const { read } = requireRestoredStart(await world.prepareJob());
  return read({ ctx: world.ctx, identity: undefined, notes: createNotes() });
}

test.each<[string, 'halted' | 'running', string]>([
  ['before the plan may be a restored one', 'halted', 'done'],
  ['after the plan is not a restored one', 'running', 'not-done'],
])('if the vault cannot show a block, one that was made %s', async (_, network, state) => {
  await using world = new ChainWorld(network);
  await world.importBlocks();
  Object.assign(world.own, { isUp: true, height: 2 });

  expect(await readStart(world)).toMatchObject({ state });
});

test.each([
  ['done', 'those blocks', MAIN],
  ['not-done', 'other blocks', LATE_FORK],
])('the condition is %s for a node amid a survivor’s blocks that has %s', async (state, _, blocks) => {
  await using world = new ChainWorld('halted');
  world.addSurvivor('saved');
  await world.importBlocks();
  Object.assign(world.own, { isUp: true, height: HEAD + 1, blocks });

  expect(await readStart(world)).toMatchObject({ state });
});

test.each([
  [0, false],
  [1, true],
])('with %i peers and no id, a node whose monitor shows its branch keeps running: %s', async (peerCount, isUp) => {
  await using world = new ChainWorld('running');
  world.peers[0].isMonitor = true;
  await recover(world, () => {
    for (const node of [world.own, world.peers[0]])
      Object.assign(node, { blocks: NEW_CHAIN, height: 4, id: undefined, peerCount });
    world.peers[1].isUp = false;
  });

  expect(world.own.isUp).toBe(isUp);
});

const SILENT = -1;

test.each<[string, string, number[]]>([
  ['not-done', 'stays at the genesis', [0, 0, 0, 0]],
  ['not-done', 'falls back again and again', [2, 0, 2, 0]],
  ['done', 'lags for less than a minute', [3, 3, 3, HEAD, HEAD]],
  ['done', 'gains restored blocks slowly', [0, 0, 1, 1, 2, 2, 3]],
  ['done', 'is silent', [SILENT, SILENT, SILENT, SILENT, SILENT]],
  ['done', 'lags before and after a silence', [3, SILENT, SILENT, SILENT, 3]],
])('the condition is %s for a node that %s, seen every 20 seconds', async (state, _, heights) => {
  await using world = new ChainWorld('halted');
  await world.storeBlocks();
  await world.importBlocks();
  const { read } = requireRestoredStart(await world.prepareJob());

  const states: string[] = [];
  for (const height of heights) {
    Object.assign(world.own, { isUp: height !== SILENT, height });
    states.push((await read({ ctx: world.ctx, identity: undefined, notes: createNotes() })).state);
    world.now = new Date(world.now.getTime() + 20_000);
  }

  expect(states).toEqual([...heights.slice(1).map(() => 'done'), state]);
});

test('neither silence nor the blocks of another branch extend the wait for a node', async () => {
  await using world = new ChainWorld('halted');
  const job = await world.prepareJob();
  const readProgress = async (own: Partial<FakeNode>) => {
    Object.assign(world.own, own);
    return (await checkOwnNode(job, job.plan.head)).progress;
  };

  expect(await readProgress({ isUp: false })).toBeUndefined();
  expect(await readProgress({ isUp: true, height: 3 })).toBe('3');
  expect(await readProgress({ blocks: NEW_CHAIN, height: HEAD + 2 })).toBeUndefined();
});
