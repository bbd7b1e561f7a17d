import type { HealthFinding } from '#core/checks/findings.ts';
import { followRemedies } from './operator.ts';
import { type Failure, toFailure } from './scenario.ts';
import { DAY, MINUTE } from './simulation.ts';
import { createCron, createServe, type Scheduler, Year, type YearKind } from './year.ts';
import { CATCHES_UP, expectBackup, QUIET, REMEDY, YEAR_EVENTS, type YearEvent } from './year-events.ts';
import { createStack } from './year-on-aws.ts';
import { installYearPorts } from './year-ports.ts';

/** After this long without a fault, no alarm may be left. */
const SETTLE_MS = 20 * MINUTE;
const MAX_REMEDY_ROUNDS = 3;

export function createScheduler(year: Year): Scheduler {
  if (year.kind === 'a validator on AWS') return createStack(year);
  return year.kind === 'a validator under cron' ? createCron(year) : createServe(year);
}

/**
 * Plays each event of a year once, in a random order. The quiet times between them are left out, because the scheduler
 * runs through every minute. Resolves to the first violated invariant.
 */
export async function runYear(
  kind: YearKind,
  ...scenario: [seed: number, counts: Record<string, number>, isVerbose: boolean]
): Promise<Failure | undefined> {
  const year = new Year(scenario, kind, createScheduler);
  const removePorts = installYearPorts(year);
  const install: YearEvent = { run: () => year.scheduler.start().then(() => expectBackup(year, year.startedAt)) };
  const events = Object.entries(YEAR_EVENTS).filter(([, { appliesTo }]) => appliesTo?.(year) ?? true);
  try {
    await play(year, `${kind} is set up`, install);
    while (events.length > 0) {
      for (const [name, event] of events.splice(year.random.below(events.length), 1)) await play(year, name, event);
    }
    year.count('days', Math.round((year.trueTime - year.startedAt) / DAY));
    return undefined;
  } catch (error) {
    return toFailure(scenario[0], year, error);
  } finally {
    removePorts();
  }
}

async function play(year: Year, name: string, { run, mayCall, needsRemedy }: YearEvent): Promise<void> {
  year.log(name);
  year.calls = [];
  await run(year);
  for (let round = 0; needsRemedy && round < MAX_REMEDY_ROUNDS; round++) {
    await followRemedies(year, await year.scheduler.listProblems());
    await year.pass(6 * MINUTE);
  }
  await year.pass(SETTLE_MS);
  const loud = year.calls.find(({ level }) => mayCall !== 'page' && level !== mayCall);
  if (loud !== undefined) year.fail(QUIET, `${loud.alarm} (${loud.level}): ${loud.what}`);
  const left = [...(await year.scheduler.listProblems()).map(describe), ...year.alarms.keys()];
  if (left.length > 0) year.fail(needsRemedy ? REMEDY : CATCHES_UP, `still red: ${left.join(' | ')}`);
}

const describe = ({ message, remedy }: HealthFinding): string => `${message}. ${remedy}`;
