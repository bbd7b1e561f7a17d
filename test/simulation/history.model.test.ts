import { expect, test } from '@jest/globals';
import { assessHistory } from '#core/history/gaps.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { CountingVault } from '../fakes/counting-vault.ts';
import { createPruningNode, DAY_MS } from '../support/history/node.ts';
import { IS_LONG_RUN, listSeeds } from '../support/seeds.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

/** The transactions of one day. After a recovery, other transactions get the same offsets. */
interface Batch {
  readonly day: number;
  readonly after: number;
  readonly to: number;
}

/** What a database really has, and has had. The product sees only the bound and the end. */
interface Database {
  readonly pruned: readonly Batch[];
  readonly held: readonly Batch[];
  readonly migration: number;
}

interface TrueBackup extends Database {
  readonly seq: number;
  isRotten: boolean;
}

const YEARS = 3;
const DAYS_BETWEEN_BACKUPS = 2;

function createRandom(seed: number) {
  let state = seed * 2_654_435_761 + 1;
  return (below: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const getEnd = ({ pruned, held }: Database): number => (held.at(-1) ?? pruned.at(-1))?.to ?? 0;

function createWorld(seed: number) {
  const random = createRandom(seed);
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, generateKeys());
  const windowDays = 7 + random(14);
  const periodDays = seed % 2 === 0 ? Infinity : 400;
  const history = periodDays === Infinity ? 'forever' : periodDays * 86_400;
  const policy: RetentionPolicy = { keepLast: 1 + random(3), weekly: 1 + random(3), monthly: 3, history };
  const state = { day: 0, database: { pruned: [], held: [], migration: 0 } as Database, unreadableUntil: 0 };
  const backups: TrueBackup[] = [];
  const listStored = () => backups.filter(({ seq }) => vault.objects.has(node.getDumpKey(seq)));
  const listSound = () => listStored().filter(({ isRotten }) => !isRotten);

  const runLedger = (days: number) => {
    for (let n = 0; n < days; n += 1) {
      state.day += 1;
      node.time.ms += DAY_MS;
      const { pruned, held, migration } = state.database;
      const after = getEnd(state.database);
      const all = random(10) === 0 ? held : [...held, { day: state.day, after, to: after + 1 + random(50) }];
      // The pruning job does not run every day.
      const old = random(4) === 0 ? [] : all.filter(({ day }) => day < state.day - windowDays);
      state.database = { pruned: [...pruned, ...old], held: all.slice(old.length), migration };
    }
  };
  const backUp = async () => {
    const { database } = state;
    const seq = await node.backUp({
      bound: state.day < state.unreadableUntil ? 'unknown' : (database.pruned.at(-1)?.to ?? 0),
      end: getEnd(database),
      notes: { pruningSeconds: String(windowDays * 86_400), migrationId: String(database.migration) },
    });
    backups.push({ ...database, seq, isRotten: false });
  };
  const pickRecent = () =>
    listSound()
      .filter(({ migration }) => migration === state.database.migration)
      .at(-1 - random(3));
  const anHourLater = async (work: () => unknown) => {
    node.time.ms += 3_600_000;
    await work();
    node.time.ms += 3_600_000;
  };
  const recover = async (isUndone: boolean) => {
    const before = state.database;
    const from = pickRecent();
    if (from === undefined) return;
    await anHourLater(() => node.recover('restored', from.seq));
    state.database = from;
    runLedger(random(3) === 0 ? windowDays + 3 : 1);
    if (!isUndone) return;
    if (random(2) === 0) await backUp();
    await anHourLater(() => node.recover('undone', from.seq));
    state.database = before;
  };
  const events: Record<string, () => unknown> = {
    outage: () => runLedger(random(2 * windowDays)),
    recovery: () => recover(false),
    undo: () => recover(true),
    // Nobody records it, so it shows only if the next backup's end is lower.
    rollback: () => {
      const from = pickRecent();
      if (from !== undefined && getEnd(from) < getEnd(backups.at(-1) ?? from)) state.database = from;
    },
    migration: () => {
      const held = [{ day: state.day, after: 0, to: 1 }];
      state.database = { pruned: [], held, migration: state.database.migration + 1 };
    },
    'unreadable bound': () => (state.unreadableUntil = state.day + random(3 * windowDays)),
    rot: () => {
      const stored = listSound();
      const backup = stored.at(random(2) === 0 ? -1 - random(3) : random(stored.length));
      if (backup === undefined) return;
      const key = node.getDumpKey(backup.seq);
      backup.isRotten = true;
      vault.overwrite(key, vault.objects.get(key)?.toReversed() ?? new Uint8Array());
    },
    'wrong clock': async () => {
      node.time.ms += 3650 * DAY_MS;
      await backUp();
      await prune();
      node.time.ms -= 3650 * DAY_MS;
    },
  };

  const isInPeriod = ({ day }: Batch) => day > state.day - periodDays;
  const collectHeld = () => new Set(listSound().flatMap(({ held }) => held.filter(isInPeriod)));
  const prune = async () => {
    const before = collectHeld();
    await node.prune(policy);
    const after = collectHeld();
    expect({ day: state.day, deleted: [...before].filter((batch) => !after.has(batch)) }).toMatchObject({
      deleted: [],
    });
  };
  const compareGaps = async () => {
    // As the read-back does within days.
    const rotten = listStored().filter(({ isRotten }) => isRotten);
    await node.record(rotten.map(({ seq }) => ({ kind: 'damaged', seq, file: node.getDumpKey(seq), text: 'rot' })));
    const stretches = assessHistory(await node.readFacts(history)).timelines.flatMap((each) => each.stretches);
    const gaps = stretches.flatMap((each) => each.gaps);
    const held = new Set(listSound().flatMap((each) => each.held));
    const missing = [...new Set(backups.flatMap(({ pruned }) => pruned))].filter((batch) => !held.has(batch));
    const contains = ({ after, to }: (typeof gaps)[number], batch: Batch) =>
      (after ?? 0n) <= batch.after && batch.to <= (to ?? Infinity);
    const isReported = (batch: Batch) => gaps.some((gap) => gap.counts && contains(gap, batch));
    // The period begins with its oldest backup, which may be a window and an outage younger.
    const required = missing.filter(({ day }) => day > state.day - periodDays + 4 * windowDays);
    const invented = gaps.filter(
      (gap) => gap.counts && gap.cause === 'pruned' && !missing.some((batch) => contains(gap, batch)),
    );
    const unreported = required.filter((batch) => !isReported(batch));
    expect({ day: state.day, unreported, invented }).toMatchObject({ unreported: [], invented: [] });
    return required.length;
  };
  return { random, state, events, runLedger, backUp, prune, compareGaps, listStored, backups };
}

test.each(listSeeds(IS_LONG_RUN ? 2 : 1))(
  'over years of pruning, outages, recoveries and damage, retention causes no gap, and every gap is reported (seed %i)',
  async (seed) => {
    const world = createWorld(seed);
    const { random, state, events } = world;
    const names = Object.keys(events);
    let missing = 0;
    for (let turn = 1; state.day < YEARS * 365; turn += 1) {
      world.runLedger(DAYS_BETWEEN_BACKUPS);
      // Each kind of event comes in turn, so that every seed has all of them.
      if (turn % 12 === 0) await events[names[(turn / 12 + seed) % names.length] ?? '']?.();
      await world.backUp();
      if (random(6) === 0) await world.prune();
      if (turn % 40 === 0) missing += await world.compareGaps();
    }
    await world.prune();
    missing += await world.compareGaps();
    // Neither check may pass because nothing was deleted, or nothing was missing.
    expect(world.listStored().length).toBeLessThan(world.backups.length / 2);
    expect(missing).toBeGreaterThan(0);
  },
);
