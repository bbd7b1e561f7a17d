import { describe, expect, test } from '@jest/globals';
import { EMPTIED } from '#core/members/check-reports.ts';
import { applyMemberAction, MANUAL_SUSPENSION_FAULT, type Member, type MemberAction } from '#core/members/members.ts';
import { Instant } from '#core/names.ts';

const now = new Date('2026-11-01T00:00:00Z');
const at = Instant.parse(now.toISOString());
const sound: MemberAction = { what: 'check', report: { at, faults: [] } };
const fault = (name: string) => ({ name, message: 'm', remedy: 'r' });

/** What a member comes to by these acts. */
const after = (...acts: MemberAction[]) => {
  let member: Member | undefined;
  for (const [n, act] of acts.entries()) {
    member = { member: 'bank-a', ...applyMemberAction(member, act, n + 1, now) } as unknown as Member;
  }
  return member;
};
const registered: MemberAction[] = [
  { what: 'register', destination: { kind: 'folder', path: '/a' } },
  sound,
  { what: 'set', environmentBackupTarget: true },
];

describe('a member’s state transitions', () => {
  test('a consortium member receives backups once its bucket is registered and passes a check', () => {
    expect(after(...registered)).toMatchObject({ state: 'active', since: 1, wasSound: true });
  });

  test('a consortium member that subscribes to another chain is also sent that chain’s past backups', () => {
    const later = new Date('2026-11-02T00:00:00Z');
    const some = after(...registered, { what: 'set', chains: ['a', 'b'] });
    const since = (chains: string[] | null) => applyMemberAction(some, { what: 'set', chains }, 9, later).targetSince;
    expect([since(['a']), since(['b', 'a'])]).toEqual([at, at]);
    expect([since(['a', 'c']), since(null)]).toEqual([later.toISOString(), later.toISOString()]);
  });

  test('uploads to a bucket that denied access resume only after it passes a new check', () => {
    const refused = [...registered, { what: 'suspend', fault: fault('ACCESS_DENIED') } as const];
    expect(after(...refused)).toMatchObject({ state: 'suspended', checkAsked: at });
    expect(() => after(...refused, { what: 'resume' })).toThrow('`resume` is not possible');
    const still: MemberAction = { what: 'check', report: { at, faults: [fault('OVERWRITABLE')] } };
    expect(() => after(...refused, still, { what: 'resume' })).toThrow('`resume` is not possible');
    expect(after(...refused, sound, { what: 'resume' })).toMatchObject({ state: 'active', fault: null });
  });

  test('if a consortium member’s bucket was emptied, uploads stop until the bucket is registered again', () => {
    const emptied: MemberAction = { what: 'check', report: { at, faults: [fault(EMPTIED)] } };
    const found = [...registered, emptied];
    expect(after(...found)).toMatchObject({ state: 'suspended', fault: { name: EMPTIED } });
    for (const looked of [sound, emptied]) {
      expect(after(...found, looked)?.check?.faults.map(({ name }) => name)).toEqual([EMPTIED]);
      expect(() => after(...found, looked, { what: 'resume' })).toThrow('`resume` is not possible');
    }
    const [register = sound] = registered;
    expect(after(...found, register, sound)).toMatchObject({ state: 'active', since: 5, check: { faults: [] } });
  });

  test('a failed upload does not override the operator’s manual suspension of a consortium member', () => {
    const byHand = [...registered, { what: 'suspend', fault: fault(MANUAL_SUSPENSION_FAULT) } as const];
    expect(after(...byHand, { what: 'suspend', fault: fault('ACCESS_DENIED') })).toMatchObject({
      state: 'suspended',
      fault: { name: MANUAL_SUSPENSION_FAULT },
    });
    expect(after(...byHand, { what: 'resume' })).toMatchObject({ state: 'active' });
  });
});
