import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import {
  type ArchivingServer,
  continuesBackup,
  isFilledByRestore,
  precedesBackup,
} from '#core/restore/server-lineage.ts';

const HOUR = 3_600_000;
const SEALED = Date.parse('2026-11-02T00:00:00Z');

const buildId = (createdAt: number): bigint => (BigInt(createdAt / 1000) << 32n) | 0x9123_4567n;
const buildSegment = (timeline: number, number: number): string =>
  [timeline, 0, number].map((part) => String(part).padStart(8, '0')).join('');

function buildServer(createdAt: number, more: Partial<ArchivingServer> = {}): ArchivingServer {
  const segments = { firstSegment: buildSegment(1, 1), predecessorSegment: undefined };
  return { systemId: Number(buildId(createdAt)), major: 15, ...segments, ...more };
}

const UNMARKED = { sealedAt: toInstant(new Date(SEALED)), facts: { 'db.server': '15.18' } };
const MARK = { 'db.systemId': String(buildId(SEALED - 9 * HOUR)), 'db.walSegment': buildSegment(3, 50) };
const MARKED = { ...UNMARKED, facts: { ...UNMARKED.facts, ...MARK } };

const LATER = SEALED + HOUR;
const CONTINUED = { major: 16, firstSegment: buildSegment(1, 60) };
const PREDECESSOR = { predecessorSegment: buildSegment(3, 55) };

test.each([
  ['the same server', buildServer(SEALED - 9 * HOUR), true, true],
  ['a new server', buildServer(LATER), false, false],
  ['another server that is older than the backup', buildServer(SEALED - HOUR), false, true],
  ['an upgraded server', buildServer(LATER, { ...CONTINUED, ...PREDECESSOR }), true, true],
  ['an upgraded server with a new repository', buildServer(LATER, CONTINUED), true, false],
  ['a new server of a newer version', buildServer(LATER, { major: 16, ...PREDECESSOR }), false, false],
  ['a new server with a long log', buildServer(LATER, { ...CONTINUED, ...PREDECESSOR, major: 15 }), false, false],
])(
  'the log of %s is compared with a backup that notes its server, and with one that does not',
  (_, server, ...wanted) => {
    expect([MARKED, UNMARKED].map((backup) => continuesBackup(server, backup, 'db'))).toEqual(wanted);
  },
);

test.each([
  ['after the server was created', { at: LATER + HOUR }, true],
  ['before the server was created', { at: LATER - 1000 }, false],
  ['that was undone', { at: LATER + HOUR, undone: LATER + 2 * HOUR }, false],
  ['that the log does not reach', { at: LATER + 4 * HOUR }, false],
  ['from that log itself', { at: LATER + 4 * HOUR, to: LATER + 3 * HOUR }, true],
  ['from the log of the server before it', { at: LATER + 4 * HOUR, to: LATER - HOUR }, false],
])('a restore %s decides whether a new server’s log counts', (_, restore, isFilled) => {
  const restores = [{ set: 'bank/1', ...restore }];
  expect(isFilledByRestore(buildServer(LATER), LATER + 3 * HOUR, MARKED, restores)).toBe(isFilled);
});

test('a restore from before the backup says nothing about another server', () => {
  const restores = [{ set: 'bank/1', at: SEALED - HOUR }];
  expect(isFilledByRestore(buildServer(SEALED - 2 * HOUR), LATER, MARKED, restores)).toBe(false);
});

test.each([
  ['an earlier server that was lost before the backup', SEALED - 99 * HOUR, SEALED - HOUR, true],
  ['an earlier server that goes on', SEALED - 99 * HOUR, LATER, false],
  ['a later server', SEALED - 2 * HOUR, SEALED - HOUR, false],
])('the log of %s is compared with the backup of another one', (_, createdAt, logEnd, precedes) => {
  expect(precedesBackup(buildServer(createdAt), logEnd, MARKED, 'db')).toBe(precedes);
});
