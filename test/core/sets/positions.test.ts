import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import {
  type ComponentReading,
  type Counter,
  evaluateInvariants,
  formatMicrosAsSeconds,
  type Invariant,
  type Reading,
  restrictInvariantsToDeclaredSources,
  Verdict,
} from '#core/sets/positions.ts';
import { formatIsoMicroseconds } from '#core/text/format-counter.ts';

const law: Invariant = {
  id: 'reader-before-source',
  lower: { role: 'reader', counter: 'read' },
  upper: { role: 'source', counter: 'written' },
  broken: 'it forks',
};
const second: Invariant = { ...law, id: 'auditor-before-source', lower: { role: 'auditor', counter: 'read' } };

const counter = (name: string, value: bigint, more: Partial<Counter> = {}): Counter => ({
  name,
  value: String(value),
  unit: 'offset',
  source: 'table.column',
  ...more,
});
const known = (component: string, role: string, ...counters: Counter[]): ComponentReading => ({
  component,
  role,
  reading: { status: 'known', role, identity: null, counters },
});
const reader = (value: bigint, more?: Partial<Counter>, name = 'reader') =>
  known(name, 'reader', counter('read', value, more));
const source = (value: bigint, more?: Partial<Counter>, name = 'source') =>
  known(name, 'source', counter('written', value, more));
const judged = (readings: ComponentReading[], laws: Invariant[] = [law, second]) =>
  evaluateInvariants({ laws, sameIdentity: [], readings });

describe('comparing the databases’ ledger positions', () => {
  test('a backup is consistent if a database and the one it reads events from are at the same position', () => {
    expect(judged([reader(5n), source(5n)])).toMatchObject({ status: 'proven', comparisons: [{ difference: '0' }] });
  });

  test('a backup is inconsistent if a database has one event more than the database that feeds it', () => {
    const violations = ['reader (read 9007199254740993) is 1 ahead of source (written 9007199254740992): it forks'];
    const verdict = judged([reader(2n ** 53n + 1n), source(2n ** 53n)]);
    expect(verdict).toMatchObject({ status: 'violated', violations, comparisons: [{ difference: '1' }] });
  });

  test('consistency errors show times to the microsecond where that matters', () => {
    const at = { unit: 'microseconds', scope: 'sync::35-0' } as const;
    expect(judged([reader(1795245965459317n, at), source(1795245959889441n, at)])).toHaveProperty('violations', [
      'reader (sequencing time 2026-11-21T07:26:05.459317Z) is 5.569876 s ahead of source ' +
        '(sequencing time 2026-11-21T07:25:59.889441Z) on sync::35-0: it forks',
    ]);
  });

  test('the consistency check compares two databases only if they follow the same ledger', () => {
    const verdict = judged([
      reader(1n, { scope: 'x' }, 'reader-1'),
      reader(4n, { scope: 'y' }, 'reader-2'),
      source(2n, { scope: 'x' }, 'source-1'),
      source(3n, { scope: 'y' }, 'source-2'),
    ]);
    expect(verdict.comparisons.map(({ scope, difference }) => [scope, difference])).toEqual([
      ['x', '-1'],
      ['y', '1'],
    ]);
    expect(verdict).toHaveProperty('violations', [expect.stringContaining('reader-2 (read 4)')]);
  });

  test('the consistency check compares databases only with those of the same ledger, so two ledgers pass', () => {
    const readings = [reader(1n, { scope: 'x' }), known('auditor', 'auditor', counter('read', 1n, { scope: 'y' }))];
    const sources = [source(2n, { scope: 'x' }, 's1'), source(2n, { scope: 'y' }, 's2')];
    expect(judged([...readings, ...sources]).status).toBe('proven');
  });

  test.each<[string, ComponentReading[], string]>([
    ['one position is unknown', [reader(1n), unknown('source', 'no table')], 'source: no table'],
    ['one position was never read', [reader(1n), { component: 'source', role: 'source' }], 'source was never read'],
    [
      'the downstream database lacks its counter',
      [known('reader', 'reader'), source(1n)],
      'reader has no read, which reader-before',
    ],
    ['the upstream database lacks its counter', [reader(1n), known('source', 'source')], 'source has no written'],
    [
      'they belong to different event streams',
      [reader(1n, { scope: 'x' }), source(1n, { scope: 'y' })],
      'the read of reader (x)',
    ],
    ['only one names its event stream', [reader(1n), source(1n, { scope: 'y' })], 'nothing could be compared'],
    ['their units differ', [reader(1n), source(1n, { unit: 'block' })], 'nothing could be compared'],
    [
      'a third database follows another event stream',
      [reader(1n), source(1n), reader(1n, { scope: 'x' }, 'r2')],
      'the read of r2 (x)',
    ],
    [
      'no consistency rule relates the two databases',
      [reader(1n), reader(1n, {}, 'r2')],
      'no consistency rule compares reader with r2',
    ],
  ])('the consistency check is inconclusive, and says why, if %s', (_, readings, reason) => {
    expect(judged(readings)).toMatchObject({
      status: 'unknown',
      reasons: expect.arrayContaining([expect.stringContaining(reason)]),
    });
  });

  test('restored databases that no rule relates pass, but related ones still need a comparison', () => {
    const judge = (...readings: ComponentReading[]) =>
      evaluateInvariants({ laws: [law], sameIdentity: [], readings, allowsUnrelated: true }).status;
    expect(judge(reader(1n), reader(1n, {}, 'r2'))).toBe('proven');
    expect(judge(reader(1n), source(1n, { scope: 'y' }))).toBe('unknown');
  });

  test('the check of backup order passes a single database, and ignores a disk volume', () => {
    expect(judged([source(1n)]).status).toBe('proven');
    expect(judged([reader(1n), source(1n), { component: 'volume', role: 'volume' }]).status).toBe('proven');
  });

  test('the consistency check fails if one database is inconsistent, even if another is unreadable', () => {
    expect(judged([reader(2n), source(1n), unknown('auditor', 'no table')]).status).toBe('violated');
  });
});

describe('comparing node identities', () => {
  const named = (component: string, identity: string | null): ComponentReading => ({
    component,
    role: component,
    reading: { status: 'known', role: component, identity, counters: [] },
  });
  const both = (a: ComponentReading, b: ComponentReading) =>
    evaluateInvariants({ laws: [], sameIdentity: [['keys', 'node']], readings: [a, b] });

  test('the consistency check fails for two databases with different node identities, and names both', () => {
    const violations = ['keys belongs to PAR::a, but node to PAR::b'];
    expect(both(named('keys', 'PAR::a'), named('node', 'PAR::b'))).toMatchObject({ status: 'violated', violations });
    expect(both(named('keys', 'PAR::a'), named('node', 'PAR::a')).status).toBe('proven');
  });

  test('a backup’s consistency is unknown if one of its databases contains no node id to compare', () => {
    expect(both(named('keys', 'PAR::a'), named('node', null))).toMatchObject({
      status: 'unknown',
      reasons: ['node does not say which node it belongs to'],
    });
  });
});

describe('property tests of comparing ledger positions', () => {
  const value = fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n });
  const scope = fc.constantFrom('x', 'y');
  const side = (role: string, name: string) =>
    fc
      .uniqueArray(scope, { maxLength: 2 })
      .chain((scopes) =>
        fc
          .tuple(...scopes.map((s) => value.map((v) => counter(name, v, { scope: s }))))
          .map((counters) => ({ role, counters })),
      );
  const readings = fc
    .array(fc.oneof(side('reader', 'read'), side('auditor', 'read'), side('source', 'written')), { maxLength: 6 })
    .map((sides) => sides.map(({ role, counters }, i) => known(`${role}-${i}`, role, ...counters)));

  test('a backup is inconsistent exactly when one database is ahead of the database that it reads from', async () => {
    await fc.assert(
      fc.property(readings, (given) => {
        const at = (role: string) => given.filter((each) => each.role === role).flatMap(countersOf);
        const wrong = [...at('reader'), ...at('auditor')].some((low) =>
          at('source').some((high) => low.scope === high.scope && BigInt(low.value) > BigInt(high.value)),
        );
        expect(judged(given).status === 'violated').toBe(wrong);
      }),
    );
  });

  test('the consistency check never passes if any database’s ledger offset is unknown', async () => {
    await fc.assert(
      fc.property(readings, fc.nat(5), (given, i) => {
        fc.pre(i < given.length);
        const doubtful = given.map((each, at) =>
          at === i ? { ...each, reading: { status: 'unknown', reason: '?' } as Reading } : each,
        );
        expect(judged(doubtful).status).not.toBe('proven');
      }),
    );
  });

  test('the consistency check gives the same result for the same input, in the documented format', async () => {
    await fc.assert(
      fc.property(readings, (given) => {
        const verdict = judged(given);
        expect(Verdict.parse(JSON.parse(JSON.stringify(verdict)))).toEqual(verdict);
        expect(judged(given)).toEqual(verdict);
      }),
    );
  });
});

describe('microseconds', () => {
  test.each([
    [0n, '1970-01-01T00:00:00.000000Z'],
    [-1n, '1969-12-31T23:59:59.999999Z'],
    [1795245950350507n, '2026-11-21T07:25:50.350507Z'],
    [2n ** 63n - 1n, undefined],
  ])('the microsecond timestamp %d is printed as %s', (microseconds, text) =>
    expect(formatIsoMicroseconds(microseconds)).toBe(text),
  );

  test('microseconds are printed as seconds without losing digits', () => {
    expect([formatMicrosAsSeconds(5569876n), formatMicrosAsSeconds(-1n), formatMicrosAsSeconds(0n)]).toEqual([
      '5.569876 s',
      '-0.000001 s',
      '0.000000 s',
    ]);
  });
});

function unknown(component: string, reason: string): ComponentReading {
  return { component, role: component, reading: { status: 'unknown', reason } };
}

function countersOf({ reading }: ComponentReading): readonly Counter[] {
  return reading?.status === 'known' ? reading.counters : [];
}

describe('components that name their source', () => {
  const laws = [{ ...law, withinNode: true as const }, second];
  const two = [reader(5n, {}, 'reader-1'), source(9n, {}, 'source-1'), source(1n, {}, 'source-2')];
  const among = (reads: string | undefined, readings: readonly ComponentReading[] = two) => {
    const components = readings.map((each) => (each.component === 'reader-1' ? { ...each, reads } : each));
    return evaluateInvariants({
      laws: restrictInvariantsToDeclaredSources(components, laws),
      sameIdentity: [],
      readings,
    });
  };

  test('the consistency check compares a database only with its configured upstream database', () => {
    expect(among('source-1')).toMatchObject({ status: 'proven', comparisons: [{ upper: { component: 'source-1' } }] });
    expect(among('source-2')).toMatchObject({ status: 'violated', comparisons: [{ difference: '4' }] });
  });

  test('a database is checked against every database that could feed it events, unless the config names one', () => {
    expect(among(undefined)).toMatchObject({ status: 'violated', comparisons: [{}, { difference: '4' }] });
  });

  test('the consistency check of two databases is inconclusive if one’s ledger position cannot be read', () => {
    const unread: ComponentReading = {
      component: 'source-1',
      role: 'source',
      reading: { status: 'unknown', reason: 'no table' },
    };
    const readings = [reader(5n, {}, 'reader-1'), unread, source(9n, {}, 'source-2')];
    expect(among('source-1', readings)).toMatchObject({
      status: 'unknown',
      reasons: expect.arrayContaining(['source-1: no table']),
    });
  });
});
