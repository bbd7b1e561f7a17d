import { beforeEach, expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import { LoginRefused, NoSuchDatabase } from '#io/postgres/errors.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

// s1 is restored at block 20, and its three peers have survived.
let heights: Record<string, number> = {};
let failures: Record<string, Error> = {};
const REFUSED = new LoginRefused('the login is refused', 'Allow it.');
const GONE = new NoSuchDatabase('the database does not exist', 'Restore it.');

await replaceExports('protocols/canton/orderer/blocks', { queryBlockTimes: async () => new Map([[20, 'time']]) });
await replaceExports('ledgers/canton/restore/steps/sequencers/synchronizers', {
  findOrdererSource: ({ id }: { id: string }) => id,
  connect: async (_: unknown, id: string) => {
    if (failures[id] !== undefined) throw failures[id];
    return { [Symbol.asyncDispose]: async () => {} };
  },
  readStanding: async (_: unknown, { id }: { id: string }) => ({ id, height: heights[id], decided: heights[id] }),
});
const { buildCompareStep, checkSameBlocks } = await import('#ledgers/canton/restore/steps/sequencers/blocks.ts');
const { buildWaitSteps } = await import('#ledgers/canton/restore/steps/sequencers/watch.ts');

const sequencers = ['s1', 's2', 's3', 's4'].map((id) => ({ id, isRestored: id === 's1' }));
const restored = sequencers.slice(0, 1);
const synchronizer = { sequencers, restored, survivors: sequencers.slice(1), total: 4, toId: String } as never;

async function compare() {
  const run = { ctx: { clock: { now: () => new Date(0) } }, notes: createNotes() } as never;
  const { action, check } = buildCompareStep(synchronizer);
  if (typeof action === 'function') await action(run);
  return { run, check: async () => check?.(run) };
}

beforeEach(() => {
  heights = { s1: 20, s2: 100, s3: 100, s4: 100 };
  failures = {};
});

test.each<[string, typeof failures, string, string]>([
  ['none', {}, 'done', 'done'],
  ['the restored one', { s1: REFUSED }, 'unknown', 'unknown'],
  ['two of three peers', { s2: REFUSED, s3: REFUSED }, 'done', 'done'],
  ['all peers', { s2: REFUSED, s3: GONE, s4: GONE }, 'unknown', 'unknown'],
  ['peers that are gone', { s2: GONE, s3: GONE, s4: GONE }, 'done', 'unknown'],
])('the comparisons before and after the start, with failed reads of %s', async (_, failed, before, after) => {
  failures = failed;
  const { run, check } = await compare();

  expect((await check())?.state).toBe(before);
  expect((await checkSameBlocks(run, synchronizer, 20)).state).toBe(after);
});

test('the comparison names the cause of a failed read, and passes once that has ended', async () => {
  failures = { s1: REFUSED };
  const { check } = await compare();
  expect((await check())?.detail).toContain('the login is refused');

  failures = {};
  expect((await check())?.state).toBe('done');
});

test('a sequencer has caught up only when it is near its peers’ present height', async () => {
  const { run } = await compare();
  const wait = { id: 'wait', title: '', restartId: 'restart', repeated: [], listAwaited: () => restored, requires: [] };
  const [restart, step] = buildWaitSteps(synchronizer, wait as never);
  expect(restart?.isConditional).toBeUndefined();

  const checkAt = async (own: number, peers: number) => {
    heights = { s1: own, s2: peers, s3: peers, s4: peers };
    return (await step?.check?.(run))?.state;
  };
  expect(await checkAt(101, 130)).toBe('not-done');
  expect(await checkAt(500, 900)).toBe('not-done');
  expect(await checkAt(995, 1000)).toBe('done');
});
