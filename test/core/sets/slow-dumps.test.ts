import { expect, test } from '@jest/globals';
import { describeSlowDumps } from '#core/sets/slow-dumps.ts';

const at = (hour: number) => `2026-01-01T0${hour}:00:00Z`;
const createDumps = (notes = {}) => [
  { component: 'app', startedAt: at(0), endedAt: at(1) },
  { component: 'participant', startedAt: at(1), endedAt: at(3), notes },
];

test('dumps are advised against once they take more than half of `every`, whatever their size', () => {
  expect(describeSlowDumps(createDumps(), 4 * 3600)).toEqual({
    text: expect.stringMatching(/^participant has outgrown dumps: .* took 3 h, and one is due every 4 h/),
    remedy: expect.stringContaining('pgBackRest'),
  });
  expect(describeSlowDumps(createDumps({ bytes: '500000000000' }), 6 * 3600)).toBeUndefined();
  expect(describeSlowDumps([], 60)).toBeUndefined();
});

test.each([
  ['rds_superuser', 'snapshots'],
  ['cloudsqlsuperuser', 'point-in-time'],
  ['azure_pg_admin', 'point-in-time'],
  ['streaming_replica', 'CloudNativePG'],
])('a server with the role %s is advised to use %s, and never pgBackRest', (provider, alternative) => {
  const remedy = describeSlowDumps(createDumps({ provider }), 3600)?.remedy;
  expect(remedy).toContain(alternative);
  expect(remedy).not.toContain('pgBackRest');
});
