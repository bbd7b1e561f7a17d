import { expect, test } from '@jest/globals';
import { type DatedVersion, findVersionAt, getGroupFamily } from '#core/restore/rds-versions.ts';

const versions: DatedVersion[] = [
  { at: 1000, version: '15.7', source: 'backup' },
  { at: 3000, version: '15.8', source: 'pre-upgrade' },
  { at: 5000, version: '17.4', source: 'automated' },
  { at: Number.POSITIVE_INFINITY, version: '17.5', source: 'present' },
];
const HISTORY = { versions, createdAt: 0, isUpgrading: false };
const POINT = { database: 'ledger', at: 4000, isLogEnd: false, isAurora: false };

test.each([
  [0, '15.7', false],
  [2000, '15.7', true],
  [3000, '15.8', true],
  [5000, '17.4', true],
  [9000, '17.4', true],
])('a restore to the time %i has version %s', (at, version, isCertain) => {
  expect(findVersionAt({ ...POINT, at }, HISTORY)).toEqual({ version, isCertain });
});

test('a time between the snapshots of an upgrade is refused for an instance, and is not checked for Aurora', () => {
  expect(() => findVersionAt(POINT, HISTORY)).toThrow('during the upgrade of ledger from 15.8 to 17.4');
  expect(findVersionAt({ ...POINT, isAurora: true }, HISTORY)).toEqual({
    version: '17.4',
    isCertain: true,
    note: expect.stringMatching(/^not checked/),
  });
});

test('no time can be restored while a major upgrade runs', () => {
  expect(() => findVersionAt({ ...POINT, at: 2000 }, { ...HISTORY, isUpgrading: true })).toThrow(
    'during a major upgrade',
  );
});

test('without RDS’s snapshots, only the end of the log has a likely version', () => {
  const history = {
    ...HISTORY,
    versions: versions.filter(({ source }) => source === 'backup' || source === 'present'),
  };
  expect(findVersionAt(POINT, history).version).toBeUndefined();
  expect(findVersionAt({ ...POINT, isLogEnd: true }, history)).toEqual({ version: '17.5', isCertain: false });
});

test('a family has the engine and its major version', () => {
  expect(getGroupFamily('aurora-postgresql', '16.4-limitless')).toBe('aurora-postgresql16');
  expect(getGroupFamily('postgres', '9.6.24')).toBe('postgres9.6');
});
