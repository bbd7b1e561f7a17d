import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import {
  type CaptureComponent,
  CyclicOrder,
  findSharedSnapshot,
  type Ordering,
  ReplicaSource,
  SharedSource,
  type SourceIdentity,
  sortIntoWaves,
  UnknownComponent,
} from '#core/sets/waves.ts';

const ordering = (...edges: [string, string][]): Ordering => ({
  roles: Object.fromEntries(['app', 'participant', 'mediator', 'sequencer'].map((role) => [role, {}])),
  order: edges,
});
const placed = (role: string, source?: SourceIdentity, component = role): CaptureComponent => ({
  component,
  role,
  ...(source === undefined ? {} : { source }),
});
const components = (...roles: string[]): CaptureComponent[] => roles.map((role) => placed(role));

describe('ordering components into stages', () => {
  test('databases that do not depend on each other are backed up in parallel, in config order', () => {
    expect(sortIntoWaves(components('mediator', 'app'), ordering()).waves).toEqual([['mediator', 'app']]);
  });

  test('if A must be backed up before B, and B before C, then A goes before C even on a node without B', () => {
    const plan = sortIntoWaves(
      components('sequencer', 'app'),
      ordering(['app', 'participant'], ['participant', 'sequencer']),
    );
    expect(plan.waves).toEqual([['app'], ['sequencer']]);
    expect(plan.predecessors).toEqual({ sequencer: ['app'], app: [] });
    expect(plan.order).toEqual([['app', 'sequencer']]);
  });

  test('a participant’s database is backed up only after all of its app databases', () => {
    const given = [placed('app', undefined, 'wallet'), placed('app', undefined, 'scan'), placed('participant')];
    const plan = sortIntoWaves(given, { ...ordering(['app', 'participant']), orderReason: 'apps read from it' });
    expect(plan.waves).toEqual([['wallet', 'scan'], ['participant']]);
    expect(plan.reasons['participant']).toBe('after wallet, scan: apps read from it');
    expect(plan.reasons['scan']).toBe('nothing has to be backed up before it');
  });

  test('a cycle in the backup order is reported with its full path', () => {
    const order = ordering(['app', 'participant'], ['participant', 'mediator'], ['mediator', 'app']);
    expect(() => sortIntoWaves(components('app'), order)).toThrow(
      new CyclicOrder(['app', 'participant', 'mediator', 'app']),
    );
    expect(() => sortIntoWaves(components('app'), ordering(['app', 'app']))).toThrow('app → app');
  });

  test('a circular backup order is refused even if it only involves databases that the node does not have', () => {
    const order = ordering(['mediator', 'sequencer'], ['sequencer', 'mediator']);
    expect(() => sortIntoWaves(components('app'), order)).toThrow(CyclicOrder);
  });

  test('an unknown kind of database in the config, such as “particpant”, gets a spelling suggestion', () => {
    const misspelt = () => sortIntoWaves([placed('particpant')], ordering());
    expect(misspelt).toThrow(UnknownComponent);
    expect(misspelt).toThrow(expect.objectContaining({ remedy: 'Did you mean "participant"?' }));
    expect(() => sortIntoWaves([], ordering(['app', 'wallet']))).toThrow('the order names the role "wallet"');
  });

  test('a JavaScript built-in such as “constructor” is not accepted as a kind of database', () => {
    expect(() => sortIntoWaves([placed('constructor')], ordering())).toThrow(UnknownComponent);
  });
});

describe('components that share a database server', () => {
  const order = ordering(['app', 'participant'], ['participant', 'sequencer']);
  const database = (name: string): SourceIdentity => ({ kind: 'database', server: 'db:5432', database: name });
  const instance = (name: string, replica = false): SourceIdentity => ({ kind: 'instance', instance: name, replica });

  test('two databases on one server may be dumped one after the other', () => {
    const given = [placed('participant', database('participant')), placed('app', database('validator'))];
    expect(sortIntoWaves(given, order).waves).toEqual([['app'], ['participant']]);
  });

  test('a node’s backup is refused if two of its services are configured with the same database', () => {
    for (const role of ['participant', 'mediator']) {
      const given = [placed('app', database('validator')), placed(role, database('validator'))];
      expect(() => sortIntoWaves(given, order)).toThrow(`app and ${role} are the same database: validator on db:5432`);
    }
  });

  test('a validator app’s and a participant’s databases on one RDS instance are backed up in one snapshot', () => {
    const plan = sortIntoWaves([placed('participant', instance('prod')), placed('app', instance('prod'))], order);
    const instances = new Map(['app', 'participant'].map((name) => [name, 'prod']));
    expect(plan.waves).toEqual([['app'], ['participant']]);
    expect(findSharedSnapshot('participant', plan, instances)).toEqual({ owner: 'app', missed: [] });
  });

  const between = [
    placed('app', instance('prod')),
    placed('participant', instance('other')),
    placed('sequencer', instance('prod')),
  ];

  test('two databases on one RDS instance are refused if a third must be backed up between the two', () => {
    expect(() => sortIntoWaves(between, order)).toThrow(SharedSource);
    expect(() => sortIntoWaves(between.toReversed(), order)).toThrow(
      'taken for app, but sequencer must come after participant',
    );
  });

  test('databases may share an RDS instance regardless of backup order if the node is stopped for backups', () => {
    expect(sortIntoWaves(between, order, 'yes').waves).toEqual([['app'], ['participant'], ['sequencer']]);
    expect(() => sortIntoWaves(between, order, 'possible')).toThrow(
      expect.objectContaining({ remedy: expect.stringContaining('`quiesce`') }),
    );
    const same = [placed('participant', database('ledger')), placed('app', database('ledger'))];
    expect(() => sortIntoWaves(same, order, 'yes')).toThrow(SharedSource);
  });

  test('databases that need no particular backup order may share an RDS instance', () => {
    const given = [placed('participant', instance('prod')), placed('mediator', instance('prod'))];
    expect(sortIntoWaves(given, order).waves).toEqual([['participant', 'mediator']]);
  });

  test('a read replica is refused as a backup source', () => {
    expect(() => sortIntoWaves([placed('app', instance('prod-ro', true))], order)).toThrow(ReplicaSource);
  });

  test('a database listed twice in a node’s backup is refused', () => {
    expect(() => sortIntoWaves(components('app', 'app'), order)).toThrow('app is listed twice');
  });
});

describe('property tests of the backup order', () => {
  const size = 9;
  const names = Array.from({ length: size }, (_, i) => `r${i}`);
  const roles = Object.fromEntries(names.map((name) => [name, {}]));
  const pair = fc.tuple(fc.nat(size - 1), fc.nat(size - 1));
  /** Edges that all point upwards in some shuffled numbering of the roles: no cycle, and no telling name. */
  const dag = fc
    .tuple(
      fc.shuffledSubarray(names, { minLength: size }),
      fc.array(
        pair.filter(([a, b]) => a !== b),
        { maxLength: 16 },
      ),
    )
    .map(([named, pairs]) =>
      pairs.map(([a, b]): [string, string] => [named[Math.min(a, b)] ?? '', named[Math.max(a, b)] ?? '']),
    );
  const playing = fc
    .array(fc.constantFrom(...names), { maxLength: 14 })
    .map((list) => list.map((role, i): CaptureComponent => ({ component: `c${i}`, role })));
  const reaches = (order: readonly [string, string][], from: string, to: string): boolean =>
    order.some(([before, after]) => before === from && (after === to || reaches(order, after, to)));

  test('a backup plan lists each database once, in the order that its ledger type requires', async () => {
    await fc.assert(
      fc.property(dag, playing, (order, given) => {
        const plan = sortIntoWaves(given, { roles, order });
        const waveOf = new Map(plan.waves.flatMap((wave, i) => wave.map((component) => [component, i] as const)));
        expect(plan.waves.flat().toSorted()).toEqual(given.map(({ component }) => component).toSorted());
        for (const a of given) {
          for (const b of given) {
            const before = reaches(order, a.role, b.role);
            expect(plan.predecessors[b.component]?.includes(a.component)).toBe(before);
            if (before) expect(waveOf.get(a.component)).toBeLessThan(waveOf.get(b.component) ?? -1);
          }
        }
      }),
    );
  });

  test('a backup runs in the fewest sequential steps that the dependencies between its databases allow', async () => {
    await fc.assert(
      fc.property(dag, playing, (order, given) => {
        const plan = sortIntoWaves(given, { roles, order });
        const chain = (name: string): number =>
          1 + Math.max(0, ...(plan.predecessors[name] ?? []).map((earlier) => chain(earlier)));
        expect(plan.waves.length).toBe(Math.max(0, ...given.map(({ component }) => chain(component))));
      }),
    );
  });

  test('shuffling or duplicating the ordering rules does not change the computed backup order', async () => {
    const rewritten = dag.chain((order) =>
      fc.tuple(fc.constant(order), fc.shuffledSubarray([...order, ...order], { minLength: order.length * 2 })),
    );
    await fc.assert(
      fc.property(rewritten, playing, ([order, shuffled], given) => {
        expect(sortIntoWaves(given, { roles, order: shuffled })).toEqual(sortIntoWaves(given, { roles, order }));
      }),
    );
  });

  test('a cycle anywhere in the backup order is refused and reported', async () => {
    const cyclic = fc
      .tuple(dag, fc.shuffledSubarray(names, { minLength: 1 }))
      .map(([order, ring]) => [
        ...order,
        ...ring.map((a, i): [string, string] => [a, ring[(i + 1) % ring.length] ?? '']),
      ]);
    await fc.assert(
      fc.property(cyclic, playing, (order, given) => {
        const cycle = cycleNamedBy(() => sortIntoWaves(given, { roles, order }));
        expect(cycle.length).toBeGreaterThan(1);
        expect(cycle.at(0)).toBe(cycle.at(-1));
        for (const [i, after] of cycle.slice(1).entries()) expect(order).toContainEqual([cycle[i], after]);
      }),
    );
  });
});

function cycleNamedBy(act: () => unknown): string[] {
  try {
    act();
  } catch (error) {
    if (error instanceof CyclicOrder) return error.message.replace('the order has a cycle: ', '').split(' → ');
    throw error;
  }
  return [];
}
