import { expect, test } from '@jest/globals';
import { correctStop, describeUnreadLoss, findWrongStop, type LogStop } from '#core/restore/log-stop.ts';
import type { ServerRecovery } from '#core/restore/server-steps.ts';

const plan = (stop: ServerRecovery['stop'], logEnd?: number) => ({
  recovery: { repo: 1, backup: 'F', stop },
  at: Date.UTC(2026, 0, 1, 8),
  logEnd,
});

const lastWanted = { lsn: '0/F00', at: '2026-01-01T07:59:59.000000Z' };
const firstLater = { lsn: '1/20', at: '2026-01-01T08:00:01.000000Z' };
const BOTH = { lastWanted, firstLater };

test.each<[string, ServerRecovery['stop'], LogStop, ServerRecovery['stop'] | undefined]>([
  ['the last wanted commit', { lsn: '0/F00' }, BOTH, undefined],
  ['an abort after it', { lsn: '0/F80' }, BOTH, undefined],
  ['an earlier commit', { lsn: '0/E00' }, BOTH, { lsn: '0/F00' }],
  ['the end of the base backup', 'immediate', { lastWanted }, { lsn: '0/F00' }],
  ['the first later commit', { lsn: '1/20' }, BOTH, { lsn: '0/F00' }],
  ['a later commit, with none before it', { lsn: '1/80' }, { firstLater }, 'immediate'],
  ['a commit after what can be read', { lsn: '1/80' }, { lastWanted, unread: 'damage' }, undefined],
  ['a time, in a log that can be read', 'time', { lastWanted }, { lsn: '0/F00' }],
  ['a time, in a log that cannot be read', 'time', { lastWanted, unread: 'damage' }, undefined],
])('the correction of a target at %s', (_, stop, listed, corrected) => {
  expect(correctStop(plan(stop), listed)).toEqual(corrected);
});

test('a replay must end between the last wanted commit and the first later one', () => {
  const findKind = (end: string) => findWrongStop(plan('immediate'), BOTH, end)?.kind;
  expect(['0/F00', '0/F28', '1/20', '1/48'].map(findKind)).toEqual(['early', undefined, undefined, 'late']);
});

test('for `latest`, a later commit is a loss', () => {
  expect(findWrongStop(plan('immediate', 1), BOTH, '0/F28')).toMatchObject({ kind: 'outdated' });
  expect(findWrongStop(plan('immediate', 1), { lastWanted }, '0/F28')).toBeUndefined();
});

test('a part of the log is lost if neither the plan nor pg_waldump can read it', () => {
  const whole = plan('immediate', 1);
  const damaged = { ...whole, recovery: { ...whole.recovery, unread: ['FILE'] } };

  expect(describeUnreadLoss(damaged, { unread: 'damage' })).toMatch(/2026-01-01T08:00:00Z.*FILE/);
  expect(describeUnreadLoss(damaged, { lastWanted })).toBeUndefined();
  expect(describeUnreadLoss(whole, { unread: 'no pg_waldump' })).toBeUndefined();
});
