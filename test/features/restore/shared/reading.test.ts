import { expect, test } from '@jest/globals';
import type { Invariant, Reading } from '#core/sets/positions.ts';
import {
  assertRestoredPositions,
  type RestoredReading,
  type RestoreProtocol,
} from '#features/restore/shared/reading.ts';

const law: Invariant = {
  id: 'app-behind',
  lower: { role: 'app', counter: 'height' },
  upper: { role: 'ledger', counter: 'height' },
  broken: 'the app is ahead',
};
const protocol = { laws: [law], sameIdentity: [] } as unknown as RestoreProtocol;
const UNKNOWN: Reading = { status: 'unknown', reason: 'its schema is too new' };

function buildReading(role: string, height: number, epoch = 1, identity = 'bank'): Reading {
  const toCounter = (name: string, value: number) =>
    ({ name, value: String(value), unit: 'offset', source: 'test' }) as const;
  return { status: 'known', role, identity, counters: [toCounter('height', height), toCounter('epoch', epoch)] };
}

function findError(app: Partial<RestoredReading>, ledger: Partial<RestoredReading>, acceptsUnproven = false): unknown {
  const toRestored = (role: string, height: number, change: Partial<RestoredReading>): RestoredReading => {
    const reading = buildReading(role, height);
    return { component: role, role, reading, attested: reading, ...change };
  };
  try {
    return assertRestoredPositions(
      'bank/1',
      [toRestored('app', 5, app), toRestored('ledger', 7, ledger)],
      protocol,
      acceptsUnproven,
    );
  } catch (error) {
    return error;
  }
}

test.each([
  ['an earlier position', buildReading('ledger', 6)],
  ['a later position', buildReading('ledger', 8)],
  ['another second counter', buildReading('ledger', 7, 2)],
  ['another identity', buildReading('ledger', 7, 1, 'shop')],
  ['an unknown position', UNKNOWN],
  ['no position', undefined],
])('a restore fails if its last database has %s, even if the order may be unknown', (_case, reading) => {
  expect(findError({}, { reading }, true)).toMatchObject({
    name: 'RestoredDiffers',
    message: expect.stringContaining('ledger'),
  });
});

test('a restore fails if its first database differs, and passes if none does', () => {
  expect(findError({ reading: buildReading('app', 4) }, {})).toMatchObject({ name: 'RestoredDiffers' });
  expect(findError({}, {})).toBeUndefined();
});

test.each([
  [6, false],
  [7, true],
  [9, true],
  [10, false],
])('a physical backup between the positions 7 and 9 may come back at %i: %s', (height, isValid) => {
  const error = findError({}, { reading: buildReading('ledger', height), attestedAfter: buildReading('ledger', 9) });

  expect(error === undefined).toBe(isValid);
});

test('databases without recorded positions must still be in order', () => {
  const error = findError({ attested: undefined, reading: buildReading('app', 8) }, {}, true);

  expect(error).toMatchObject({ name: 'RestoredDiffers', cause: { name: 'OrderViolated' } });
});

test('an order that is unknown passes only if a person has accepted that', () => {
  const unknown = { attested: UNKNOWN, reading: UNKNOWN };

  expect(findError({}, unknown)).toMatchObject({ name: 'SetNotProven' });
  expect(findError({}, unknown, true)).toBeUndefined();
});
