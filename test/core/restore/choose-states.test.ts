import { describe, expect, test } from '@jest/globals';
import {
  chooseConsistentRestoreStates,
  type Decided,
  listUnreadPartsNeededForDecision,
} from '#core/restore/choose-states.ts';
import type { Part, State } from '#core/restore/fit.ts';
import type { EarlierRestore } from '#core/restore/timeline.ts';
import type { Counter } from '#core/sets/positions.ts';
import { canton } from '#protocols/canton/canton.ts';

const SECOND = 1_000_000;
const SCOPE = 'sync::1220::34-0';
const NOW = 100;

const counter = (name: string, value: number): Counter =>
  name.endsWith('offset') || name === 'ledger-end'
    ? { name, value: String(value), unit: 'offset', source: 'test' }
    : { name, scope: SCOPE, value: String(value * SECOND), unit: 'microseconds', source: 'test' };
const state = (role: string, at: number, choice: State['choice'], values: Record<string, number>): State => {
  const counters = Object.entries(values).map(([name, value]) => counter(name, value));
  return { at, choice, reading: { status: 'known', role, identity: null, counters } };
};
/** `sets`: positions in the order of their numbers. `now`: absent if the part is lost. */
function part(id: string, sets: readonly Record<string, number>[], now?: Record<string, number>): Part {
  const [node = '', role = ''] = id.split('/');
  const stored = sets.map((values, n) => state(role, n + 1, { kind: 'set', set: `${node}/${n + 1}` }, values));
  const present = now === undefined ? [] : [state(role, NOW, { kind: 'stay' }, now)];
  return { id, node, role, states: [...present, ...stored.toReversed()] };
}
const choose = (parts: readonly Part[]) =>
  chooseConsistentRestoreStates(parts, canton.laws, ['app', 'mediator', 'participant']);
const choices = ({ decisions }: Decided) =>
  Object.fromEntries(
    decisions.map(({ part: { id }, choice }) => [id, choice.kind === 'set' ? choice.set : choice.kind]),
  );
const reasons = ({ decisions }: Decided, id: string) =>
  decisions.find(({ part: each }) => each.id === id)?.rejected.map(({ why }) => why);

const sequencerSets = [{ position: 10 }, { position: 20 }];
const participantSets = [
  { 'sequenced-ts': 9, 'ledger-end': 90 },
  { 'sequenced-ts': 19, 'ledger-end': 190 },
];

describe('choosing backups after a loss', () => {
  test('a lost participant is restored from its newest backup, and nothing else changes', () => {
    const decided = choose([
      part('sync/sequencer', sequencerSets, { position: 30 }),
      part('sync/mediator', [{ 'sequenced-ts': 9 }], { 'sequenced-ts': 29 }),
      part('bank/participant', participantSets),
    ]);
    expect(decided.fits).toBe(true);
    expect(choices(decided)).toEqual({
      'sync/sequencer': 'stay',
      'sync/mediator': 'stay',
      'bank/participant': 'bank/2',
    });
    expect(decided.decisions.flatMap(({ rejected }) => rejected)).toEqual([]);
  });

  test('restoring a Canton sequencer rolls back only the nodes that have events its backup lacks', () => {
    const decided = choose([
      part('sync/sequencer', sequencerSets),
      part('bank/participant', participantSets, { 'sequenced-ts': 25.5, 'ledger-end': 250 }),
      part('bank/app', [{ 'ingested-offset': 85 }, { 'ingested-offset': 189 }], { 'ingested-offset': 249 }),
      part('idle/participant', participantSets, { 'sequenced-ts': 20, 'ledger-end': 4 }),
    ]);
    expect(decided.fits).toBe(true);
    expect(choices(decided)).toEqual({
      'sync/sequencer': 'sync/2',
      'bank/participant': 'bank/2',
      'bank/app': 'bank/2',
      'idle/participant': 'stay',
    });
    expect(reasons(decided, 'bank/participant')).toEqual(['it is 5.500000 s ahead of sync/sequencer of sync/2']);
    expect(reasons(decided, 'bank/app')).toEqual(['it is 59 ahead of bank/participant of bank/2']);
  });

  test('restoring a Canton participant also rolls back its app’s database, but never a running sequencer', () => {
    const decided = choose([
      part('sync/sequencer', sequencerSets, { position: 15 }),
      part('bank/participant', participantSets),
      part('bank/app', [{ 'ingested-offset': 85 }, { 'ingested-offset': 189 }], { 'ingested-offset': 249 }),
    ]);
    expect(choices(decided)).toEqual({ 'sync/sequencer': 'stay', 'bank/participant': 'bank/1', 'bank/app': 'bank/1' });
    expect(reasons(decided, 'bank/participant')).toEqual(['it is 4.000000 s ahead of sync/sequencer as it is']);
  });
});

describe('when no consistent choice exists', () => {
  test('a restore plan flags another operator’s Canton node that has events the restored sequencer will lack', () => {
    const decided = choose([
      part('sync/sequencer', sequencerSets),
      part('sync/mediator', [{ 'sequenced-ts': 9 }], { 'sequenced-ts': 29 }),
      part('theirs/participant', [], { 'sequenced-ts': 29, 'ledger-end': 4 }),
    ]);
    expect(decided.fits).toBe(false);
    expect(choices(decided)).toEqual({
      'sync/sequencer': 'sync/2',
      'sync/mediator': 'sync/1',
      'theirs/participant': 'repair',
    });
    expect(reasons(decided, 'theirs/participant')).toEqual(['it is 9.000000 s ahead of sync/sequencer of sync/2']);
  });

  test('if a lost Canton sequencer has no usable backup, the restore plan does not roll back other nodes', () => {
    const { states, ...sequencer } = part('sync/sequencer', sequencerSets);
    const damaged = { ...sequencer, states: states.map((each) => ({ ...each, against: 'it is damaged' })) };
    const decided = choose([damaged, part('bank/participant', participantSets, { 'sequenced-ts': 29 })]);
    expect(choices(decided)).toEqual({ 'sync/sequencer': 'repair', 'bank/participant': 'stay' });
    expect(reasons(decided, 'sync/sequencer')).toEqual(['it is damaged', 'it is damaged']);
  });
});

test('restore skips a Canton participant’s backup that has events which the network has since rolled back', () => {
  const restored = { restored: [{ at: 2.5, set: 'sync/1' }] };
  const decided = choose([
    { ...part('sync/sequencer', sequencerSets, { position: 50 }), ...restored },
    part('bank/participant', participantSets),
  ]);
  expect(choices(decided)).toEqual({ 'sync/sequencer': 'stay', 'bank/participant': 'bank/1' });
  expect(reasons(decided, 'bank/participant')).toEqual([
    'it has events that an earlier restore has undone in sync/sequencer as it is',
  ]);
});

describe('a backup taken between the restores of the sequencer and of its participant', () => {
  const HOUR = 3600;
  /** All times in seconds. The sequencer was set back at 2 hours to its state at 1 hour. */
  const chosenWith = (restore: Partial<EarlierRestore>, newest: number) => {
    const at = (role: string, seconds: number, choice: State['choice'], values: Record<string, number>) =>
      state(role, seconds * 1000, choice, values);
    const sequencer = [
      at('sequencer', 4 * HOUR, { kind: 'stay' }, { position: 4 * HOUR }),
      at('sequencer', HOUR, { kind: 'set', set: 'sync/1' }, { position: HOUR - 2 }),
    ];
    const participant = [
      at('participant', 3 * HOUR, { kind: 'set', set: 'bank/2' }, { 'sequenced-ts': newest }),
      at('participant', 10, { kind: 'set', set: 'bank/1' }, { 'sequenced-ts': 9 }),
    ];
    const restored = [{ at: 2 * HOUR * 1000, set: 'sync/1', ...restore }];
    const decided = choose([
      { id: 'sync/sequencer', node: 'sync', role: 'sequencer', states: sequencer, restored },
      { id: 'bank/participant', node: 'bank', role: 'participant', states: participant },
    ]);
    return choices(decided)['bank/participant'];
  };
  const byLog = { to: HOUR * 1000 };
  const byStandby = { ...byLog, position: [counter('position', HOUR - 2)] };

  test.each([
    ['a restore from a backup', {}, 1.5 * HOUR],
    ['a restore from a backup that just missed an event', {}, HOUR - 1],
    ['a point-in-time restore', byLog, 1.5 * HOUR],
    ['a failover to a standby that just missed an event', byStandby, HOUR - 1],
    ['an undone restore whose events the participant has read', { undone: 9_000_000 }, 8000],
  ])('a restore skips a Canton backup with events that the network lost through %s', (_, restore, newest) => {
    expect(chosenWith(restore, newest)).toBe('bank/1');
  });

  test.each([
    ['older than the restored backup', {}, HOUR - 2],
    ['older than the restore’s target time', byLog, HOUR - 1],
    ['newer than the restore', byStandby, 2.5 * HOUR],
    ['one that undoing the restore brought back', { undone: 9_000_000 }, 1.5 * HOUR],
  ])(
    'after a Canton sequencer is restored, a participant’s backup stays usable if its last event is %s',
    (_, restore, newest) => {
      expect(chosenWith(restore, newest)).toBe('bank/2');
    },
  );
});

describe('the sequencer was restored from its first backup, and that was undone', () => {
  const restored = [{ at: 1.5, set: 'sync/1', undone: 2.5 }];
  const sequencer = { ...part('sync/sequencer', [{ position: 10 }], { position: 50 }), restored };
  // Captured before the restore, while it was in place, and after it was undone.
  const bank = part('bank/participant', [{ 'sequenced-ts': 9 }, { 'sequenced-ts': 11 }, { 'sequenced-ts': 49 }]);

  test('a restore skips a Canton backup that has events which the network has since discarded', () => {
    const { states, ...rest } = bank;
    const [newest, ...older] = states;
    expect(choices(choose([sequencer, bank]))).toMatchObject({ 'bank/participant': 'bank/3' });
    const decided = choose([
      sequencer,
      { ...rest, states: [{ ...newest, against: 'it is damaged' } as State, ...older] },
    ]);
    expect(choices(decided)).toMatchObject({ 'bank/participant': 'bank/1' });
  });
});

describe('snapshots have no positions, so their time decides', () => {
  const unread = ({ states, ...rest }: Part): Part => ({
    ...rest,
    states: states.map(({ reading: _, ...each }) => each),
  });

  test('a lost Canton participant is restored from its newest snapshot while its sequencer keeps running', () => {
    const decided = choose([
      unread(part('sync/sequencer', sequencerSets, { position: 30 })),
      unread(part('bank/participant', participantSets)),
    ]);
    expect(choices(decided)).toEqual({ 'sync/sequencer': 'stay', 'bank/participant': 'bank/2' });
  });

  test('after a Canton network is rolled back, a node is restored from a backup without the discarded events', () => {
    const bank = unread(part('bank/participant', participantSets));
    const sequencer = unread(part('sync/sequencer', [{ position: 10 }], { position: 50 }));
    const after = (restore: EarlierRestore) => choices(choose([{ ...sequencer, restored: [restore] }, bank]));
    expect(after({ at: 2.5, set: 'sync/1' })).toMatchObject({ 'bank/participant': 'bank/1' });
    expect(after({ at: 2.5, set: 'sync/1', to: 2.2 })).toMatchObject({ 'bank/participant': 'bank/2' });
    expect(after({ at: 2.5, set: 'sync/1', undone: 2.7 })).toMatchObject({ 'bank/participant': 'bank/2' });
  });

  test('restoring a Canton sequencer also restores a running participant if the two cannot be compared', () => {
    const decided = choose([
      unread(part('sync/sequencer', sequencerSets)),
      unread(part('bank/participant', participantSets, { 'sequenced-ts': 1 })),
    ]);
    expect(choices(decided)).toEqual({ 'sync/sequencer': 'sync/2', 'bank/participant': 'bank/2' });
    expect(reasons(decided, 'bank/participant')).toEqual([
      'it is later than sync/sequencer of sync/2, and no positions can be compared',
    ]);
  });
});

test('restoring a Canton sequencer also rolls back a participant whose ledger position cannot be read', () => {
  const { states, ...participant } = part('bank/participant', participantSets, { 'sequenced-ts': 1 });
  const [, ...sets] = states;
  const unread: State = { at: NOW, choice: { kind: 'stay' }, reading: { status: 'unknown', reason: 'no such table' } };
  const decided = choose([part('sync/sequencer', sequencerSets), { ...participant, states: [unread, ...sets] }]);
  expect(choices(decided)).toEqual({ 'sync/sequencer': 'sync/2', 'bank/participant': 'bank/2' });
  expect(reasons(decided, 'bank/participant')).toEqual([
    'its position cannot be compared with that of sync/sequencer of sync/2',
  ]);
});

test('a restore skips a Canton participant’s backup that is ahead of its sequencer’s backup (real data)', () => {
  // As recorded: the second set was captured with the sequencer first, and its restored participant stopped after 8 s.
  const at = (name: string, value: string): Counter => ({
    name,
    scope: SCOPE,
    value,
    unit: 'microseconds',
    source: 'test',
  });
  const recorded = (role: string, counters: readonly Counter[]): Part => ({
    id: `network/${role}`,
    node: 'network',
    role,
    states: counters.map((each, n): State => {
      const choice = { kind: 'set', set: `network/${2 - n}` } as const;
      return { choice, at: 2 - n, reading: { status: 'known', role, identity: null, counters: [each] } };
    }),
  });
  const decided = choose([
    recorded('participant', [at('sequenced-ts', '1795245965459317'), at('sequenced-ts', '1795245950350507')]),
    recorded('mediator', [at('sequenced-ts', '1795245965348877'), at('sequenced-ts', '1795245950950911')]),
    recorded('sequencer', [at('position', '1795245959889441'), at('position', '1795245951542327')]),
  ]);
  expect(choices(decided)).toEqual({
    'network/participant': 'network/1',
    'network/mediator': 'network/1',
    'network/sequencer': 'network/2',
  });
  expect(reasons(decided, 'network/participant')).toEqual(['it is 5.569876 s ahead of network/sequencer of network/2']);
});

describe('after an upgrade of the synchronizer', () => {
  const OLD = 'sync::1220::34-0';
  const NEW = 'sync::1220::35-1';
  type Times = Readonly<Record<string, number>>;
  /** `states`: positions by synchronizer; the first one is of now, if the part survives. */
  const upgraded = (id: string, survives: boolean, ...states: readonly Times[]): Part => {
    const [node = '', role = ''] = id.split('/');
    const name = role === 'sequencer' ? 'position' : 'sequenced-ts';
    const count = states.length - (survives ? 1 : 0);
    return {
      id,
      node,
      role,
      states: states.map((times, index): State => {
        const isNow = survives && index === 0;
        const seq = count - index + (survives ? 1 : 0);
        const counters = Object.entries(times).map(
          ([scope, value]): Counter => ({ name, scope, value: String(value), unit: 'microseconds', source: 'test' }),
        );
        return {
          at: isNow ? NOW : seq,
          choice: isNow ? { kind: 'stay' } : { kind: 'set', set: `${node}/${seq}` },
          reading: { status: 'known', role, identity: null, counters },
        };
      }),
    };
  };

  test('restoring a Canton sequencer to before a network upgrade rolls back nodes with newer events', () => {
    const decided = choose([
      upgraded('sync/sequencer', false, { [OLD]: 20 }),
      upgraded('bank/participant', true, { [OLD]: 19, [NEW]: 40 }, { [OLD]: 18 }),
      upgraded('idle/participant', true, { [OLD]: 19 }),
    ]);
    expect(choices(decided)).toEqual({
      'sync/sequencer': 'sync/1',
      'bank/participant': 'bank/1',
      'idle/participant': 'stay',
    });
    expect(reasons(decided, 'bank/participant')).toEqual([
      `it has events of ${NEW}, which sync/sequencer of sync/1 does not know yet`,
    ]);
  });

  test('a Canton backup from before a network upgrade is usable only while the old sequencer still runs', () => {
    const members = [
      upgraded('sync/sequencer', true, { [NEW]: 50 }, { [OLD]: 20 }),
      upgraded('bank/participant', false, { [OLD]: 18 }),
    ];
    const before = upgraded('before/sequencer', true, { [OLD]: 30 });
    expect(choose([...members, before])).toMatchObject({ fits: true });
    expect(choose(members)).toMatchObject({ fits: false });
    expect(choose([...members, upgraded('before/sequencer', true, { [OLD]: 17 })])).toMatchObject({ fits: false });
  });

  test('a Canton network upgrade does not affect restoring a node on another Canton network', () => {
    const decided = choose([
      upgraded('sync/sequencer', false, { [OLD]: 20 }),
      upgraded('bank/participant', true, { 'other::1220::35-1': 40 }),
    ]);
    expect(choices(decided)).toEqual({ 'sync/sequencer': 'sync/1', 'bank/participant': 'stay' });
  });
});

test('a restore plan reports an unreachable database only if reading it could change what is restored', () => {
  const unread = (id: string, sets: readonly Record<string, number>[]): Part => {
    const { states, ...rest } = part(id, sets);
    return { ...rest, states: [{ choice: { kind: 'stay' }, at: NOW, against: 'it cannot be read' }, ...states] };
  };
  const readers = [
    unread('bank/participant', participantSets),
    unread('bank/app', [{ 'ingested-offset': 85 }, { 'ingested-offset': 189 }]),
  ];
  const missed = (parts: readonly Part[]) => {
    const { decisions } = choose(parts);
    return listUnreadPartsNeededForDecision(
      decisions,
      canton.laws,
      new Set(parts.flatMap(({ id, states }) => (states[0]?.against ? id : []))),
    );
  };
  const sequencer = part('sync/sequencer', sequencerSets);
  const byLog: State = { choice: { kind: 'time', at: '2026-12-24T00:00:00Z' }, at: 50 };
  expect(missed([{ ...sequencer, states: [byLog, ...sequencer.states] }, ...readers])).toEqual([]);
  expect(missed([sequencer, ...readers])).toEqual(['bank/participant', 'bank/app']);
  expect(missed([unread('sync/sequencer', sequencerSets), part('bank/participant', participantSets)])).toEqual([
    'sync/sequencer',
  ]);
});
