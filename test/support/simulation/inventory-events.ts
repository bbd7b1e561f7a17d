import { holdBackup, releaseHolds } from '#features/prune/hold.ts';
import { AUDIT_BOUND, type InventorySimulation, LOCK_DAYS, type Made, WEEK } from './inventory.ts';
import {
  backUp,
  catchUp,
  expectCall,
  expectCallFromService,
  NOTIFIES,
  pass,
  passWeeks,
  prune,
  run,
  testKey,
} from './inventory-operator.ts';
import { checkReaders } from './inventory-readers.ts';
import { listCountWants, listGood, listHistoryWants } from './inventory-wants.ts';
import { DAY, HOUR } from './simulation.ts';
import type { Store } from './store.ts';
import { VersionedStore } from './versioned-store.ts';

type Sim = InventorySimulation;

export interface InventoryEvent {
  readonly appliesTo?: (sim: Sim) => boolean;
  /** Without it, the event is ordinary operation, and must raise nothing. */
  readonly isTrouble?: true;
  readonly isSlow?: true;
  readonly run: (sim: Sim) => Promise<unknown>;
}

const hasDumps = (sim: Sim) => sim.variant.kind === 'dumps';
const hasVersions = (sim: Sim) => sim.variant.stores === 'buckets';

/** The backups that are whole in a store, and that the first vault keeps. */
const listKept = (sim: Sim, store = sim.vault): Made[] =>
  sim.listOwn().filter((each) => !sim.isExpired(each) && sim.judge(store, each) === 'whole');

/** Prefers a backup that alone has something that the policy wants. */
function chooseVictim(sim: Sim, store = sim.vault): Made {
  const kept = listKept(sim, store);
  const wants = [...listCountWants(sim.listOwn(), sim.policy), ...listHistoryWants(sim, sim.policy.historyDays)];
  const sole = wants.map((want) => listGood(sim, store, want)).filter(({ length }) => length === 1);
  const needed = kept.filter((each) => sole.some(([only]) => only === each));
  const victim = sim.random.one(needed.length > 0 ? needed : kept);
  sim.harmed.add(victim);
  return victim;
}

type Harm = (sim: Sim, store: Store, key: string) => void;

export const remove: Harm = (sim, store, key) => {
  if (store.delete(key)) sim.log(`    ${key} is deleted from ${store.url}`);
};

const overwrite =
  (getSize: (size: number) => number): Harm =>
  (sim, store, key) => {
    const bytes = Buffer.alloc(getSize(store.get(key)?.bytes.length ?? 0), 'x');
    store.replace(key, { bytes, modifiedAt: new Date(sim.trueTime), corruptedAt: sim.trueTime });
    sim.log(`    ${key} is overwritten in ${store.url}`);
  };

const truncate = overwrite(() => 6);
export const overwriteInPlace = overwrite((size) => size);

/** Retention may remove a backup whose damage nobody has seen, if the policy has no more use for it. */
const isWholeOrExpired = (sim: Sim, store: Store, backup: Made): boolean =>
  sim.judgeFiles(store, backup) === 'whole' || sim.isExpired(backup);

/** Harms one file of a backup in the first vault, the second, or both. */
const harmFile = (harm: Harm, file: 'part' | 'manifest', where: 'first' | 'second' | 'both'): InventoryEvent => ({
  isTrouble: true,
  run: async (sim) => {
    const stores = { first: [sim.vault], second: [sim.second], both: sim.stores }[where];
    const victim = chooseVictim(sim, stores[0]);
    const { key } = file === 'part' ? sim.random.one(victim.parts) : victim.manifest;
    for (const store of stores) harm(sim, store, key);
    await checkReaders(sim);
    const bound = harm === overwriteInPlace && !hasVersions(sim) ? WEEK + AUDIT_BOUND : AUDIT_BOUND;
    const dueAt = sim.trueTime + bound;
    await expectCall(sim, () => stores.every((store) => isWholeOrExpired(sim, store, victim)), bound);
    // From then on, every reader must know.
    if (harm === overwriteInPlace) await pass(sim, dueAt - sim.trueTime);
  },
});

function deleteOutsideData(sim: Sim): void {
  const { id, participant } = chooseVictim(sim);
  const name = participant.outside ?? '';
  for (const each of sim.made)
    if (sim.outside.get(each.participant.outside ?? '')?.needs.includes(name)) sim.harmed.add(each);
  sim.outside.delete(name);
  sim.log(`    ${name}, the data of ${id}, is deleted`);
}

export async function hold(sim: Sim): Promise<Made> {
  const backup = sim.random.one(listKept(sim).slice(-2));
  await run(sim, `hold ${backup.id}`, (ctx) => holdBackup(ctx, { backup: backup.id, reason: 'audit' }));
  sim.held.add(backup);
  return backup;
}

async function deleteHold(sim: Sim): Promise<void> {
  const known = new Set(sim.vault.listKeys(''));
  const backup = await hold(sim);
  const records = sim.vault.listKeys('').filter((key) => !known.has(key) && key.includes('hold'));
  await pass(sim, AUDIT_BOUND);
  const deleted = sim.random.chance(0.5) ? records : [sim.random.one(records.filter((key) => key.endsWith('.json')))];
  for (const key of deleted) remove(sim, sim.vault, key);
  // From spec/formats/audit-v1.md: without versions, a hold ends with both of its records.
  if (deleted === records && !hasVersions(sim)) sim.held.delete(backup);
  await checkReaders(sim);
  await expectCall(sim, () => false);
  await passWeeks(sim, 4);
  sim.onceHeld.add(backup);
  // Accepting the loss may end the hold.
  sim.held.delete(backup);
}

/** Each day one old backup loses its files, and the one before it its manifest. */
async function deleteSlowly(sim: Sim): Promise<void> {
  const victims = listKept(sim).slice(0, -1).slice(0, 3);
  for (const [index, victim] of victims.entries()) {
    sim.harmed.add(victim);
    for (const { key } of victim.parts) remove(sim, sim.vault, key);
    remove(sim, sim.vault, victims[index - 1]?.manifest.key ?? '');
    await expectCall(sim, () => victims.every((each) => isWholeOrExpired(sim, sim.vault, each)));
    await pass(sim, DAY);
  }
}

/** Only the second vault has it, so nothing can put it back. */
async function deleteLastCopy(sim: Sim): Promise<void> {
  const wants = listCountWants(sim.listOwn(), sim.secondPolicy ?? sim.policy);
  const sole = wants.map((want) => listGood(sim, sim.second, want)).filter(({ length }) => length === 1);
  const victim = sole.flat().find(sim.isExpired);
  if (victim === undefined) return;
  sim.harmed.add(victim);
  for (const { key } of victim.parts) remove(sim, sim.second, key);
  await checkReaders(sim);
  await expectCall(sim, () => false);
}

/** A script deletes the files of all backups, and later everything else. */
async function destroyFirstVault(sim: Sim): Promise<void> {
  const { vault } = sim;
  const had = listKept(sim).filter((each) => hasVersions(sim) || sim.judge(sim.second, each) === 'whole');
  for (const each of had) sim.harmed.add(each);
  for (const { key } of had.flatMap(({ parts }) => parts)) vault.delete(key);
  sim.trueTime += HOUR;
  for (const key of vault.listKeys('')) vault.delete(key);
  // No other vault has the evidence.
  sim.failedKeys.clear();
  await checkReaders(sim);
  await expectCall(sim, () => false);
  await catchUp(sim, hasVersions(sim) ? vault.url : undefined);
  const lost = had.find((each) => sim.judge(vault, each) !== 'whole');
  if (lost !== undefined) sim.fail('catch-up brings back every backup', `${lost.id} is not back`);
  await pass(sim, HOUR);
}

async function emptySecondVault(sim: Sim): Promise<void> {
  const { second } = sim;
  const had = sim.made.filter((each) => sim.judgeData(second, each) === 'whole');
  for (const each of had) sim.harmed.add(each);
  for (const key of second.listKeys('')) second.delete(key);
  await checkReaders(sim);

  // Data outside the vault is deleted with the original. From spec/formats/audit-v1.md: a folder has lost a backup only
  // if its policy, or else the first vault's, wants it for a reason that no remaining backup serves.
  const policy = sim.secondPolicy ?? sim.policy;
  const wants = [...listCountWants(sim.listOwn(), policy), ...listHistoryWants(sim, policy.historyDays)];
  const needed = wants.filter((want) => listGood(sim, sim.vault, want).length === 0).flatMap(({ backups }) => backups);
  const isSpare = (each: Made) => !hasDumps(sim) || (!hasVersions(sim) && !needed.includes(each));

  const isOver = (each: Made) => sim.judgeFiles(second, each) === 'whole' || (sim.isExpired(each) && isSpare(each));
  await expectCall(sim, () => had.every(isOver));
}

export function changeKey(sim: Sim, key: string): void {
  sim.configKey = key;
  sim.writeConfig();
}

/** The config gets a recipient whose key nobody has. A test shows that, and it takes weeks to correct it. */
async function useWrongKey(sim: Sim): Promise<void> {
  const right = sim.configKey;
  const wrong = sim.makeKey();
  changeKey(sim, wrong);
  await passWeeks(sim, 1 + sim.random.below(3));
  await testKey(sim, right);
  sim.failedKeys.add(wrong);
  await checkReaders(sim);
  await expectCall(sim, () => false);
  await passWeeks(sim, 3);
  for (const each of sim.made) if (each.participant.recipient === wrong) sim.harmed.add(each);
  await checkReaders(sim);
  changeKey(sim, right);
  await passWeeks(sim, 1);
  await testKey(sim, right);
}

/** A mistake is corrected on the last day of the week. */
async function shortenPolicy(sim: Sim, isMistake: boolean): Promise<void> {
  const intended = sim.policy;
  sim.earlierPolicy = intended;
  const monthly = isMistake ? 1 : 2;
  const historyDays = isMistake ? 7 : 60;
  sim.policy = { keepLast: intended.keepLast, monthly, ...(intended.historyDays && { historyDays }) };
  sim.writeConfig();
  await pass(sim, HOUR);
  if (!sim.calls.includes('POLICY_SHORTENED')) sim.fail(NOTIFIES, 'retention does not announce the shorter policy');
  await checkReaders(sim);
  await pass(sim, WEEK - 2 * HOUR);
  if (isMistake) sim.policy = intended;
  sim.earlierPolicy = undefined;
  sim.writeConfig();
  await passWeeks(sim, 1);
}

/** What is lost meanwhile must not pass for whole. */
const failListing = (choose: (sim: Sim) => Sim['failingListing']): InventoryEvent => ({
  isTrouble: true,
  run: async (sim) => {
    sim.failingListing = choose(sim);
    const losesData = sim.failingListing === 'outside' && sim.random.chance(0.5);
    if (losesData) deleteOutsideData(sim);
    await checkReaders(sim);
    await passWeeks(sim, 1);
    await pass(sim, 3 * HOUR);
    if (sim.calls.length === 0) sim.fail(NOTIFIES, 'a listing fails for a week, and nobody is called');
    await checkReaders(sim);
    sim.failingListing = undefined;
    await passWeeks(sim, 1);
  },
});

const listBuckets = (sim: Sim) => sim.stores.filter((store) => store instanceof VersionedStore);

export const INVENTORY_EVENTS: Record<string, InventoryEvent> = {
  'a file is deleted': harmFile(remove, 'part', 'first'),
  'a file is deleted in both vaults': harmFile(remove, 'part', 'both'),
  'a file is deleted in the second vault': harmFile(remove, 'part', 'second'),
  'a file is truncated': harmFile(truncate, 'part', 'first'),
  'a file is overwritten in both vaults, and keeps its size': harmFile(overwriteInPlace, 'part', 'both'),
  'a file is overwritten in the second vault, and keeps its size': harmFile(overwriteInPlace, 'part', 'second'),
  'a manifest is deleted': harmFile(remove, 'manifest', 'first'),
  'a manifest is overwritten': harmFile(truncate, 'manifest', 'first'),
  'a snapshot or repository backup is deleted': {
    appliesTo: (sim) => !hasDumps(sim),
    isTrouble: true,
    run: async (sim) => {
      deleteOutsideData(sim);
      await checkReaders(sim);
      await expectCall(sim, () => false);
    },
  },
  'a snapshot or repository backup is deleted while serve waits for the next backup': {
    appliesTo: (sim) => !hasDumps(sim),
    isTrouble: true,
    isSlow: true,
    run: (sim) => expectCallFromService(sim, deleteOutsideData),
  },
  'a hold is deleted': { isTrouble: true, run: deleteHold },
  'old backups are deleted slowly': { isTrouble: true, run: deleteSlowly },
  'the first vault is emptied': { isTrouble: true, run: destroyFirstVault },
  'a backup that only the second vault keeps is deleted': {
    appliesTo: (sim) => hasDumps(sim) && sim.secondPolicy !== undefined,
    isTrouble: true,
    run: deleteLastCopy,
  },
  'the second vault is emptied': { isTrouble: true, run: emptySecondVault },
  'the config has a wrong key': { appliesTo: hasDumps, isTrouble: true, run: useWrongKey },
  'the policy is shortened by mistake': { isTrouble: true, run: (sim) => shortenPolicy(sim, true) },
  'a vault cannot be listed': failListing((sim) => sim.random.one(sim.stores)),
  'RDS or pgBackRest cannot be listed': { ...failListing(() => 'outside'), appliesTo: (sim) => !hasDumps(sim) },

  'a backup is held': { run: hold },
  'a backup is held and released': {
    run: async (sim) => {
      const backup = await hold(sim);
      await passWeeks(sim, 4);
      await checkReaders(sim);
      await run(sim, 'hold --release', (ctx) => releaseHolds(ctx, { backup: backup.id }, async () => {}));
      sim.held.delete(backup);
      await prune(sim);
    },
  },
  'the key is rotated': {
    appliesTo: hasDumps,
    run: async (sim) => {
      changeKey(sim, sim.makeKey());
      sim.operatorKeys.add(sim.configKey);
      await backUp(sim);
      await testKey(sim, sim.configKey);
    },
  },
  'uploads are retried': {
    appliesTo: hasVersions,
    run: async (sim) => {
      for (const { store, key } of sim.written.slice(-60)) {
        const entry = store.get(key);
        if (entry !== undefined) store.replace(key, { ...entry, modifiedAt: new Date(sim.trueTime) });
      }
    },
  },
  'a lifecycle rule removes old versions': {
    appliesTo: hasVersions,
    run: async (sim) => {
      const expired = sim.secondPolicy ? [] : sim.made.filter((each) => sim.isExpired(each) && !sim.held.has(each));
      for (const { key } of expired.flatMap(({ parts }) => parts)) sim.second.delete(key);
      for (const bucket of listBuckets(sim)) bucket.expireVersions(sim.trueTime - 30 * DAY);
    },
  },
  'the lock mode changes': {
    appliesTo: hasVersions,
    run: async (sim) => {
      for (const mode of ['governance', 'compliance'] as const) {
        sim.lockMode = mode;
        sim.writeConfig();
        Object.assign(sim.vault, { lock: { mode, ms: LOCK_DAYS * DAY } });
        await passWeeks(sim, 1);
        await checkReaders(sim);
      }
    },
  },
  'the operator runs catch-up without need': { run: (sim) => catchUp(sim) },
};

/** These come last, because the others need the long policy, and the backups of one name. */
export const SHORTENING: InventoryEvent = { isTrouble: true, run: (sim) => shortenPolicy(sim, false) };

export const RENAME: InventoryEvent = {
  run: async (sim) => {
    sim.node = `${sim.node}-2`;
    sim.writeConfig();
    // Long enough for an unread backup to become overdue.
    await passWeeks(sim, 5);
  },
};
