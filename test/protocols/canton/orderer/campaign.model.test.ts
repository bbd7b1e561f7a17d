import { expect, test } from '@jest/globals';
import { chooseMoment, type SnapshotTaker } from '#protocols/canton/orderer/moment.ts';
import { predictRestart } from '#protocols/canton/orderer/restart.ts';
import { queryRestartState } from '#protocols/canton/orderer/state.ts';
import { createSeededRandom, type SeededRandom } from '#test/support/seeded-random.ts';
import { listSeeds } from '#test/support/seeds.ts';
import { OrdererModel, type Outcome, type Progress } from '#test/support/sets/orderer-model.ts';
import { queryRows, type Tables } from '#test/support/sets/row-facts.ts';

const NETWORKS = [
  { name: 'a synchronizer with new parties', isSuccessor: false, changeRate: 0.05 },
  { name: 'a successor without a topology change', isSuccessor: true, changeRate: 0 },
  { name: 'a successor with its first parties', isSuccessor: true, changeRate: 0.02 },
];

function startNetwork(seed: number, network: (typeof NETWORKS)[number]) {
  const random = createSeededRandom(seed);
  const model = new OrdererModel(random, network);
  model.run(80 + random.below(500));
  return { random, model };
}

/** The network runs on while a snapshot is taken and read. */
function openTaker(model: OrdererModel, random: SeededRandom, toTables: (at: Progress) => Tables) {
  const taker: SnapshotTaker & { at: Progress } = {
    at: { ...model.now },
    begin: async () => {
      model.run(random.below(4));
      taker.at = { ...model.now };
    },
    queryFacts: queryRows(() => {
      model.run(random.below(2));
      return toTables(taker.at);
    }),
  };
  return taker;
}

function createClock(onPause: () => void) {
  const clock = { now: 0, waits: 0 };
  const pause = async (milliseconds: number) => {
    clock.now += milliseconds;
    onPause();
  };
  return { clock, ports: { elapsed: () => clock.now, pause, onWait: () => void (clock.waits += 1) } };
}

test.each(NETWORKS)('every backup of $name comes back, with the orderer in its own database', async (network) => {
  for (const seed of listSeeds(150)) {
    const { random, model } = startNetwork(seed, network);
    const member = model.now.member;
    const orderer = openTaker(model, random, (at) => model.toOrdererTables(at));
    const sequencer = openTaker(model, random, (at) => model.toSequencerTables(at));
    const isInOrder = async () => orderer.at.output <= sequencer.at.height && member <= sequencer.at.watermark;

    const request = { orderer, sequencer, hasPeer: false, prepareOrderCheck: async () => isInOrder };
    const moment = await chooseMoment(request, createClock(() => model.step()).ports);

    const outcome = model.restart(orderer.at, sequencer.at);
    expect({ seed, moment, outcome, isInOrder: await isInOrder() }).toEqual({
      seed,
      moment: 'starts',
      outcome: 'starts',
      isInOrder: true,
    });
  }
});

test.each(NETWORKS)('every backup of $name comes back in the default layout', async (network) => {
  for (const seed of listSeeds(150)) {
    const { random, model } = startNetwork(seed, network);
    const both = openTaker(model, random, (at) => ({ ...model.toOrdererTables(at), ...model.toSequencerTables(at) }));

    await chooseMoment({ orderer: both, sequencer: both, hasPeer: false }, createClock(() => model.step()).ports);
    expect({ seed, outcome: model.restart(both.at, both.at) }).toEqual({ seed, outcome: 'starts' });
  }
});

test('the prediction agrees with the model for snapshots at any two moments, and finds each cause', async () => {
  const seen = new Set<string>();
  for (const seed of listSeeds(400)) {
    for (const network of NETWORKS) {
      const { random, model } = startNetwork(seed, network);
      const first = { ...model.now };
      model.run(random.below(3) * random.below(60));
      const [ofOrderer, ofSequencer] = seed % 3 === 0 ? [model.now, first] : [first, model.now];

      const { orderer } = await queryRestartState(queryRows(() => model.toOrdererTables(ofOrderer)));
      const { sequencer } = await queryRestartState(queryRows(() => model.toSequencerTables(ofSequencer)));
      if (orderer === undefined || sequencer === undefined) throw new Error('the rows have both states');

      const restart = predictRestart({ orderer, sequencer, hasPeer: false });
      expect({ seed, network, kind: restart.kind }).toEqual({
        seed,
        network,
        kind: model.restart(ofOrderer, ofSequencer),
      });
      seen.add(restart.kind === 'hangs' ? restart.cause : restart.kind);
    }
  }
  expect([...seen].toSorted()).toEqual([
    'silent',
    'starts',
    'successor-at-epoch-end',
    'topology-change-in-gap',
    'unknown-topology',
  ]);
});

test('with the orderer a whole dump before its sequencer, as in 0.9.0, no backup starts at once', () => {
  const outcomes = new Set<Outcome>();
  for (const seed of listSeeds(100)) {
    const { model } = startNetwork(seed, { name: '', isSuccessor: false, changeRate: 0.05 });
    const orderer = { ...model.now };
    model.run(80);
    outcomes.add(model.restart(orderer, model.now));
  }
  expect([...outcomes].toSorted()).toEqual(['hangs', 'silent']);
});

test('a backup of a stopped successor at the end of an epoch waits for a minute, and is then taken', async () => {
  const { random, model } = startNetwork(1, { name: '', isSuccessor: true, changeRate: 0 });
  while (model.restart(model.now, model.now) !== 'hangs') model.step();
  const stopped = { ...model.now };
  const both = openTaker(model, random, () => ({
    ...model.toOrdererTables(stopped),
    ...model.toSequencerTables(stopped),
  }));
  const { clock, ports } = createClock(() => {});

  expect(await chooseMoment({ orderer: both, sequencer: both, hasPeer: false }, ports)).toBe('late');
  expect(clock.now).toBeGreaterThan(59_000);
  expect(clock).toMatchObject({ now: expect.closeTo(60_000, -3), waits: 1 });
  expect(clock.now).toBeLessThanOrEqual(60_000);
});
