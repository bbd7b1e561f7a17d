import { describe, expect, test } from '@jest/globals';
import {
  type ComponentReading,
  type Counter,
  evaluateInvariants,
  type Invariant,
  type InvariantInput,
  type KnownReading,
  matchesCapturedPositions,
  matchesRecordedReading,
  type Reading,
  restrictInvariantsToDeclaredSources,
} from '#core/sets/positions.ts';

// Every reading has two scopes, and every set two sources, so that a check of only the first would be noticed.

const buildCounter = (value: number, scope = 'b', more: Partial<Counter> = {}): Counter => ({
  name: 'end',
  scope,
  value: String(value),
  unit: 'offset',
  source: 'table',
  ...more,
});
const buildReading = (role: string, value: number, more: Partial<KnownReading> = {}): KnownReading => ({
  status: 'known',
  role,
  identity: 'bank',
  counters: [buildCounter(1, 'a'), buildCounter(value)],
  ...more,
});
const UNKNOWN: Reading = { status: 'unknown', reason: 'its schema is too new' };

describe('a restored database', () => {
  const recorded = buildReading('ledger', 7, { members: ['one'], migration: 1 });
  const withSecond = (counter: Counter) => ({ counters: [buildCounter(1, 'a'), counter] });

  test.each<[string, Partial<KnownReading>, boolean]>([
    ['nothing else', {}, true],
    ['a field that was not recorded', { peers: ['two'] }, true],
    ['a counter from another table', withSecond(buildCounter(8, 'b', { source: 'other' })), true],
    ['another counter from another table', withSecond(buildCounter(7, 'b', { name: 'other', source: 'other' })), false],
    ['another scope from another table', withSecond(buildCounter(7, 'c', { source: 'other' })), false],
    ['a further counter', { counters: [...recorded.counters, buildCounter(1, 'c')] }, false],
    ['another role', { role: 'app' }, false],
    ['other members', { members: [] }, false],
    ['no migration', { migration: undefined }, false],
  ])('with %s matches its dump, or not', (_case, change, expected) => {
    expect(matchesRecordedReading(recorded, { ...recorded, ...change })).toBe(expected);
  });

  test('matches an unknown position only if it is the same, or an app that has become readable', () => {
    const current = [UNKNOWN, buildReading('app', 1), recorded];

    expect(current.map((each) => matchesRecordedReading(UNKNOWN, each))).toEqual([true, true, false]);
    expect(matchesRecordedReading(recorded, UNKNOWN)).toBe(false);
  });

  test('matches a physical backup only with its role, and with each of its counters in range', () => {
    const withEpoch = (end: number, epoch: number, role = 'ledger') =>
      buildReading(role, 0, { counters: [buildCounter(end), buildCounter(epoch, 'b', { name: 'epoch' })] });
    const current = [withEpoch(8, 2), withEpoch(8, 4), withEpoch(8, 2, 'app'), UNKNOWN];

    const matches = current.map((each) => matchesCapturedPositions(withEpoch(7, 1), withEpoch(9, 3), each));

    expect(matches).toEqual([true, false, false, false]);
  });
});

describe('a set with an app and two ledgers', () => {
  const LAW: Invariant = {
    id: 'app-behind',
    lower: { role: 'app', counter: 'end' },
    upper: { role: 'ledger', counter: 'end' },
    withinNode: true,
    runningLead: 2,
    broken: 'the app is ahead',
  };
  type Change = Partial<ComponentReading>;
  const app = (value: number, more?: Partial<KnownReading>): Change => ({ reading: buildReading('app', value, more) });
  const ledger = (value: number, more?: Partial<KnownReading>): Change => ({
    reading: buildReading('ledger', value, more),
  });
  const pruned = (bound: number) => ledger(9, { servesFrom: [buildCounter(0, 'a'), buildCounter(bound)] });
  const SNAPSHOT: Change = { inSnapshot: true };
  const ORDER_ONLY = app(0, { orderOnly: true, counters: [] });
  const BOTH = [
    ['app', 'one'],
    ['app', 'two'],
  ] as const;

  function judge([reader, first, second]: readonly Change[], more: Partial<InvariantInput> = {}): string {
    const readings = [
      { component: 'app', role: 'app', ...reader },
      { component: 'one', role: 'ledger', ...first },
      { component: 'two', role: 'ledger', ...second },
    ];
    return evaluateInvariants({ laws: [LAW], sameIdentity: [], readings, ...more }).status;
  }

  test.each<[string, string, Change[], Partial<InvariantInput>]>([
    ['no lead', 'proven', [app(5), ledger(9), ledger(5)], {}],
    ['a lead over the second', 'violated', [app(6), ledger(9), ledger(5)], {}],
    ['a lead that a running node has', 'proven', [app(7), ledger(9), ledger(5)], { allowsLead: true }],
    ['a greater lead', 'violated', [app(8), ledger(9), ledger(5)], { allowsLead: true }],
    [
      'a lead over a stranger',
      'proven',
      [app(6, { readsFrom: ['bank'] }), ledger(9), ledger(5, { identity: 'x' })],
      {},
    ],
    ['a lead over its source', 'violated', [app(6, { readsFrom: ['x'] }), ledger(9), ledger(5, { identity: 'x' })], {}],
    ['no source of its own', 'violated', [app(5, { readsFrom: ['x'] }), ledger(9), ledger(9)], {}],
    ['sources that have both pruned', 'unknown', [app(5), pruned(6), pruned(7)], {}],
    ['one source that can serve it', 'proven', [app(5), pruned(6), pruned(5)], {}],
    ['a source without positions', 'unknown', [app(5), ledger(9), ledger(0, { counters: [] })], {}],
    ['an absent source', 'proven', [app(5), ledger(9), { absent: true }], {}],
    ['a later snapshot', 'proven', [app(5), ledger(9), SNAPSHOT], { order: BOTH }],
    ['only later snapshots', 'proven', [app(5), SNAPSHOT, SNAPSHOT], { order: BOTH }],
    ['a snapshot out of order', 'unknown', [app(5), ledger(9), SNAPSHOT], { order: [BOTH[0], ['one', 'two']] }],
    ['a snapshot without an order', 'unknown', [app(5), ledger(9), SNAPSHOT], {}],
    ['no position, but an order', 'proven', [ORDER_ONLY, ledger(9), SNAPSHOT], { order: BOTH }],
    [
      'no position, and half an order',
      'unknown',
      [ORDER_ONLY, ledger(9), SNAPSHOT],
      { order: [BOTH[0], ['one', 'two']] },
    ],
    [
      'no position that its law needs',
      'unknown',
      [ORDER_ONLY, ledger(9), SNAPSHOT],
      { laws: [{ ...LAW, needsPosition: true }] },
    ],
  ])('with %s is %s', (_case, status, changes, more) => {
    expect(judge(changes, more)).toBe(status);
  });

  test.each([
    ['one', LAW, 'proven'],
    ['two', LAW, 'violated'],
    [undefined, LAW, 'violated'],
    ['one', { id: LAW.id, lower: LAW.lower, upper: LAW.upper, broken: LAW.broken }, 'violated'],
  ])('whose app reads %s is compared with that alone, if the law is within a node (%#)', (reads, law, status) => {
    const components = [
      { component: 'other', role: 'app', reads: 'two' },
      { component: 'app', role: 'app', reads },
      ...['one', 'two'].map((component) => ({ component, role: 'ledger' })),
    ];
    const laws = restrictInvariantsToDeclaredSources(components, [law]);

    expect(judge([app(6), ledger(9), ledger(5)], { laws })).toBe(status);
  });
});
