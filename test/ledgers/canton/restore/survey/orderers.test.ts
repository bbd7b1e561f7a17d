import { expect, test } from '@jest/globals';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { StartingDatabase } from '#features/restore/survey/starting-databases.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { findOrdererProblems } from '#ledgers/canton/restore/survey/orderers.ts';
import type { RestartState } from '#protocols/canton/orderer/state.ts';

function toDatabase(role: string, read: () => RestartState, { isMoved = true, protocol = 'canton' } = {}) {
  const part = { id: `net/${role}`, node: 'net', component: role, role, config: { protocol, components: {} } };
  const reading = { status: 'known' as const, role, identity: null, counters: [] };
  const reader = { withSnapshot: async <T>() => read() as T };
  return { part: part as ConfiguredPart, reading, isMoved, reader } satisfies StartingDatabase;
}

const ordererAt = (block: number, epoch = Math.floor(block / 10)): RestartState => ({
  orderer: {
    outputBlock: block,
    completedBlock: block,
    epoch: { number: epoch, firstBlock: epoch * 10, length: 10, topologyTime: '1' },
  },
});
const sequencerAt = (height: number, isSuccessor = false): RestartState => ({ sequencer: { height, isSuccessor } });

const toPair = (orderer: RestartState, sequencer: RestartState, options = {}) => [
  toDatabase('cantonbft', () => orderer, options),
  toDatabase('sequencer', () => sequencer, options),
];

test('a gap counts only if a database has moved, and no peer is expected', async () => {
  const find = (options = {}) => findOrdererProblems(toPair(ordererAt(11), sequencerAt(24), options));

  expect(await find()).toMatchObject([{ sequencer: 'net/sequencer', kind: 'gap', missingBlocks: 13 }]);
  expect(await find({ isMoved: false })).toEqual([]);
  expect(await find({ protocol: 'splice-sv' })).toEqual([]);
});

test('a network that advances between the readings has no gap', async () => {
  let block = 0;
  const databases = [
    toDatabase('cantonbft', () => ordererAt((block += 3))),
    toDatabase('sequencer', () => sequencerAt((block += 3))),
  ];
  expect(await findOrdererProblems(databases)).toEqual([]);
});

test('a successor at the end of an epoch cannot start, but continues if it already runs', async () => {
  const databases = toPair(ordererAt(19, 2), sequencerAt(19, true));

  expect(await findOrdererProblems(databases)).toMatchObject([{ kind: 'cannot-start' }]);
  expect(await findOrdererProblems(databases, { isRunning: true })).toEqual([]);
});

test.each(['cantonbft', 'sequencer'])('rows of the %s that cannot be read are not checked', async (role) => {
  const fail = () => {
    throw new DatabaseUnavailable('the server is down', 'Start it.');
  };
  const databases = toPair(ordererAt(11), sequencerAt(11)).map((each) =>
    each.part.role === role ? toDatabase(role, fail, { isMoved: false }) : each,
  );

  expect(await findOrdererProblems(databases)).toMatchObject([
    { kind: 'not-checked', text: expect.stringContaining('the server is down') },
  ]);
});
