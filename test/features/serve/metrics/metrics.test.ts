import { expect, jest, test } from '@jest/globals';
import type { Assessment } from '#core/checks/findings.ts';
import { createAlarmBoard } from '#features/serve/alarms/alarm-board.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { createServeMetrics } from '#features/serve/metrics/metrics.ts';
import { NotificationFailed } from '#features/serve/notifications/notify.ts';
import type { SlotSteps } from '#features/serve/slots/slot-work.ts';
import { toTestAssessment, toTestNotChecked } from '#test/support/alarms/assessment.ts';

const { signal } = new AbortController();
const HEALTHY: Assessment = {
  ...toTestAssessment(),
  checkedAt: new Date(1000_000).toISOString(),
  recovery: [{ node: 'a', restorable: 'yes', lossSeconds: 100, maxLossSeconds: 600 }],
};

function createService() {
  const time = { seconds: 1000 };
  const clock = { now: () => new Date(time.seconds * 1000) };
  const send = () => Promise.reject(new NotificationFailed('no answer', 'Check it.'));
  const alarms = createAlarmBoard({ network: 'net', clock, channels: [{ name: 'webhook', send }], warn: () => {} });
  const assess = jest.fn(async () => HEALTHY);
  const backup = jest.fn<SlotSteps['backup']>();
  const steps = { backup, isSealed: async () => false, retain: async () => ({ done: [], damaged: [] }) };
  const metrics = createServeMetrics('net', clock);
  const idle = async () => {};
  const ports = metrics.observe(['a'], { alarms, assess, steps, pause: idle, ping: idle, log: () => {} });
  /** The samples, without the prefix and the network. */
  const scrape = async () =>
    (await metrics.render())
      .split('\n')
      .filter((line) => line.startsWith('ledgerhold_'))
      .map((line) => line.replace(/^ledgerhold_|\{network="net"\}|network="net",/g, ''));
  return { time, alarms, assess, backup, ports, metrics, scrape, monitor: () => refreshAlarms(ports, signal) };
}

test('Prometheus metrics show a node’s health as unknown until the first health check has run', async () => {
  const { scrape, assess } = createService();
  const samples = await scrape();
  expect(samples).toContain('restorable{node="a",state="unknown"} 1');
  expect(samples.join()).not.toMatch(/needs_attention|assessment_timestamp/);
  expect(assess).not.toHaveBeenCalled();
});

test('the counts of runs continue under an edited config, except for a node that has left it', async () => {
  const { ports, metrics, backup, scrape } = createService();
  backup.mockResolvedValue({ outcome: 'sealed', set: 'a/1', verdict: 'proven' });
  await ports.steps.backup('a', 'slot', signal, 'changes');
  expect(backup).toHaveBeenCalledWith('a', 'slot', signal, 'changes');

  metrics.observe(['a', 'b'], ports);
  expect(await scrape()).toContain('runs_total{node="a",result="sealed"} 1');

  metrics.observe(['b'], ports);
  expect((await scrape()).join()).not.toContain('node="a"');
});

test('Prometheus metrics show the problems and alarms that the latest health check found', async () => {
  const { scrape, assess, monitor } = createService();
  const problem = { id: 'restorable', subject: 'a', alarm: 'RPO_EXCEEDED' };
  const notChecked = [toTestNotChecked('positions', 'a')];
  assess.mockResolvedValueOnce({ ...toTestAssessment([problem, problem]), notChecked });
  await monitor();
  expect(await scrape()).toEqual(
    expect.arrayContaining([
      'needs_attention 1',
      'alarm_raised{alarm="RPO_EXCEEDED",subject="a",level="page"} 1',
      'findings{check="restorable",subject="a",severity="fail",level="page"} 2',
      'checks_skipped{check="positions",subject="a"} 1',
      'notifications_unsent{receiver="webhook"} 1',
    ]),
  );
  await monitor();
  const samples = await scrape();
  expect(samples.join()).not.toMatch(/alarm_raised|findings|checks_skipped/);
  expect(samples).toEqual(
    expect.arrayContaining([
      'needs_attention 0',
      'restorable{node="a",state="yes"} 1',
      'recovery_point_timestamp_seconds{node="a"} 900',
      'max_loss_seconds{node="a"} 600',
    ]),
  );
});

test.each([
  [901, true],
  [-901, true],
  [901, false],
])(
  'Prometheus metrics flag the health status as outdated after %i s without a check (ever checked: %s)',
  async (seconds, hasChecked) => {
    const { scrape, monitor, time } = createService();
    if (hasChecked) await monitor();
    time.seconds += seconds;
    const samples = await scrape();
    expect(samples).toEqual(
      expect.arrayContaining(['assessment_stale 1', 'needs_attention 1', 'restorable{node="a",state="yes"} 0']),
    );
    expect(samples.join()).not.toContain('recovery_point');
    await monitor();
    expect(await scrape()).toContain('assessment_stale 0');
  },
);

test('in the metrics, backups are counted and timed, except those stopped by a signal', async () => {
  const { scrape, backup, ports, time } = createService();
  backup.mockImplementationOnce(async () => {
    time.seconds += 7;
    return { outcome: 'sealed', set: 'a/1', verdict: 'proven' };
  });
  backup.mockRejectedValue(new Error('down'));
  await ports.steps.backup('a', '', signal);
  for (const each of [signal, AbortSignal.abort()])
    await expect(ports.steps.backup('a', '', each)).rejects.toThrow('down');
  expect(await scrape()).toEqual(
    expect.arrayContaining([
      'runs_total{node="a",result="sealed"} 1',
      'runs_total{node="a",result="failed"} 1',
      'last_run_duration_seconds{node="a"} 7',
    ]),
  );
});

test('a failed backup does not clear the alarm for an unreadable vault', async () => {
  const { scrape, assess, monitor, alarms } = createService();
  const assessment = toTestAssessment([{ id: 'restorable', subject: 'a', alarm: 'CHECK_FAILED' }]);
  assess.mockResolvedValue({
    ...assessment,
    findings: assessment.findings.map((each) => ({ ...each, severity: 'unknown' })),
  });
  await monitor();
  await alarms.raise('RUN_FAILED', 'a', '', { what: 'the vault is unreachable' }, signal);
  await monitor();
  expect(await scrape()).toContain('alarm_raised{alarm="CHECK_FAILED",subject="a",level="page"} 1');
});
