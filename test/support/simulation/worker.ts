import { parentPort } from 'node:worker_threads';
import { BUGS, type BugName } from './bugs.ts';
import { runConfigEdits } from './config-edits.ts';
import { EVENTS } from './events.ts';
import { runLastingProblems } from './guarantee-scenario.ts';
import { INVENTORY_BUGS, type InventoryBugName } from './inventory-bugs.ts';
import { type InventoryYears, runInventoryYears } from './inventory-scenario.ts';
import { installPorts } from './ports.ts';
import { type Failure, runScenario } from './scenario.ts';
import { type DailyBackups, runDailyBackups } from './time-of-day-scenario.ts';
import type { YearKind } from './year.ts';
import { runYear } from './year-scenario.ts';

export interface Job {
  readonly seeds: readonly number[];
  readonly bug?: BugName | InventoryBugName;
  /** Plays an ordinary year instead of random faults. */
  readonly year?: YearKind;
  /** Plays problems that last for days or weeks instead. */
  readonly lasting?: YearKind;
  /** Plays days without a fault instead. */
  readonly daily?: DailyBackups;
  /** Plays years of backups that are lost in many ways instead. */
  readonly inventory?: InventoryYears;
  /** Plays edits of a running scheduler's config instead. */
  readonly editsConfig?: boolean;
  /** Adds the product's own progress messages to each scenario's log. */
  readonly isVerbose?: boolean;
}

export interface Outcome {
  scenarios: number;
  readonly failures: Failure[];
  /** How often each event happened and each oracle judged. */
  readonly counts: Record<string, number>;
}

async function playScenario(
  { year, lasting, daily, inventory, editsConfig }: Job,
  ...scenario: Parameters<typeof runScenario>
): Promise<Failure | Failure[] | undefined> {
  if (lasting !== undefined) return runLastingProblems(lasting, ...scenario);
  if (editsConfig === true) return runConfigEdits(...scenario);
  if (daily !== undefined) return runDailyBackups(daily, ...scenario);
  if (inventory !== undefined) return runInventoryYears(inventory, ...scenario);
  return year === undefined ? runScenario(...scenario) : runYear(year, ...scenario);
}

async function runJob(job: Job): Promise<Outcome> {
  const { seeds, bug, isVerbose = false } = job;
  const outcome: Outcome = { scenarios: 0, failures: [], counts: {} };
  // Starts at 0, so that the counts show an event that never happens.
  for (const name of Object.keys(EVENTS)) outcome.counts[`event: ${name}`] = 0;
  // Stack traces cost a twentieth of the time.
  Error.stackTraceLimit = isVerbose ? 20 : 0;
  const removeBug = bug && { ...BUGS, ...INVENTORY_BUGS }[bug]();
  for (const seed of seeds) {
    outcome.failures.push(...[(await playScenario(job, seed, outcome.counts, isVerbose)) ?? []].flat());
    outcome.scenarios += 1;
    if (outcome.failures.length > 0 && bug !== undefined) break;
  }
  removeBug?.();
  return outcome;
}

await installPorts();
parentPort?.on('message', (job: Job) => void runJob(job).then((outcome) => parentPort?.postMessage(outcome)));
parentPort?.postMessage('ready');
