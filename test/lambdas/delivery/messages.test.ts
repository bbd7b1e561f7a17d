import { expect, test } from '@jest/globals';
import { MessageTopicUnavailable } from '#aws/deployment/messages.ts';
import { createDeployedDelivery } from '../../support/members/deployed-delivery.ts';

async function startDeliveries(...members: string[]) {
  const delivery = createDeployedDelivery();
  await delivery.join(...members);
  delivery.later(60);
  await delivery.history.seal(Buffer.from('a'));

  /** Resolves to the messages of the next hourly run. */
  const lookLater = async (hours = 1) => {
    delivery.later(hours * 3600);
    await delivery.look();
    return delivery.messages.splice(0);
  };
  const suspend = async (member: string) => {
    delivery.storeOf(member).fault = 'refuses';
    await delivery.turn(member);
  };
  return { ...delivery, lookLater, suspend };
}

test('each suspended member is reported once, also while the alarm is raised for another', async () => {
  const { lookLater, suspend } = await startDeliveries('bank-a', 'bank-b');
  expect(await lookLater()).toEqual([]);

  for (const member of ['bank-a', 'bank-b']) {
    await suspend(member);
    expect(await lookLater()).toMatchObject([
      {
        subject: `Ledgerhold: MEMBER_SUSPENDED in acme: ${member}`,
        text: expect.stringMatching(
          new RegExp(`Cause: ${member}: .*Remedy: .*members resume ${member} --stack Ledger`, 's'),
        ),
      },
    ]);
    expect(await lookLater()).toEqual([]);
  }
});

test('members with different problems share a message', async () => {
  const members = Array.from({ length: 12 }, (_, n) => `bank-${n}`);
  const { lookLater, suspend } = await startDeliveries(...members);
  for (const member of members.slice(6)) await suspend(member);

  const [message, ...others] = await lookLater(7);

  expect(others).toEqual([]);
  for (const member of members) expect(message?.text).toMatch(new RegExp(`^Concerns: .*\\b${member}\\b`, 'm'));
  expect(await lookLater()).toEqual([]);
});

test('a member that lags is reported once, and again if it lags after it has caught up', async () => {
  const { lookLater, turn, history } = await startDeliveries('bank-a');
  const lags = [
    { subject: 'Ledgerhold: MEMBER_LAGS in acme: bank-a', text: expect.stringContaining('deliver --member') },
  ];
  expect(await lookLater(7)).toMatchObject(lags);
  expect(await lookLater()).toEqual([]);

  await turn('bank-a');
  expect(await lookLater()).toEqual([]);
  await history.seal(Buffer.from('b'));
  expect(await lookLater(7)).toMatchObject(lags);
});

test('a new member that gets none of the older files is reported', async () => {
  const { lookLater, join, later } = await startDeliveries();
  later(60);
  await join('bank-a');

  expect(await lookLater(3)).toMatchObject([{ subject: 'Ledgerhold: BACKFILL_STALLED in acme: bank-a' }]);
});

test('a message that fails stops neither the alarm nor the deliveries, and is sent by the next run', async () => {
  const { look, lookLater, suspend, topic, gauges } = await startDeliveries('bank-a', 'bank-b');
  await suspend('bank-a');
  const { publish } = topic;
  topic.publish = () => Promise.reject(new MessageTopicUnavailable('SNS is away', 'Wait.'));

  expect((await look()).pages.flat()).toContain('bank-b');
  expect(gauges).toMatchObject({ MembersSuspended: 1 });

  topic.publish = publish;
  expect(await lookLater()).toHaveLength(1);
});
