/**
 * Months of a participant's backups in two folders, while an operator changes the policy, the time zone or the pruning,
 * moves either vault, promotes the second, or loses it for weeks. The events depend only on the seed.
 */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { createCalendar } from '#core/time/calendar.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { RetentionSite } from '../retention/site.ts';

interface Policy {
  readonly keepLast?: number;
  readonly monthly?: number;
  readonly yearly?: number;
  readonly history?: 'forever';
}

const SHORT: Policy = { keepLast: 1 };
const LONG_POLICIES: readonly Policy[] = [{ monthly: 12 }, { yearly: 7 }, { monthly: 2, history: 'forever' }];

/** At most a week apart, so that no pause looks like a wrong clock. In Auckland, a month's last is of the next month. */
const TIMES = [10, 11, 12, 13].flatMap((month) => [
  ...[6, 12, 18, 24].map((day) => Date.UTC(2026, month, day)),
  Date.UTC(2026, month + 1, 0, 20),
]);

interface World {
  first: Policy | undefined;
  second: Policy;
  timeZone: string;
  folders: { first: string; second: string };
  /** The node has the offsets of this many backups. */
  depth: number;
  /** The number of backups for which the second vault is still away. */
  away: number;
}

/** Something that a vault has kept for the long term: a backup, or the offsets that a backup has added. */
interface Promised {
  readonly at: number;
  /** Whether the settings that made the promise would still keep it. */
  readonly isStillDue: () => boolean;
}

export function createRandom(seed: number): (below: number) => number {
  let state = Math.imul(seed, 2_654_435_761) >>> 0;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const toYaml = (policy: Policy | undefined): string | undefined =>
  policy &&
  Object.entries(policy)
    .map(([rule, value]) => `${rule}: ${value}`)
    .join(', ');

/** The numbers of the last backups of the finished months and years that a policy counts, among the first `count`. */
function listPeriodEnds({ monthly = 0, yearly = 0 }: Policy, timeZone: string, count: number): number[] {
  const calendar = createCalendar(timeZone);
  const days = TIMES.slice(0, count).map((time) => calendar.formatDay(new Date(time).toISOString()));

  const listEnds = (length: number, periods: number): number[] => {
    const ends = new Map(days.map((day, index) => [day.slice(0, length), index + 1]));
    return [...ends.values()].toReversed().slice(1, periods);
  };
  return [...listEnds(7, monthly), ...listEnds(4, yearly)];
}

/** Knows only this: what was kept for the long term is in some vault, or its time has ended, or a person was told a week before. */
function createOracle(site: RetentionSite, world: World) {
  const promises = new Map<string, Promised[]>();
  const depths: number[] = [];
  const told = new Set<number>();
  const listItems = (seq: number): string[] => {
    const covered = Array.from({ length: Math.min(seq, depths[seq - 1] ?? 1) }, (_, back) => seq - back);
    return [`backup ${seq}`, ...covered.map((each) => `the offsets of backup ${each}`)];
  };
  const listPresent = (): Set<string> =>
    new Set(
      [world.folders.first, world.folders.second, 'away']
        .flatMap((folder) => site.listStored(folder))
        .flatMap(listItems),
    );

  function promise(policy: Policy | undefined, available: readonly number[]): void {
    const { timeZone } = world;
    const at = site.now().getTime();
    const add = (item: string, isStillDue = () => true) =>
      promises.set(item, [...(promises.get(item) ?? []).filter((each) => each.at === at), { at, isStillDue }]);

    for (const seq of available) {
      const isPeriodEnd = () => listPeriodEnds(policy ?? {}, timeZone, site.dumps.length).includes(seq);
      if (policy === undefined) add(`backup ${seq}`);
      else if (isPeriodEnd()) add(`backup ${seq}`, isPeriodEnd);
      if (policy?.history !== undefined) for (const item of listItems(seq).slice(1)) add(item);
    }
  }

  return {
    /** The second vault's policy counts for a backup that it has yet to get, too. */
    noteBackup(): void {
      depths.push(world.depth);
      promise(
        world.second,
        [site.dumps.length - 1, site.dumps.length].filter((seq) => listPresent().has(`backup ${seq}`)),
      );
    },
    /** The operator has lost a vault, with all that only it had. */
    excuseAbsent(): void {
      const present = listPresent();
      for (const item of promises.keys()) if (!present.has(item)) promises.delete(item);
    },
    async findViolation(): Promise<string | undefined> {
      for (const role of ['first', 'second'] as const)
        for (const { at } of await site.listWaits(role)) told.add(Date.parse(at));

      const present = listPresent();
      const now = site.now().getTime();
      const isBroken = ({ at, isStillDue }: Promised): boolean =>
        isStillDue() && ![...told].some((time) => time >= at && time <= now - 7 * DAY_MS);
      const broken = [...promises].find(([item, own]) => !present.has(item) && own.some(isBroken));
      this.excuseAbsent();

      promise(world.first, site.listStored(world.folders.first));
      promise(world.second, site.listStored(world.away > 0 ? 'away' : world.folders.second));
      return broken && `${broken[0]} went without notice`;
    },
  };
}

type Pick = <T>(choices: readonly T[]) => T;
type Event = (world: World, site: RetentionSite, pick: Pick, name: string) => unknown;

const move =
  (role: 'first' | 'second'): Event =>
  ({ folders }, { resolve }, _, name) => {
    renameSync(resolve(folders[role]), resolve(name));
    folders[role] = name;
  };

const EVENTS: Readonly<Record<string, Event>> = {
  'the first policy changes': (world, _, pick) => (world.first = pick([undefined, SHORT, ...LONG_POLICIES])),
  'the second policy changes': (world, _, pick) => (world.second = pick([SHORT, ...LONG_POLICIES])),
  'the time zone changes': (world) => (world.timeZone = world.timeZone === 'UTC' ? 'Pacific/Auckland' : 'UTC'),
  'the node prunes more': (world) => (world.depth = Math.max(1, world.depth - 1)),
  'the node prunes less': (world) => (world.depth += 1),
  'the first vault moves': move('first'),
  'the second vault moves': move('second'),
  'the second vault is promoted': (world, { resolve }, pick, name) => {
    rmSync(resolve(world.folders.first), { recursive: true });
    world.folders = { first: world.folders.second, second: name };
    world.first = pick([undefined, world.first]);
  },
  'the second vault is away for weeks': (world, { resolve }) => {
    renameSync(resolve(world.folders.second), resolve('away'));
    writeFileSync(resolve(world.folders.second), '');
    world.away = 4;
  },
};

const CHANGES_OF_SETTINGS = Object.entries(EVENTS).filter(([name]) => name.endsWith('changes'));

export interface Outcome {
  readonly violation: string | undefined;
  /** The events, and the backups that each vault has after each pass. */
  readonly log: readonly string[];
}

export async function playOperatorChanges(site: RetentionSite, seed: number): Promise<Outcome> {
  const random = createRandom(seed);
  const pick: Pick = (choices) => choices[random(choices.length)] as (typeof choices)[number];
  const folders = { first: 'vault', second: 'second' };
  const world: World = {
    first: pick([undefined, SHORT, SHORT]),
    second: pick(LONG_POLICIES),
    timeZone: 'UTC',
    folders,
    depth: 2,
    away: 0,
  };
  const oracle = createOracle(site, world);
  const log: string[] = [];
  let violation: string | undefined;
  let isCopyCurrent = false;

  for (const [index, time] of TIMES.entries()) {
    if (index > 0 && random(2) === 0) {
      // Settings also change while the second vault is away.
      const possible = isCopyCurrent ? Object.entries(EVENTS) : CHANGES_OF_SETTINGS;
      const [name, event] = pick(possible);
      event(world, site, pick, `vault-${index}`);
      oracle.excuseAbsent();
      log.push(`${name}: ${JSON.stringify(world)}`);
    }

    const second = { folder: world.folders.second, retention: toYaml(world.second) };
    site.configure({ folder: world.folders.first, retention: toYaml(world.first), second, timeZone: world.timeZone });
    await site.backUp(new Date(time), { depth: world.depth });
    oracle.noteBackup();
    await site.runPass();

    violation ??= await oracle.findViolation();
    log.push(
      `${index + 1}: ${site.listStored(world.folders.first).join()} | ${site.listStored(world.folders.second).join()}`,
    );

    isCopyCurrent = world.away === 0;
    if (world.away === 1) {
      rmSync(site.resolve(world.folders.second));
      renameSync(site.resolve('away'), site.resolve(world.folders.second));
    }
    world.away = Math.max(0, world.away - 1);
  }

  return { violation, log };
}
