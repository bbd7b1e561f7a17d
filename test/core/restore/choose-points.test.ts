import { describe, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { chooseRestorePoints, type RestorableLog } from '#core/restore/choose-points.ts';
import { listLiveTimelines } from '#core/restore/live-timeline.ts';
import { compareSurvivor } from '#core/restore/survivors.ts';
import { buildTimeline, type EarlierRestore } from '#core/restore/timeline.ts';
import type { Counter, KnownReading } from '#core/sets/positions.ts';

const SOURCES: Readonly<Record<string, readonly string[]>> = {
  sequencer: [],
  mediator: ['sequencer'],
  participant: ['sequencer'],
  app: ['participant'],
};
const IDS = Object.keys(SOURCES);

/** Spans are first and last seconds. */
const toLog = (id: string, ...spans: (readonly [number, number])[]): RestorableLog => ({
  id,
  sources: SOURCES[id] ?? [],
  spans: spans.map(([from, to]) => ({ from: from * 1000, to: to * 1000 + 1 })),
});

function choose(at: number | 'latest', logs: readonly RestorableLog[], apart?: number) {
  const points = chooseRestorePoints(at === 'latest' ? at : at * 1000, logs, apart);
  return logs.map(({ id }) => points.get(id)).map((point) => point && point.at / 1000);
}

describe('choosing points in time', () => {
  test('a source goes to the requested time, and the margins of its readers lie before it', () => {
    const logs = IDS.map((id) => toLog(id, [0, 1000]));
    expect(choose(500.9, logs)).toEqual([500, 440, 440, 380]);
    expect(choose('latest', logs, 8)).toEqual([1000, 992, 992, 984]);
  });

  test('a reader whose log lags or has a gap does not take its source back', () => {
    const logs = [toLog('sequencer', [500, 1000]), toLog('participant', [0, 100], [700, 800])];
    expect(choose('latest', logs)).toEqual([1000, 800]);
    expect(choose(600, logs)).toEqual([600, 100]);
  });

  test('a reader of several sources stays before each of them, whichever is named first', async () => {
    const property = fc.property(fc.array(fc.integer({ min: 100, max: 1000 }), { minLength: 2 }), (ends) => {
      const sources = ends.map((end, index) => toLog(`sequencer-${index}`, [0, end]));
      const reader = { ...toLog('participant', [0, 2000]), sources: sources.map(({ id }) => id) };
      expect(choose('latest', [reader, ...sources], 8)).toEqual([Math.min(...ends) - 8, ...ends]);
    });
    await fc.assert(property, { seed: jest.getSeed() });
  });

  test('only the default margin gives way to a log that has just begun', () => {
    const logs = [toLog('sequencer', [995, 1000]), toLog('participant', [990, 1000])];
    expect(choose('latest', logs)).toEqual([1000, 990]);
    expect(choose('latest', logs, 60)).toEqual([1000, undefined]);
    expect(() => choose(1000, logs, 60)).toThrow(/outside the logs: participant from/);
  });

  test('a time that is not archived yet is refused with the warning that latest would pass it', () => {
    const logs = [toLog('sequencer', [10, 600])];
    const warning = 'latest also brings back what came after your time';
    expect(() => choose(601, logs)).toThrow(expect.objectContaining({ remedy: expect.stringContaining(warning) }));
    expect(() => choose(5, logs)).toThrow(expect.objectContaining({ remedy: expect.not.stringContaining(warning) }));
  });

  test.each([5, 150, 601])('second %i, which the log does not have, is refused with the times that it has', (at) => {
    const remedy = /^Give a time from \S+00:10Z to \S+01:40Z or from \S+03:20Z to \S+10:00Z, or --at latest/;
    expect(() => choose(at, [toLog('sequencer', [10, 100], [200, 600])])).toThrow(
      expect.objectContaining({ name: 'OutsideLog', remedy: expect.stringMatching(remedy) }),
    );
  });
});

/** A commit that stores one of the sequencer's events. Times are seconds. */
interface Commit {
  readonly at: number;
  readonly event: number;
}

/** Each server's commits and the end of its archive, from one restore to the next. */
interface Era {
  readonly since: number;
  readonly commits: readonly (readonly Commit[])[];
  readonly ends: readonly number[];
}

/** Lets the network run: the sequencer orders an event each second, and readers fetch what they lack. */
function runEra(restored: Era['commits'], since: number, seconds: number, lags: readonly number[]): Era {
  const commits = restored.map((each) => [...each]);
  for (let at = since + IDS.length; at <= since + seconds; at += 1)
    for (const [index, own] of commits.entries()) {
      const source = commits[IDS.indexOf(SOURCES[IDS[index] ?? '']?.[0] ?? '')];
      own.push(...(source?.slice(own.length) ?? [{ event: at }]).map(({ event }) => ({ at, event })));
    }
  return { since, commits, ends: lags.map((lag) => since + seconds - lag) };
}

test('whatever the lags and earlier tries, no restore forks, and the source keeps every commit that it can', async () => {
  const tries = fc.record({
    lags: fc.array(fc.nat(35), { minLength: IDS.length, maxLength: IDS.length }),
    percent: fc.option(fc.nat(100), { freq: 3 }),
    apart: fc.nat(30),
  });
  const property = fc.property(fc.array(tries, { minLength: 1, maxLength: 4 }), (all) => {
    const eras: Era[] = [];
    const restores = IDS.map((): EarlierRestore[] => []);
    let state: Era['commits'] = IDS.map(() => []);
    for (const { lags, percent, apart } of all) {
      const present = runEra(state, 1000 + eras.length * 50, 40, lags);
      eras.push(present);
      const now = present.since + 50;
      const time = percent === null ? now : 1000 + Math.floor((((present.ends[0] ?? 0) - 1000) * percent) / 100);
      const followed = restores.map((own, index) => {
        const timelines = eras.map(({ since, ends }, timeline) => ({
          timeline,
          // The servers begin to archive one after the other.
          since: (since + index) * 1000,
          lastCommit: (ends[index] ?? 0) * 1000,
          isContinued: false,
        }));
        const live = listLiveTimelines(timelines, own, time * 1000);
        expect(live).toHaveLength(1);
        return eras[live[0]?.timeline ?? -1];
      });
      const logs = IDS.map((id, index) => ({
        ...toLog(id, [0, followed[index]?.ends[index] ?? 0]),
        isClosed: followed[index] !== present,
        discarded: buildTimeline(restores[index] ?? []).listDiscarded(time * 1000),
      }));
      const points = choose(percent === null ? 'latest' : time, logs, apart).map(Number);
      state = points.map((point, index) => followed[index]?.commits[index]?.filter(({ at }) => at <= point) ?? []);

      const { commits, ends } = eras.findLast(({ since }) => since <= time) ?? present;
      expect(state[0]).toEqual(commits[0]?.filter(({ at }) => at <= Math.min(time, ends[0] ?? 0)));
      const events = state.map((own) => own.map(({ event }) => event));
      for (const [index, point] of points.entries()) {
        expect(point).toBeLessThanOrEqual(time);
        restores[index]?.push({ at: now * 1000, set: '', to: point * 1000 });
        const source = IDS.indexOf(SOURCES[IDS[index] ?? '']?.[0] ?? '');
        if (source < 0) continue;
        expect(events[index]).toEqual(events[source]?.slice(0, events[index]?.length));
        const limit = Math.min((points[source] ?? 0) - apart, ends[index] ?? 0);
        expect(state[index]).toEqual(commits[index]?.filter(({ at }) => at <= limit));
      }
    }
  });
  await fc.assert(property, { numRuns: 150, seed: jest.getSeed() });
});

describe('a surviving reader', () => {
  const side = { role: 'any', counter: 'position' };
  const invariant = { id: 'order', lower: side, upper: side, broken: '' };
  const read = (value: number, more: Partial<Counter> = {}): KnownReading => ({
    status: 'known',
    role: 'any',
    identity: null,
    counters: [{ name: 'position', source: 'table', scope: 'a', unit: 'microseconds', value: String(value), ...more }],
  });
  const offset = { unit: 'offset' } as const;

  test.each([
    ['with an event before the point', read(5000), {}, 'behind'],
    ['with an event after the point', read(5001), {}, 'ahead'],
    ['with later events of another synchronizer', read(9000, { scope: 'b' }), { earlier: read(1) }, 'behind'],
    ['with an early event that the restored source lacks', read(4000), { exact: read(3000) }, 'ahead'],
    ['with an offset', read(7, offset), {}, 'unknown'],
    ['with an offset that the restored source has', read(7, offset), { exact: read(7, offset) }, 'behind'],
    ['without a position', { ...read(0), counters: [], orderOnly: true as const }, {}, 'ahead'],
  ])('is compared %s', (_, reader, source, answer) => {
    expect(compareSurvivor(reader, { until: 5, ...source }, invariant)).toBe(answer);
  });
});
