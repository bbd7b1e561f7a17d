import { describe, expect, test } from '@jest/globals';
import { DeliveryRoleUnusable, MemberUnavailable } from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { checkDueMembers } from '#vault/members/check.ts';
import { readMember, readMembers } from '#vault/members/members.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

function checkFixture() {
  const fixture = createDeliveryFixture();
  const asked: string[] = [];
  const away = new Set<string>();
  const unusable = new Set<string>();
  const openDestination = ({ member }: Member) => ({
    ...fixture.storeOf(member),
    check: async () => {
      asked.push(member);
      if (unusable.has(member)) throw new DeliveryRoleUnusable(`no role for ${member}`, 'Name it.');
      if (away.has(member)) throw new MemberUnavailable(`${member} is away`, 'Wait.');
      return [];
    },
  });
  const check = async () => {
    asked.length = 0;
    const members = (await readMembers(fixture.vault)).members.map(({ value }) => value);
    await checkDueMembers({ ...fixture.registry, openDestination: openDestination as never }, members);
    return [...asked];
  };
  return { ...fixture, away, unusable, check };
}

describe('destination checks during delivery', () => {
  test('a consortium member’s new bucket is checked once, and then not again for a week', async () => {
    const { act, check, later } = checkFixture();
    await act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/a' } });
    await act('bank-b', { what: 'invite' });
    expect(await check()).toEqual(['bank-a']);
    expect(await check()).toEqual([]);
    await act('bank-a', { what: 'set', environmentBackupTarget: true });
    later(7 * 86_400);
    expect(await check()).toEqual(['bank-a']);
  });

  test('a manual check of a consortium member’s bucket is retried while it is unreachable', async () => {
    const { act, register, check, away } = checkFixture();
    await register('bank-a');
    expect(await check()).toEqual([]);
    await act('bank-a', { what: 'suspend', fault: { name: 'X', message: 'm', remedy: 'r' } }, { what: 'ask' });
    away.add('bank-a');
    expect([await check(), await check()]).toEqual([['bank-a'], ['bank-a']]);
    away.clear();
    expect([await check(), await check()]).toEqual([['bank-a'], []]);
    await act('bank-a', { what: 'ask' }, { what: 'leave' });
    expect(await check()).toEqual([]);
  });

  test('an IAM role error for one consortium member does not stop checks of the others', async () => {
    const { join, check, unusable, later, vault } = checkFixture();
    await join('bank-a', 'bank-b');
    later(7 * 86_400);
    unusable.add('bank-a');
    await expect(check()).rejects.toMatchObject({ name: 'DeliveryRoleUnusable' });
    const states = (await readMembers(vault)).members.map(({ value }) => [value.member, value.state, value.check?.at]);
    expect(states).toEqual([
      ['bank-a', 'active', '2026-11-01T00:00:00.000Z'],
      ['bank-b', 'active', '2026-11-08T00:00:00.000Z'],
    ]);
  });

  test('a failed upload to a consortium member and a failed bucket check right after it count as one failure', async () => {
    const { join, act, check, away, later, vault } = checkFixture();
    const member = async () => (await readMember(vault, 'bank-a'))?.value;
    await join('bank-a');
    later(7 * 86_400);
    away.add('bank-a');
    await check();
    expect(await member()).toMatchObject({ state: 'degraded', fault: { message: 'bank-a is away' } });
    await act('bank-a', { what: 'recover' }, { what: 'ask' });
    // A delivery fails just before the check that was asked for.
    await act('bank-a', { what: 'degrade', fault: { name: 'MemberUnavailable', message: 'm', remedy: 'r' } });
    expect(await check()).toEqual(['bank-a']);
    expect((await member())?.retry).toMatchObject({ failures: 1 });
  });
});

test('uploads to a consortium member’s folder resume when its disk is back, with one notification', async () => {
  const { act, registry, vault, storeOf } = checkFixture();
  await act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/a' } });
  const gone = [{ name: 'NO_SUCH_FOLDER', message: 'm', remedy: 'r' }];
  let faults: typeof gone = [];
  const openDestination = ({ member }: Member) => ({ ...storeOf(member), check: async () => faults });
  const look = async (): Promise<Member> => {
    const { members } = await readMembers(vault);
    await checkDueMembers(
      { ...registry, openDestination: openDestination as never },
      members.map(({ value }) => value),
    );
    return (await readMember(vault, 'bank-a'))?.value as Member;
  };
  await look();
  await act('bank-a', { what: 'set', environmentBackupTarget: true }, { what: 'ask' });
  faults = gone;
  const suspended = await look();
  expect(suspended).toMatchObject({ state: 'suspended', fault: { name: 'NO_SUCH_FOLDER' } });
  expect((await look()).n).toBe(suspended.n);
  faults = [];
  expect(await look()).toMatchObject({ state: 'active', fault: null });
  // What lies there was changed: no disk that came back ends that.
  await act('bank-a', { what: 'suspend', fault: { name: 'TAMPERED', message: 'm', remedy: 'r' } });
  expect([await look(), await look()]).toMatchObject([{ state: 'suspended' }, { state: 'suspended' }]);
});
