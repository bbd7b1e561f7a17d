import { describe, expect, test } from '@jest/globals';
import type { KnownReading } from '#core/sets/positions.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import {
  getSilenceSeconds,
  hasPeerWithBlocks,
  predictRestart,
  type RestartInput,
  type RestoredPair,
} from '#protocols/canton/orderer/restart.ts';
import type { OrdererState, SequencerState } from '#protocols/canton/orderer/state.ts';

/** Epoch 3 has the blocks 30 to 39, and epoch 4 ends with block 49. */
const EPOCH = { number: 3, firstBlock: 30, length: 10, topologyTime: '1000000' };

const buildOrderer = (block: number, more: Partial<OrdererState> = {}): OrdererState => ({
  outputBlock: block,
  completedBlock: block,
  epoch: EPOCH,
  ...more,
});
const buildSequencer = (height: number, more: Partial<SequencerState> = {}): SequencerState => ({
  height,
  ownEventTime: '2000000',
  isSuccessor: false,
  ...more,
});

function predict(orderer: OrdererState, sequencer: SequencerState, more: Partial<RestartInput> = {}): string {
  const restart = predictRestart({ orderer, sequencer, hasPeer: false, ...more });
  if (restart.kind === 'silent') return `lacks ${restart.missingBlocks}`;
  return restart.kind === 'hangs' ? restart.cause : restart.kind;
}

describe('a restored sequencer', () => {
  test.each([
    [34, 'lacks 1'],
    [35, 'starts'],
    [36, 'starts'],
  ])('at block 35, with an orderer at block %i: %s', (block, expected) => {
    expect(predict(buildOrderer(block), buildSequencer(35))).toBe(expected);
  });

  test.each([
    ['749999', 'starts'],
    ['749998', 'unknown-topology'],
    [undefined, 'starts'],
  ])('whose newest event is at %s, with an epoch whose topology is of 1000000: %s', (ownEventTime, expected) => {
    expect(predict(buildOrderer(35), buildSequencer(35, { ownEventTime }), { hasPeer: true })).toBe(expected);
  });

  test.each([
    [3, 29, 30, 'successor-at-epoch-end'],
    [3, 30, 29, 'successor-at-epoch-end'],
    [3, 30, 30, 'starts'],
    [2, 20, 20, 'successor-at-epoch-end'],
    [2, 19, 19, 'starts'],
    [1, 29, 29, 'starts'],
  ])('of a new successor in epoch %i, with the blocks %i and %i: %s', (number, block, height, expected) => {
    const orderer = buildOrderer(block, { epoch: { ...EPOCH, number } });
    const successor = { isSuccessor: true, ownEventTime: undefined };

    expect(predict(orderer, buildSequencer(height, successor), { hasPeer: true })).toBe(expected);
    expect(predict(orderer, buildSequencer(height, { isSuccessor: true }), { hasPeer: true })).toBe('starts');
    expect(predict(orderer, buildSequencer(height, { ownEventTime: undefined }), { hasPeer: true })).toBe('starts');
  });

  test.each([
    [3, 37, 39, 'topology-change-in-gap'],
    [3, 37, 38, 'lacks 1'],
    [3, 38, 40, 'lacks 2'],
    [4, 35, 49, 'topology-change-in-gap'],
    [4, 35, 48, 'lacks 13'],
    [2, 20, 45, 'lacks 25'],
    [undefined, 35, 45, 'lacks 10'],
  ])('with a topology change in epoch %s, and the blocks %i and %i: %s', (topologyEpoch, block, height, expected) => {
    const orderer = buildOrderer(block, { topologyEpoch });

    expect(predict(orderer, buildSequencer(height))).toBe(expected);
    expect(predict(orderer, buildSequencer(height), { hasPeer: true })).toBe('starts');
  });

  test.each([
    [39, 41, '2000001', 'topology-change-in-gap'],
    [39, 41, '2000000', 'lacks 2'],
    [39, 41, undefined, 'lacks 2'],
    [39, 39, '2000001', 'starts'],
    [40, 41, '2000001', 'lacks 1'],
  ])('whose orderer has made block %i of %i again at %s: %s', (block, height, outputTime, expected) => {
    expect(predict(buildOrderer(block, { topologyEpoch: 3, outputTime }), buildSequencer(height))).toBe(expected);
  });

  test('whose orderer runs again is judged by the block at which that was restored', () => {
    const orderer = buildOrderer(38, { topologyEpoch: 3 });

    expect(predict(orderer, buildSequencer(41), { restoredBlock: 37 })).toBe('topology-change-in-gap');
  });
});

describe('the peers of a sequencer at block 35', () => {
  function buildPair(identity: string, block: number, height: number, serial = 0, peers?: string[]): RestoredPair {
    const counter = { name: 'position', scope: `sync::ab::34-${serial}`, value: '1', unit: 'microseconds', source: '' };
    const reading = { status: 'known', role: 'sequencer', identity, peers, counters: [counter] } as KnownReading;
    return { reading, orderer: buildOrderer(block), sequencer: buildSequencer(height) };
  }
  const own = buildPair('a', 30, 35, 0, ['b', 'c']);
  const behind = buildPair('b', 34, 34);

  test.each<[string, RestoredPair[], boolean]>([
    ['one is not restored', [behind], true],
    ['the last orderer has them', [behind, buildPair('c', 35, 20)], true],
    ['only a sequencer has them', [behind, buildPair('c', 34, 40)], false],
    ['only another generation of one is restored', [behind, buildPair('c', 1, 1, 1)], true],
    ['only a stranger has them', [buildPair('d', 50, 50), behind, buildPair('c', 30, 30)], false],
  ])('supply the missing blocks, or not, if %s', (_case, others, expected) => {
    expect(hasPeerWithBlocks(own, [own, { ...own, reading: undefined }, ...others])).toBe(expected);
  });

  test('do not exist unless its database names them', () => {
    expect(hasPeerWithBlocks(buildPair('a', 30, 35), [])).toBe(false);
    expect(hasPeerWithBlocks({ ...own, reading: undefined }, [])).toBe(false);
  });
});

test('a quorum is all of up to three sequencers, and otherwise two thirds', () => {
  expect([1, 2, 3, 4, 5, 6, 7].map(getQuorumSize)).toEqual([1, 2, 3, 3, 4, 4, 5]);
});

test('an idle network takes five seconds for each missing block, and for the first new one', () => {
  expect(getSilenceSeconds(3)).toBe(20);
});
