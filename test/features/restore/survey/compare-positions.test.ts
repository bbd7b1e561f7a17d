import { beforeEach, describe, expect, test } from '@jest/globals';
import type { ChosenPart } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Context } from '#features/shared/context.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { mockSource, replaceExports } from '#test/support/restore/replace-exports.ts';

// Two participants read from a sequencer that is restored. Times are seconds since 1970, and each database is its node's name.

const PLANNED_AT = 500;
const RESTORED_AT = 600;
const toIso = (seconds: number): string => new Date(seconds * 1000).toISOString();

function buildReading(role: string, identity: string, seconds: number): Reading {
  const name = role === 'sequencer' ? 'position' : 'sequenced-ts';
  const counter = { name, scope: 'sync', value: `${seconds}000000`, unit: 'microseconds', source: 'test' } as const;
  return { status: 'known', role, identity, counters: [counter] };
}

const MARK = { set: 'sync/2', artifact: 'dump-2', at: toIso(RESTORED_AT) };
let positions: Record<string, number | Reading | Error>;
let marks: object[];
let reads: string[];
/** What a server that is restored from its archived log says. */
let recovery: { readonly since?: number; readonly why?: string };

mockSource('features/shared/databases/database-readers', { openDatabase: () => ({}) });
mockSource('features/shared/databases/rds-database', { findInRds: undefined });
mockSource('io/postgres/wal/restored', { readRecoveryStatus: async () => recovery });
mockSource('features/restore/shared/archive', {
  prepareRestoredNode: async (_ctx: unknown, node: { name: string; components: object }) => ({
    node,
    databases: new Map(Object.keys(node.components).map((component) => [component, node.name])),
  }),
});
mockSource('features/restore/shared/marks', {
  listCompletedRestores: async () => marks,
  readUnmarkedRestoreTime: async () => undefined,
});
mockSource('features/restore/shared/prepare-stopped', { prepareNodeWithCapturedNameFallback: undefined });
mockSource('features/restore/survey/started-parts', { selectStartedParts: async (_ctx: unknown, all: unknown) => all });
await replaceExports('features/restore/survey/parts', {
  readCurrentPosition: async ({ node, role }: { node: string; role: string }) => {
    reads.push(node);
    const position = positions[node];
    if (position instanceof Error) throw position;
    return typeof position === 'number' ? buildReading(role, node, position) : position;
  },
});
const { DatabaseSilent } = await import('#features/shared/logins/database-access.ts');
const { compareNetworkPositions, keepEarlierCutoffs } = await import('#features/restore/survey/compare-positions.ts');

const ROLES = { sync: 'sequencer', bank: 'participant', shop: 'participant' };
const nodes = Object.entries(ROLES).map(([name, role]) => ({ name, protocol: 'canton', components: { [role]: {} } }));
const ctx = { config: { nodes }, childEnv: {}, clock: { now: () => new Date(1_000_000) } } as unknown as Context;

const toPart = (node: string, role: string, choice: object) => ({ node, component: role, role, choice }) as ChosenPart;
const SEQUENCER = toPart('sync', 'sequencer', { kind: 'set', set: 'sync/2' });
const restore = {
  node: 'sync',
  set: 'sync/2',
  createdAt: toIso(PLANNED_AT),
  components: ['other', 'sequencer'].map((component) => ({
    component,
    artifact: { sha256: component === 'sequencer' ? 'dump-2' : 'other' },
    target: { kind: 'database', database: component, keptAs: 'old' },
  })),
} as unknown as RestorePlan;

const compare = (others: ChosenPart[] = []) => {
  const outside = [{ source: 'sync/sequencer', upTo: toIso(100), members: null, peers: [], unnamed: [] }];
  return compareNetworkPositions(ctx, { parts: [SEQUENCER, ...others], waits: [], outside }, [restore]);
};

beforeEach(() => {
  positions = { sync: 100, bank: 100, shop: 90 };
  marks = [{ ...MARK, set: 'sync/1' }, MARK];
  reads = [];
});

test('every reader is compared with its restored source, and is read before it', async () => {
  expect(await compare()).toMatchObject({
    forks: [],
    open: [],
    compared: 2,
    readers: ['bank/participant', 'shop/participant'],
  });
  expect(reads).toEqual(['bank', 'shop', 'sync']);
});

describe.each(['bank', 'shop'])('the participant of %s', (node) => {
  const naming = [expect.stringContaining(`${node}/participant: `)];

  test('forks if it is ahead of the sequencer', async () => {
    positions[node] = 101;

    expect(await compare()).toMatchObject({ forks: naming, open: [] });
  });

  test.each([
    [100, []],
    [101, naming],
    [RESTORED_AT - 1, naming],
    [RESTORED_AT, []],
  ])('at %i forks only if its event was undone, when the sequencer has already passed it', async (seconds, forks) => {
    positions = { ...positions, sync: 700, [node]: seconds };

    expect(await compare()).toMatchObject({ forks });
  });

  test.each([
    ['has no known position', { status: 'unknown', reason: 'its schema is too new' } as const],
    ['does not answer', new DatabaseUnavailable('no answer', 'Run again.')],
  ])('stays open if it %s', async (_case, position) => {
    positions[node] = position;

    expect(await compare()).toMatchObject({ open: naming });
  });

  test('is not read if it is to be repaired', async () => {
    positions[node] = 101;

    expect(await compare([toPart(node, 'participant', { kind: 'repair' })])).toMatchObject({ forks: [], open: [] });
  });
});

test('a restored source without a known position stays open', async () => {
  positions['sync'] = { status: 'unknown', reason: 'its schema is too new' };

  expect((await compare()).open).toEqual(['sync/sequencer: its schema is too new']);
});

test.each([
  ['another backup', { set: 'sync/1' }],
  ['another database', { artifact: 'other' }],
  ['an earlier plan', { at: toIso(PLANNED_AT - 1) }],
])('the mark of %s does not show that a database is restored', async (_case, change) => {
  marks = [{ ...MARK, ...change }];

  expect((await compare()).open).toEqual(['sync/sequencer is not restored from sync/2 yet']);
});

test.each([
  [{ why: 'is still recovering' }, ['sync/sequencer is still recovering']],
  [{ since: RESTORED_AT * 1000 }, []],
])('a server that is restored to a time stays open until it has recovered (%j)', async (status, open) => {
  recovery = status;
  const parts = [toPart('sync', 'sequencer', { kind: 'time', at: toIso(100) })];

  expect(await compareNetworkPositions(ctx, { parts, waits: [] }, [])).toMatchObject({ open, forks: [] });
});

test('a reader that was not compared with a restored source is not listed as one', async () => {
  const parts = [toPart('sync', 'sequencer', { kind: 'stay' }), toPart('bank', 'participant', SEQUENCER.choice)];

  expect(await compareNetworkPositions(ctx, { parts, waits: [] }, [])).toMatchObject({ compared: 1, readers: [] });
});

test('each source keeps the earlier of its planned and its current cutoff', () => {
  const build = (source: string, seconds: number) => ({
    source,
    upTo: toIso(seconds),
    members: null,
    peers: [],
    unnamed: [],
  });

  const kept = keepEarlierCutoffs([build('one', 5), build('two', 5)], [build('two', 3), build('one', 7)]);

  expect(kept).toEqual([build('one', 5), build('two', 3)]);
});

test('a planned database that the config lacks stays open', async () => {
  const { open } = await compare([toPart('gone', 'participant', { kind: 'stay' })]);

  expect(open).toEqual(['gone/participant is in the plan, but not in the config']);
});

test.each([
  ['a database that has stopped answering', Object.create(DatabaseSilent.prototype) as Error],
  ['a bug', new TypeError('a bug')],
])('%s is not left for a person to confirm', async (_case, error) => {
  positions['shop'] = error;

  await expect(compare()).rejects.toBe(error);
});
