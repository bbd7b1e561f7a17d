import { describe, expect, test } from '@jest/globals';
import { buildReaderSourceLinks, type Part, type State } from '#core/restore/fit.ts';
import type { Counter, Invariant, KnownReading } from '#core/sets/positions.ts';

const LAW: Invariant = {
  id: 'reader-behind',
  lower: { role: 'reader', counter: 'end' },
  upper: { role: 'source', counter: 'end' },
  broken: 'the reader is ahead',
};

const buildCounter = (value: number, scope = 'b', name = 'end'): Counter => ({
  name,
  scope,
  value: String(value),
  unit: 'offset',
  source: 'table',
});

/** Only the second of its scopes varies, and it also has a counter that the law does not name. */
const buildReading = (value: number, more: Partial<KnownReading> = {}): KnownReading => ({
  status: 'known',
  role: 'any',
  identity: 'one',
  counters: [buildCounter(0, 'a'), buildCounter(value), buildCounter(1000 - value, 'b', 'other')],
  ...more,
});

const now = (value: number, more?: Partial<KnownReading>): State => ({
  choice: { kind: 'stay' },
  at: 900,
  reading: buildReading(value, more),
});
const snapshot = (at: number, set = `set ${at}`): State => ({ choice: { kind: 'set', set }, at });
const dump = (at: number, value: number, more?: Partial<KnownReading>): State => ({
  ...snapshot(at),
  reading: buildReading(value, more),
});
const point = (at: number): State => ({ choice: { kind: 'time', at: String(at) }, at });

interface Setting {
  readonly law?: Partial<Invariant>;
  readonly reader?: Partial<Part>;
  readonly source?: Partial<Part>;
  /** The state of a second source. */
  readonly other?: State;
}

/** Compares a reader's state with the first of a source's states. */
function findConflict(reader: State, source: readonly State[], setting: Setting = {}): string {
  const parts: Part[] = [
    { id: 'n/reader', node: 'n', role: 'reader', states: [reader], ...setting.reader },
    { id: 'n/source', node: 'n', role: 'source', states: source, ...setting.source },
    ...(setting.other ? [{ id: 'n/other', node: 'n', role: 'source', states: [setting.other] }] : []),
  ];
  const link = buildReaderSourceLinks(parts, [{ ...LAW, ...setting.law }]).find(({ upper }) => upper === 1);
  return link === undefined ? 'not compared' : (link.findConflict(0, 0)?.kind ?? 'fits');
}

type Case = [name: string, expected: string, reader: State, source: State[], setting: Setting];
const expectConflict = (_name: string, expected: string, reader: State, source: State[], setting: Setting): void =>
  expect(findConflict(reader, source, setting)).toBe(expected);

describe('a reader with a position', () => {
  const lead = { law: { runningLead: 2 } };
  const stranger = now(5, { readsFrom: ['two'] });
  const named = now(9, { identity: 'two' });
  const servingFrom = (bound: number) => now(9, { servesFrom: [buildCounter(9, 'b', 'other'), buildCounter(bound)] });

  test.each<Case>([
    ['at its source’s position', 'fits', now(5), [dump(100, 5)], {}],
    ['one past it', 'ahead', now(6), [dump(100, 5)], {}],
    ['ahead as in a running node', 'fits', now(7), [now(5)], lead],
    ['further ahead', 'ahead', now(8), [now(5)], lead],
    ['that far ahead of a dump', 'ahead', now(6), [dump(100, 5)], lead],
    ['that far ahead in a dump', 'ahead', dump(100, 6), [dump(100, 5)], lead],
    ['of an unknown source', 'foreign', stranger, [now(9)], { other: now(9) }],
    ['of the node’s other source', 'fits', stranger, [now(1)], { other: named }],
    [
      'of another source than its config names',
      'foreign',
      stranger,
      [now(9)],
      { other: named, reader: { reads: 'n/source' } },
    ],
    ['of a source in another node', 'foreign', stranger, [now(9)], { other: named, reader: { node: 'm' } }],
    [
      'whose config names another source',
      'not compared',
      now(6),
      [now(5)],
      { law: { withinNode: true }, reader: { reads: 'n/other' } },
    ],
    ['without a shared scope', 'not compared', now(6), [now(5, { counters: [buildCounter(1, 'c')] })], {}],
    ['just after what was pruned', 'fits', now(5), [servingFrom(5)], {}],
    ['that both sources have pruned past', 'pruned', now(5), [servingFrom(6)], { other: servingFrom(6) }],
    ['that a surviving source can serve', 'fits', now(5), [servingFrom(6)], { other: servingFrom(5) }],
    ['that only a lost source could serve', 'pruned', now(5), [servingFrom(6)], { other: dump(100, 9) }],
  ])('%s: %s', expectConflict);
});

describe('a source that went back from 50 to 20, and has reached 60 since', () => {
  const history = [now(60), dump(300, 20), dump(200, 50), dump(100, 20)];
  const recorded = (set: string) => ({ source: { restored: [{ at: 250, set }] } });

  test.each<Case>([
    ['unrecorded, with a reader that has the lost events', 'undone', dump(210, 21), history, {}],
    ['unrecorded, with a reader before them', 'fits', dump(210, 20), history, {}],
    ['unrecorded, with a reader from afterwards', 'fits', dump(400, 30), history, {}],
    ['unrecorded, with both from before', 'fits', dump(150, 30), [dump(200, 50), dump(300, 20)], {}],
    ['but only stood still', 'fits', dump(210, 21), [now(60), dump(300, 20), dump(200, 20)], {}],
    ['recorded, with a reader that has the lost events', 'undone', dump(210, 21), history, recorded('set 100')],
    ['recorded, with a reader before them', 'fits', dump(210, 20), history, recorded('set 100')],
    ['recorded, with a reader from afterwards', 'fits', dump(400, 30), history, recorded('set 100')],
    ['to a backup that is gone', 'undone', dump(210, 20), history, recorded('gone')],
  ])('%s: %s', expectConflict);
});

describe('states without positions', () => {
  const shared = (at: number, digest: string): State => ({ ...snapshot(at), snapshot: digest });
  const orderOnly = { ...snapshot(200, 'one'), reading: buildReading(0, { orderOnly: true, counters: [] }) };
  const unread: State = { ...now(0), reading: { status: 'unknown', reason: 'too new' } };

  test.each<Case>([
    ['a snapshot as old as its source', 'fits', snapshot(100), [snapshot(100)], {}],
    ['a snapshot that ended after its source began', 'later', { ...snapshot(99), until: 101 }, [snapshot(100)], {}],
    ['one snapshot of both', 'fits', shared(101, 'same'), [shared(100, 'same')], {}],
    ['two snapshots', 'later', shared(101, 'one'), [shared(100, 'two')], {}],
    ['a survivor of a snapshot', 'later', now(1), [snapshot(100), dump(50, 9)], {}],
    ['a dump whose source also has a snapshot', 'ahead', dump(10, 10), [dump(50, 9), snapshot(100)], {}],
    ['an unreadable survivor of a dump', 'unread', unread, [dump(100, 5)], {}],
    ['an unreadable survivor of a survivor', 'fits', unread, [now(5)], {}],
    ['a survivor behind a point in time', 'fits', { ...now(1), isBehindPoints: true }, [point(100)], {}],
    ['the same survivor of a snapshot', 'later', { ...now(1), isBehindPoints: true }, [snapshot(100)], {}],
    ['another survivor of a point in time', 'later', now(1), [point(100)], {}],
    ['an app in its source’s backup', 'fits', orderOnly, [snapshot(100, 'one')], {}],
    ['an app in a later backup', 'later', orderOnly, [snapshot(100, 'two')], {}],
  ])('%s: %s', expectConflict);
});
