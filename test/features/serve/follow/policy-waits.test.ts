import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { formatNoticeId } from '#core/retention/config-change.ts';
import { checkStateNotes } from '#features/checks/vault/state-notes.ts';
import { getNodeSettings } from '#features/prune/policy-wait.ts';
import { applyNodeRetention } from '#features/prune/retention.ts';
import { createAlarmBoard } from '#features/serve/alarms/alarm-board.ts';
import { createPolicyWaits } from '#features/serve/follow/policy-waits.ts';
import { NotificationFailed } from '#features/serve/notifications/notify.ts';
import { createStateStore } from '#features/shared/state.ts';
import { NODE } from '#test/support/retention/site.ts';
import { useRetentionSites } from '#test/support/retention/use-site.ts';

const createSite = useRetentionSites();
const TIMES = ['2026-11-30T08:00Z', '2026-12-01T08:00Z', '2026-12-02T08:00Z', '2026-12-03T08:00Z'];

/** Four backups, of which the first is the last of its month. Then a running `serve` takes up another policy. */
async function editPolicy(before: string, after: string) {
  const site = createSite({ retention: before });
  await site.live(TIMES);
  const waits = createPolicyWaits({ now: site.now });
  const { config } = await site.load();

  site.configure({ retention: after });
  const getState = () => ({ hasChanged: false, notices: waits.listNotices() });
  const ctx = { ...(await site.load()), follower: { listReplaced: waits.listReplaced, getState } };
  waits.replace(config, ctx.config);

  const receiver = { isDown: false };
  const send = async () => {
    if (receiver.isDown) throw new NotificationFailed('no answer', 'Check it.');
  };
  const alarms = createAlarmBoard({ network: 'net', clock: ctx.clock, channels: [{ name: 'hook', send }], warn() {} });

  const passAt = async (time: string) => {
    await site.setTime(time);
    await waits.advance(ctx, alarms);
    await applyNodeRetention(ctx, NODE, ctx.signal);

    for (const notice of waits.listNotices())
      await alarms.raise('POLICY_SHORTENED', NODE, formatNoticeId(notice), { what: '' }, ctx.signal);
    await alarms.flush(ctx.signal);
    await waits.advance(ctx, alarms);
    return site.listStored();
  };
  return { ctx, waits, receiver, passAt };
}

test('recent backups wait for a day, and long-term backups still wait for their week', async () => {
  const { passAt } = await editPolicy('keepLast: 3, monthly: 12', 'keepLast: 1');

  expect(await passAt('2026-12-03T09:00Z')).toEqual([1, 2, 3, 4]);
  expect(await passAt('2026-12-04T08:59Z')).toEqual([1, 2, 3, 4]);
  expect(await passAt('2026-12-04T09:00Z')).toEqual([1, 4]);
  expect(await passAt('2026-12-10T10:00Z')).toEqual([4]);
});

test('the day begins only when a receiver has the notification', async () => {
  const { receiver, passAt } = await editPolicy('keepLast: 4', 'keepLast: 1');

  receiver.isDown = true;
  await passAt('2026-12-03T09:00Z');
  receiver.isDown = false;

  expect(await passAt('2026-12-04T10:00Z')).toEqual([1, 2, 3, 4]);
  expect(await passAt('2026-12-05T10:00Z')).toEqual([4]);
});

test('`serve` notifies of the wait also for a node that it no longer backs up', async () => {
  const { ctx, passAt } = await editPolicy('keepLast: 4', 'keepLast: 1');
  await passAt('2026-12-03T09:00Z');

  expect(await checkStateNotes(ctx, [])).toMatchObject([{ subject: NODE, alarm: 'POLICY_SHORTENED' }]);
});

test('another policy that drops no backup notifies nobody', async () => {
  const { waits, passAt } = await editPolicy('keepLast: 4', 'within: 30 days');

  expect(await passAt('2026-12-03T09:00Z')).toEqual([1, 2, 3, 4]);
  expect(waits.listNotices()).toEqual([]);
});

/** A `serve` that was started at noon, and has found a backup that only its earlier policy keeps. */
async function startWait() {
  const site = createSite({ retention: 'keepLast: 4' });
  await site.setTime('2026-12-01T12:00Z');
  const waits = createPolicyWaits({ now: site.now });
  const { config } = await site.load();

  site.configure({ retention: 'keepLast: 2' });
  const ctx = await site.load();
  waits.replace(config, ctx.config);
  for (const { announce } of waits.listReplaced(NODE, 'first')) announce('keepLast: 4', 1);
  return { ctx, waits };
}

test.each([
  ['ends the wait', '2026-12-01T13:00Z', 2, 0],
  ['from before the start ends no wait', '2026-12-01T11:00Z', 2, 1],
  ['of a longer policy ends no wait', '2026-12-01T13:00Z', 3, 1],
])('a `prune` %s', async (_, time, keepLast, count) => {
  const { ctx, waits } = await startWait();
  const settings = { first: { ...getNodeSettings(ctx.config, NODE).first, policy: { keepLast } } };
  await createStateStore(ctx, 'prunes.json').write({ [NODE]: { at: toInstant(new Date(time)), settings } });

  await waits.advance(ctx, undefined);
  expect(waits.listReplaced(NODE, 'first')).toHaveLength(count);
});

test('the alarm of another notice does not begin the day', async () => {
  const { ctx, waits } = await startWait();
  const alarms = createAlarmBoard({ network: 'net', clock: ctx.clock, channels: [], warn() {} });
  await alarms.raise('POLICY_SHORTENED', NODE, 'another change', { what: '' }, ctx.signal);

  await waits.advance(ctx, alarms);
  expect(waits.listNotices().map(({ until }) => until)).toEqual([undefined]);
});
