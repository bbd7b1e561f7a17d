import { describe, expect, test } from '@jest/globals';
import { describeForkRisk, describeRestartProblem } from '#protocols/canton/orderer/advice.ts';
import {
  findForkRisks,
  findRestartProblems,
  listQuorumPairs,
  type SynchronizerPart,
} from '#protocols/canton/orderer/outlook.ts';
import { hasPeerWithBlocks } from '#protocols/canton/orderer/restart.ts';

const getScope = (serial: number): string => `net::1220::35-${serial}`;

interface Setup extends Partial<SynchronizerPart> {
  readonly peers?: readonly string[];
  readonly serial?: number;
}

const BASE = { node: 'a', isRestored: true, at: 0, state: {}, isExact: true, expectsPeers: false };

function sequencer(height: number, { peers, serial = 0, ...more }: Setup = {}): SynchronizerPart {
  const counters = [
    { name: 'position', scope: getScope(serial), value: `${height}`, unit: 'microseconds', source: '' },
    { name: 'block-height', value: `${height}`, unit: 'block', source: '' },
  ] as const;
  const identity = `SEQ::${more.node ?? 'a'}`;
  const listed = peers && { peers: peers.map((peer) => `SEQ::${peer}`) };
  const reading = {
    status: 'known' as const,
    role: 'sequencer',
    identity,
    counters: [...counters],
    members: [],
    ...listed,
  };
  return { ...BASE, component: 'sequencer', role: 'sequencer', reading, ...more };
}

function orderer(block: number, more: Partial<SynchronizerPart> = {}): SynchronizerPart {
  const counters = [{ name: 'block-number', value: `${block}`, unit: 'block' as const, source: '' }];
  const reading = { status: 'known' as const, role: 'cantonbft', identity: null, counters };
  return { ...BASE, component: 'cantonbft', role: 'cantonbft', reading, ...more };
}

const listKinds = (...parts: SynchronizerPart[]) => findRestartProblems(parts).map(({ kind }) => kind);
const UNREAD = { reading: undefined, isExact: false };

describe('one sequencer', () => {
  test('a gap is described with its silence, and with what must not be done', () => {
    expect(findRestartProblems([orderer(100), sequencer(3100)]).map(describeRestartProblem)).toEqual([
      expect.stringMatching(
        /a\/sequencer lacks 3000 blocks.*for about 4 h 10 min\. Until a ping succeeds, make no topology change/,
      ),
    ]);
    expect(listKinds(orderer(100), sequencer(100))).toEqual([]);
  });

  test('a restored orderer lacks the blocks of its surviving sequencer', () => {
    expect(listKinds(orderer(100), sequencer(200, { isRestored: false }))).toEqual(['gap']);
    expect(listKinds(orderer(100, { isRestored: false }), sequencer(200, { isRestored: false }))).toEqual([]);
  });

  test('separate snapshots lack the blocks of the time between them, and one snapshot lacks none', () => {
    const later = { ...UNREAD, at: 240_000 };
    expect(findRestartProblems([orderer(0, UNREAD), sequencer(0, later)])).toMatchObject([
      { kind: 'earlier', seconds: 240 },
    ]);
    expect(listKinds(orderer(0, { ...UNREAD, snapshot: 's' }), sequencer(0, { ...later, snapshot: 's' }))).toEqual([]);
    expect(listKinds(orderer(0, later), sequencer(0, UNREAD))).toEqual([]);
  });

  test('points in time of two logs are not checked, unless a peer has the blocks', () => {
    const inLog = (log: string) => ({ ...UNREAD, log });
    expect(listKinds(orderer(0, inLog('a')), sequencer(0, inLog('b')))).toEqual(['unread']);
    expect(listKinds(orderer(0, inLog('a')), sequencer(0, inLog('a')))).toEqual([]);
    expect(listKinds(orderer(0, inLog('a')), sequencer(0, { ...inLog('b'), expectsPeers: true }))).toEqual([]);
  });

  test('a surviving peer has the missing blocks, and a super validator is expected to have one', () => {
    expect(listKinds(orderer(100), sequencer(200, { peers: ['b'] }))).toEqual([]);
    expect(listKinds(orderer(0, UNREAD), sequencer(0, { ...UNREAD, at: 9000, expectsPeers: true }))).toEqual([]);
    expect(listKinds(orderer(100), sequencer(200, { expectsPeers: true }))).toEqual(['gap']);
  });

  test('a snapshot of a new successor may not start, until that has had an event', () => {
    const epoch = { number: 7, firstBlock: 70, length: 10, topologyTime: '1' };
    const toPart = (ownEventTime?: string) => {
      const state = {
        orderer: { outputBlock: 72, completedBlock: 72, epoch },
        sequencer: { height: 72, isSuccessor: true, ownEventTime },
      };
      return sequencer(72, { serial: 1, isExact: false, state });
    };
    expect(listKinds(toPart())).toEqual(['may-hang']);
    expect(listKinds(toPart('5'))).toEqual([]);
    expect(listKinds({ ...toPart(), isExact: true })).toEqual([]);
  });

  test('a backup with only heights is suspect if it has a successor at the last block of an epoch', () => {
    expect(listKinds(sequencer(69, { serial: 1 }))).toEqual(['may-hang']);
    expect(listKinds(sequencer(70, { serial: 1 }))).toEqual([]);
    expect(listKinds(sequencer(69))).toEqual([]);
  });

  test('the generation that an upgrade has ended is not judged', () => {
    const successor = sequencer(900, { component: 'sequencer-1', serial: 1 });
    expect(listKinds(orderer(100, { reads: 'sequencer' }), sequencer(200), successor)).toEqual([]);
  });
});

describe('several sequencers', () => {
  /** Each is a node of its own. `total`: with those that survive. */
  function restore(heights: readonly number[], total = heights.length): SynchronizerPart[] {
    const names = ['a', 'b', 'c', 'd'].slice(0, total);
    return heights.map((height, at) => sequencer(height, { node: names[at] ?? '', peers: names.toSpliced(at, 1) }));
  }
  const listAhead = (parts: SynchronizerPart[]) =>
    findForkRisks(parts).map(({ ahead }) => ahead.map(({ node }) => node));

  test('two or three catch up from the newest, if its orderer has all of its blocks', () => {
    expect(listAhead(restore([100, 200, 300]))).toEqual([]);
    expect(listKinds(...restore([100, 200]), orderer(50), orderer(200, { node: 'b' }))).toEqual([]);
  });

  test('two can fork if no orderer has the newest blocks', () => {
    expect(listAhead([...restore([100, 200]), orderer(50), orderer(150, { node: 'b' })])).toEqual([['b']]);
  });

  test('four can fork if a quorum is behind the newest', () => {
    expect(findForkRisks(restore([100, 100, 200, 300])).map(describeForkRisk)).toEqual([
      expect.stringMatching(
        /can fork: a\/sequencer, b\/sequencer, c\/sequencer can order the newest blocks of d\/sequencer/,
      ),
    ]);
    expect(listAhead(restore([100, 200, 300, 300]))).toEqual([]);
  });

  test('three of four outvote the survivor, and two of four catch up', () => {
    expect(listAhead(restore([100, 100, 100], 4))).toEqual([[]]);
    expect(listAhead(restore([100, 100], 4))).toEqual([]);
  });

  test('a recovery counts on a restored peer only if its orderer has the blocks', () => {
    const epoch = { number: 1, firstBlock: 10, length: 10, topologyTime: '1' };
    const toPair = (part: SynchronizerPart | undefined, block: number, height: number) => ({
      reading: part?.reading,
      orderer: { outputBlock: block, completedBlock: block, epoch },
      sequencer: { height, isSuccessor: false },
    });
    const [first, second] = restore([100, 200]);
    const older = toPair(first, 50, 100);
    const newer = toPair(second, 150, 200);

    expect(hasPeerWithBlocks(older, [older, newer])).toBe(true);
    expect(hasPeerWithBlocks(newer, [older, newer])).toBe(false);
    expect(hasPeerWithBlocks(newer, [newer])).toBe(true);
  });

  test('only a quorum can deliver a block in a restore test', () => {
    expect(listQuorumPairs(restore([1]))).toHaveLength(1);
    expect(listQuorumPairs(restore([1, 1], 3))).toHaveLength(0);
    expect(listQuorumPairs(restore([1, 1, 1], 4))).toHaveLength(3);
  });
});
