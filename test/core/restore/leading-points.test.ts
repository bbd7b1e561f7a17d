import { expect, test } from '@jest/globals';
import { choosePointsWithLeaders } from '#core/restore/leading-points.ts';

/** Takes and returns seconds. */
function choose(at: number | 'latest', ends: Record<'sequencer' | 'orderer', number>, isLone = true) {
  const toLog = (id: string, end: number) => ({
    id,
    spans: [{ from: 0, to: end * 1000 + 1 }],
    sources: id === 'sequencer' ? [] : ['sequencer'],
  });
  const logs = [toLog('participant', 9000), toLog('orderer', ends.orderer), toLog('sequencer', ends.sequencer)];
  const leaders = isLone ? [{ id: 'orderer', sequencer: 'sequencer' }] : [];

  const points = choosePointsWithLeaders(at === 'latest' ? at : at * 1000, logs, leaders);
  return Object.fromEntries([...points].map(([id, point]) => [id, point.at / 1000]));
}

test('an orderer without peers goes to its sequencer’s time, and one with peers to an earlier one', () => {
  const ends = { sequencer: 5000, orderer: 5000 };
  expect(choose(1000, ends)).toEqual({ participant: 940, sequencer: 1000, orderer: 1000 });
  expect(choose(1000, ends, false)).toEqual({ participant: 940, sequencer: 1000, orderer: 940 });
});

test('the latest point of a sequencer is one that its orderer’s log covers', () => {
  expect(choose('latest', { sequencer: 5000, orderer: 4800 })).toEqual({
    participant: 4739,
    sequencer: 4799,
    orderer: 4799,
  });
  expect(choose('latest', { sequencer: 4800, orderer: 5000 })).toMatchObject({ sequencer: 4800, orderer: 4800 });
});

test('the sequencer of a stopped node keeps its last commits', () => {
  expect(choose('latest', { sequencer: 5000, orderer: 4996 })).toMatchObject({ sequencer: 5000, orderer: 4996 });
  expect(choose('latest', { sequencer: 5000, orderer: 5004 })).toMatchObject({ sequencer: 5000, orderer: 5000 });
});

test('a sequencer does not give up hours of transactions for an orderer whose log has ended', () => {
  expect(choose('latest', { sequencer: 9000, orderer: 1000 })).toMatchObject({ sequencer: 9000, orderer: 1000 });
});
