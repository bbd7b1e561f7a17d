import { describe, expect, test } from '@jest/globals';
import { chooseConsistentRestoreStates } from '../../../src/core/restore/choose-states.ts';
import type { Part, State } from '../../../src/core/restore/fit.ts';
import {
  addPointInTimeStates,
  assertClockMatchesRds,
  assertClockSkewWithinMargin,
  type ComponentLogWindow,
  chooseRestorePoints,
  createRestorePointOffsetLookup,
} from '../../../src/core/restore/points.ts';
import { canton } from '../../../src/protocols/canton/canton.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';

const logged = (id: string, role: string, from: number, to: number): ComponentLogWindow => ({
  id,
  role,
  source: `db-${role}`,
  window: { from: from * 1000, to: to * 1000, now: 0 },
});

describe('choosing points in time to restore to', () => {
  test('a point-in-time restore takes each Canton database to 60 s before the one that feeds it events', () => {
    const delayOf = createRestorePointOffsetLookup(canton.laws, 60);
    const roles = ['app', 'participant', 'mediator', 'cantonbft', 'sequencer', 'another'];
    expect(roles.map(delayOf)).toEqual([0, 60_000, 60_000, 60_000, 120_000, 0]);
  });

  test('a point-in-time restore can target the latest or any other time that all transaction logs cover', () => {
    const all = [logged('a', 'app', 0, 1000), logged('s', 'sequencer', 500, 1000)];
    const at = (time: number | 'latest') =>
      [
        ...chooseRestorePoints(time, all, ({ role }) => createRestorePointOffsetLookup(canton.laws, 60)(role)).values(),
      ].map((point) => point.at);
    expect(at('latest')).toEqual([879_000, 999_000]);
    expect(at(380_000)).toEqual([380_000, 500_000]);
    for (const outside of [379_000, 880_000]) {
      const message = expect.stringMatching(/^\S+Z is outside the logs: s from \S+Z to \S+Z$/);
      expect(() => at(outside)).toThrow(expect.objectContaining({ name: 'OutsideLog', message }));
    }
  });

  test('a point-in-time restore is refused if two databases’ WAL archives cover no common time', () => {
    const apart = [logged('a', 'app', 0, 100), logged('s', 'sequencer', 500, 1000)];
    const remedy = 'Restore backups, without --at.';
    expect(() => chooseRestorePoints('latest', apart, () => 0)).toThrow(
      expect.objectContaining({ name: 'OutsideLog', remedy }),
    );
  });

  test('a point-in-time restore never targets a gap in a transaction log', () => {
    const withSpans = (id: string, role: string, ...spans: (readonly [number, number])[]): ComponentLogWindow => {
      const log = logged(id, role, spans[0]?.[0] ?? 0, spans.at(-1)?.[1] ?? 0);
      const seconds = spans.map(([from, to]) => ({ from: from * 1000, to: to * 1000 }));
      return { ...log, window: { ...log.window, spans: seconds } };
    };
    const all = [withSpans('a', 'app', [0, 100], [200, 700]), withSpans('s', 'sequencer', [0, 600], [900, 1000])];
    const at = (time: number | 'latest') =>
      [
        ...chooseRestorePoints(time, all, ({ role }) => createRestorePointOffsetLookup(canton.laws, 60)(role)).values(),
      ].map((point) => point.at);
    expect(at('latest')).toEqual([479_000, 599_000]);
    expect(at(50_000)).toEqual([50_000, 170_000]);
    expect(() => at(150_000)).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(/outside the logs: a from \S+ to \S+01:40Z, after a gap from \S+03:20Z to \S+$/),
        remedy: expect.stringMatching(
          /^Give a time from \S+ to \S+01:39Z or from \S+03:20Z to \S+07:59Z, or --at latest/,
        ),
      }),
    );
  });

  test('planning a point-in-time restore fails if this machine’s clock is an hour behind that of RDS', () => {
    const window = { from: 0, to: 0, now: 3_600_000 };
    assertClockMatchesRds(3_590_000, window);
    expect(() => assertClockMatchesRds(0, window)).toThrow(
      'the clock of this machine is 60 minutes behind that of RDS',
    );
  });

  test('planning a point-in-time restore fails if the servers’ clocks differ enough to risk a fork', () => {
    const clocks = (source: number, most = source) =>
      new Map([
        ['participant', { least: 0, most: 100 }],
        ['sequencer', { least: source, most }],
      ]);
    const pairs = [
      ['app', 'participant'],
      ['participant', 'sequencer'],
    ] as const;
    for (const fitting of [clocks(-3_600_000), clocks(60_000), clocks(-10_000, 3_600_000), new Map()]) {
      expect(() => assertClockSkewWithinMargin(fitting, pairs, 60)).not.toThrow();
    }
    const remedy = expect.stringContaining('--apart 3660');
    expect(() => assertClockSkewWithinMargin(clocks(3_600_000), pairs, 60)).toThrow(
      expect.objectContaining({ name: 'ClocksApart', remedy }),
    );
  });

  test('a restore plan never leaves a node with newer data than the node it gets its events from', () => {
    const random = createSeededRandom(17);
    const roles = ['app', 'participant', 'mediator', 'sequencer'];
    let byLog = 0;
    const delayOf = createRestorePointOffsetLookup(canton.laws, 10);
    for (let round = 0; round < 2000; round += 1) {
      const now = 1_000_000;
      const point = 400_000 + random.below(500_000);
      const parts = roles.map((role): Part => {
        const stays: State[] = random.chance(0.5) ? [{ choice: { kind: 'stay' }, at: now }] : [];
        const sets = Array.from({ length: 1 + random.below(4) }, (_, n) => {
          const at = random.below(now);
          return { choice: { kind: 'set' as const, set: `node/${n + 1}` }, at, until: at + 10 };
        });
        return { id: role, node: 'node', role, states: [...stays, ...sets.toSorted((a, b) => b.at - a.at)] };
      });
      const logs = roles.filter(() => random.chance(0.7)).map((role) => logged(role, role, 0, now));
      const inRds = logs.length === 0 ? [] : chooseRestorePoints(point, logs, ({ role }) => delayOf(role));
      const server = { stanza: 'main', data: '/data', recovery: { repo: 1, backup: 'first', stop: 'time' as const } };
      const points = new Map([...inRds].map(([id, each]) => [id, random.chance(0.5) ? each : { ...each, server }]));
      const { decisions } = chooseConsistentRestoreStates(addPointInTimeStates(parts, points, point), canton.laws);
      const chosen = new Map(
        decisions.flatMap(({ part, choice }) => {
          const state = part.states.find((each) => each.choice === choice);
          return state === undefined ? [] : [[part.role, state] as const];
        }),
      );
      byLog += [...chosen.values()].filter(({ choice }) => choice.kind === 'time').length;
      for (const { lower, upper } of canton.laws) {
        const reader = chosen.get(lower.role);
        const source = chosen.get(upper.role);
        if (reader === undefined || source === undefined) continue;
        expect(reader.until ?? reader.at).toBeLessThanOrEqual(source.at);
      }
    }
    expect(byLog).toBeGreaterThan(2000);
  });
});
