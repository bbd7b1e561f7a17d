import { afterEach, describe, expect, test } from '@jest/globals';
import { type ChainSettings, findLatestDueSlot, getChainIntervalSeconds } from '#core/chain/settings.ts';
import { NetworkName } from '#core/names.ts';
import { createSchedule } from '#core/time/schedule.ts';
import { createAlarmBoard, type Notification } from '#features/serve/alarms/alarm-board.ts';
import { runSchedulerOnce } from '#features/serve/scheduler/once.ts';
import type { ServePorts } from '#features/serve/scheduler/ports.ts';
import { runScheduler } from '#features/serve/scheduler/scheduler.ts';
import type { ServedNode } from '#features/serve/slots/node-schedule.ts';
import { readStoredOrDefaultSettings, updateChainSettings } from '#vault/chain/settings.ts';
import { FakeTime } from '../../fakes/fake-time.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { toTestAssessment } from '../../support/alarms/assessment.ts';

/** A server of one chain, and the operator who sets it meanwhile. */
function chainServer(start: string, initial: ChainSettings) {
  const time = new FakeTime(start);
  const vault = new MemoryVault();
  const runs: string[] = [];
  const notices: Notification[] = [];
  const pings: string[] = [];
  const lines: string[] = [];
  const sealed = new Map<string, Date>();
  /** How many runs still take as much as one may. */
  const long = { runs: 0 };
  const node: ServedNode = {
    name: 'consortium',
    schedule: createSchedule(getChainIntervalSeconds(initial), 'UTC'),
    findContinuation: async () => {
      const newest = [...sealed.keys()].at(-1);
      return long.runs > 0 && newest !== undefined ? new Date(Date.parse(newest) + 1000) : undefined;
    },
    readSchedule: async (now) => {
      const settings = await readStoredOrDefaultSettings(vault, 'consortium', initial);
      const since = settings.since === null ? undefined : new Date(settings.since);
      const every = createSchedule(getChainIntervalSeconds(settings), 'UTC');
      return { enabled: settings.enabled, schedule: every, slot: findLatestDueSlot(settings, 'UTC', now), since };
    },
  };
  const tell = async (notice: Notification) => void notices.push(notice);
  const ports: ServePorts = {
    steps: {
      isSealed: async (_, slot) => sealed.has(slot),
      retain: async () => ({ done: [], damaged: [] }),
      backup: async (_, slot) => {
        runs.push(`${time.now().toISOString().slice(5, 16)} for ${slot.slice(5, 16)}`);
        sealed.set(slot, time.now());
        long.runs -= 1;
        return { outcome: 'sealed', set: 'consortium/1', verdict: 'proven', unfinished: long.runs > 0 };
      },
    },
    alarms: createAlarmBoard({
      network: 'acme',
      clock: time,
      channels: [{ name: 'test', send: tell }],
      warn: () => {},
    }),
    clock: time,
    pause: time.pause,
    log: (line: string) => void lines.push(line),
    assess: async () => toTestAssessment(),
    ping: async () => void pings.push(time.now().toISOString()),
  };
  const set = (change: Parameters<typeof updateChainSettings>[3]) =>
    updateChainSettings(
      { vault, clock: time, network: NetworkName.parse('acme'), by: 'ann' },
      'consortium',
      initial,
      change,
    );
  return { time, vault, node, ports, runs, notices, pings, lines, set, long };
}

const started = new Set<AbortController>();
afterEach(() => {
  for (const each of started) each.abort(new Error('over'));
  started.clear();
});
const served = ({ node, ports }: ReturnType<typeof chainServer>) => {
  const end = new AbortController();
  started.add(end);
  void runScheduler([node], ports, end.signal).catch(() => {});
};

describe('serving a chain', () => {
  test('serve applies a chain’s changed settings from the next scheduled time, without a restart', async () => {
    const fixture = chainServer('2026-11-21T01:00Z', { enabled: false, timesADay: 4 });
    served(fixture);
    await fixture.time.pass('2026-11-21T07:00Z');
    expect(fixture.runs).toEqual([]);
    await fixture.set({ enabled: true });
    await fixture.time.pass('2026-11-21T12:01Z');
    expect(fixture.runs).toEqual(['11-21T12:00 for 11-21T12:00']);
    // Meanwhile it waits for 18:00.
    await fixture.set({ timesADay: 3 });
    await fixture.time.pass('2026-11-21T16:01Z');
    await fixture.set({ timesADay: 1 });
    await fixture.time.pass('2026-11-22T01:00Z');
    await fixture.set({ enabled: false });
    await fixture.time.pass('2026-11-23T00:01Z');
    expect(fixture.runs.slice(1)).toEqual(['11-21T16:00 for 11-21T16:00', '11-22T00:00 for 11-22T00:00']);
    expect(fixture.notices).toEqual([]);
    expect(fixture.pings).toHaveLength(3);
  });

  test('`serve` starts one backup of a chain after another until all its blocks are backed up', async () => {
    const fixture = chainServer('2026-11-21T06:30Z', { enabled: true, timesADay: 4 });
    fixture.long.runs = 3;
    served(fixture);
    await fixture.time.pass('2026-11-21T07:00Z');
    expect(fixture.runs).toHaveLength(3);
    await fixture.time.pass('2026-11-21T12:01Z');
    expect(fixture.runs.slice(3)).toEqual(['11-21T12:00 for 11-21T12:00']);
    const once = chainServer('2026-11-21T06:30Z', { enabled: true, timesADay: 4 });
    once.long.runs = 2;
    expect((await runSchedulerOnce([once.node], once.ports, AbortSignal.any([]))).slots).toHaveLength(2);
  });

  test('serve --once skips a chain that is not due', async () => {
    const fixture = chainServer('2026-11-21T07:00Z', { enabled: false, timesADay: 4 });
    const once = async () => (await runSchedulerOnce([fixture.node], fixture.ports, AbortSignal.any([]))).slots;
    expect(await once()).toEqual([]);
    await fixture.set({ enabled: true });
    expect(await once()).toEqual([]);
    await fixture.time.pass('2026-11-21T12:10Z');
    expect(await once()).toMatchObject([{ node: 'consortium', slot: '2026-11-21T12:00:00Z' }]);
  });

  test('serve starts no backup of a chain whose settings are unreadable', async () => {
    const fixture = chainServer('2026-11-21T01:00Z', { enabled: true, timesADay: 4 });
    fixture.vault.objects.set('settings/consortium/00000001.json', Buffer.from('{}'));
    served(fixture);
    await fixture.time.pass('2026-11-21T12:00Z');
    expect(fixture.runs).toEqual([]);
    expect(fixture.lines.join('\n')).toContain('its settings cannot be read');
  });
});
