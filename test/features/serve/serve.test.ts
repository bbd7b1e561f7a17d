import { afterEach, describe, expect, test } from '@jest/globals';
import type { Assessment } from '#core/checks/findings.ts';
import { createSchedule } from '#core/time/schedule.ts';
import { createAlarmBoard, type Notification } from '#features/serve/alarms/alarm-board.ts';
import { runSchedulerOnce } from '#features/serve/scheduler/once.ts';
import type { ServePorts } from '#features/serve/scheduler/ports.ts';
import { runScheduler } from '#features/serve/scheduler/scheduler.ts';
import { hasBackupForDueSlot } from '#features/serve/slots/due-slot.ts';
import type { ServedNode } from '#features/serve/slots/node-schedule.ts';
import type { RunResult, SlotSteps } from '#features/serve/slots/slot-work.ts';
import { CopyDamaged, CopyRefused } from '#vault/copies/copy-vault.ts';
import { readAllSetsOrThrow } from '#vault/logs/manifests.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { FakeTime } from '../../fakes/fake-time.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { toTestAssessment, toTestNotChecked } from '../../support/alarms/assessment.ts';
import { buildToyRun, createToySteps, generateKeys } from '../../support/sets/toy-sets.ts';

const HOUR = 3600;
const node = (name: string, hours = 4) => ({ name, schedule: createSchedule(hours * HOUR, 'UTC') });
const sealed = (set: string): RunResult => ({ outcome: 'sealed', set, verdict: 'proven' });

/** A server over steps that succeed, unless a test gives others. All that it does is written down with its time. */
function server(start: string, given: Partial<SlotSteps> = {}, more: Partial<ServePorts> = {}) {
  const time = new FakeTime(start);
  const done: string[] = [];
  const notices: Notification[] = [];
  const mark = (what: string) => done.push(`${time.now().toISOString().slice(5, 16)} ${what}`);
  const sealedSlots = new Map<string, Date>();
  const steps: SlotSteps = {
    isSealed: async (name, slot) => sealedSlots.has(`${name} ${slot}`),
    retain: async (name) => {
      mark(`${name} retained`);
      return { done: [], damaged: [] };
    },
    copy: async () => {
      mark('copied');
      return [];
    },
    ...given,
    backup: async (name, slot, signal) => {
      mark(`${name} ${slot.slice(5, 16)}`);
      const end = (await given.backup?.(name, slot, signal)) ?? sealed(`${name}/1`);
      if (end.outcome === 'sealed') sealedSlots.set(`${name} ${slot}`, time.now());
      return end;
    },
  };
  const tell = async (notice: Notification) => void notices.push(notice);
  const alarms = createAlarmBoard({
    network: 'net',
    clock: time,
    channels: [{ name: 'test', send: tell }],
    warn: () => {},
  });
  const ports: ServePorts = {
    steps,
    alarms,
    clock: time,
    pause: time.pause,
    log: () => {},
    assess: async () => {
      const newest = new Map([...sealedSlots].map(([key, at]) => [key.split(' ')[0] ?? '', at.getTime()]));
      const overdue = [...newest].filter(([, at]) => time.now().getTime() - at > 6 * HOUR * 1000);
      return toTestAssessment(overdue.map(([subject]) => ({ id: 'restorable', subject, alarm: 'RPO_EXCEEDED' })));
    },
    ping: async () => void mark('ping'),
    ...more,
  };
  const runs = () => done.filter((line) => /\d\d:\d\d .* \d\d-\d\dT/.test(line));
  const listNotices = () => notices.map(({ alarm, state, at }) => `${at.slice(5, 16)} ${alarm} ${state}`);
  return { time, steps, ports, alarms, done, notices, runs, listNotices };
}

const abort = new Set<AbortController>();
afterEach(() => {
  for (const controller of abort) controller.abort(new Error('over'));
  abort.clear();
});

function start(nodes: readonly ServedNode[], ports: ServePorts) {
  const controller = new AbortController();
  abort.add(controller);
  const over = runScheduler(nodes, ports, controller.signal).catch((error: unknown) => error);
  return { over, end: (reason: Error) => controller.abort(reason) };
}

describe('the order of a round of backups', () => {
  const network = [{ ...node('sync'), readers: ['a', 'b'] }, node('a'), node('b')];

  /** A server whose backups of `a` and `b` take so many minutes. */
  function serveSlowly(minutes: Readonly<Record<string, number>>) {
    const served = server('2026-11-21T04:00Z', {
      backup: async (name, _slot, signal): Promise<RunResult> => {
        await served.time.pause((minutes[name] ?? 1) * 60, signal);
        if (name === 'b') throw new Error('no connection');
        return sealed(`${name}/1`);
      },
    });
    return { ...served, listStarts: () => served.runs().filter((line) => line.includes('sync')) };
  }

  test('serve backs up a Canton sequencer only after the backups of its participant nodes have ended', async () => {
    const { time, ports, listStarts } = serveSlowly({ a: 20, b: 0 });
    start(network, ports);
    await time.pass('2026-11-21T09:00Z');
    expect(listStarts()).toEqual(['11-21T04:20 sync 11-21T04:00', '11-21T08:20 sync 11-21T08:00']);
  });

  test('a stuck node backup delays the Canton sequencer’s backup by at most 1/4 of the backup interval', async () => {
    const { time, ports, listStarts } = serveSlowly({ a: 600, b: 0 });
    start(network, ports);
    await time.pass('2026-11-21T06:00Z');
    expect(listStarts()).toEqual(['11-21T05:00 sync 11-21T04:00']);
  });

  test('a Canton sequencer’s backup does not wait for a participant node whose backup is not due', async () => {
    const { time, ports, listStarts } = serveSlowly({ a: 20 });
    start([{ ...node('sync', 2), readers: ['a'] }, node('a')], ports);
    await time.pass('2026-11-21T07:00Z');
    expect(listStarts()).toEqual(['11-21T04:20 sync 11-21T04:00', '11-21T06:00 sync 11-21T06:00']);
  });
});

describe('the serve scheduler', () => {
  test('between backups that are days apart, retention runs daily, and so looks for lost snapshots', async () => {
    const { time, ports, done, runs } = server('2026-11-23T00:00Z', {}, { checkSeconds: 24 * HOUR });
    start([node('a', 7 * 24)], ports);
    await time.pass('2026-11-24T01:00Z');
    expect(done.filter((line) => line.endsWith('retained'))).toEqual([
      '11-23T00:00 a retained',
      '11-24T00:00 a retained',
    ]);
    expect(runs()).toHaveLength(1);
  });

  test('serve starts an extra backup when a node gets new keys or packages, and retries it on failure', async () => {
    let change: Date | undefined;
    let attempts = 0;
    const { time, ports, runs } = server('2026-11-21T04:00Z', {
      backup: async () => {
        if (change !== undefined && ++attempts < 3) throw new Error('no connection');
        change = undefined;
        return sealed('a/1');
      },
    });
    start([{ ...node('a'), findExtraSlot: async () => change && { slot: change, cause: 'changes' } }], ports);
    await time.pass('2026-11-21T05:00:10Z');
    change = time.now();
    await time.pass('2026-11-21T08:01Z');
    expect(runs()).toEqual([
      '11-21T04:00 a 11-21T04:00',
      ...['05:00', '05:01', '05:03'].map((at) => `11-21T${at} a 11-21T05:00`),
      '11-21T08:00 a 11-21T08:00',
    ]);
  });

  test('serve raises the replication alarm after two bad checks, and clears it only after a good one', async () => {
    const problem = toTestAssessment([{ id: 'replication', subject: 'a', alarm: 'REPLICATION_UNSAFE' }]);
    const fine = toTestAssessment([]);
    const unchecked = { ...fine, notChecked: [toTestNotChecked('replication', 'a')] };
    let answers = [fine, problem, fine];
    const assess = async () => (answers.length > 1 ? answers.shift() : answers[0]) ?? fine;
    const { time, ports, listNotices } = server('2026-11-21T06:30Z', {}, { assess });
    start([node('a')], ports);
    for (const [until, next] of [
      ['06:40', problem],
      ['06:50', unchecked],
      ['07:00', fine],
      ['07:10', fine],
    ] as const) {
      await time.pass(`2026-11-21T${until}Z`);
      answers = [next];
    }
    expect(listNotices()).toEqual(['11-21T06:41 REPLICATION_UNSAFE raised', '11-21T07:01 REPLICATION_UNSAFE cleared']);
  });

  test('serve runs the latest missed backup at startup, and then follows the schedule', async () => {
    const { time, ports, done } = server('2026-11-21T06:30Z');
    start([node('a')], ports);
    await time.pass('2026-11-21T08:01Z');
    expect(done).toEqual([
      '11-21T06:30 a 11-21T04:00',
      '11-21T06:30 a retained',
      '11-21T06:30 copied',
      '11-21T06:30 ping',
      '11-21T08:00 a 11-21T08:00',
      '11-21T08:00 a retained',
      '11-21T08:00 copied',
      '11-21T08:00 ping',
    ]);
  });

  test('after a restart, serve applies retention without repeating a finished backup', async () => {
    const { time, ports, done, runs } = server('2026-11-21T06:30Z', {
      isSealed: async (_, slot) => slot < '2026-11-21T08',
    });
    start([node('a')], ports);
    await time.pass('2026-11-21T08:01Z');
    expect(runs()).toEqual(['11-21T08:00 a 11-21T08:00']);
    expect(done[0]).toBe('11-21T06:30 a retained');
  });

  test('serve retries a failed backup with backoff until the next one is due', async () => {
    let failing = true;
    const backup = async (): Promise<RunResult> => {
      if (failing) throw new TypeError('the database is down');
      return sealed('a/1');
    };
    const { time, ports, runs, listNotices } = server('2026-11-21T04:00Z', { backup });
    start([node('a')], ports);
    await time.pass('2026-11-21T08:20Z');
    expect(runs().map((line) => `${line.slice(0, 11)} ${line.slice(-5)}`)).toEqual([
      ...[
        '04:00',
        '04:01',
        '04:03',
        '04:07',
        '04:15',
        '04:31',
        '05:01',
        '05:31',
        '06:01',
        '06:31',
        '07:01',
        '07:31',
      ].map((at) => `11-21T${at} 04:00`),
      ...['08:00', '08:01', '08:03', '08:07', '08:15'].map((at) => `11-21T${at} 08:00`),
    ]);
    failing = false;
    await time.pass('2026-11-21T09:00Z');
    expect(listNotices()).toEqual([
      '11-21T04:00 RUN_FAILED raised',
      '11-21T08:00 RUN_FAILED raised',
      '11-21T08:31 RUN_FAILED cleared',
    ]);
  });

  test.each([
    ['its databases answer again', 'CaptureFailed', true],
    ['a node without databases answers again', 'LightningSilent', false],
  ])('a missed backup starts within 5 minutes after %s', async (_, name, hasDatabases) => {
    let isUp = false;
    const backup = async () => (isUp ? sealed('a/1') : Promise.reject(Object.assign(new Error('down'), { name })));
    const { time, ports, runs } = server('2026-11-21T04:00Z', { backup });
    start([{ ...node('a'), ...(hasDatabases && { answers: async () => isUp }) }], ports);
    await time.pass('2026-11-21T06:03:10Z');
    isUp = true;
    const failed = runs().length;
    await time.pass('2026-11-21T07:59Z');
    expect(runs().slice(failed)).toEqual([expect.stringMatching(/T06:0[3-7] a 11-21T04:00/)]);
  });

  test('during maintenance serve takes no backup and goes on pinging, and takes the missed one at its end', async () => {
    const isInMaintenance = async () => time.now() < new Date('2026-11-21T09:10Z');
    const { time, ports, done, runs } = server('2026-11-21T04:00Z', { isInMaintenance });
    start([node('a')], ports);
    await time.pass('2026-11-21T09:00Z');
    expect(done).toEqual(['11-21T04:00 ping', '11-21T08:00 ping']);
    await time.pass('2026-11-21T11:00Z');
    expect(runs()).toEqual(['11-21T09:10 a 11-21T08:00']);
  });

  test('two serve processes on one vault make one backup per scheduled time', async () => {
    const vault = new MemoryVault();
    const keys = generateKeys();
    const time = new FakeTime('2026-11-21T06:30Z');
    const serverNamed = (holder: string) => {
      const { ports } = server('2026-11-21T06:30Z');
      const backup: SlotSteps['backup'] = async (_, slot) => {
        const steps = createToySteps({ vault, keys, now: time.now }, buildToyRun(slot));
        const { outcome, fence } = await steps.claim(holder);
        if (outcome !== 'taken') return { outcome: outcome === 'sealed' ? 'already' : 'running' };
        await time.pause(120);
        await steps.capture(fence);
        return sealed((await steps.seal(fence)).set);
      };
      const steps = {
        ...ports.steps,
        backup,
        isSealed: (name: string, slot: string) =>
          hasBackupForDueSlot(readManifestsNewestFirst(vault, name), slot, time.now()),
      };
      return { ...ports, steps, clock: time, pause: time.pause };
    };
    for (const holder of ['one', 'other']) start([node('toy-1', 1)], serverNamed(holder));
    await time.pass('2026-11-21T10:10Z');
    const slots = [];
    for await (const { manifest } of readAllSetsOrThrow(vault, 'toy-1')) slots.push(manifest.value.slot.slice(11));
    expect(slots).toEqual(['06:00:00Z', '07:00:00Z', '08:00:00Z', '09:00:00Z', '10:00:00Z']);
  });

  test('`serve` backs up two nodes at a time, but a backup running over five minutes does not block the next', async () => {
    const backup = async (name: string): Promise<RunResult> => {
      await time.pause(name < 'c' ? 48 * HOUR : 60);
      return sealed(`${name}/1`);
    };
    const { time, ports, runs, done } = server('2026-11-21T00:00Z', { backup });
    start(
      ['a', 'b', 'c', 'd', 'e'].map((name) => node(name)),
      ports,
    );
    await time.pass('2026-11-21T03:00Z');
    expect(runs().map((line) => line.slice(6, 13))).toEqual(['00:00 a', '00:00 b', '00:05 c', '00:05 d', '00:06 e']);
    expect(done.filter((line) => line.endsWith('copied'))).toEqual(['11-21T00:07 copied']);
  });

  test('serve continues backups and uploads to consortium members while the off-site vault hangs', async () => {
    let deliveries = 0;
    const copy = () => new Promise<never>(() => {});
    const deliver = async () => void deliveries++;
    const { time, ports, runs } = server('2026-11-21T03:50Z', { copy }, { deliver });
    start([node('a')], ports);
    await time.pass('2026-11-21T04:10Z');
    expect([runs().length, deliveries]).toEqual([2, 3]);
  });

  test('serve retries a failed off-site copy without repeating the backup', async () => {
    let calls = 0;
    const copy = async () => (++calls < 3 ? Promise.reject(new Error('not mounted')) : []);
    const { time, ports, runs, listNotices } = server('2026-11-21T00:00Z', { copy });
    start([node('a')], ports);
    await time.pass('2026-11-21T01:00Z');
    expect([runs().length, calls]).toEqual([1, 3]);
    expect(listNotices()).toEqual([
      '11-21T00:00 SECOND_VAULT_BEHIND raised',
      '11-21T00:03 SECOND_VAULT_BEHIND cleared',
    ]);
  });

  test.each(['2026-11-20', '2026-11-22'])(
    '`serve` keeps backing up on schedule after the system clock jumps by a day, to %s',
    async (day) => {
      const { time, ports, runs } = server('2026-11-21T06:30Z');
      start([node('a')], ports);
      await time.pass('2026-11-21T06:40Z');
      time.step(`${day}T06:40Z`);
      await time.pass(`${day}T08:01Z`);
      expect(
        runs()
          .slice(1)
          .map((line) => line.slice(-11)),
      ).toEqual([`${day.slice(5)}T04:00`, `${day.slice(5)}T08:00`]);
    },
  );

  test('if the clock jumps back, `serve` retries a scheduled backup that is still missing', async () => {
    const { time, ports, runs } = server('2026-11-21T07:30Z', { isSealed: async () => false });
    start([node('a')], ports);
    await time.pass('2026-11-21T07:40Z');
    time.step('2026-11-21T05:00Z');
    await time.pass('2026-11-21T06:00Z');
    expect(runs()).toEqual(['11-21T07:30 a 11-21T04:00', '11-21T05:00 a 11-21T04:00']);
  });

  test('on shutdown, serve aborts the running backup and waits for it, without an alarm', async () => {
    const ended: string[] = [];
    const backup = async (_: string, __: string, signal: AbortSignal): Promise<RunResult> => {
      await time.pause(HOUR, signal).catch(() => ended.push('captures aborted'));
      ended.push('lease failed');
      throw new Error('the run was given up');
    };
    const { time, ports, notices } = server('2026-11-21T00:00Z', { backup });
    const { over, end } = start([node('a'), node('b')], ports);
    await time.pass('2026-11-21T00:10Z');
    const reason = new Error('SIGTERM');
    end(reason);
    expect(await over).toBe(reason);
    expect(ended).toEqual(['captures aborted', 'captures aborted', 'lease failed', 'lease failed']);
    expect(notices).toEqual([]);
  });

  test('serve checks again later if another process is running the backup, without an alarm', async () => {
    let turn = 0;
    const backup = async (): Promise<RunResult> => (++turn < 3 ? { outcome: 'running' } : { outcome: 'already' });
    const { time, ports, runs, notices } = server('2026-11-21T04:00Z', { backup });
    start([node('a')], ports);
    await time.pass('2026-11-21T04:30Z');
    expect(runs().map((line) => line.slice(6, 11))).toEqual(['04:00', '04:01', '04:02']);
    expect(notices).toEqual([]);
  });

  test('`serve` alarms once if the last verified backup is too old, even if a run hangs, and later clears it', async () => {
    let hangs = false;
    const backup = async (name: string): Promise<RunResult> => {
      if (hangs) await time.pause(7 * HOUR);
      return sealed(`${name}/1`);
    };
    const { time, ports, listNotices } = server('2026-11-21T00:00Z', { backup });
    start([node('a')], ports);
    await time.pass('2026-11-21T01:00Z');
    hangs = true;
    await time.pass('2026-11-21T10:00Z');
    expect(listNotices()).toEqual(['11-21T06:05 RPO_EXCEEDED raised']);
    hangs = false;
    await time.pass('2026-11-21T12:00Z');
    expect(listNotices()).toEqual(['11-21T06:05 RPO_EXCEEDED raised', '11-21T11:00 RPO_EXCEEDED cleared']);
  });

  test('serve sends no heartbeat while an alarm pages', async () => {
    const backup = async (name: string): Promise<RunResult> => {
      if (name === 'b') throw new Error('down');
      return sealed('a/1');
    };
    const assess = async () => toTestAssessment([{ id: 'restorable', subject: 'b', alarm: 'RPO_EXCEEDED' }]);
    const { time, ports, done } = server('2026-11-21T00:00Z', { backup }, { assess });
    start([node('b'), node('a')], ports);
    await time.pass('2026-11-21T20:00Z');
    expect(done.filter((line) => line.endsWith('ping'))).toEqual([]);
  });

  test('serve sends heartbeats at the configured interval while healthy, and survives unanswered ones', async () => {
    const logged: string[] = [];
    const ping = () => Promise.reject(new Error('no answer'));
    const { time, ports } = server(
      '2026-11-21T00:00Z',
      {},
      { ping, pingSeconds: 600, log: (line) => logged.push(line) },
    );
    start([node('a')], ports);
    await time.pass('2026-11-21T01:00Z');
    expect(logged.filter((line) => line.includes('was not pinged: no answer'))).toHaveLength(7);
  });

  test('if retention fails, serve still copies off-site, and retries both without repeating the backup', async () => {
    let failing = true;
    const retain = async () => {
      if (failing) throw new Error('no right to delete');
      return { done: [], damaged: [] };
    };
    const { time, ports, runs, listNotices, done } = server('2026-11-21T00:00Z', { retain });
    start([node('a')], ports);
    await time.pass('2026-11-21T00:02Z');
    failing = false;
    await time.pass('2026-11-21T01:00Z');
    expect(runs()).toHaveLength(1);
    expect(done.filter((line) => line.endsWith('copied'))).toHaveLength(3);
    expect(listNotices()).toEqual(['11-21T00:00 RETENTION_FAILED raised', '11-21T00:03 RETENTION_FAILED cleared']);
  });
});

describe.each([
  ['serve', runScheduler],
  ['serve --once', runSchedulerOnce],
])('the checks of %s', (_, run) => {
  const overdue = { id: 'restorable', subject: 'a', alarm: 'RPO_EXCEEDED' } as const;
  const lagging = { id: 'second-vault', subject: 'a', alarm: 'SECOND_VAULT_BEHIND' } as const;
  const hang = () => new Promise<never>(() => {});

  test('a page is sent before the first backup starts, and other alarms while it hangs', async () => {
    let sentBeforeBackup: string[] = [];
    const backup = () => {
      sentBeforeBackup = listNotices();
      return hang();
    };
    const assess = async () => toTestAssessment([overdue, lagging]);
    const { time, ports, listNotices } = server('2026-11-21T06:30Z', { backup }, { assess });
    void run([node('a')], ports, AbortSignal.any([]));
    await time.pass('2026-11-21T06:40Z');
    expect(sentBeforeBackup).toEqual(['11-21T06:30 RPO_EXCEEDED raised']);
    expect(listNotices().slice(1)).toEqual(['11-21T06:35 SECOND_VAULT_BEHIND raised']);
  });

  test('a check that hangs does not prevent the backup', async () => {
    const { time, ports, runs } = server('2026-11-21T06:30Z', {}, { assess: hang });
    void run([node('a')], ports, AbortSignal.any([]));
    await time.pass('2026-11-21T06:31Z');
    expect(runs()).toHaveLength(1);
  });

  test.each([
    ['withholds the ping if the dead man’s switch is the only receiver', [], 0],
    ['does not delay the ping if another receiver hangs', [{ name: 'hook', send: hang }], 1],
  ])('an alarm that does not page %s', async (_title, channels, pings) => {
    const { time, ports, done } = server('2026-11-21T06:30Z', {}, { assess: async () => toTestAssessment([lagging]) });
    const alarms = createAlarmBoard({ network: 'net', clock: time, channels, warn: () => {} });
    void run([node('a')], { ...ports, alarms }, AbortSignal.any([]));
    await time.pass('2026-11-21T06:32Z');
    expect(done.filter((line) => line.endsWith('ping'))).toHaveLength(pings);
  });
});

describe('a backup that another process has taken', () => {
  /** Serves node `a` until 01:02, when `subject` gets such a backup. The check takes a minute, and the copy a second. */
  async function serveWithManualBackup(outcome: 'copies' | 'fails' | 'skips', subject = 'a', problem = 'COPY_PENDING') {
    const pending = new Set(['a']);
    const copiedAt: string[] = [];
    let isFirstCopy = true;

    const copy: SlotSteps['copy'] = async (signal, nodes) => {
      if (!isFirstCopy) copiedAt.push(time.now().toISOString().slice(11, 16));
      await time.pause(1, signal);
      if (!isFirstCopy && outcome === 'fails') throw new Error('not mounted');
      if (isFirstCopy || outcome === 'copies') for (const name of nodes) pending.delete(name);
      isFirstCopy = false;
      return [];
    };
    const assess = async (): Promise<Assessment> => {
      const checkedAt = time.now().toISOString();
      const found = toTestAssessment([...pending].map((name) => ({ id: 'second-vault', subject: name })));
      await time.pause(60);
      return { ...found, checkedAt, findings: found.findings.map((each) => ({ ...each, problem })) };
    };
    const { time, ports, runs, listNotices } = server('2026-11-21T00:00Z', { copy }, { assess });

    start([node('a')], ports);
    await time.pass('2026-11-21T01:02Z');
    pending.add(subject);
    return { time, copiedAt, runs, listNotices };
  }

  test.each(['COPY_PENDING', 'COPY_OVERDUE'])('is copied once, after the check that finds %s', async (problem) => {
    const { time, copiedAt, runs, listNotices } = await serveWithManualBackup('copies', 'a', problem);
    await time.pass('2026-11-21T03:59Z');
    expect([copiedAt, runs().length, listNotices()]).toEqual([['01:08'], 1, []]);
  });

  test('is retried with backoff if its copy fails, although each check finds it', async () => {
    const { time, copiedAt, listNotices } = await serveWithManualBackup('fails');
    await time.pass('2026-11-21T03:00Z');
    expect(copiedAt).toEqual(['01:08', '01:09', '01:11', '01:15', '01:23', '01:39', '02:09', '02:39']);
    expect(listNotices()).toEqual(['11-21T01:08 SECOND_VAULT_BEHIND raised']);
  });

  test('gets one attempt for each periodic check while the copy skips it, as during a fill', async () => {
    const { time, copiedAt } = await serveWithManualBackup('skips');
    await time.pass('2026-11-21T01:30Z');
    expect(copiedAt).toEqual(['01:08', '01:15', '01:22', '01:29']);
  });

  test.each([
    ['its node is not served', 'b', 'COPY_PENDING'],
    ['the second vault has a fault', 'a', 'SECOND_VAULT_FAULT'],
  ])('starts no copy if %s', async (_, subject, problem) => {
    const { time, copiedAt } = await serveWithManualBackup('copies', subject, problem);
    await time.pass('2026-11-21T03:59Z');
    expect(copiedAt).toEqual([]);
  });
});

describe('serve --once', () => {
  test('serve --once runs what is due for every node, reports failures, and exits', async () => {
    const backup = async (name: string): Promise<RunResult> => {
      if (name === 'b') throw new Error('down');
      return sealed('a/1');
    };
    const { ports, listNotices } = server('2026-11-21T06:30Z', { backup });
    const { slots: ends } = await runSchedulerOnce([node('a'), node('b')], ports, new AbortController().signal);
    expect(ends).toMatchObject([
      { node: 'a', slot: '2026-11-21T04:00:00Z', end: { state: 'done', run: { outcome: 'sealed' } } },
      { node: 'b', slot: '2026-11-21T04:00:00Z', end: { state: 'failed', errors: [{ message: 'down' }] } },
    ]);
    expect(listNotices()).toEqual(['11-21T06:30 RUN_FAILED raised']);
  });

  test('serve --once reports one failed off-site copy as a failure of every node', async () => {
    let calls = 0;
    const copy = () => Promise.reject(new Error(`copy ${++calls}`));
    const { ports, done } = server('2026-11-21T06:30Z', { copy });
    const nodes = Array.from({ length: 30 }, (_, n) => node(`n${n}`));
    const { slots: ends } = await runSchedulerOnce(nodes, ports, AbortSignal.any([]));
    const end = { state: 'failed', run: { outcome: 'sealed' }, errors: [{ message: 'copy 1' }] };
    expect(ends).toMatchObject(nodes.map(({ name }) => ({ node: name, end })));
    // Only a page withholds the ping.
    expect(done.filter((line) => line.endsWith('ping'))).toHaveLength(1);
  });

  test.each([
    ['the second vault', new CopyDamaged(new MemoryVault(), ['a/1.dump'])],
    ['the first vault', new CopyRefused(['a/1.dump'])],
  ])('serve --once reports no damage in %s that its read-back has repaired', async (_, damage) => {
    const damaged = new Set(['a', 'b']);
    const copied: string[] = [];
    const copy: SlotSteps['copy'] = async (_signal, nodes, onNodeFailure) => {
      copied.push(nodes.join());
      for (const name of nodes.filter((each) => damaged.has(each))) onNodeFailure?.(name, damage);
      return [];
    };
    const gatherEvidence = async (name: string) => name === 'a' && damaged.delete(name);
    const { ports, notices } = server('2026-11-21T06:30Z', { copy }, { gatherEvidence });

    const { slots } = await runSchedulerOnce([node('a'), node('b'), node('c')], ports, AbortSignal.any([]));

    expect(slots.map(({ end }) => end)).toMatchObject([
      { state: 'done' },
      { state: 'failed', errors: [damage] },
      { state: 'done' },
    ]);
    expect(copied).toEqual(['a,b,c', 'a']);
    expect(notices.filter(({ state }) => state === 'cleared')).toMatchObject([
      { alarm: 'SECOND_VAULT_BEHIND', node: 'a' },
    ]);
  });

  test('serve --once copies the other nodes’ backups while one node is stuck', async () => {
    const backup = async (name: string): Promise<RunResult> => {
      if (name === 'a') await time.pause(HOUR);
      return sealed(`${name}/1`);
    };
    const { time, ports, done } = server('2026-11-21T06:30Z', { backup });
    const ends = runSchedulerOnce([node('a'), node('b')], ports, AbortSignal.any([]));
    await time.pass('2026-11-21T07:31Z');
    expect(done).toContain('11-21T06:35 copied');
    expect((await ends).slots.map(({ node }) => node)).toEqual(['a', 'b']);
  });

  test('`serve --once` raises an alarm if backups keep failing across runs, and clears it on recovery', async () => {
    let failing = true;
    const backup = async (): Promise<RunResult> => {
      if (failing) throw new Error('down');
      return sealed('a/1');
    };
    const { time, ports, listNotices } = server('2026-11-21T00:10Z', { backup });
    const hourly = async (until: string) => {
      for (let at = time.now().getTime(); at <= Date.parse(until); at += HOUR * 1000) {
        await time.pass(new Date(at).toISOString());
        await runSchedulerOnce([node('a')], ports, new AbortController().signal);
      }
    };
    const aged = () => listNotices().filter((line) => line.includes('RPO_EXCEEDED'));
    await hourly('2026-11-21T12:10Z');
    // There was no set yet.
    expect(aged()).toEqual([]);
    failing = false;
    await hourly('2026-11-21T13:10Z');
    failing = true;
    await hourly('2026-11-21T21:10Z');
    expect(aged()).toEqual(['11-21T19:10 RPO_EXCEEDED raised']);
    failing = false;
    await hourly('2026-11-21T22:10Z');
    expect(aged()).toEqual(['11-21T19:10 RPO_EXCEEDED raised', '11-21T21:10 RPO_EXCEEDED cleared']);
  });

  test('serve --once waits only once for an unresponsive heartbeat URL, however many nodes there are', async () => {
    let pings = 0;
    const ping = async () => {
      pings += 1;
      throw new Error('no answer');
    };
    const { ports } = server('2026-11-21T06:30Z', {}, { ping });
    const nodes = ['a', 'b', 'c', 'd'].map((name) => node(name));
    expect((await runSchedulerOnce(nodes, ports, new AbortController().signal)).slots).toHaveLength(4);
    expect(pings).toBe(1);
  });

  test('serve exits on an unexpected error in an upload to members, even while another upload is running', async () => {
    let calls = 0;
    const deliver = async (signal: AbortSignal) => {
      calls += 1;
      if (calls === 1) await time.pause(48 * HOUR, signal);
      else throw new TypeError('a bug');
    };
    const { time, ports } = server('2026-11-21T06:30Z', {}, { deliver });
    const ended = runScheduler([node('a')], ports, AbortSignal.any([])).catch((error: unknown) => error);
    await time.pass('2026-11-21T08:30Z');
    expect(await ended).toEqual(new TypeError('a bug'));
  });

  test('serve looks for due dry runs hourly, but not at its start, and a long one delays no backup', async () => {
    const looks: string[] = [];
    const dryRuns = async (signal: AbortSignal) => {
      if (looks.push(time.now().toISOString().slice(11, 16)) === 2) await time.pause(HOUR, signal);
      return false;
    };
    const { time, ports, runs } = server('2026-11-21T06:30Z', {}, { dryRuns });
    start([node('a')], ports);
    await time.pass('2026-11-21T10:10Z');
    expect(looks).toEqual(['06:40', '07:40', '09:40']);
    expect(runs()).toContainEqual(expect.stringContaining('08:00 '));
  });

  test('serve uploads to consortium members at startup, after each backup, and hourly', async () => {
    const delivered: string[] = [];
    const deliver = async (signal: AbortSignal) => {
      delivered.push(time.now().toISOString().slice(11, 16));
      // A seal has rung for it.
      if (delivered.length === 2) await time.pause(9000, signal);
    };
    const { time, ports } = server('2026-11-21T06:30Z', {}, { deliver });
    start([node('a')], ports);
    await time.pass('2026-11-21T10:10Z');
    expect(delivered).toEqual(['06:30', '06:30', '07:30', '08:00', '09:00', '10:00']);
  });
});
