/**
 * Under the long policies of the random years, most backups stay for several reasons, which hides a rule that is broken.
 * In each of these short stories, a backup depends on one rule alone.
 */

import { AUDIT_BOUND, type InventorySimulation, type Policies, WEEK } from './inventory.ts';
import { changeKey, hold, type InventoryEvent, overwriteInPlace, remove } from './inventory-events.ts';
import { expectCall, getNextSlot, NOTIFIES, pass, passWeeks, prune, testKey, verifyAll } from './inventory-operator.ts';
import { HOUR } from './simulation.ts';

type Sim = InventorySimulation;

export type Story = InventoryEvent & Policies;

const getMonth = (time: number): number => new Date(time).getUTCMonth();

async function endMonthWithWrongKey(sim: Sim): Promise<void> {
  while (getMonth(getNextSlot(sim)) === getMonth(getNextSlot(sim) + WEEK)) await passWeeks(sim, 1);

  const right = sim.configKey;
  const wrong = sim.makeKey();
  changeKey(sim, wrong);
  await passWeeks(sim, 1);
  await testKey(sim, right);
  sim.failedKeys.add(wrong);
  for (const each of sim.made) if (each.participant.recipient === wrong) sim.harmed.add(each);

  // Once a key has opened a later backup, the month alone keeps the one from before the mistake.
  changeKey(sim, right);
  await passWeeks(sim, 1);
  await testKey(sim, right);
}

async function testTwoBackups(sim: Sim): Promise<void> {
  for (let count = 0; count < 2; count++) {
    await testKey(sim);
    sim.newestTested = sim.made.at(-1);
    await passWeeks(sim, 1);
  }
}

async function damageOnlyCopy(sim: Sim): Promise<void> {
  await passWeeks(sim, 2);
  const [oldest] = sim.made;
  if (oldest === undefined || !sim.isExpired(oldest)) throw new Error('the first backup should have expired');

  sim.harmed.add(oldest);
  overwriteInPlace(sim, sim.second, oldest.participant.key);
  await expectCall(sim, () => false, WEEK + AUDIT_BOUND);

  await passWeeks(sim, 2);
  if (sim.alarms.size === 0) sim.fail(NOTIFIES, `the alarm has ended, although nobody gave up ${oldest.id}`);
}

/** The hold keeps the remains of the backup that is given up. */
async function loseFileTwice(sim: Sim): Promise<void> {
  const backup = await hold(sim);
  const { key, bytes } = backup.participant;
  const loseFile = async () => {
    sim.calls = [];
    for (const store of sim.stores) remove(sim, store, key);
    await expectCall(sim, () => false);
  };

  await passWeeks(sim, 1);
  sim.harmed.add(backup);
  await loseFile();
  await prune(sim, true);

  await pass(sim, AUDIT_BOUND);
  for (const store of sim.stores) store.put(key, { bytes, modifiedAt: new Date(sim.trueTime) });
  await verifyAll(sim);
  await pass(sim, HOUR);
  await loseFile();
}

const SHORTEST = { keepLast: 1, monthly: 1 };

/** All need dumps. */
export const INVENTORY_STORIES = {
  'no key opens the last backup of a month': {
    policy: { keepLast: 1, monthly: 3 },
    isTrouble: true,
    run: endMonthWithWrongKey,
  },
  'the second vault has the shorter policy': {
    policy: { keepLast: 3, monthly: 2 },
    secondPolicy: SHORTEST,
    run: (sim) => passWeeks(sim, 3),
  },
  'restore tests end after two backups': { policy: SHORTEST, run: testTwoBackups },
  'the only copy of some history rots in the second vault': {
    policy: SHORTEST,
    secondPolicy: { ...SHORTEST, historyDays: 240 },
    isTrouble: true,
    run: damageOnlyCopy,
  },
  'a file that was given up is put back, and lost again': { policy: SHORTEST, isTrouble: true, run: loseFileTwice },
} satisfies Record<string, Story>;

export type StoryName = keyof typeof INVENTORY_STORIES;
