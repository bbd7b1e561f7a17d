import { expect, test } from '@jest/globals';
import { judgeStandby, listUnusedStandbys, type ReplayState } from '#core/replication/dump-standby.ts';

const barrier = { systemId: '7', timeline: 2, lsn: 100n };
const primary = { ...barrier, lsn: 120n };
const judge = (changes: Partial<ReplayState>) =>
  judgeStandby({ ...barrier, isInRecovery: true, ...changes }, barrier, primary);

test.each([100n, 120n])('a standby at %s, between the barrier and the primary, is ready', (lsn) => {
  expect(judge({ lsn })).toEqual({ kind: 'ready' });
});

test.each([1, 2])('a standby on timeline %i that is before the barrier may still catch up', (timeline) => {
  expect(judge({ timeline, lsn: 99n })).toEqual({ kind: 'behind', bytes: 1n });
});

test.each<[string, Partial<ReplayState>, RegExp]>([
  ['belongs to another cluster', { systemId: '8', lsn: 5n }, /not a copy/],
  ['was promoted', { isInRecovery: false, lsn: 5n }, /promoted/],
  ['hides its position', { lsn: undefined }, /does not tell/],
  ['follows a newer primary', { timeline: 3, lsn: 5n }, /timeline 3, and the primary on 2/],
  ['has passed the barrier on the old primary’s timeline', { timeline: 1 }, /timeline 1/],
  ['is ahead of the primary on the same timeline', { lsn: 121n }, /does not have/],
])('a standby that %s is unusable', (_, changes, reason) => {
  expect(judge(changes)).toMatchObject({ kind: 'unusable', reason: expect.stringMatching(reason) });
});

test('a backup warns only of the dumps that could not use `dumpFrom`', () => {
  expect(listUnusedStandbys({ 'app.dumpedFrom': 'db-2:5432', 'participant.standbyUnused': 'it is down' })).toEqual([
    'participant was dumped from the primary, despite `dumpFrom`: it is down',
  ]);
});
