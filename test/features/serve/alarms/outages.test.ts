import { expect, test } from '@jest/globals';
import { getCloudWatchAlarmRule } from '#core/alarms/alarms.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import type { Recovery } from '#core/checks/findings.ts';
import { type CheckFinding, toErrorFinding, toFailFinding } from '#core/checks/results.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { createAlarmBoard, type Notification } from '#features/serve/alarms/alarm-board.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { type OutageState, openOutageWatch } from '#features/serve/alarms/outages.ts';
import { runSlotWork, type SlotSteps } from '#features/serve/slots/slot-work.ts';
import { CheckTimedOut } from '#io/async/time-limit.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';

const DOWN = new VaultUnavailable('the bucket answered 503', 'Wait.');
const OUTAGE = [toErrorFinding(DOWN)];
const signal = AbortSignal.any([]);
const nothing = async () => {};

/** Two nodes that were backed up at minute 0, and may lose an hour. */
async function startService({ isOnce = false, canWrite = true, id = 'restorable' } = {}) {
  let minute = 0;
  let saved: OutageState | undefined;
  const sent: string[] = [];
  const send = async ({ node, alarm, state }: Notification) => void sent.push(`${minute} ${node} ${alarm} ${state}`);
  const base = { network: 'net', clock: { now: () => new Date(minute * 60_000) }, log: () => {} };
  const alarms = createAlarmBoard({ ...base, channels: [{ name: 'test', send }], warn: () => {} });
  const write = async (state: OutageState | undefined) => {
    if (!canWrite && saved !== undefined) throw new Error('read-only');
    saved = state;
  };
  const file = { read: async () => saved, write };
  const open = () =>
    openOutageWatch({ ...base, alarms, file, isOnce, bucketAlarms: ['RUN_FAILED', 'SECOND_VAULT_BEHIND'] });
  const lasting = await open();
  const getPorts = async (at: number) => {
    minute = at;
    return { ...base, alarms, outages: isOnce ? await open() : lasting, pause: nothing, ping: nothing };
  };
  const check = async (at: number, findings: CheckFinding[] = [], restorable: Recovery['restorable'] = 'yes') => {
    const ports = await getPorts(at);
    const now = base.clock.now();
    const info = { id, title: '', needs: 'vault' } as const;
    const results = ['a', 'b'].map((subject) => ({ check: info, subject, checkedAt: now, findings }));
    const recovery = ['a', 'b'].map((node) => ({ node, restorable, lossSeconds: at * 60, maxLossSeconds: 3600 }));
    await refreshAlarms(
      { ...ports, assess: async () => toAssessment({ now, results, recovery, skipped: [] }) },
      signal,
    );
    await ports.alarms.flush(signal);
  };
  const work = async (at: number, error?: Error) => {
    const isSealed = async () => (error ? Promise.reject(error) : true);
    const steps = { isSealed, retain: async () => ({ done: [], damaged: [] }) } as unknown as SlotSteps;
    await runSlotWork('a', 'slot', { ...(await getPorts(at)), steps }, signal);
  };
  return { sent, check, work };
}

test.each([
  [false, DOWN],
  [true, DOWN],
  [false, new CheckTimedOut(120)],
])('an outage raises one alarm for all nodes, after 15 minutes in a row (--once: %s, %s)', async (isOnce, error) => {
  const { sent, check } = await startService({ isOnce });
  for (let at = 0; at <= 50; at += 5) await check(at, [0, 20, 50].includes(at) ? [] : [toErrorFinding(error)]);
  expect(sent).toEqual(['40 net CHECK_FAILED raised', '50 net CHECK_FAILED cleared']);
});

test('an outage raises its alarm as soon as a backup is too old', async () => {
  const { sent, check } = await startService();
  await check(50);
  for (const at of [55, 60]) await check(at, OUTAGE);
  expect(sent).toEqual(['60 net CHECK_FAILED raised']);
});

test.each([true, false])(
  '`serve --once` reports an outage at once without a usable state (writable: %s)',
  async (canWrite) => {
    const { sent, check } = await startService({ isOnce: true, canWrite });
    if (!canWrite) await check(0);
    await check(1, OUTAGE);
    expect(sent).toEqual(['1 net CHECK_FAILED raised']);
  },
);

test('an outage neither ends nor repeats an earlier alarm', async () => {
  const { sent, check } = await startService();
  const wrong = [{ ...toFailFinding('WRONG', 'wrong', ''), subject: 'a' }];
  for (const [at, findings] of [wrong, OUTAGE, wrong].entries()) await check(at, findings);
  expect(sent).toEqual(['0 a CHECK_FAILED raised']);
});

test('runs that fail in a long outage raise no second alarm', async () => {
  const { sent, check, work } = await startService();
  for (const at of [0, 10, 20, 30]) {
    await work(at, DOWN);
    await check(at, OUTAGE);
  }
  expect(sent).toEqual(['20 net CHECK_FAILED raised']);
});

test('a bucket that refuses only the runs is reported after 15 minutes, and any other error at once', async () => {
  const { sent, work } = await startService();
  for (const at of [0, 5, 20, 30, 35]) await work(at, at === 5 ? undefined : DOWN);
  await work(36);
  await work(37, new Error('no database'));
  expect(sent).toEqual(['35 a RUN_FAILED raised', '37 a RUN_FAILED raised']);
});

test('a database that does not answer is left to the checks, and reported if they find no record of it', async () => {
  const { sent, check, work } = await startService();
  for (const at of [0, 20]) await work(at, new DatabaseUnavailable('down', ''));
  await check(21);
  await work(22, new DatabaseUnavailable('down', ''));
  expect(sent).toEqual(['22 a RUN_FAILED raised']);
});

test('a finding that waits raises no alarm, and ends none', async () => {
  const { sent, check } = await startService();
  const wrong = { ...toFailFinding('WRONG', 'wrong', ''), subject: 'a' };
  const waiting = { ...wrong, waits: { until: '', for: '' } };
  for (const [at, findings] of [[waiting], [wrong], [waiting], []].entries()) await check(at, findings);
  expect(sent).toEqual(['1 a CHECK_FAILED raised', '3 a CHECK_FAILED cleared']);
});

test('a second bucket that does not answer is reported once for all nodes, after 15 minutes', async () => {
  const { sent, check } = await startService();
  const away = {
    ...toFailFinding('WRONG', '503', ''),
    occurrence: 'unreachable',
    alarm: 'SECOND_VAULT_BEHIND',
  } as const;
  for (const at of [0, 10, 15]) await check(at, [away]);
  expect(sent).toEqual(['15 a SECOND_VAULT_BEHIND raised']);
  for (const at of [20, 25]) await check(at, [{ ...away, subject: 'b' }]);
  expect(sent.slice(1)).toEqual(['20 a SECOND_VAULT_BEHIND cleared', '20 b SECOND_VAULT_BEHIND raised']);
});

test.each([
  ['no', ['SET_DAMAGED']],
  ['yes', ['SET_DAMAGED', 'RPO_EXCEEDED']],
] as const)(
  'damage to the last backup is one alarm, but old age is another (restorable: %s)',
  async (restorable, raised) => {
    const { sent, check } = await startService();
    const found = (['SET_DAMAGED', 'RPO_EXCEEDED'] as const).map((alarm) => ({
      ...toFailFinding('WRONG', alarm, ''),
      subject: 'a',
      alarm,
    }));
    await check(0, found, restorable);
    expect(sent).toEqual(raised.map((alarm) => `0 a ${alarm} raised`));
  },
);

test.each(['CHECK_FAILED', 'RPO_EXCEEDED', 'WATCHDOG_SILENT'] as const)('on AWS, %s waits as long', (name) => {
  const { periods, periodSeconds } = getCloudWatchAlarmRule(name);
  expect(periods * periodSeconds).toBe(15 * 60);
});

test('a member’s alarm stays open while the vault cannot be read', async () => {
  const { sent, check } = await startService({ id: 'members' });
  const lag = { ...toFailFinding('WRONG', 'it lags', 'Deliver.'), subject: 'bank', alarm: 'MEMBER_LAGS' } as const;
  await check(0, [lag]);
  await check(5, OUTAGE);
  await check(10, [lag]);
  await check(15);
  expect(sent).toEqual(['0 bank MEMBER_LAGS raised', '15 bank MEMBER_LAGS cleared']);
});
