import { describe, expect, test } from '@jest/globals';
import { chooseRestorePoints } from '#core/restore/choose-points.ts';
import { expandLostComponents } from '#core/restore/points.ts';
import { buildPgBackRestRestoreSteps } from '#core/restore/server-steps.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';

const PAIRS = [
  ['app', 'participant'],
  ['participant', 'sequencer'],
  ['mediator', 'sequencer'],
] as const;
const IDS = ['app', 'participant', 'mediator', 'sequencer'];

/** The point of each server, if all logs end at 120 s. */
function chooseTimes(serverOf: ReadonlyMap<string, string>, apart: number): Map<string, number> {
  const logs = [...new Set(serverOf.values())].map((id) => ({
    id,
    spans: [{ from: 0, to: 120_001 }],
    sources: PAIRS.flatMap(([reader, source]) =>
      serverOf.get(reader) === id ? (serverOf.get(source) ?? []) : [],
    ).filter((each) => each !== id),
  }));
  const points = chooseRestorePoints('latest', logs, apart);
  return new Map(logs.map(({ id }) => [id, points.get(id)?.at ?? Number.NaN]));
}

describe('point-in-time restores of self-hosted servers', () => {
  test('a point-in-time restore takes a database to an earlier time than the one it gets its events from', () => {
    const alone = new Map(IDS.map((id) => [id, id]));
    expect([...chooseTimes(alone, 60)]).toEqual([
      ['app', 0],
      ['participant', 60_000],
      ['mediator', 60_000],
      ['sequencer', 120_000],
    ]);
    const together = new Map(IDS.map((id) => [id, id === 'sequencer' ? 'b' : 'a']));
    expect([...chooseTimes(together, 60)]).toEqual([
      ['a', 60_000],
      ['b', 120_000],
    ]);
  });

  test('a point-in-time restore takes a server to an earlier time than the one it reads from; cycles fail', () => {
    const random = createSeededRandom(5);
    let refused = 0;
    for (let round = 0; round < 500; round += 1) {
      const serverOf = new Map(IDS.map((id) => [id, `server-${random.below(3)}`]));
      const across = PAIRS.map(([a, b]) => [serverOf.get(a), serverOf.get(b)]).filter(([a, b]) => a !== b);
      // With three servers, a circle is a pair in both directions, or all three.
      const reached = (from: string | undefined, seen: readonly unknown[] = []): readonly unknown[] =>
        across.reduce((all, [a, b]) => (a !== from || all.includes(b) ? all : reached(b, [...all, b])), seen);
      const isCircle = across.some(([a]) => reached(a).includes(a));
      if (isCircle) {
        refused += 1;
        expect(() => chooseTimes(serverOf, 1)).toThrow(expect.objectContaining({ name: 'ServersCrossed' }));
        continue;
      }
      const delays = chooseTimes(serverOf, 1);
      for (const [reader = '', source = ''] of across) {
        expect(delays.get(source)).toBeGreaterThanOrEqual((delays.get(reader) ?? Number.NaN) + 1000);
      }
    }
    expect(refused).toBeGreaterThan(20);
  });

  test('a server’s restore includes all its databases, and every database that reads events from them', () => {
    const readers = (lost: ReadonlySet<string>) =>
      new Set([...lost, ...PAIRS.filter(([, source]) => lost.has(source)).map(([reader]) => reader)]);
    const serverOf = new Map(IDS.map((id) => [id, ['mediator', 'participant'].includes(id) ? 'shared' : id]));
    expect([...expandLostComponents(new Set(['mediator']), serverOf, readers)].toSorted()).toEqual([
      'app',
      'mediator',
      'participant',
    ]);
  });

  test('a point-in-time restore uses a new data folder, and archives no WAL before checking consistency', () => {
    const server = {
      stanza: 'main',
      data: '/var/lib/postgresql/15/main/',
      recovery: { repo: 1, backup: '20261223-000000F', stop: 'time' as const },
      parts: ['sync/sequencer'],
      at: 1_798_070_963_000,
    };
    const run = buildPgBackRestRestoreSteps(server).restore[1]?.run;
    const folder = '/var/lib/postgresql/15/main-20261224t000923z';
    expect(run).toContain(`mkdir -p -m 700 ${folder} && pgbackrest --stanza=main --pg1-path=${folder} --type=time`);
    expect(run).toContain(`--target='2026-12-24 00:09:23+00' --target-action=promote --target-timeline=current`);
    expect(run).toMatch(/ --repo=1 --set=20261223-000000F .* --archive-mode=off restore$/);
  });
});
