import { parentPort } from 'node:worker_threads';
import { BUGS, type BugName } from './bugs.ts';
import { EVENTS } from './events.ts';
import { runLastingProblems } from './guarantee-scenario.ts';
import { installPorts } from './ports.ts';
import { type Failure, runScenario } from './scenario.ts';
import { type DailyBackups, runDailyBackups } from './time-of-day-scenario.ts';
import type { YearKind } from './year.ts';
import { runYear } from './year-scenario.ts';

export interface Job {
  readonly seeds: readonly number[];
  readonly bug?: BugName;
  /** Plays an ordinary year instead of random faults. */
  readonly year?: YearKind;
  /** Plays problems that last for days or weeks instead. */
  readonly lasting?: YearKind;
  /** Plays days without a fault instead. */
  readonly daily?: DailyBackups;
  /** Adds the product's own progress messages to each scenario's log. */
  readonly isVerbose?: boolean;
}

export interface Outcome {
  scenarios: number;
  readonly failures: Failure[];
  /** How often each event happened and each oracle judged. */
  readonly counts: Record<string, number>;
}

async function runJob({ seeds, bug, year, lasting, daily, isVerbose = false }: Job): Promise<Outcome> {
  const outcome: Outcome = { scenarios: 0, failures: [], counts: {} };
  // Starts at 0, so that the counts show an event that never happens.
  for (const name of Object.keys(EVENTS)) outcome.counts[`event: ${name}`] = 0;
  // Stack traces cost a twentieth of the time.
  Error.stackTraceLimit = isVerbose ? 20 : 0;
  const removeBug = bug && BUGS[bug]();
  for (const seed of seeds) {
    const scenario = [seed, outcome.counts, isVerbose] as const;
    if (lasting !== undefined) outcome.failures.push(...(await runLastingProblems(lasting, ...scenario)));
    else if (daily !== undefined) {
      const failure = await runDailyBackups(daily, ...scenario);
      if (failure !== undefined) outcome.failures.push(failure);
    } else {
      const failure = await (year === undefined ? runScenario(...scenario) : runYear(year, ...scenario));
      if (failure !== undefined) outcome.failures.push(failure);
    }
    outcome.scenarios += 1;
    if (outcome.failures.length > 0 && bug !== undefined) break;
  }
  removeBug?.();
  return outcome;
}

await installPorts();
parentPort?.on('message', (job: Job) => void runJob(job).then((outcome) => parentPort?.postMessage(outcome)));
parentPort?.postMessage('ready');
