import { describe, expect, test } from '@jest/globals';
import { evaluateMemberAlarms, type WatchedMember } from '#core/members/alarms.ts';

const at = (hour: number) => `2026-11-01T${String(hour).padStart(2, '0')}:00:00.000Z`;
const member = (more: Partial<WatchedMember> = {}): WatchedMember => ({
  state: 'active',
  fault: null,
  environmentBackupTarget: true,
  targetSince: at(2),
  lastReceiptAt: at(4),
  behindSince: [null],
  ...more,
});
const raised = (more: Partial<WatchedMember>, hour: number) =>
  Object.entries(evaluateMemberAlarms(member(more), new Date(at(hour)))).flatMap(([name, what]) =>
    what === undefined ? [] : [name],
  );
const fault = (name: string) => ({ name, message: 'm', remedy: 'r' });

describe('the alarms of a member', () => {
  test('a consortium member that has every file raises no alarm, however old the last upload is', () => {
    expect(raised({}, 23)).toEqual([]);
  });

  test('a consortium member counts as lagging once its oldest missing file is six hours old', () => {
    expect(raised({ behindSince: [null, at(5)] }, 11)).toEqual([]);
    expect(raised({ behindSince: [null, at(5)] }, 12)).toEqual(['MEMBER_LAGS']);
    expect(raised({ state: 'degraded', fault: fault('MemberUnavailable'), behindSince: [at(5)] }, 12)).toEqual([
      'MEMBER_LAGS',
    ]);
  });

  test('the first upload to a consortium member counts as stalled after two hours without progress', () => {
    const behindSince = [at(0)];
    expect(raised({ behindSince, lastReceiptAt: null }, 4)).toEqual([]);
    expect(raised({ behindSince, lastReceiptAt: null }, 5)).toEqual(['BACKFILL_STALLED']);
    expect(raised({ behindSince, lastReceiptAt: at(21) }, 23)).toEqual([]);
    // A receipt of an earlier time as a target says nothing.
    expect(raised({ behindSince, lastReceiptAt: at(1) }, 5)).toEqual(['BACKFILL_STALLED']);
  });

  test('a first upload that keeps making progress counts as lagging after a week', () => {
    const slow = member({ behindSince: [at(0)], lastReceiptAt: '2026-11-08T01:30:00.000Z' });
    const evaluate = (time: string) => evaluateMemberAlarms(slow, new Date(`2026-11-08T${time}:00Z`));
    expect(evaluate('02:00')).toEqual({});
    expect(evaluate('02:01')).toEqual({ MEMBER_LAGS: expect.stringContaining('still not complete') });
  });

  test('an automatically suspended consortium member raises a suspension alarm, but no lag alarm', () => {
    expect(raised({ state: 'suspended', fault: fault('TAMPERED'), behindSince: [at(5)] }, 23)).toEqual([
      'MEMBER_SUSPENDED',
    ]);
    expect(raised({ state: 'suspended', fault: fault('SUSPENDED'), behindSince: [at(5)] }, 23)).toEqual([]);
  });

  test('a consortium member with uploads turned off raises no alarm', () => {
    expect(raised({ environmentBackupTarget: false, targetSince: null, behindSince: [at(0)] }, 23)).toEqual([]);
  });
});
