import { describe, expect, test } from '@jest/globals';
import {
  type ComponentReading,
  evaluateInvariants,
  type Invariant,
  matchesCapturedPositions,
  type Reading,
} from '#core/sets/positions.ts';
import { assertSharedBackupsKeepOrder, sortIntoWaves } from '#core/sets/waves.ts';

const LAW: Invariant = {
  id: 'reader-before-source',
  lower: { role: 'reader', counter: 'end' },
  upper: { role: 'source', counter: 'end' },
  broken: 'it forks',
};

const read = (role: string, values: Record<string, number>, identity = 'one'): Reading => ({
  status: 'known',
  role,
  identity,
  counters: Object.entries(values).map(([scope, value]) => ({
    name: 'end',
    scope,
    value: String(value),
    unit: 'offset',
    source: 'table.column',
  })),
});
const dump = (role: string, at: number): ComponentReading => ({
  component: role,
  role,
  reading: read(role, { a: at }),
});
const physical = (role: string, from: number, to: number, id = role): ComponentReading => ({
  ...dump(role, from),
  physical: { id, after: read(role, { a: to }) },
});

describe('the order of physical backups', () => {
  test.each([
    [
      'the downstream backup ended where the upstream one began',
      physical('reader', 1, 5),
      physical('source', 5, 9),
      'proven',
    ],
    ['their ranges overlap', physical('reader', 1, 6), physical('source', 5, 9), 'violated'],
    ['the upstream backup came first', physical('reader', 5, 9), physical('source', 1, 5), 'violated'],
    [
      'an upstream dump falls within the downstream backup’s range',
      physical('reader', 1, 6),
      dump('source', 5),
      'violated',
    ],
    [
      'a downstream dump falls within the upstream backup’s range',
      dump('reader', 6),
      physical('source', 5, 9),
      'violated',
    ],
    ['one backup has both databases', physical('reader', 1, 8, 'x'), physical('source', 2, 9, 'x'), 'proven'],
    [
      'one backup has both, and the downstream database is ahead',
      physical('reader', 3, 8, 'x'),
      physical('source', 2, 9, 'x'),
      'violated',
    ],
  ])(
    'two databases are checked for consistency using pgBackRest’s start and end ledger positions: %s',
    (_, reader, source, status) => {
      expect(evaluateInvariants({ laws: [LAW], sameIdentity: [], readings: [reader, source] }).status).toBe(status);
    },
  );

  test('two databases cannot share a pgBackRest backup if a third must be backed up between them', () => {
    const roles = { a: {}, b: {}, c: {} };
    const plan = sortIntoWaves(
      Object.keys(roles).map((role) => ({ component: role, role })),
      {
        roles,
        order: [
          ['a', 'b'],
          ['b', 'c'],
        ],
      },
    );
    const share = (...names: string[]) => assertSharedBackupsKeepOrder(plan, new Map(names.map((name) => [name, 'x'])));
    expect(() => share('a', 'b')).not.toThrow();
    expect(() => share('a', 'c')).toThrow(/c must come after b/);
  });
});

describe('a database restored from a physical backup', () => {
  const before = read('source', { a: 5, ended: 3 });
  const after = read('source', { a: 9, begun: 2 });

  test.each([
    [{ a: 4 }, false],
    [{ a: 5, ended: 3 }, true],
    [{ a: 9, begun: 1 }, true],
    [{ a: 10 }, false],
    [{ a: 7, begun: 3 }, false],
    [{}, false],
  ])(
    'a pgBackRest restore passes only at a ledger position reached during the backup (%j passes: %s)',
    (values, matches) => {
      expect(matchesCapturedPositions(before, after, read('source', values))).toBe(matches);
    },
  );

  test('a database restored from pgBackRest fails validation if its node id differs from the backup’s', () => {
    expect(matchesCapturedPositions(before, after, read('source', { a: 7 }, 'another'))).toBe(false);
  });
});
