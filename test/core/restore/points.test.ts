import { describe, expect, test } from '@jest/globals';
import { chooseConsistentRestoreStates } from '#core/restore/choose-states.ts';
import type { Part, State } from '#core/restore/fit.ts';
import { addPointInTimeStates, assertClockMatchesRds, assertClockSkewWithinMargin } from '#core/restore/points.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';

describe('choosing points in time to restore to', () => {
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

  test('a snapshot that was still being taken at the requested time is ruled out, and a dump is not', () => {
    const dump: State = { choice: { kind: 'set', set: 'node/1' }, at: 1000, until: 9000 };
    const states = [dump, { ...dump, snapshot: 'a' }, { ...dump, snapshot: 'b', until: 5000 }];
    const [part] = addPointInTimeStates([{ id: 'app', node: 'node', role: 'app', states }], new Map(), 5000);
    expect(part?.states.map(({ against }) => against !== undefined)).toEqual([false, true, false]);
  });

  test.each([
    [450_000, 'node/3'],
    [310_000, 'node/2'],
    [170_000, 'node/2'],
    [90_000, 'node/2'],
  ])('a restore to %d takes all settings from %s: the last good backup before it, or else the first', (at, set) => {
    const states = [4, 3, 2, 1].map(
      (seq): State => ({
        choice: { kind: 'set', set: `node/${seq}` },
        at: seq * 100_000,
        ...(seq === 1 && { against: 'it has expired' }),
      }),
    );
    const parts = ['app', 'participant'].map((role) => ({ id: role, node: 'node', role, states }));
    const points = new Map([
      ['app', { source: 'app', at: at - 60_000 }],
      ['participant', { source: 'participant', at }],
    ]);

    const usable = addPointInTimeStates(parts, points, at).map((part) => part.states.find(({ against }) => !against));
    expect(usable).toMatchObject(parts.map(() => ({ choice: { kind: 'time', set } })));
  });

  test('a restore plan never leaves a node with newer data than the node it gets its events from', () => {
    const random = createSeededRandom(17);
    const roles = ['app', 'participant', 'mediator', 'sequencer'];
    let byLog = 0;
    const behind: Record<string, number> = { app: 20_000, sequencer: 0 };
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
      const inRds = roles
        .filter(() => random.chance(0.7))
        .map((role) => [role, { source: role, at: point - (behind[role] ?? 10_000) }] as const);
      const server = { stanza: 'main', data: '/data', recovery: { repo: 1, backup: 'first', stop: 'time' as const } };
      const points = new Map(inRds.map(([id, each]) => [id, random.chance(0.5) ? each : { ...each, server }]));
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
