import { expect, test } from '@jest/globals';
import { readMember } from '#vault/members/members.ts';
import { verifyMemberVersions } from '#vault/members/verify-registry.ts';
import { createDeployedDelivery } from '../../support/members/deployed-delivery.ts';

const NO_BUCKET = { name: 'NO_SUCH_BUCKET', message: 'there is no bucket', remedy: 'Create it.' };
const QUIET = { MembersSuspended: 0, MembersLagging: 0, BackfillsStalled: 0 };

async function inviteBankA() {
  const fixture = createDeployedDelivery();
  await fixture.history.seal(Buffer.from('a'));
  await fixture.act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/a' }, isInvitation: true });
  fixture.storeOf('bank-a').faults = [NO_BUCKET];
  return { ...fixture, read: async () => (await readMember(fixture.vault, 'bank-a'))?.value };
}

test('an invited member is checked hourly without an alarm, and gets the history when its bucket passes', async () => {
  const { look, turn, later, gauges, storeOf, read, vault } = await inviteBankA();
  for (let hour = 0; hour < 12; hour += 1) {
    expect((await look()).pages).toEqual([['bank-a']]);
    expect(await turn('bank-a')).toMatchObject({ more: false, objects: 0 });
    later(3600);
  }
  expect([gauges, storeOf('bank-a').objects.size]).toEqual([QUIET, 0]);
  expect(await read()).toMatchObject({ n: 2, state: 'invited', fault: NO_BUCKET });

  storeOf('bank-a').faults = [];
  expect(await turn('bank-a')).toMatchObject({ outcome: 'whole' });
  await look();
  expect(gauges).toEqual(QUIET);
  expect(await read()).toMatchObject({ state: 'active', fault: null, retry: null, targetSince: expect.any(String) });
  expect((await verifyMemberVersions({ vault, network: 'acme' }, 'bank-a')).findings).toEqual([]);
});

test('an invitation that stays open for a week is reported', async () => {
  const { look, later, gauges } = await inviteBankA();
  later(8 * 86_400);
  await look();
  expect(gauges).toEqual({ ...QUIET, BackfillsStalled: 1 });
});

test('invited members take turns in the slots that others leave free, and never keep the workflow going', async () => {
  const { look, turn, act, later, storeOf } = await inviteBankA();
  await act('bank-b', { what: 'register', destination: { kind: 'folder', path: '/b' }, isInvitation: true });
  storeOf('bank-b').faults = [NO_BUCKET];
  const lookWithOneSlot = () => look(undefined, 3);
  for (const member of ['bank-a', 'bank-b']) await turn(member);
  const first = await lookWithOneSlot();
  later(3600);
  const second = await lookWithOneSlot();
  expect([first.more, second.more]).toEqual([false, false]);
  expect([first.pages, second.pages].toSorted()).toEqual([[['bank-a']], [['bank-b']]]);

  await act('bank-b', { what: 'ask' });
  for (const hours of [0, 1]) {
    later(hours * 3600);
    expect(await lookWithOneSlot()).toMatchObject({ pages: [['bank-b']], more: false });
  }
  expect(await turn('bank-b')).toMatchObject({ more: false });
});

test('once an invited member’s bucket has passed, a failed check raises the alarm', async () => {
  const { look, turn, act, gauges, storeOf } = await inviteBankA();
  storeOf('bank-a').faults = [];
  await turn('bank-a');
  storeOf('bank-a').faults = [NO_BUCKET];
  await act('bank-a', { what: 'ask' });
  await turn('bank-a');
  await look();
  expect(gauges).toMatchObject({ MembersSuspended: 1 });
});

test('an invited member stays awaited when its settings or its bucket change, and is checked on request', async () => {
  const { look, turn, act, gauges } = await inviteBankA();
  await act(
    'bank-a',
    { what: 'set', chains: ['second'] },
    { what: 'set', chains: null },
    { what: 'register', destination: { kind: 'folder', path: '/b' } },
  );
  await turn('bank-a');
  await act('bank-a', { what: 'ask' });
  expect([(await look()).pages, gauges]).toEqual([[['bank-a']], QUIET]);
});

test('an invited member that the operator has suspended gets nothing when its bucket passes', async () => {
  const { turn, act, later, storeOf, read } = await inviteBankA();
  await act('bank-a', { what: 'suspend', fault: { name: 'SUSPENDED', message: 'm', remedy: 'r' } });
  await turn('bank-a');
  storeOf('bank-a').faults = [];
  later(3600);
  await turn('bank-a');
  expect(await read()).toMatchObject({ state: 'suspended', fault: { name: 'SUSPENDED' }, check: { faults: [] } });
  expect(storeOf('bank-a').objects.size).toBe(0);
});
