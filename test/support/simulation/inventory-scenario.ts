import { importDumps } from '#features/backup/import/import-dumps.ts';
import { AUDIT_BOUND, InventorySimulation, type Variant } from './inventory.ts';
import { INVENTORY_EVENTS, type InventoryEvent, RENAME, SHORTENING } from './inventory-events.ts';
import { followRemedies, pass, passWeeks, QUIET, run, serve } from './inventory-operator.ts';
import { installInventoryPorts } from './inventory-ports.ts';
import { checkReaders } from './inventory-readers.ts';
import { INVENTORY_STORIES, type StoryName } from './inventory-stories.ts';
import { type Failure, toFailure } from './scenario.ts';
import { DAY, HOUR } from './simulation.ts';

export interface InventoryYears extends Variant {
  /** Plays only this event. Default: all that apply. */
  readonly event?: string;
  /** Plays this story instead of the events. */
  readonly story?: StoryName;
  /** From 0 to 2: which third it plays of the events that apply to all variants. It leaves out the slow ones. */
  readonly third?: number;
}

/** By then, retention has begun to thin out the backups. */
const QUIET_WEEKS = 10;

/** Resolves to the first violated invariant. */
export async function runInventoryYears(
  years: InventoryYears,
  ...scenario: [seed: number, counts: Record<string, number>, isVerbose: boolean]
): Promise<Failure | undefined> {
  const [seed] = scenario;
  const { story } = years;
  const sim = new InventorySimulation(scenario, years, story && INVENTORY_STORIES[story]);
  const startedAt = sim.trueTime;
  const removePorts = installInventoryPorts(sim);
  sim.log(JSON.stringify({ ...years, policy: sim.policy, second: sim.secondPolicy }));

  try {
    await (story === undefined ? playEvents(sim, years, seed) : playStory(sim, story));
    sim.count('days', Math.round((sim.trueTime - startedAt) / DAY));
    return undefined;
  } catch (error) {
    return toFailure(seed, sim, error);
  } finally {
    removePorts();
  }
}

/** Plays each event once, in a random order, with ordinary weeks between. */
async function playEvents(
  sim: InventorySimulation,
  { event: only, third }: InventoryYears,
  seed: number,
): Promise<void> {
  const isInThird = (index: number) => third === undefined || (index + seed) % 3 === third;
  const events = Object.entries(INVENTORY_EVENTS).filter(
    ([name, { appliesTo, isSlow }], index) =>
      name === (only ?? name) && !(isSlow && third !== undefined) && (appliesTo?.(sim) ?? isInThird(index)),
  );

  await play(sim, 'backups begin', { run: setUp });
  while (events.length > 0) {
    for (const [name, event] of events.splice(sim.random.below(events.length), 1)) await play(sim, name, event);
  }

  // In the gate, the variants with folders play the last two events, because they are faster.
  const isLeftToFolders = third !== undefined && sim.variant.stores === 'buckets';
  if (only !== undefined || isLeftToFolders) return;

  if (isInThird(0)) await play(sim, 'the policy is shortened', SHORTENING);
  if (!isInThird(0) || third === undefined) await play(sim, 'the node is renamed', RENAME);
}

async function playStory(sim: InventorySimulation, name: StoryName): Promise<void> {
  await serve(sim);
  await play(sim, name, INVENTORY_STORIES[name]);
}

async function setUp(sim: InventorySimulation): Promise<void> {
  if (sim.variant.kind === 'dumps') {
    sim.importedAt = sim.trueTime - 10 * DAY;
    await run(sim, 'import of last year’s dumps', (ctx) => importDumps(ctx, { files: [] }));
    sim.importedAt = undefined;
  }
  await serve(sim);
  await passWeeks(sim, QUIET_WEEKS);
}

async function play(sim: InventorySimulation, name: string, event: InventoryEvent): Promise<void> {
  sim.trueTime += sim.random.below(12 * HOUR);
  sim.log(name);
  sim.isTroubled = event.isTrouble === true;
  await event.run(sim);
  if (sim.isTroubled) {
    await checkReaders(sim);
    await followRemedies(sim);
    // Each alarm that the trouble raises later must end with its remedy too.
    await passWeeks(sim, 1);
    await followRemedies(sim);
    for (const each of sim.harmed) if (sim.judgeFiles(sim.vault, each, []) === 'lost') sim.forgotten.add(each);
    sim.calls = [];
    sim.isTroubled = false;
  } else await pass(sim, AUDIT_BOUND);
  await passWeeks(sim, 1 + sim.random.below(2));
  if (sim.calls.length > 0) sim.fail(QUIET, `${sim.calls.join(', ')} was raised`);
  if (sim.advice !== '') sim.fail(QUIET, `serve still says: ${sim.advice}`);
  for (const backup of sim.harmed)
    if (sim.stores.every((store) => sim.judge(store, backup) === 'whole')) sim.harmed.delete(backup);
  for (const backup of sim.givenUp) if (!sim.harmed.has(backup)) sim.givenUp.delete(backup);
  await checkReaders(sim);
}
