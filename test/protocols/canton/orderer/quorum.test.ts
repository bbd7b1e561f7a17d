import { expect, test } from '@jest/globals';
import { findBlockDifference } from '#protocols/canton/orderer/blocks.ts';
import {
  canJoinSurvivors,
  findQuorumProblem,
  hasBlocksFor,
  type Standing,
  selectFirstToStart,
} from '#protocols/canton/orderer/quorum.ts';
import { predictRestart } from '#protocols/canton/orderer/restart.ts';

const at = (...heights: number[]): Standing[] =>
  heights.map((height, index) => ({ id: `s${index + 1}`, height, decided: height, epoch: Math.floor(height / 40) }));

test.each([
  [2, 1],
  [3, 2],
  [4, 2],
  [7, 4],
])('of %d sequencers, at most %d catch up from the others', (total, most) => {
  expect([canJoinSurvivors(total, most), canJoinSurvivors(total, most + 1)]).toEqual([true, false]);
});

// These heights were restored on Canton 3.6.
test('only the two newest of four must be within five epochs', () => {
  expect(findQuorumProblem(at(1339, 1466, 1784, 1577))).toBeUndefined();
  expect(findQuorumProblem(at(1156, 1723, 1784, 1223))).toBeUndefined();
  expect(findQuorumProblem(at(1407, 1723, 1491, 1379))).toMatchObject({ epochs: 6, newest: { id: 's2' } });
});

test('up to three catch up from the newest alone, and seven need three that are close', () => {
  expect(findQuorumProblem(at(10, 20, 900))).toBeUndefined();
  expect(findQuorumProblem(at(10, 10, 10, 10, 10, 900, 900))).toMatchObject({ kind: 'too-far-ahead' });
});

test('a sequencer with blocks that no orderer has would fork', () => {
  const standings = [...at(100, 100, 100), { id: 's4', height: 110, decided: 105 }];
  expect(findQuorumProblem(standings)).toMatchObject({ kind: 'fork', newest: { id: 's4' } });
});

test('one block that no orderer has is a fork, and none is not', () => {
  const findKind = (height: number) =>
    findQuorumProblem([...at(100, 100, 100), { id: 's4', height, decided: 105 }])?.kind;
  expect([105, 106].map(findKind)).toEqual([undefined, 'fork']);
});

test('the first to start are, with the survivors, exactly a quorum', () => {
  expect(selectFirstToStart(4, at(1719, 1723, 1715, 1683))).toEqual(['s2', 's1', 's3']);
  expect(selectFirstToStart(4, at(5, 7, 6))).toEqual(['s2', 's3']);
});

test('a survivor helps only if it has every block after the backup', () => {
  const survivor = { id: 's2', height: 500, decided: 500 };
  expect([80, 81].map((lowestBlock) => hasBlocksFor({ ...survivor, lowestBlock }, at(79)))).toEqual([true, false]);
  expect(hasBlocksFor(survivor, at(501))).toBe(false);
});

test('a block that only some have is no difference, but another time is', () => {
  const toTimes = (...times: string[]) => new Map(times.entries());
  const histories = new Map([
    ['a', toTimes('1', '2', '3')],
    ['b', toTimes('1')],
  ]);
  expect(findBlockDifference(histories)).toBeUndefined();
  expect(findBlockDifference(histories.set('c', toTimes('1', '9')))).toEqual({ block: 1, sides: [['a'], ['c']] });
});

test('a sequencer that is pruned up to its own last event stops, also with peers', () => {
  const orderer = {
    outputBlock: 9,
    completedBlock: 9,
    epoch: { number: 0, firstBlock: 0, length: 40, topologyTime: '1' },
  };
  const predict = (prunedTime: string) =>
    predictRestart({
      orderer,
      sequencer: { height: 9, isSuccessor: false, ownEventTime: '50', prunedTime },
      hasPeer: true,
    });

  expect([predict('49'), predict('50')]).toEqual([{ kind: 'starts' }, { kind: 'hangs', cause: 'own-event-pruned' }]);
});
