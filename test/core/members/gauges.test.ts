import { describe, expect, test } from '@jest/globals';
import { MAX_MEASURED_MEMBERS, type MeasuredMember, measureLaggingMembers } from '#core/members/gauges.ts';

const now = new Date('2026-11-01T12:00:00Z');
const ago = (minutes: number) => new Date(now.getTime() - minutes * 60_000).toISOString();
const member = (id: string, minutes: number | undefined, more: Partial<MeasuredMember> = {}): MeasuredMember => ({
  member: id,
  environmentBackupTarget: true,
  totals: { files: 1, bytes: 2 },
  progress: 0.5,
  chains: [
    { behindSince: null, blocks: 0 },
    { behindSince: minutes === undefined ? null : ago(minutes), blocks: 7 },
  ],
  ...more,
});
const named = (...members: MeasuredMember[]) => measureLaggingMembers(members, now).map((each) => each.member);

describe('members with their own metrics', () => {
  test('consortium members whose uploads lag by over an hour get their own metrics, the worst first', () => {
    const off = member('off', 900, { environmentBackupTarget: false });
    expect(
      named(member('whole', undefined), member('late', 61), member('served', 60), off, member('worst', 90)),
    ).toEqual(['worst', 'late']);
  });

  test('a consortium member’s metrics show how much backup data it has received and still lacks', () => {
    expect(measureLaggingMembers([member('late', 90)], now)).toEqual([
      { member: 'late', lagSeconds: 5400, lagBlocks: 7, files: 1, bytes: 2, percent: 50 },
    ]);
  });

  test('only a limited number of consortium members get their own metrics, since each costs money', () => {
    const all = Array.from({ length: 10_000 }, (_, n) => member(`m-${n}`, 100 + n));
    const found = named(...all);
    expect([found.length, found[0]]).toEqual([MAX_MEASURED_MEMBERS, 'm-9999']);
  });
});
