import { describe, expect, test } from '@jest/globals';
import { buildReaderSourceLinks, type Part, type State } from '#core/restore/fit.ts';
import type { Reading } from '#core/sets/positions.ts';
import { canton } from '#protocols/canton/canton.ts';

const snapshot = (set: string, at: number): State => ({ choice: { kind: 'set', set }, at, until: at + 1 });

/** The kind of trouble that each state of the reader has with the source's first state. */
function listTroubles(reader: Part, source: Part): Record<string, string> {
  const [link] = buildReaderSourceLinks([reader, source], canton.laws);
  return Object.fromEntries(
    reader.states.map(({ choice }, index) => [
      'set' in choice && choice.set,
      link?.findConflict(index, 0)?.kind ?? 'fits',
    ]),
  );
}

const sequencer = (states: readonly State[], more: Partial<Part> = {}): Part => ({
  id: 'sync/sequencer',
  node: 'sync',
  role: 'sequencer',
  states,
  ...more,
});
const participant = (states: readonly State[], more: Partial<Part> = {}): Part => ({
  id: 'bank/participant',
  node: 'bank',
  role: 'participant',
  states,
  ...more,
});

const readingAt = (name: string, milliseconds: number): Extract<Reading, { status: 'known' }> => ({
  status: 'known',
  role: 'any',
  identity: null,
  counters: [{ name, scope: 'sync', value: String(milliseconds * 1000), unit: 'microseconds', source: 'test' }],
});

describe('a participant’s snapshots after its sequencer was rolled back', () => {
  const source = sequencer([snapshot('sync/2', 900), snapshot('sync/1', 100)], {
    restored: [{ at: 300, set: 'sync/1' }],
  });
  const sets = [snapshot('after', 600), snapshot('between', 400), snapshot('lost', 200), snapshot('before', 90)];

  test('a Canton node’s snapshot is unusable if taken after the network’s rollback but before the node’s', () => {
    const reader = participant(sets, { restored: [{ at: 500, set: 'before' }] });
    expect(listTroubles(reader, source)).toEqual({ after: 'fits', between: 'undone', lost: 'undone', before: 'fits' });
  });

  test.each(['between', 'lost'])(
    'a participant restored to a snapshot that may have rolled-back events (%s) needs later ones confirmed',
    (set) => {
      expect(listTroubles(participant(sets, { restored: [{ at: 500, set }] }), source)).toMatchObject({
        after: 'unconfirmed',
      });
    },
  );

  test('after a Canton node’s restore is undone, restoring from its later snapshots needs confirmation', () => {
    const reader = participant(sets, { restored: [{ at: 450, set: 'before', undone: 500 }] });
    expect(listTroubles(reader, source)).toMatchObject({ after: 'unconfirmed' });
  });

  test('a Canton node’s backups stay restorable if the node was rolled back before the network’s rollback', () => {
    const first = { at: 250, set: 'before' };
    expect(listTroubles(participant(sets, { restored: [first] }), source)).toMatchObject({
      after: 'fits',
      between: 'fits',
    });
    const twice = participant(sets, { restored: [first, { at: 500, set: 'before' }] });
    expect(listTroubles(twice, source)).toMatchObject({ after: 'fits', between: 'undone' });
  });

  test('restoring a Canton node’s snapshot needs confirmation if its network was rolled back without it', () => {
    const list = (more: Partial<Part>) => listTroubles(participant(sets.slice(0, 2), more), source);
    expect(list({})).toEqual({ after: 'unconfirmed', between: 'unconfirmed' });
    expect(list({ fitted: [250] })).toEqual({ after: 'unconfirmed', between: 'unconfirmed' });
    expect(list({ fitted: [450] })).toEqual({ after: 'fits', between: 'fits' });
    expect(list({ acceptsUnconfirmed: true })).toEqual({ after: 'fits', between: 'fits' });
  });

  test('a user cannot force a restore from a Canton snapshot that has events the network has rolled back', () => {
    const reader = participant(sets, { restored: [{ at: 500, set: 'before' }], acceptsUnconfirmed: true });
    expect(listTroubles(reader, source)).toMatchObject({ between: 'undone' });
  });

  test('after a Canton network rollback, a dump whose last event was rolled back is flagged as unsafe', () => {
    const dump = (set: string, event: number): State => ({
      ...snapshot(set, 400),
      reading: readingAt('sequenced-ts', event),
    });
    const reader = participant([dump('idle', 80), dump('forked', 200), dump('running', 350)]);
    expect(listTroubles(reader, source)).toEqual({ idle: 'fits', forked: 'unconfirmed', running: 'fits' });
  });
});

describe('a sequencer that has pruned old events', () => {
  const now: State = { choice: { kind: 'stay' }, at: 900, reading: readingAt('position', 800) };
  const pruned = sequencer([
    { ...now, reading: { ...readingAt('position', 800), servesFrom: readingAt('position', 200).counters } },
  ]);
  const dumps = [199, 200].map(
    (event): State => ({ ...snapshot(`at ${event}`, 300), reading: readingAt('sequenced-ts', event) }),
  );

  test('a Canton participant’s backup is unusable if the network has pruned the events that follow it', () => {
    expect(listTroubles(participant(dumps), pruned)).toEqual({ 'at 199': 'pruned', 'at 200': 'fits' });
    expect(listTroubles(participant([snapshot('early', 150), snapshot('late', 250)]), pruned)).toEqual({
      early: 'pruned',
      late: 'fits',
    });
  });

  test('a Canton backup is usable if one sequencer deleted the events needed to catch up but another has them', () => {
    const [link] = buildReaderSourceLinks(
      [participant(dumps), pruned, sequencer([now], { id: 'other/sequencer', node: 'other' })],
      canton.laws,
    );
    expect(link).toMatchObject({ upper: 1 });
    expect(link?.findConflict(0, 0)).toBeUndefined();
  });
});
