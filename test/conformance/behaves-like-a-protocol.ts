import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { FactAnswer, FactRow, Facts } from '#core/sets/facts.ts';
import { sortIntoWaves } from '#core/sets/waves.ts';
import type { Protocol } from '#protocols/protocol.ts';

/**
 * Tests the `Protocol` contract. `samples` holds the facts of a healthy database for each role that has one.
 * Position reading is not tested for a role without a sample.
 */
export function behavesLikeAProtocol(protocol: Protocol, samples: Readonly<Record<string, Facts>>): void {
  describe(`${protocol.name} behaves like a protocol`, () => {
    const declared = Object.keys(protocol.roles);
    const sampled = Object.entries(samples);

    test('a ledger type’s backup and restore rules mention only kinds of database that it declares', () => {
      const named = [
        ...protocol.order.flat(),
        ...protocol.laws.flatMap(({ lower, upper }) => [lower.role, upper.role]),
        ...protocol.sameIdentity.flat(),
        ...Object.keys(protocol.restore.repairs ?? {}),
        ...(protocol.restore.waits ?? []).map(({ role }) => role),
        ...(protocol.restore.outsideReader === undefined ? [] : [protocol.restore.outsideReader.role]),
        ...Object.keys(samples),
      ];
      for (const role of named) expect(declared).toContain(role);
    });

    test('for each ledger type, a database is backed up before the one that feeds it events', () => {
      const plan = sortIntoWaves(
        declared.map((role) => ({ component: role, role })),
        protocol,
      );
      for (const { lower, upper } of protocol.laws) expect(plan.predecessors[upper.role]).toContain(lower.role);
    });

    test('a protocol’s consistency rules and queries have unique names', () => {
      const laws = protocol.laws.map(({ id }) => id);
      const queryNames = protocol.positions.queries.map(({ as, table }) => as ?? table);
      expect(new Set(laws).size).toBe(laws.length);
      expect(new Set(queryNames).size).toBe(queryNames.length);
    });

    test('every ledger protocol declares a maximum backup age and restore guidance', () => {
      const { maxAgeDays, maxAgeReason, loses, after } = protocol.restore;
      expect(maxAgeDays).toBeGreaterThan(0);
      expect(protocol.everyHours).toBeGreaterThan(0);
      for (const text of [maxAgeReason, protocol.orderReason, ...loses, ...Object.values(after)])
        expect(text.length).toBeGreaterThan(9);
      expect(loses.length * Object.keys(after).length).toBeGreaterThan(0);
    });

    test('parsing ledger offsets from any database response never throws, and never gives a wrong number', async () => {
      await fc.assert(
        fc.property(fc.constantFrom(...declared), createFactsArbitrary(protocol), (role, facts) => {
          const reading = protocol.positions.read(role, facts);
          if (reading.status !== 'known') return;
          const serialized = JSON.stringify(facts);
          for (const { value } of reading.counters) {
            expect(serialized.includes(`"${value}"`) || serialized.includes(`${BigInt(value).toString(16)}"`)).toBe(
              true,
            );
          }
        }),
        { numRuns: 300 },
      );
    });

    // A ledger may have no databases at all.
    if (sampled.length === 0) return;

    test.each(sampled)(
      'the ledger position that the backup order check needs can be read from a valid %s database',
      (role, facts) => {
        const reading = protocol.positions.read(role, facts);
        expect(reading).toMatchObject({ status: 'known', role });
        const counterNames = reading.status === 'known' ? reading.counters.map(({ name }) => name) : [];
        const sides = protocol.laws.flatMap(({ lower, upper }) => [lower, upper]).filter((side) => side.role === role);
        for (const { counter } of sides) expect(counterNames).toContain(counter);
      },
    );

    test.each(sampled)('a valid %s database is not mistaken for another kind of database', (role, facts) => {
      // A validator's further apps may be apps of Splice too.
      for (const other of declared.filter((each) => each !== role && !(role === 'validator-app' && each === 'app'))) {
        expect(protocol.positions.read(other, facts).status).not.toBe('known');
      }
    });

    test.each(sampled)(
      'if a %s database’s schema changes, its ledger position is read correctly or reported as unknown',
      (role, facts) => {
        const before = protocol.positions.read(role, facts);
        for (const altered of listAlteredFacts(protocol, facts)) {
          const after = protocol.positions.read(role, altered);
          // Without any table that we know, it is some other app's database.
          if (after.status === 'known' && after.orderOnly && Object.values(altered).flat().length === 0) continue;
          // Data about other nodes may be missing after the schema change, but must never differ.
          if (after.status !== 'unknown') expect({ ...before, ...after }).toEqual(before);
        }
      },
    );
  });
}

/** The same facts with one table or one column gone, or with too many rows to read. */
function listAlteredFacts({ positions }: Protocol, facts: Facts): Facts[] {
  return positions.queries.flatMap(({ as, table, columns, max }) => {
    const name = as ?? table;
    const answers: FactAnswer[][] = [
      [],
      [{ schema: 'public', status: 'too-many-rows' }],
      ...[...columns, ...(max === undefined ? [] : [max])].map((column): FactAnswer[] => [
        { schema: 'public', status: 'no-such-column', column },
      ]),
    ];
    return answers.map((answer) => ({ ...facts, [name]: answer }));
  });
}

function createFactsArbitrary({ positions }: Protocol): fc.Arbitrary<Facts> {
  const value = fc.oneof(
    fc.constant(null),
    fc.bigInt().map(String),
    fc.constantFrom('', '007', '1.5', '-1', `n::1220${'ab'.repeat(32)}`, '00000000000000002a', 'NaN'),
    fc.string(),
  );
  const answer = (columns: readonly string[]): fc.Arbitrary<FactAnswer> =>
    fc.oneof(
      fc
        .array(fc.record(Object.fromEntries(columns.map((column) => [column, value]))) as fc.Arbitrary<FactRow>, {
          maxLength: 3,
        })
        .map((given): FactAnswer => ({ schema: 'public', status: 'rows', rows: given })),
      fc.constant<FactAnswer>({ schema: 'public', status: 'too-many-rows' }),
    );
  const tables = positions.queries.map(({ as, table, columns, max }) => [
    as ?? table,
    fc.array(answer([...columns, ...(max === undefined ? [] : [max])]), { maxLength: 2 }),
  ]);
  return fc.record(Object.fromEntries(tables)) as fc.Arbitrary<Facts>;
}
